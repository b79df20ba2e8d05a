/** The real index, with snapshots and damage that follow the simulated process. */
import { truncateSync } from 'node:fs';
import type { KeyValue } from '../../../src/core/ports.js';
import { openKeyValue as openReal } from '../../../src/node/index/keyValue.js';
import { currentProcess } from '../process.js';

export * from '../../../src/node/index/keyValue.js';

/** So few that the short histories of tests get copies of the index. */
export const COMMITS_PER_INDEX_COPY = 12;

export async function openKeyValue(folder: string): Promise<KeyValue> {
  const owner = currentProcess();
  const index = await openReal(folder);
  let renewedAt = owner.events;
  const used = (): KeyValue => {
    const { indexUsesLeft } = owner.kernel;
    const left = indexUsesLeft.get(owner.machine);
    if (left === 0) {
      indexUsesLeft.delete(owner.machine);
      truncateSync(`${folder}/index.mdb`);
      index.renew();
    } else if (left !== undefined) indexUsesLeft.set(owner.machine, left - 1);
    return index;
  };
  // The index renews its snapshot by a real timer, so what a reader sees would differ between runs.
  const renewed = (): KeyValue => {
    if (renewedAt !== owner.events) index.renew();
    renewedAt = owner.events;
    return used();
  };
  return {
    get: (key) => renewed().get(key),
    range: (options) => renewed().range(options),
    write: (changes) => used().write(changes),
    renew: () => index.renew(),
    isWiped: () => index.isWiped?.() === true,
    isDamaged: () => index.isDamaged?.() === true,
    noteDamage: () => index.noteDamage?.(),
    verify: () => index.verify?.(),
    close: () => index.close(),
  };
}
