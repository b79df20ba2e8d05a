/** What a line of the history changed: in a few words, and as the differences of files. */
import type { NodeId } from '../../core/model/ids.js';
import { commitsInRange, commitsOfChange, type CommitRef } from '../../repo/history/api.js';
import type { Replica } from '../../repo/replica.js';
import { changesIn, stretchesOf, type DiffWithVersions } from '../../tree/versions/commitDiffs.js';
import type { AttributeChange, FileComparison, FileDiff } from '../../tree/history/compare.js';
import type { Versions } from '../../tree/versions/versions.js';
import { opResults, opText, type OpResult } from '../results/operations.js';
import type { TimelineCommit } from '../results/timeline.js';

export interface ChangeScope {
  /** Null for all files. */
  readonly only: ReadonlySet<NodeId> | null;
  /** True if a commit also stands for the earlier parts of its change. */
  readonly withParts: boolean;
}

/** Nothing for a void commit. */
export function* changesOf(
  versions: Versions,
  listed: TimelineCommit,
  { only, withParts }: ChangeScope,
): Generator<DiffWithVersions> {
  if ('at' in listed) {
    const nodes = [...new Set(listed.writes.map(({ node }) => node))];
    const stretches = nodes
      .filter((node) => only?.has(node) !== false)
      .map((node) => ({ node, first: listed, last: listed }));
    yield* changesIn(versions, stretches);
    return;
  }
  const { log, seq, autosaves } = listed;
  const [firstPart] = withParts ? commitsOfChange(versions.replica.history, listed) : [];
  const commits = commitsInRange({
    log,
    first: autosaves?.first ?? firstPart?.seq ?? seq,
    last: seq,
  });
  yield* changesIn(versions, stretchesOf(versions, commits, only));
}

export interface ChangedLineCounts {
  readonly path: string;
  readonly change: DiffWithVersions['diff']['change'];
  readonly from?: string;
  /** Numbers of lines. */
  readonly added: number;
  readonly removed: number;
  /** The names of the changed fields. */
  readonly fields: readonly string[];
  readonly binary?: true;
  /** What has changed besides the lines, in a file that existed before. */
  readonly attributes?: readonly AttributeChange['attribute'][];
}

/** One item for each file, even if it has several diffs. */
export function countChangedLines(
  changes: Iterable<FileComparison & { readonly node?: NodeId }>,
): readonly ChangedLineCounts[] {
  const stats = new Map<NodeId | FileDiff, ChangedLineCounts>();
  for (const { node, diff, isHalfOfMove } of changes) {
    const { path, change, from, hunks, fields, binary } = diff;
    const file = isHalfOfMove ? diff : (node ?? diff);
    const earlier = stats.get(file);
    const count = (sign: string): number =>
      hunks.flatMap(({ lines }) => lines.filter((line) => line.startsWith(sign))).length;
    const changed = change === 'modified' ? diff.attributes.map(({ attribute }) => attribute) : [];
    const attributes = [...new Set([...(earlier?.attributes ?? []), ...changed])];
    stats.set(file, {
      ...earlier,
      path,
      change: change === 'modified' ? (earlier?.change ?? change) : change,
      ...(from !== undefined && { from }),
      added: (earlier?.added ?? 0) + count('+'),
      removed: (earlier?.removed ?? 0) + count('-'),
      fields: [...new Set([...(earlier?.fields ?? []), ...fields.map(({ field }) => field)])],
      ...(binary && { binary: true }),
      ...(attributes.length > 0 && { attributes }),
    });
  }
  return [...stats.values()];
}

const FILES_NAMED_MAX = 3;
/** A change with more parts may be a whole import. */
const PARTS_READ_MAX = 3;
const VERBS: Partial<Record<OpResult['op'], string>> = {
  create: 'added',
  delete: 'deleted',
  revive: 'brought back',
  place: 'moved',
};

/** Stands in for a missing message, such as `added a.md, changed status of b.md`. */
export function touchedText(
  replica: Replica,
  ref: CommitRef,
  showPath: (path: string) => string = (path) => path,
  showOp: (op: OpResult) => string = opText,
): string {
  const { history } = replica;
  const parts = history.record(ref)?.part === true ? [ref] : commitsOfChange(history, ref);
  const ops = parts
    .slice(0, PARTS_READ_MAX)
    .flatMap((part) => opResults(replica, history.commit(part)));
  const all = [...Map.groupBy(ops, (op) => op['id']).values()].filter(
    ([op]) => op?.path !== undefined,
  );
  if (all.length === 0)
    return [...new Set(ops.map(showOp))].join(', ') || 'content that isn’t here';
  const files = all.filter(([op]) => op?.['type'] !== 'folder');
  const touched = files.length > 0 ? files : all;
  const named = touched
    .slice(0, FILES_NAMED_MAX)
    .map((own) => fileText(own, showPath))
    .join(', ');
  if (parts.length > PARTS_READ_MAX) return `${named}, …`;
  const more = touched.length - FILES_NAMED_MAX;
  return more > 0 ? `${named} and ${more} more` : named;
}

function fileText(ops: readonly OpResult[], showPath: (path: string) => string): string {
  const main = ops.find(({ op }) => op in VERBS);
  if (main !== undefined) return `${VERBS[main.op]} ${showPath(main.path ?? '')}`;
  const fields = [...new Set(ops.map((op) => op['field']))];
  const isOnlyFields = fields.every((name) => typeof name === 'string' && !name.startsWith('wn:'));
  return `changed ${isOnlyFields ? `${fields.join(' and ')} of ` : ''}${showPath(ops[0]?.path ?? '')}`;
}
