/**
 * Heals segments whose commits the index knows. The view stays whole meanwhile. This copy only tells
 * its peers that the log ends before the damage, so that they send the rest as in any sync. A commit
 * with the id that the index has is the lost one, whoever sends it.
 */
import { orNull, rethrowIfBug, WnError } from '../../core/errors.js';
import { verifyCommit, type Commit } from '../../core/model/commit.js';
import { decodePayload, encodePayload } from '../../core/model/frame.js';
import { logId, type LogId, type NodeId } from '../../core/model/ids.js';
import type { Path } from '../../core/ports.js';
import { commitsInRange } from '../history/change.js';
import { commitKey, type CommitRef, type History } from '../history/history.js';
import { whyIncomplete } from '../history/incomplete.js';
import type { AdvertisedLogHead, CommitRun } from '../history/transfer.js';
import { encodeSeq } from '../index/records.js';
import { INDEX_VERSION, key } from '../index/tables.js';
import { markAsRebuilding } from '../index/version.js';
import { removeIndexCopies } from '../indexCopy.js';
import { opRefsOfNode } from '../index/touches.js';
import { installStagedSegments, layOutSegment, stageSegments } from '../log/rewrite.js';
import { parseSegmentPath } from '../log/segment.js';
import { whyForged, withStandIns } from '../purge/standIns.js';
import type { Replica } from '../replica.js';
import type { ReplicaState } from '../replicaState.js';
import { keepRefusedFrames, signedAgain, type PlacedCommit } from '../badSignatures.js';
import type { DamagedSegment } from '../damage/record.js';
import {
  checkSegment,
  indexedSegments,
  segmentAt,
  type IndexedSegment,
} from '../damage/segments.js';

/** Records which commits of the suspect and the damaged segments can't be read. Needs the writer lock. */
export async function examineSegments(replica: Replica, suspects: Iterable<Path>): Promise<void> {
  const { history, knownDamage, store } = replica;
  const known = knownDamage.state.segments;
  const starts = [...suspects].flatMap((file) => {
    const { log, info } = parseSegmentPath(file) ?? {};
    return log && info ? [{ log: logId(log.dev, log.epoch), first: info.first }] : [];
  });
  if (known.length + starts.length === 0) return;
  store.forgetRead();
  const distinct = new Map([...known, ...starts].map((at) => [`${at.log}/${at.first}`, at]));
  const segments: DamagedSegment[] = [];
  for (const { log, first } of distinct.values()) {
    const range = segmentAt(history, log, first);
    if (range === null) continue;
    const { isIntact } = checkSegment(replica, range);
    const missing = unreadableRanges(history, range, isIntact);
    if (isIntact && missing.length === 0) continue;
    const before = known.find((each) => each.log === log && each.first === first);
    const isSame = before?.missing.join() === missing.join();
    const nodes = isSame ? before.nodes : nodesChangedBy(replica, log, missing);
    segments.push({ log, first, missing, nodes });
  }
  await knownDamage.update({ segments });
  for (const segment of segments) await signOwnCommitsAgain(replica, segment);
  await rewriteCompleteSegments(replica);
}

/** Needs no other copy, and none may have a commit that all have refused. */
async function signOwnCommitsAgain(replica: Replica, segment: DamagedSegment): Promise<void> {
  const { history, knownDamage, ports } = replica;
  if (history.log(segment.log)?.dev !== replica.device) return;
  for (const at of missingCommitsOf(segment)) {
    const commit = orNull(() => history.commitOnce(at));
    if (commit === null) continue;
    const signer = await ports.signer?.().catch(rethrowIfBug);
    if (signer === undefined || signer instanceof WnError) return;
    const signed = signedAgain(replica, at, signer);
    if (signed === null) continue;
    const place = history.place(at);
    await keepRefusedFrames(replica, [{ commit, place, payload: encodePayload(commit, place) }]);
    knownDamage.replacements.set(commitKey(at), signed);
  }
}

/** Examines all segments. True if commits are missing. Needs the writer lock. */
export async function findDamagedCommits(replica: Replica): Promise<boolean> {
  const suspects = [...indexedSegments(replica.history)].flatMap(([file, range]) =>
    checkSegment(replica, range).isIntact ? [] : file,
  );
  await examineSegments(replica, suspects);
  return replica.knownDamage.lacksCommits;
}

/** Verifying takes long, and only finds something new if the checksums show nothing. */
function unreadableRanges(
  history: History,
  { log, first, last }: IndexedSegment,
  verifies: boolean,
): DamagedSegment['missing'] {
  const ranges: [number, number][] = [];
  for (let seq = first; seq <= last; seq++) {
    // Throws if the index is damaged, which mustn't count against the log.
    history.place({ log, seq: seq + 1 });
    const commit = orNull(() => history.commitOnce({ log, seq }));
    if (commit !== null && (!verifies || commit.sig === null || verifyCommit(commit))) continue;
    const open = ranges.at(-1);
    if (open?.[1] === seq - 1) open[1] = seq;
    else ranges.push([seq, seq]);
  }
  return ranges;
}

function missingCommitsOf({ log, missing }: DamagedSegment): readonly CommitRef[] {
  return missing.flatMap(([first, last]) => commitsInRange({ log, first, last }));
}

function isAmong(missing: DamagedSegment['missing'], seq: number): boolean {
  return missing.some(([from, to]) => from <= seq && seq <= to);
}

function nodesChangedBy(
  { history, tables, root }: ReplicaState,
  log: LogId,
  missing: DamagedSegment['missing'],
): readonly NodeId[] {
  const number = history.log(log)?.number;
  const isChanged = (node: NodeId): boolean =>
    opRefsOfNode(tables, node).some((op) => op.log === number && isAmong(missing, op.seq));
  return tables.suffixes(key.table('node')).filter((node) => node !== root && isChanged(node));
}

/** Ends each damaged log before its first missing commit. */
export function headsBeforeDamage(
  { history, knownDamage }: ReplicaState,
  heads: readonly AdvertisedLogHead[],
): readonly AdvertisedLogHead[] {
  const { segments } = knownDamage.state;
  if (segments.length === 0) return heads;
  return heads.flatMap((head) => {
    const log = logId(head.dev, head.epoch);
    const starts = segments.flatMap((each) =>
      each.log === log ? (each.missing[0]?.[0] ?? []) : [],
    );
    const seq = Math.min(head.seq + 1, ...starts) - 1;
    if (seq === head.seq) return head;
    const id = history.record({ log, seq })?.id;
    return id === undefined ? [] : { ...head, seq, head: id };
  });
}

/** Takes the missing commits out of received runs. Needs the writer lock. */
export async function healSegments(replica: Replica, runs: readonly CommitRun[]): Promise<void> {
  const { knownDamage } = replica;
  for (const { log, missing } of knownDamage.state.segments) {
    for (const { dev, epoch, firstSeq, payloads } of runs) {
      if (logId(dev, epoch) !== log) continue;
      for (const [index, payload] of payloads.entries()) {
        const at = { log, seq: firstSeq + index };
        const commit = isAmong(missing, at.seq) ? replacementFor(replica, at, payload) : null;
        if (commit !== null) knownDamage.replacements.set(commitKey(at), commit);
      }
    }
  }
  await rewriteCompleteSegments(replica);
}

/** The id covers the content, but not the signature. */
function replacementFor(
  { history, purges }: ReplicaState,
  at: CommitRef,
  payload: Uint8Array,
): Commit | null {
  const record = history.record(at);
  const commit = record && orNull(() => decodePayload(Buffer.from(payload), history.place(at)));
  if (commit === null || commit.id !== record?.id) return null;
  if ((whyIncomplete(commit) ?? whyForged(purges, commit)) !== null) return null;
  return withStandIns(purges, verifyCommit(commit) ? commit : { ...commit, sig: null });
}

async function rewriteCompleteSegments(replica: Replica): Promise<void> {
  const { history, knownDamage } = replica;
  const { replacements } = knownDamage;
  for (const segment of knownDamage.state.segments) {
    const { log, first } = segment;
    const needed = missingCommitsOf(segment).map(commitKey);
    const range = segmentAt(history, log, first);
    if (range === null || !needed.every((name) => replacements.has(name))) continue;
    await rewriteSegment(replica, range);
    for (const name of needed) replacements.delete(name);
    const segments = knownDamage.state.segments.filter(
      (each) => each.log !== log || each.first !== first,
    );
    const others = needed.length === 0 ? ['a file of the history'] : [];
    await knownDamage.update({ segments }, { commits: needed.length, others });
  }
}

/**
 * By log: the first damaged segment up to its first commit that no peer has sent, if peers have sent
 * earlier ones. Those are only in memory, since a segment is written again only once it is whole.
 */
export function partlyHealedSegments(replica: Replica): ReadonlyMap<LogId, readonly Uint8Array[]> {
  const { replacements, state } = replica.knownDamage;
  const streams = new Map<LogId, readonly Uint8Array[]>();
  for (const [log, segments] of Map.groupBy(state.segments, (segment) => segment.log)) {
    const earliest = segments.reduce((a, b) => (a.first < b.first ? a : b));
    const gaps = missingCommitsOf(earliest);
    const lost = gaps.find((at) => !replacements.has(commitKey(at)));
    if (lost === undefined || lost === gaps[0]) continue;
    const commits = healedCommits(replica, { log, first: earliest.first, last: lost.seq - 1 });
    streams.set(log, layOutSegment(commits).streams);
  }
  return streams;
}

/** The commits of a range, with replacements for the damaged ones. */
function healedCommits({ history, knownDamage }: Replica, range: IndexedSegment): PlacedCommit[] {
  return commitsInRange(range).map((at) => {
    const commit = knownDamage.replacements.get(commitKey(at)) ?? history.commitOnce(at);
    const place = history.place(at);
    return { commit, place, payload: encodePayload(commit, place) };
  });
}

/** Copies keep different signatures of a log, so the new records can differ in length from the old. */
async function rewriteSegment(replica: Replica, range: IndexedSegment): Promise<void> {
  const { history, store, tables, ports } = replica;
  const commits = healedCommits(replica, range);
  const { streams, positions } = layOutSegment(commits);
  markAsRebuilding(tables);
  await removeIndexCopies(ports.storage);
  await stageSegments(ports.storage, streams);
  await installStagedSegments(ports.storage);
  store.forgetRead();
  history.rewritten(commits.map(({ commit }, at) => ({ commit, position: positions[at]! })));
  tables.put(key.meta('renewed'), ports.rng.bytes(8));
  tables.put(key.meta('version'), encodeSeq(INDEX_VERSION));
  tables.remove(key.meta('resumable'));
  await replica.flush(null);
  replica.indexCopy.noteOutdated();
  await store.seal(commits[0]!.place);
}
