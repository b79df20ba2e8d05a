/**
 * Finds races in the history: devices that changed the same version of a field concurrently. Each
 * write names the version that it replaced, so grouping the writes by that version finds all races
 * without comparing pairs. Sets and counters have no races. `patterns.ts` interprets the races.
 */
import { pushTo } from '../../core/collections.js';
import { orNull } from '../../core/errors.js';
import { stampedOps } from '../../core/model/commit.js';
import { stamp, type Stamp } from '../../core/model/hlc.js';
import type { DeviceId, NodeId } from '../../core/model/ids.js';
import type { StrongChange } from '../../core/model/strong.js';
import { register } from '../../crdt/register.js';
import type { TextOp, TextOpId } from '../../crdt/text/op.js';
import { asValue, type Value } from '../../crdt/value.js';
import { nodeAffectedByOp, STRONG_LOG_ID } from '../../repo/fold/api.js';
import { commitKey, liveCommitsAfter, type CommitRef } from '../../repo/history/api.js';
import type { Replica } from '../../repo/replica.js';
import { equalValues, isList, toFieldValue, type FieldValue } from '../../tree/fields/field.js';
import { parseFrontMatterFields } from '../../tree/fields/frontMatter.js';
import { concurrentAmong } from './levels.js';

/** In all of these types, null stands for an unset field. */
export interface Race {
  readonly node: NodeId;
  /** Stamp of the newest write that began a side. */
  readonly at: Stamp;
  /** The value that all sides started from. */
  readonly from: FieldValue;
  /** Two or more. The side whose last value shows after the merge comes last. */
  readonly sides: readonly RaceSide[];
}

/** A side may write several times before it sees the others. */
interface RaceSide {
  readonly first: FieldValue;
  readonly last: FieldValue;
}

export interface FieldWrite {
  readonly ref: CommitRef;
  readonly at: Stamp;
  readonly device: DeviceId;
  /** Newest first. */
  readonly replaces: readonly Stamp[];
  readonly value: FieldValue;
  /** True if the same commit created the file. */
  readonly isInitial: boolean;
}

/** One field of one file. */
export interface FieldHistory {
  readonly node: NodeId;
  readonly field: string;
  /** Ordinary writes of whole values. */
  readonly writes: readonly FieldWrite[];
  readonly races: readonly Race[];
}

/** Computing an old text can take as long as the file's history, so only this many are read. */
const TEXT_RACES_PER_FILE_MAX = 8;

export function* fieldHistories(
  replica: Replica,
  changes: readonly StrongChange[],
): Generator<FieldHistory> {
  const { writesByNode, editedTexts } = readCommits(replica);
  const strongValues = valuesOfStrongWrites(changes);
  for (const [node, ofNode] of writesByNode) {
    for (const [field, writes] of Map.groupBy(ofNode, (write) => write.field)) {
      writes.sort((a, b) => (a.at < b.at ? -1 : 1));
      const strongValueAt = (at: Stamp): FieldValue => strongValues.get(at + node + field) ?? null;
      yield { node, field, writes, races: racesOfWrites(replica, node, writes, strongValueAt) };
    }
  }
  for (const [node, logs] of editedTexts) if (logs.size > 1) yield* listsInText(replica, node);
}

type NamedWrite = FieldWrite & { readonly field: string };

/** Reads each commit once. `editedTexts` has the logs that edited each text. */
function readCommits({ history, fold }: Replica): {
  readonly writesByNode: ReadonlyMap<NodeId, readonly NamedWrite[]>;
  readonly editedTexts: ReadonlyMap<NodeId, ReadonlySet<string>>;
} {
  const writesByNode = new Map<NodeId, NamedWrite[]>();
  const editedTexts = new Map<NodeId, Set<string>>();
  for (const commit of liveCommitsAfter(history, new Map())) {
    const { log, header } = commit;
    const ref = { log, seq: header.seq };
    const created = new Set<NodeId | null>();
    for (const stamped of stampedOps(commit, fold.groups.of(commit))) {
      const { op, time } = stamped;
      if (op.op === 'create') created.add(nodeAffectedByOp(commit, stamped));
      if (op.op === 'text') editedTexts.getOrInsertComputed(op.node, () => new Set()).add(log);
      if (op.op !== 'field' || op.type !== register.number || op.path.length > 1) continue;
      const [field] = op.path;
      const arg = orNull(() => register.decode(op.arg, log));
      if (typeof field !== 'string' || arg === null) continue;
      pushTo(writesByNode, op.node, {
        field,
        ref,
        at: stamp(time, log),
        device: header.dev,
        replaces: arg.replaces.toSorted().reverse(),
        value: fieldValueOf(arg.value),
        isInitial: created.has(op.node),
      });
    }
  }
  return { writesByNode, editedTexts };
}

function fieldValueOf(value: Value | undefined): FieldValue {
  return toFieldValue(value ?? null);
}

/** By stamp, worknode and field. After a release, ordinary writes replace these values. */
function valuesOfStrongWrites(changes: readonly StrongChange[]): ReadonlyMap<string, FieldValue> {
  const values = new Map<string, FieldValue>();
  for (const { hlc, effects } of changes) {
    for (const one of effects) {
      if (one.effect !== 'set' || typeof one.path[0] !== 'string') continue;
      const value = fieldValueOf(asValue(one.value ?? null));
      values.set(stamp(hlc, STRONG_LOG_ID) + one.node + one.path[0], value);
    }
  }
  return values;
}

function racesOfWrites(
  { history }: Replica,
  node: NodeId,
  writes: readonly FieldWrite[],
  strongValueAt: (at: Stamp) => FieldValue,
): readonly Race[] {
  const values = new Map(writes.map(({ at, value }) => [at, value]));
  const successors = Map.groupBy(writes, ({ replaces }) => replaces[0] ?? '');
  /** Follows a side until it forks, or until a write replaces another side's value, too. */
  const lastOfSide = (first: FieldWrite): FieldWrite => {
    for (let last = first; ;) {
      const [next, other] = successors.get(last.at) ?? [];
      if (next?.replaces.length !== 1 || other !== undefined || next.at <= last.at) return last;
      last = next;
    }
  };
  return [...successors].flatMap(([base, siblings]) => {
    const rivals = siblings.length > 1 ? concurrentAmong(history, siblings) : [];
    const newest = rivals.at(-1);
    if (newest === undefined) return [];
    const sides = rivals
      .map((first) => ({ first, last: lastOfSide(first) }))
      .sort((a, b) => (a.last.at < b.last.at ? -1 : 1))
      .map(({ first, last }) => ({ first: first.value, last: last.value }));
    return [{ node, at: newest.at, from: values.get(base) ?? strongValueAt(base), sides }];
  });
}

/** A commit's edit of a text: the version that it began with, and the one that it left. */
interface TextEdit {
  readonly ref: CommitRef;
  readonly at: Stamp;
  readonly base: readonly TextOpId[];
  readonly head: TextOpId;
}

/** A list that somebody wrote in an editor is part of the text, so it has no writes of its own. */
function* listsInText(replica: Replica, node: NodeId): Generator<FieldHistory> {
  const { view, fold, history } = replica;
  const { document } = view.record(node);
  if (document === null || listsIn(view.text(node)).size === 0) return;
  const listsAt = (heads: readonly TextOpId[]): ReadonlyMap<string, FieldValue> =>
    listsIn(fold.documents.textAt(node, document, heads));
  const edits = editsByCommit(fold.documents.ops(node, document));
  const forks = [...Map.groupBy(edits, ({ base }) => base.map(commitKey).sort().join()).values()]
    .map((siblings) => concurrentAmong(history, siblings))
    .filter((rivals) => rivals.length > 1)
    .slice(-TEXT_RACES_PER_FILE_MAX);
  for (const rivals of forks) {
    const { base, at } = rivals.at(-1)!;
    const before = listsAt(base);
    const versions = rivals.slice(-TEXT_RACES_PER_FILE_MAX).map(({ head }) => listsAt([head]));
    for (const field of new Set(versions.flatMap((lists) => [...lists.keys()]))) {
      const from = before.get(field) ?? null;
      const sides = versions
        .map((lists) => lists.get(field) ?? null)
        .filter((value) => !equalValues(value, from))
        .map((value) => ({ first: value, last: value }));
      if (sides.length > 1) yield { node, field, writes: [], races: [{ node, at, from, sides }] };
    }
  }
}

function editsByCommit(ops: Iterable<TextOp>): readonly TextEdit[] {
  const edits = new Map<string, TextEdit>();
  for (const { log, seq, index, base, live, time = 0n } of ops) {
    if (!live) continue;
    const ref = { log, seq };
    const begun = edits.get(commitKey(ref)) ?? { ref, at: stamp(time, log), base };
    edits.set(commitKey(ref), { ...begun, head: { log, seq, index } });
  }
  return [...edits.values()];
}

function listsIn(text: string): ReadonlyMap<string, FieldValue> {
  const matter = parseFrontMatterFields(text);
  const lists = new Map<string, FieldValue>();
  for (const { key, value } of matter.ok ? matter.entries : []) {
    if (value !== undefined && isList(value)) lists.set(key, value);
  }
  return lists;
}
