/**
 * Heals logs in which a rebuild of the index has met damage. No index says what the lost commits
 * were, so the log is cut, and peers send the rest as to a copy that never had it. The part that was
 * cut off is set aside, because it may have intact commits that no peer has. Their signatures show
 * when the log has reached them again.
 */
import { hashHex } from '../../core/model/crypto.js';
import { orNull } from '../../core/errors.js';
import { verifyCommit } from '../../core/model/commit.js';
import {
  decodePayload,
  readRecord,
  RECORD_HEAD_BYTES,
  type FramePosition,
} from '../../core/model/frame.js';
import { logId, type DeviceId, type LogId, type WorkspaceId } from '../../core/model/ids.js';
import type { Path } from '../../core/ports.js';
import type { CommitRun } from '../history/transfer.js';
import type { LogRecord } from '../index/records.js';
import { unsealAroundDamage } from '../log/sealed.js';
import { logFolder, nextFramePosition, segmentPath, type LogKey } from '../log/segment.js';
import type { History } from '../history/history.js';
import type { LogHighWaterMarks } from '../log/highWaterMarks.js';
import type { LogScanPorts } from '../log/scan.js';
import type { LogStore } from '../log/store.js';
import { SET_ASIDE_FOLDER, type CutLog, type KnownDamage } from './record.js';

/** The part of a replica that this file needs. */
interface ReplicaLogs {
  readonly ws: WorkspaceId;
  readonly device: DeviceId;
  readonly store: LogStore;
  readonly history: History;
  readonly knownDamage: KnownDamage;
  readonly ports: LogScanPorts & { readonly written?: LogHighWaterMarks };
}

/** Cuts each log where the index ends. Needs the writer lock, and may be repeated after a kill. */
export async function cutUnreadableLogs(replica: ReplicaLogs): Promise<void> {
  const { store, knownDamage, ports } = replica;
  const { storage } = ports;
  for (const log of await store.logs()) {
    const held = indexedPart(replica, log);
    const segments = await store.segments(log);
    const rest = segments.filter(({ first }) => first >= (held?.end.segment ?? 0));
    const firstSeq = held === null ? (rest[0]?.first ?? 0) : held.stored.seq + 1;
    const lastSeq = await lastSeqOnDisk(replica, log, held);
    if (lastSeq === null) continue;
    if (held !== null) knownDamage.suspect(segmentPath(log, held.end.segment, 'tail'));
    if (held !== null && lastSeq < firstSeq && rest.length <= 1) continue;
    for (const { file } of rest) {
      const bytes = (await storage.read(file)) ?? new Uint8Array();
      const mark = hashHex('wn/blob/1', bytes).slice(0, 16);
      await storage.replace(`${SET_ASIDE_FOLDER}/${file.replace('.', `-${mark}.`)}`, bytes);
    }
    await noteCut(replica, { dev: log.dev, epoch: log.epoch, firstSeq, lastSeq });
    for (const { first, file } of rest.toReversed()) {
      const tail = segmentPath(log, first, 'tail');
      if (first !== held?.end.segment) await storage.remove(tail);
      else await storage.replace(tail, streamOf(replica, file).subarray(0, held.end.offset));
      await storage.remove(segmentPath(log, first, 'sealed'));
    }
  }
  store.forgetRead();
}

/**
 * True if a pending commit of `log` rests on one that isn't stored. This copy's own commits name only
 * commits that it had. So they reveal a log that is gone, or whose cut end looks like a torn one.
 */
export function lacksPastOf(history: History, log: LogId | null): boolean {
  const logs = new Set(log === null ? [] : [log]);
  for (const each of logs) {
    const record = history.log(each);
    if (record === null || record.folded >= record.stored.seq) continue;
    if (record.link !== null && !history.isFolded(record.link)) logs.add(record.link.log);
    for (const dep of history.commit({ log: each, seq: record.folded + 1 }).header.deps) {
      const at = history.find(dep);
      if (at === null) return true;
      if (!history.isFolded(at)) logs.add(at.log);
    }
  }
  return false;
}

/** Counts a log as cut whose commits are all here, but can't be folded. */
export function noteLackingPast(replica: ReplicaLogs, log: LogId): Promise<void> {
  const { dev, epoch, folded, stored } = replica.history.log(log)!;
  return noteCut(replica, { dev, epoch, firstSeq: folded + 1, lastSeq: stored.seq });
}

function indexedPart({ history }: ReplicaLogs, { dev, epoch }: LogKey): LogRecord | null {
  const record = history.log(logId(dev, epoch));
  return record !== null && record.stored.seq >= record.firstSeq ? record : null;
}

/** The last seq for which the files have a commit or damage. Null if they end where the index does. */
async function lastSeqOnDisk(
  { store, ports }: ReplicaLogs,
  log: LogKey,
  held: LogRecord | null,
): Promise<number | null> {
  // A tail that ends before the index does is no sign of a later commit. Waiting for one might never end.
  const endsEarly = async (file: Path): Promise<boolean> =>
    held !== null &&
    file === segmentPath(log, held.end.segment, 'tail') &&
    ((await ports.storage.size(file)) ?? 0) < held.end.offset;
  const from = held === null ? undefined : { ...held.end, seq: held.stored.seq + 1 };
  let last: number | null = null;
  for await (const item of store.scan(log, { from, acknowledged: held?.end })) {
    if (item.kind === 'commit') last = item.seq;
    // The rebuild has cut each end that a crash explains, so this was a commit. The files may show it.
    if (item.kind === 'torn') last = (last ?? held?.stored.seq ?? -1) + 1;
    if (item.kind !== 'damage') continue;
    const { from: first, to } = item.lost;
    last = to === null && !(await endsEarly(item.file)) ? first : (to ?? first) - 1;
  }
  return last;
}

async function noteCut({ knownDamage, ports, device }: ReplicaLogs, cut: CutLog): Promise<void> {
  const { cutLogs } = knownDamage.state;
  const before = cutLogs.find(({ dev, epoch }) => dev === cut.dev && epoch === cut.epoch);
  const written = cut.dev === device ? ports.written?.last(cut.epoch) : undefined;
  const lastSeq = Math.max(cut.lastSeq, before?.lastSeq ?? -1, written ?? -1);
  const others = cutLogs.filter((each) => each !== before);
  await knownDamage.update({ cutLogs: [...others, { ...cut, lastSeq }] });
}

function streamOf({ ports }: ReplicaLogs, file: Path): Uint8Array {
  const bytes = ports.storage.readSync(file) ?? new Uint8Array();
  return file.endsWith('.segz') ? unsealAroundDamage(bytes, ports.deflate) : bytes;
}

/** What the files that were set aside have beyond the end of a log. */
export interface Salvage {
  /** Commits that continue the log, as far as their signatures prove it. */
  readonly runs: readonly CommitRun[];
  /** True if there are any signed commits, even after a gap. */
  readonly hasCommits: boolean;
}

/** Reads at most the segment in which the log ends and the next one. */
export async function salvage(replica: ReplicaLogs, cut: CutLog): Promise<Salvage> {
  const { dev, epoch } = cut;
  const held = indexedPart(replica, cut);
  const seq = held === null ? cut.firstSeq : held.stored.seq + 1;
  const prev = held?.stored.id ?? null;
  let start: FramePosition = { ws: replica.ws, dev, epoch, seq, prev, cap: held?.cap ?? null };
  const later = await signedPayloadsAfter(replica, start, held?.stored.lastTime ?? -1n);
  const runs: CommitRun[] = [];
  let [place, payloads] = [start, [] as Uint8Array[]];
  for (const payload of later) {
    const commit = orNull(() => decodePayload(payload, place));
    if (commit === null || (commit.sig !== null && !verifyCommit(commit))) break;
    payloads.push(payload);
    place = nextFramePosition(commit, place);
    if (commit.sig === null) continue;
    runs.push({ dev, epoch, firstSeq: start.seq, prev: start.prev, cap: start.cap, payloads });
    [start, payloads] = [place, []];
  }
  return { runs, hasCommits: later.length > 0 };
}

/** A record doesn't contain its seq, so after damage only its time says where it belongs. */
async function signedPayloadsAfter(
  replica: ReplicaLogs,
  next: FramePosition,
  time: bigint,
): Promise<readonly Uint8Array[]> {
  const files = await replica.ports.storage.list(`${SET_ASIDE_FOLDER}/${logFolder(next)}`);
  const firstOf = (file: Path): number => parseInt(file.slice(file.lastIndexOf('/') + 1));
  const firsts = files.map(firstOf);
  const from = firsts.findLast((first) => first <= next.seq) ?? 0;
  const to = firsts.find((first) => first > next.seq) ?? Infinity;
  const byTime = new Map<bigint, { readonly payload: Uint8Array; readonly isSigned: boolean }>();
  for (const file of files.filter((each) => from <= firstOf(each) && firstOf(each) <= to)) {
    for (const payload of intactPayloads(streamOf(replica, file))) {
      const commit = orNull(() => decodePayload(payload, { ...next, prev: null }));
      if (commit !== null && commit.header.hlc > time)
        byTime.set(commit.header.hlc, { payload, isSigned: commit.sig !== null });
    }
  }
  const sorted = [...byTime].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, each]) => each);
  const signed = sorted.slice(0, sorted.findLastIndex(({ isSigned }) => isSigned) + 1);
  return signed.map(({ payload }) => payload);
}

/** The first byte of a commit's payload: a CBOR list of seven items. */
const PAYLOAD_START = 0x87;

function* intactPayloads(stream: Uint8Array): Generator<Uint8Array> {
  for (let at = 0; at < stream.byteLength;) {
    const record = stream[at + RECORD_HEAD_BYTES] === PAYLOAD_START ? readRecord(stream, at) : null;
    if (record?.ok === true) yield record.payload;
    at = record?.ok === true ? record.next : at + 1;
  }
}
