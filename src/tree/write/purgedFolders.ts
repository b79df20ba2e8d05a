/**
 * Finds the late files of `wn purge FOLDER --ignore`: those that a device has committed in the folder
 * before it learned of the purge. No order names them, so the view shows them in a folder `purged`,
 * which no ignore rule covers. They must stay where they are on disk, and reach no other disk.
 */
import type { LogId, NodeId } from '../../core/model/ids.js';
import { ignoredFilesRuleOf, PURGED_NAME } from '../../core/model/purge.js';
import type { AcceptedOrder } from '../../repo/history/api.js';
import { lastEntryOf } from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import { parentPath } from '../paths/names.js';

/** The order that has purged a folder at or above this path of the view, if it keeps ignored files. */
export function orderOfFolderAt(replica: Replica, path: string): AcceptedOrder | undefined {
  if (!path.includes(PURGED_NAME)) return undefined;
  for (let at = path; at !== ''; at = parentPath(at)) {
    const order = keepingOrderOf(replica, replica.view.entry(at)?.united ?? []);
    if (order !== undefined) return order;
  }
  return undefined;
}

/**
 * True for a late file, and for a purged folder that has only such files. It ends when the file's
 * author commits after the purge. That device has deleted the file by then, unless it runs 0.10.0 or
 * earlier, which moves the file to `purged` and goes on working on it there.
 */
export function isLateInPurgedFolder(replica: Replica, path: string): boolean {
  const { view, purges, authority, history } = replica;
  const order = orderOfFolderAt(replica, path);
  const entry = order && view.entry(path);
  if (!order || !entry) return false;
  const isUnaware = (log: LogId): boolean =>
    lastEntryOf(replica, { log, seq: history.log(log)!.folded }) < order.index;
  const isLate = (node: NodeId): boolean => {
    if (purges.scope.nodes.has(node)) return true;
    // A file that was moved into the folder is on the other disks already.
    if (keepingOrderOf(replica, authority.creationChainOf(node) ?? []) === undefined) return false;
    const { touches, strong } = view.record(node);
    return strong === null && touches.keys().every(isUnaware);
  };
  return [entry, ...view.walk(path)].every(({ united }) => united.every(isLate));
}

function keepingOrderOf({ purges }: Replica, nodes: readonly NodeId[]): AcceptedOrder | undefined {
  const purged = nodes.filter((node) => purges.scope.nodes.has(node));
  return purges.all.find(
    ({ targets }) =>
      ignoredFilesRuleOf(targets) === 'keep' && purged.some((node) => targets.nodes.includes(node)),
  );
}
