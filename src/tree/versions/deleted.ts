/** Finds deleted files and folders. Reads one record for each worknode, however long the history is. */
import { WnError } from '../../core/errors.js';
import { asTyped, wn } from '../../core/hints/commandLine.js';
import type { Hlc } from '../../core/model/hlc.js';
import type { NodeId } from '../../core/model/ids.js';
import { say } from '../../core/phrase.js';
import { commitsOfChange } from '../../repo/history/api.js';
import type { Moment } from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import { isWriteEffect } from '../../repo/strong/api.js';
import type { CommitOutcome, WorkCopy } from '../commit/workCopy.js';
import { lastKnownPath } from '../paths/lastPath.js';
import { Versions, type AnyCommit } from './versions.js';

export interface Deletion {
  readonly node: NodeId;
  readonly path: string;
  readonly hlc: Hlc;
  /** An ordinary commit, or an entry of the strong log. */
  readonly commit: AnyCommit;
}

/** The newest deletion comes first. */
export function listDeletions(replica: Replica): readonly Deletion[] {
  const found: Deletion[] = [];
  for (const [node, { shown }] of replica.index.records()) {
    const deletion = shown ? undefined : deletionOf(replica, node);
    if (deletion !== undefined) found.push(deletion);
  }
  return found.sort(newestFirst);
}

function newestFirst(a: Deletion, b: Deletion): number {
  return Number(b.hlc - a.hlc) || (a.path < b.path ? -1 : 1);
}

function deletionOf({ view, history, strong }: Replica, node: NodeId): Deletion | undefined {
  const record = view.record(node);
  if (record.shown || record.created === null) return undefined;
  const path = lastKnownPath(view, node);
  const writes = record.strong?.deleted
    ? [...strong.history.changesOf(node)].filter(({ effects }) => effects.some(isWriteEffect))
    : [];
  return [
    ...record.deletes.map((commit) => ({
      node,
      path,
      commit,
      hlc: history.record(commit)?.hlc ?? 0n,
    })),
    ...writes.map((commit) => ({ node, path, commit, hlc: commit.hlc })),
  ].sort(newestFirst)[0];
}

/** What the deleting device saw. For a change of several commits, that is before the first one. */
export function momentBeforeDeletion(replica: Replica, { commit }: Deletion): Moment {
  const versions = new Versions(replica);
  return versions.before('index' in commit ? commit : commitsOfChange(replica.history, commit)[0]!);
}

/** Brings deleted files back into their folders, wherever those are now. Needs no files on disk. */
export async function reviveFiles(
  work: WorkCopy,
  nodes: readonly NodeId[],
  message: string | null,
): Promise<CommitOutcome> {
  for (const node of nodes) {
    const { path } = revivableDeletion(work.replica, node);
    if (work.replica.view.entry(path) !== null)
      throw new WnError('exists', `another file is called ${path} now`, {
        safe: 'nothing was changed',
        hint: 'rename that file first',
      });
  }
  return work.change(message, (draft) => {
    for (const node of nodes) draft.add({ op: 'revive', node });
  });
}

/** Throws `not_found` if the file isn't deleted, and `invalid` if a strong commit deleted it. */
export function revivableDeletion(replica: Replica, node: NodeId): Deletion {
  const deletion = deletionOf(replica, node);
  if (deletion === undefined)
    throw new WnError('not_found', 'this file isn’t deleted', {
      hint: 'somebody may have restored it',
    });
  if ('index' in deletion.commit)
    throw new WnError('invalid', `a strong commit deleted ${deletion.path}`, {
      hint: say`to bring it back as a new file: ${wn('restore', [asTyped('PATH')])}`,
    });
  return deletion;
}
