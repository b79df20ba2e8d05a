/**
 * Git's `reset` drops a commit, so that nobody ever gets it. Here the commit would stay in the history,
 * and go out with the next sync. So a reset refuses to pass over content that is only on this device.
 */
import { WnError } from '../../core/errors.js';
import { asTyped, wn, workspacePath } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import { firstFew } from '../../core/text/firstFew.js';
import {
  commitsBeyond,
  commitsOfChange,
  frontierNow,
  includes,
  type CommitRef,
  type Frontier,
} from '../../repo/history/api.js';
import type { Replica } from '../../repo/replica.js';
import type { FileDiff } from '../../tree/history/compare.js';
import { newestUndoableChange } from '../../tree/history/undo.js';
import { lastKnownPath } from '../../tree/paths/lastPath.js';
import { changesIn, stretchesOf } from '../../tree/versions/commitDiffs.js';
import { Versions } from '../../tree/versions/versions.js';
import { mayPurge } from '../workspace/mayPurge.js';
import { commitLabel } from './othersCommits.js';
import { unsentTest } from './unsent.js';

/** With more files, the hint has a placeholder, and the search stops. */
const FILES_NAMED_MAX = 10;

interface UnsentAdditions {
  /** The newest commit that has some. */
  readonly commit: CommitRef;
  readonly paths: readonly string[];
  /** False if a purge must keep one of the files. */
  readonly areAllNew: boolean;
}

/** For `reset HEAD~1`, which takes back `commit` and keeps the files. Throws `conflict`. */
export async function refuseSoftReset(replica: Replica, commit: CommitRef): Promise<void> {
  const found = await unsentAdditions(replica, [commit]);
  if (found === null) return;
  const { id } = commitLabel(replica, commit);
  const letGo = say`to take it back, and let it go out: ${wn('undo', { keep: true }, [id])}`;
  throw refusal(replica, found, { keepsFiles: true, letGo });
}

/** For `reset --hard REV`, where `frontier` is that of `rev`. Throws `conflict`. */
export async function refuseHardReset(
  replica: Replica,
  rev: string,
  frontier: Frontier,
): Promise<void> {
  const { history } = replica;
  const dropped = [...commitsBeyond(history, frontierNow(history), frontier)].reverse();
  const found = await unsentAdditions(replica, dropped);
  if (found === null) return;
  const last = newestUndoableChange(replica);
  const isLastDropped = last !== null && !includes(frontier, last);
  const undo = isLastDropped
    ? say`; or to take back only your last commit: ${wn('undo', { keep: true })}`
    : '';
  const letGo = say`to go back, and let it go out: ${wn('restore', { source: rev }, [asTyped(':/')])}${undo}`;
  throw refusal(replica, found, { keepsFiles: false, letGo });
}

function refusal(
  replica: Replica,
  { commit, paths, areAllNew }: UnsentAdditions,
  { keepsFiles, letGo }: { readonly keepsFiles: boolean; readonly letGo: UserText },
): WnError {
  const isCut = paths.length > FILES_NAMED_MAX;
  const files = isCut ? [asTyped('PATH…')] : paths.map(workspacePath);
  const erase = areAllNew
    ? say`to erase the new files from the history${keepsFiles ? ', and keep them on disk' : ' and the disk'}: ${wn('purge', { ignore: keepsFiles }, files)}`
    : say`to erase the history of these files, remove the private lines but not the files, and run: ${wn('purge', { keep: true }, files)}`;
  const right = mayPurge(replica)
    ? ''
    : say`; this device may not purge yet, so first ask for the rights write,strong,purge, and don’t sync meanwhile: ${wn('request')}`;
  const list = isCut ? say`; to list the files: ${wn('log', { stat: true })}` : '';
  const { id } = commitLabel(replica, commit);
  const what = isCut ? `over ${FILES_NAMED_MAX} files` : firstFew(paths);
  return new WnError(
    'conflict',
    `a reset can’t keep ${id} on this device: the next sync would still send what was added in ${what}`,
    { safe: 'nothing was changed', hint: say`${erase}${right}${list}; ${letGo}` },
  );
}

/** Looks at each commit alone, because a sync also sends a line that a later commit has deleted. */
async function unsentAdditions(
  replica: Replica,
  commits: readonly CommitRef[],
): Promise<UnsentAdditions | null> {
  const { history, view, purges } = replica;
  const isUnsent = await unsentTest(replica);
  const versions = new Versions(replica);
  /** By path, whether one of the commits has made the file. */
  const isNew = new Map<string, boolean>();
  let newest: CommitRef | undefined;
  search: for (const commit of commits) {
    const record = history.record(commit);
    if (record?.state !== 'live' || record.part || !isUnsent(commit)) continue;
    const stretches = stretchesOf(versions, commitsOfChange(history, commit), null);
    for (const { node, diff } of changesIn(versions, stretches)) {
      if (purges.scope.nodes.has(node) || !addsContent(diff)) continue;
      const path = lastKnownPath(view, node);
      newest ??= commit;
      isNew.set(path, isNew.get(path) === true || diff.change === 'added');
      if (isNew.size > FILES_NAMED_MAX) break search;
    }
  }
  if (newest === undefined) return null;
  const areAllNew = isNew.size <= FILES_NAMED_MAX && [...isNew.values()].every(Boolean);
  return { commit: newest, paths: [...isNew.keys()].sort(), areAllNew };
}

function addsContent({ change, hunks, fields, binary }: FileDiff): boolean {
  return (
    change === 'added' ||
    binary?.to != null ||
    fields.some(({ to }) => to !== null) ||
    hunks.some(({ lines }) => lines.some((line) => line.startsWith('+')))
  );
}
