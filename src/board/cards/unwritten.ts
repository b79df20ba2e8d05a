/** Says when a change is committed, but the file in this device's folder lacks it, as a held file does. */
import { wn } from '../../core/hints/commandLine.js';
import { parseId, type NodeId } from '../../core/model/ids.js';
import { printText, say } from '../../core/phrase.js';
import { lastKnownPath } from '../../tree/paths/lastPath.js';
import { commitsOfEntry, filesChangedBy } from './history.js';
import type { BoardSession } from './session.js';
import type { WithWarnings } from './types.js';
import { findOrdinaryCommit } from './undoChange.js';
import { isUpToDate } from '../../tree/write/upToDate.js';

/** `result` names the changed file by its `id`, or else the change by its `commit`. */
export async function withUnwrittenWarning<
  Result extends { readonly id?: string; readonly commit?: string | null },
>({ live, repository, isGuest }: BoardSession, result: Result): Promise<Result & WithWarnings> {
  const { replica, own } = repository;
  const { id, commit } = result;
  if (isGuest) return result;
  const ref = id === undefined && commit ? await findOrdinaryCommit(replica, commit) : null;
  const path = await live.read(async () => {
    const state = await own.treeState();
    const lacksChange = (node: NodeId): boolean => {
      const known = state.entryOf(node);
      if (known == null) return replica.index.isOutdated(node);
      return replica.view.pathOf(node) === null || !isUpToDate(replica, known);
    };
    const nodes = ref
      ? filesChangedBy(replica, commitsOfEntry(replica, ref))
      : id
        ? [parseId(id)]
        : [];
    const node = [...nodes].find(lacksChange);
    return node === undefined ? null : lastKnownPath(replica.view, node);
  });
  if (path === null) return result;
  const warning = say`the workspace has your change, but the file ${path} on this computer is unchanged; to see why: ${wn('status')}`;
  return { ...result, warnings: [printText(warning)] };
}
