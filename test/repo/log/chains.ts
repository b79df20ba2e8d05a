/** Test logs: chains of real commits, with payloads as in segments. */
import {
  encodeGroup,
  makeCommit,
  signCommit,
  type Commit,
  type CommitKind,
} from '../../../src/core/model/commit.js';
import { signerFromSeed } from '../../../src/core/model/crypto.js';
import { decodePayload, encodePayload, type FramePosition } from '../../../src/core/model/frame.js';
import type { Op } from '../../../src/core/model/op.js';
import type { LogStore } from '../../../src/repo/log/store.js';
import type { ScanItem, LogScanOptions } from '../../../src/repo/log/scan.js';
import {
  offsetAfterRecord,
  nextFramePosition,
  type LogKey,
  type LogOffset,
  type RecordPosition,
} from '../../../src/repo/log/segment.js';

export const WORKSPACE = 'a1'.repeat(32);
const CAP = 'c4'.repeat(32);

/** Extends one log commit by commit. Every second commit is signed. */
export class Chain {
  readonly key: LogKey;
  readonly commits: Commit[] = [];
  readonly payloads: Uint8Array[] = [];
  /** The places of the first and the next commit. */
  readonly start: FramePosition;
  place: FramePosition;
  private readonly signer;

  constructor(name: number, firstSeq = 0) {
    this.signer = signerFromSeed(new Uint8Array(32).fill(name));
    const epoch = name.toString(16).padStart(2, '0').repeat(8);
    this.key = { dev: this.signer.publicKey, epoch };
    this.start = { ...this.key, ws: WORKSPACE, seq: firstSeq, prev: null, cap: null };
    this.place = this.start;
  }

  /** Adds commits that contain `text`. Returns the data to append. */
  grow(count: number, text = 'a value'): { place: FramePosition; payloads: readonly Uint8Array[] } {
    const { place } = this;
    const from = this.payloads.length;
    for (let index = 0; index < count; index++) this.add(text);
    return { place, payloads: this.payloads.slice(from) };
  }

  /** Drops the commits from `count` on, as if a crash had lost them. */
  forget(count: number): void {
    this.commits.length = count;
    this.payloads.length = count;
    const last = this.commits.at(-1);
    this.place =
      last === undefined
        ? this.start
        : nextFramePosition(last, { ...this.start, seq: last.header.seq });
  }

  private add(text: string): void {
    const { place } = this;
    const kind: CommitKind = 'change';
    const header = { ...place, prev: place.prev, deps: [], cap: CAP, kind };
    const salt = new Uint8Array(16).fill(place.seq);
    const op: Op = { op: 'field', node: '0b'.repeat(16), path: ['status'], type: 0, arg: text };
    const bytes = encodeGroup({ salt, scope: null, msg: null, ops: [op] });
    const hlc = (1_789_000_000_000n << 16n) + BigInt(place.seq);
    const unsigned = makeCommit({ ...header, hlc }, [{ bytes, ops: 1, form: 'plain' }]);
    const sig = place.seq % 2 === 0 ? signCommit(unsigned.id, this.signer) : null;
    const commit = { ...unsigned, sig };
    this.commits.push(commit);
    this.payloads.push(encodePayload(commit, place));
    this.place = nextFramePosition(commit, place);
  }
}

/** Appends `count` commits in one call and returns their positions. */
export async function write(
  store: LogStore,
  chain: Chain,
  count: number,
  after: LogOffset | null,
  text?: string,
): Promise<readonly RecordPosition[]> {
  const [positions = []] = await append(store, [{ ...chain.grow(count, text), after }]);
  return positions;
}

/** Payloads that continue a log. `after` is the end of its last acknowledged record. */
export interface Batch {
  readonly place: FramePosition;
  readonly after: LogOffset | null;
  readonly payloads: readonly Uint8Array[];
}

export async function append(
  store: LogStore,
  batches: readonly Batch[],
): Promise<readonly (readonly RecordPosition[])[]> {
  const positions: RecordPosition[][] = [];
  for (const { place, after, payloads } of batches) {
    const log = await store.begin(place, after);
    const own: RecordPosition[] = [];
    let next = place;
    for (const payload of payloads) {
      own.push(log.add(payload, next));
      next = nextFramePosition(decodePayload(payload, next), next);
    }
    positions.push(own);
  }
  await store.write();
  return positions;
}

/** The end of the last position, which an index would store as acknowledged. */
export function lastEnd(positions: readonly RecordPosition[]): LogOffset {
  const last = positions.at(-1);
  if (last === undefined) throw new Error('no positions');
  return offsetAfterRecord(last);
}

export async function scanAll(
  store: LogStore,
  log: LogKey,
  options?: LogScanOptions,
): Promise<ScanItem[]> {
  const items: ScanItem[] = [];
  for await (const item of store.scan(log, options)) items.push(item);
  return items;
}

/** A short form of a scan's items: `commit 3`, `torn 120`, `damage 0 the header is damaged`. */
export function brief(items: readonly ScanItem[]): string[] {
  return items.flatMap((item) => {
    if (item.kind === 'segment') return [];
    if (item.kind === 'commit') return [`commit ${item.seq}`];
    if (item.kind === 'torn') return [`torn ${item.offset}`];
    return [`damage ${item.offset} ${item.what}`];
  });
}
