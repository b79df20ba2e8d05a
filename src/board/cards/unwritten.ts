/** Says when a change is committed, but the file in this device's folder lacks it, as a held file does. */
import { wn } from '../../core/hints/commandLine.js';
import { showId } from '../../core/model/ids.js';
import { printText, say } from '../../core/phrase.js';
import { lastKnownPath } from '../../tree/paths/lastPath.js';
import { commitsOfEntry, filesChangedBy } from './history.js';
import type { BoardSession } from './session.js';
import type { WithWarnings } from './types.js';
import { findOrdinaryCommit } from './undoChange.js';

/** `result` names the changed file by its `id`, or else the change by its `commit`. */
export async function withUnwrittenWarning<
  Result extends { readonly id?: string; readonly commit?: string | null },
>({ live, repository, isGuest }: BoardSession, result: Result): Promise<Result & WithWarnings> {
  const { replica } = repository;
  const dirty = isGuest ? [] : await live.read(() => replica.dirtyNodes());
  if (dirty.length === 0) return result;
  const { id, commit } = result;
  const ref = id === undefined && commit ? await findOrdinaryCommit(replica, commit) : null;
  const path = await live.read(() => {
    const changed = ref && filesChangedBy(replica, commitsOfEntry(replica, ref));
    const node = dirty.find((each) => changed?.has(each) ?? showId(each) === id);
    return node === undefined ? null : lastKnownPath(replica.view, node);
  });
  if (path === null) return result;
  const warning = say`the workspace has your change, but the file ${path} on this computer is unchanged; to see why: ${wn('status')}`;
  return { ...result, warnings: [printText(warning)] };
}
