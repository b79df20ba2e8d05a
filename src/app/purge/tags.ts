/** What a purge does to tags: names those that it changes, and keeps the files of `--keep` in them. */
import { orNull, WnError } from '../../core/errors.js';
import type { CapId, NodeId } from '../../core/model/ids.js';
import { wn, workspacePath } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import { stateAtMomentSync } from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import { capAllowsTags, keptFilesOp, listTags, momentOfState } from '../../repo/tags/api.js';
import type { WorkCopy } from '../../tree/commit/workCopy.js';
import { lastKnownPath } from '../../tree/paths/lastPath.js';
import { firstFew } from '../../core/text/firstFew.js';

/** The last path of each worknode. A purge erases the names, so read them first. */
export function pathsByNode(
  { view }: Replica,
  nodes: readonly NodeId[],
): ReadonlyMap<NodeId, string> {
  return new Map(nodes.map((node) => [node, lastKnownPath(view, node)]));
}

/**
 * The names of the tags that have some of these worknodes. With `keeps`, throws if one of those tags
 * would lose a file.
 */
export function changedTags(
  replica: Replica,
  paths: ReadonlyMap<NodeId, string>,
  keeps: boolean,
): readonly string[] {
  const names = listTags(replica).flatMap(({ name, state }) => {
    // A tag that can't be computed here has no files to lose.
    const moment = paths.size === 0 ? null : orNull(() => momentOfState(replica, state, name));
    if (moment === null) return [];
    const { view } = stateAtMomentSync(replica, moment);
    const tagged = [...paths].filter(([node]) => view.pathOf(node) !== null);
    const gone = tagged.find(([, path]) => keeps && replica.view.entry(path) === null);
    if (gone !== undefined) throw cannotKeepError(name, gone[1]);
    return tagged.length > 0 ? name : [];
  });
  if (!keeps || names.length === 0 || capForKeeping(replica) !== null) return names;
  throw new WnError(
    'denied',
    `keeping the files in ${tagsText(names)} needs the right execute, which this device lacks`,
    { safe: 'nothing was changed', hint: 'run the command on a device that may move tags' },
  );
}

function cannotKeepError(tag: string, path: string): WnError {
  const argument = workspacePath(path);
  return new WnError('conflict', `the tag ${tag} has ${path}, which is deleted and can’t be kept`, {
    safe: 'nothing was changed',
    hint: say`bring it back with ${wn('restore', [argument])}, or take it out of all tags and servers first: ${wn('purge', [argument])}`,
  });
}

export function tagsText(names: readonly string[]): string {
  return `${names.length === 1 ? 'the tag' : 'the tags'} ${firstFew(names, 10)}`;
}

function capForKeeping({ author }: Replica): CapId | null {
  return author.held.find(({ cap }) => capAllowsTags(cap))?.id ?? null;
}

/** Call it after the commit of the kept files. `order` is the salt of the purge's first order. */
export async function recordKeptFiles(
  work: WorkCopy,
  order: string,
  paths: ReadonlyMap<NodeId, string>,
): Promise<void> {
  const { replica } = work;
  await work.change(
    'keep the files in tags after a purge',
    (draft) => {
      const files = [...paths].flatMap(([purged, path]) => {
        const kept = replica.view.entry(path)?.node;
        return kept === undefined || kept === purged ? [] : { purged, kept };
      });
      draft.add(keptFilesOp(replica.root, { order, cap: capForKeeping(replica), files }));
    },
    { skipsCheck: true },
  );
  await work.flushGroup();
}
