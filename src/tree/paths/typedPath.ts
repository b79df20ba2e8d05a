/** Says which path of the workspace a typed one means, if its accents are stored in another form. */
import { orNull } from '../../core/errors.js';
import type { NodeId } from '../../core/model/ids.js';
import type { WorkDir } from '../../core/ports.js';
import { mayHaveOtherSpelling } from '../../core/text/nameKey.js';
import type { Replica } from '../../repo/replica.js';
import {
  allSpellingsIn,
  entryByKey,
  namesInView,
  spellingIn,
  type NameTree,
} from '../../repo/spelling.js';
import type { View } from '../../repo/view.js';
import { lastKnownPath } from './lastPath.js';
import { baseName, joinPath, parentPath, splitPath } from './names.js';
import { stampTime } from '../../core/model/hlc.js';

interface Places {
  readonly replica: Replica;
  readonly dir: WorkDir;
}

/** Looks in `first`, then at the committed files and the disk, then in the history. */
export function storedPath(places: Places, typed: string, first?: View): string {
  if (!mayHaveOtherSpelling(typed)) return typed;
  const { replica, dir } = places;
  const found = first && first !== replica.view ? entryByKey(first, typed) : null;
  if (found !== null || replica.view.entry(typed) !== null) return found?.path ?? typed;
  const { path, exists } = spellingIn([namesInView(replica.view), namesOnDisk(dir)], typed);
  if (exists) return path !== typed && wasDeletedBeside(replica, typed, path) ? typed : path;
  const former = allSpellingsIn(namesInHistory(replica), typed).filter(
    (each) => replica.view.entry(each) === null,
  );
  if (former.length > 0) return former.includes(path) ? path : former[0]!;
  // The last name may be a pattern for files in a deleted folder.
  return joinPath(storedPath(places, parentPath(typed)), baseName(typed));
}

/** Leaves the history aside, so that a new file goes into the folder that exists now. */
export function presentPath({ replica, dir }: Places, typed: string): string {
  if (!mayHaveOtherSpelling(typed)) return typed;
  return spellingIn([namesInView(replica.view), namesOnDisk(dir)], typed).path;
}

/**
 * Whether `typed` is the exact name of a file that was deleted while `twin` existed. Then they are two
 * files, and a second `wn rm` or a `wn restore` must not hit the twin.
 */
function wasDeletedBeside(replica: Replica, typed: string, twin: string): boolean {
  const { view, history } = replica;
  const entry = view.entry(twin);
  const created = entry?.type === 'folder' ? undefined : entry && view.record(entry.node).created;
  if (!created) return false;
  return nodesEverAt(replica, typed).some((node) => {
    const { shown, deletes } = view.record(node);
    if (shown || lastKnownPath(view, node) !== typed) return false;
    return deletes.some((commit) => (history.record(commit)?.hlc ?? 0n) > stampTime(created.at));
  });
}

function namesOnDisk(dir: WorkDir): NameTree {
  return {
    source: dir,
    get acceptsAnySpelling() {
      return dir.traits.normalises;
    },
    has: (folder, name) => orNull(() => dir.stat(joinPath(folder, name))) !== null,
    list: (folder) => (orNull(() => dir.list(folder)) ?? []).map(({ name }) => name),
  };
}

function namesInHistory(replica: Replica): NameTree {
  const { index } = replica;
  return {
    source: index,
    has: (folder, name) => nodesEverAt(replica, joinPath(folder, name)).length > 0,
    list: (folder) => nodesEverAt(replica, folder).flatMap((node) => index.namesEverIn(node)),
  };
}

function nodesEverAt({ index, root }: Replica, path: string): readonly NodeId[] {
  let nodes = [root];
  for (const name of splitPath(path))
    nodes = [...new Set(nodes.flatMap((folder) => [...index.nodesEverNamed(folder, name)]))];
  return nodes;
}
