/** Tells the user what stays on this device although no rule ignores it any more. */
import { readJsonList, writeJsonList } from '../../core/encoding/jsonList.js';
import type { Storage } from '../../core/ports.js';
import { wn, workspacePath } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import { overlapsPathFilter, byPath } from '../paths/names.js';
import { readPrivateRecord, type PrivateRecord } from './record.js';
import { heldPath, type HeldPath } from '../paths/holds.js';

const TOLD = 'tree/private-told';

/** With `under`, only those at, in or above these paths. */
export function keptBackIn(
  { kept }: PrivateRecord,
  under?: readonly string[],
): readonly HeldPath[] {
  return kept
    .filter(({ inode, pin }) => inode !== undefined && pin === undefined)
    .filter(({ path }) => overlapsPathFilter(path, under))
    .map(({ path, node, isByUpgrade = false, wasEncrypted = false }) => {
      const commit = wn('commit', [workspacePath(path)], { force: true });
      if (wasEncrypted) {
        return heldPath('kept_back', path, {
          message: 'it looks like a secret, because Git encrypted it before its folder was moved',
          repair: say`name it in .wnignore; or to sync it as plain text: ${commit}`,
        });
      }
      const cause = isByUpgrade
        ? 'ignore rules now match accents in either form, which lets it in'
        : 'its ignore rule is gone';
      const [what, it] =
        node === undefined || isByUpgrade ? ['it stays', 'it'] : ['your edits of it stay', 'them'];
      const repair = say`to sync ${it}: ${commit}; or name it in .wnignore`;
      return heldPath('kept_back', path, {
        message: `${cause}, but ${what} on this device`,
        repair,
      });
    })
    .sort(byPath);
}

/** Also forgets the paths that are no longer kept back, so that a second time is news again. */
export async function untoldKeptBack(storage: Storage): Promise<readonly HeldPath[]> {
  const told = new Set(readJsonList<string>(storage, TOLD));
  const all = keptBackIn(readPrivateRecord(storage));
  await writeJsonList(
    storage,
    TOLD,
    all.map(({ path }) => path).filter((path) => told.has(path)),
  );
  return all.filter(({ path }) => !told.has(path));
}

export function markKeptBackTold(storage: Storage, told: readonly HeldPath[]): Promise<void> {
  const paths = new Set([...readJsonList<string>(storage, TOLD), ...told.map(({ path }) => path)]);
  return writeJsonList(storage, TOLD, [...paths].sort());
}
