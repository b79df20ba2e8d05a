/** Stores what the scan of a commit has found to tell the user, whichever way the commit was started. */
import type { WorkDir } from '../../core/ports.js';
import type { Replica } from '../../repo/replica.js';
import type { RecordedScan } from '../../tree/commit/commitTypes.js';
import { hasNewWindowsName } from '../../tree/paths/names.js';
import { packageFoldersAmong } from '../../tree/scan/packageFolders.js';
import { rememberEncryptedFiles } from '../../tree/scan/encryptedFiles.js';
import { explainLookalike } from '../../tree/scan/temporaryNames.js';
import { readUntold, storeOnce, storeUntold, withoutTold } from './untoldFile.js';

export async function storeScanNotices(
  { replica, dir }: { readonly replica: Replica; readonly dir: WorkDir },
  { taken: { found, moves }, refused, mismatched, shared }: RecordedScan,
): Promise<void> {
  await storeUntold(replica, 'mismatched', mismatched);
  const lookalikes = withoutTold(replica, 'temporaryNames', found.lookalikes);
  // A file that a program is writing is what its name says.
  const open = dir.openForWriting(lookalikes);
  const doubtful = lookalikes.filter((path) => !open.has(path));
  await storeUntold(replica, 'temporaryNames', doubtful.map(explainLookalike));
  const left = new Set(refused.map(({ path }) => path));
  const taken = [...found.added, ...found.modified].filter(
    ({ path }) => !left.has(path) && !moves.moved.has(path),
  );
  const owned = taken.find(({ stat }) => stat.ownership?.isOthers === true);
  // It is said once for the whole copy.
  const owners = owned === undefined ? [] : [{ path: '.', first: owned.path }];
  await storeOnce(replica, 'otherOwners', owners);
  const added = found.added.filter(({ path }) => !left.has(path));
  const packages = withoutTold(replica, 'packages', packageFoldersAmong(added, moves));
  await storeUntold(replica, 'packages', packages);
  const newNames = added
    .filter(({ path }) => hasNewWindowsName(path, moves.moved.get(path)?.path))
    .map(({ path }) => path);
  // Only the last such commit counts, or a cron job with the time in its names would fill the list.
  if (newNames.length > 0)
    await storeUntold(replica, 'windowsNames', newNames, [
      ...newNames,
      ...readUntold(replica, 'windowsNames'),
    ]);
  const leftOut = refused.flatMap(({ path, reason }) => (reason === 'secret' ? path : []));
  if (leftOut.length + shared.length + found.added.length === 0) return;
  const paths = { leftOut, shared, taken: taken.map(({ path }) => path) };
  await rememberEncryptedFiles(replica.ports.storage, dir, paths);
}
