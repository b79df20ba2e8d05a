/** Tells the user what stays on this device although no rule ignores it any more. */
import { readJsonList, writeJsonList } from '../../core/encoding/jsonList.js';
import type { Storage } from '../../core/ports.js';
import { type SkippedPath, overlapsPathFilter, byPath } from '../paths/names.js';
import { forceCommand } from '../scan/forceCommand.js';
import { readPrivateRecord, type PrivateRecord } from './record.js';

const TOLD = 'tree/private-told';

/** With `under`, only those at, in or above these paths. */
export function keptBackIn(
  { kept }: PrivateRecord,
  under?: readonly string[],
): readonly SkippedPath[] {
  return kept
    .filter(({ inode, pin }) => inode !== undefined && pin === undefined)
    .filter(({ path }) => overlapsPathFilter(path, under))
    .map(({ path, node }) => {
      const [what, it] =
        node === undefined ? ['it stays', 'it'] : ['your edits of it stay', 'them'];
      const ways = `to sync ${it}: ${forceCommand(path)}; or name it in .wnignore`;
      return { path, why: `its ignore rule is gone, but ${what} on this device; ${ways}` };
    })
    .sort(byPath);
}

/** Returns each path once, and again whenever the user has `named` it. */
export async function takeUntoldKeptBack(
  storage: Storage,
  named: readonly string[] = [],
): Promise<readonly SkippedPath[]> {
  const record = readPrivateRecord(storage);
  const all = keptBackIn(record);
  const told = new Set(readJsonList<string>(storage, TOLD));
  await writeJsonList(
    storage,
    TOLD,
    all.map(({ path }) => path),
  );
  const asked = named.filter((path) => path !== '');
  for (const { path } of keptBackIn(record, asked)) told.delete(path);
  return all.filter(({ path }) => !told.has(path));
}
