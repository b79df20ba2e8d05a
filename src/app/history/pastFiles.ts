/** Lists deleted files, and the files of an earlier moment. */
import { showTime } from '../../core/model/hlc.js';
import { showId, type NodeId } from '../../core/model/ids.js';
import { shownTimeOf, type FoldedState } from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import { toJson } from '../../tree/fields/field.js';
import { listDeletions, type Deletion } from '../../tree/versions/deleted.js';
import { matchesPathFilter } from '../../tree/paths/names.js';
import { readFields } from '../../tree/text/readFields.js';
import { bodyText, fileContentOf } from '../../tree/text/readFile.js';
import type { ListItemResult } from '../results/listing.js';
import { nameKey } from '../../core/text/nameKey.js';

export interface PastFile {
  readonly node: NodeId;
  readonly path: string;
  readonly deletedAt?: string;
}

/** The newest deletion comes first. */
export function deletedFiles(replica: Replica): readonly Required<PastFile>[] {
  return listDeletions(replica)
    .filter(({ node }) => replica.view.typeOf(node) !== 'folder')
    .map((each) => ({
      node: each.node,
      path: each.path,
      deletedAt: timeOfDeletion(replica, each),
    }));
}

export function timeOfDeletion(replica: Replica, { commit, hlc }: Deletion): string {
  return showTime('index' in commit ? hlc : shownTimeOf(replica, commit, hlc));
}

/**
 * Keeps the files whose path or text has all the words. `top` is the first word as a path: if files
 * are there, that word selects them instead.
 */
export function filterPastFiles(
  state: FoldedState,
  files: readonly PastFile[],
  top: string,
  words: readonly string[],
): readonly PastFile[] {
  const below = files.filter(({ path }) => top === '' || matchesPathFilter(path, [top]));
  const [candidates, wanted] = below.length > 0 ? [below, words.slice(1)] : [files, words];
  if (wanted.length === 0) return candidates;
  return candidates.filter(({ node, path }) => {
    const text = `${nameKey(path)}\n${fileContentOf(state, node, path)?.text ?? ''}`.toLowerCase();
    return wanted
      .map((word) => word.replaceAll('"', '').toLowerCase())
      .every((word) => text.includes(word) || text.includes(nameKey(word)));
  });
}

export function pastFileResult(
  state: FoldedState,
  { node, path, deletedAt }: PastFile,
  names: readonly string[] | undefined,
): ListItemResult {
  const fields = [...readFields(state, node, path)].filter(
    ([name]) => names?.includes(name) ?? true,
  );
  const text = names?.includes('body')
    ? (fileContentOf(state, node, path)?.text ?? null)
    : undefined;
  return {
    id: showId(node),
    path,
    fields: Object.fromEntries(fields.map(([name, value]) => [name, toJson(value)])),
    ...(text !== undefined && { body: text && bodyText(path, text) }),
    ...(deletedAt !== undefined && { deletedAt }),
  };
}
