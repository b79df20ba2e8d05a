/** The real index, which a simulated process closes when it ends. */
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
  // LMDB renews its snapshot by a real timer, so what a reader sees would differ between runs.
  const renewed = (): KeyValue => {
    if (renewedAt !== owner.events) index.renew();
    renewedAt = owner.events;
    return index;
  };
  const close = (): Promise<void> => {
    owner.resources.delete(index);
    return index.close();
  };
  owner.resources.set(index, close);
  return {
    get: (key) => renewed().get(key),
    range: (options) => renewed().range(options),
    write: (changes) => index.write(changes),
    renew: () => index.renew(),
    isWiped: () => index.isWiped?.() === true,
    close,
  };
}
