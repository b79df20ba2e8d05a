/** Changes commits inside a bundle, as a copy in between can: checksums and digest need no key. */
import * as fs from 'node:fs';
import { join } from 'node:path';
import { concat } from '../../src/core/bytes.js';
import type { Commit } from '../../src/core/model/commit.js';
import {
  decodePayload,
  encodePayload,
  encodeRecord,
  readRecord,
  type FramePosition,
} from '../../src/core/model/frame.js';
import { nodeDeflate } from '../../src/node/deflate.js';
import { encodeSegment, nextFramePosition, readSegmentHeader } from '../../src/repo/log/segment.js';
import { isOrderLog } from '../../src/repo/purge/transfer.js';
import { magicLineOf } from '../../src/sync/bundle.js';
import { decompressFrame } from '../../src/sync/compressedFrames.js';
import {
  digestWithGreetings,
  extendDigest,
  INITIAL_DIGEST,
} from '../../src/sync/session/digest.js';
import { decodeMessage, encodeMessage } from '../../src/sync/session/frames.js';
import type { CommitRun } from '../../src/sync/session/store.js';

const MAGIC = magicLineOf('bundle');

/** The commit with its plain groups detached. Its id and signature stay valid. */
export function withoutContent(commit: Commit): Commit {
  const isPlain = (at: number): boolean => commit.header.groups[at]?.form === 'plain';
  return { ...commit, groups: commit.groups.map((bytes, at) => (isPlain(at) ? null : bytes)) };
}

/**
 * Strips the content of one commit that has some: the last one, or the one that `pick` chooses.
 * `stripped` is that commit's id, or null if the bundle has no such commit.
 */
export function stripCommitInBundle(
  bundle: Uint8Array,
  pick: (commits: readonly Commit[]) => Commit | undefined = (commits) => commits.at(-1),
): { bundle: Uint8Array; stripped: string | null } {
  const candidates: Commit[] = [];
  alterBundle(bundle, (commit) => {
    if (withoutContent(commit).groups.includes(null)) candidates.push(commit);
    return commit;
  });
  const stripped = (candidates.length > 0 ? pick(candidates)?.id : null) ?? null;
  const strip = (commit: Commit): Commit =>
    commit.id === stripped ? withoutContent(commit) : commit;
  return { bundle: alterBundle(bundle, strip), stripped };
}

/** The bundle up to its first entry of the strong log, as if copying it had failed there. */
export function cutBeforeEntries(bundle: Uint8Array): Uint8Array {
  let at = MAGIC.byteLength;
  for (let read = readRecord(bundle, at); read.ok; read = readRecord(bundle, at)) {
    if (decodeMessage(read.payload)?.type === 'records') break;
    at = read.next;
  }
  return bundle.subarray(0, at);
}

/**
 * Replaces each commit of a bundle or backup by the result of `change`. Skips runs
 * that are split over several frames.
 */
export function alterBundle(file: Uint8Array, change: (commit: Commit) => Commit): Uint8Array {
  const start = Buffer.from(file).indexOf('wn-bundle/') + MAGIC.byteLength;
  const parts = [file.subarray(0, start)];
  let [digest, ws] = [INITIAL_DIGEST, ''];
  for (let read = readRecord(file, start); read.ok; read = readRecord(file, read.next)) {
    let frame = decompressFrame(nodeDeflate, read.payload);
    const message = decodeMessage(frame);
    if (message?.type === 'bundle') ws = message.workspace;
    if (message?.type === 'runs') {
      const runs = message.runs.map((run) => alterRun(run, ws, change));
      frame = encodeMessage({ ...message, runs });
    }
    if (message?.type === 'done') {
      frame = encodeMessage({ ...message, digest: digestWithGreetings([MAGIC], digest) });
    }
    digest = extendDigest(digest, frame);
    parts.push(encodeRecord(frame));
  }
  return concat(parts);
}

export function alterRun<Run extends CommitRun>(
  run: Run,
  ws: string,
  change: (commit: Commit) => Commit,
): Run {
  if (isOrderLog(run)) return run;
  const { dev, epoch, firstSeq: seq, prev, cap } = run;
  let place: FramePosition = { ws, dev, epoch, seq, prev, cap };
  const payloads = run.payloads.map((payload) => {
    const commit = decodePayload(payload, place);
    const changed = encodePayload(change(commit), place);
    place = nextFramePosition(commit, place);
    return changed;
  });
  return { ...run, payloads };
}

/** Changes the commits in a copy's logs, with valid checksums. */
export function changeStoredCommits(folder: string, change: (commit: Commit) => Commit): void {
  const logs = join(folder, '.wn/logs');
  for (const name of fs.readdirSync(logs, { recursive: true }) as string[]) {
    if (!name.endsWith('.seg')) continue;
    const stream = fs.readFileSync(join(logs, name));
    const { place: start, next } = readSegmentHeader(stream)!;
    const payloads = [];
    let place = start;
    for (let read = readRecord(stream, next); read.ok; read = readRecord(stream, read.next)) {
      const commit = decodePayload(read.payload, place);
      payloads.push(encodePayload(change(commit), place));
      place = nextFramePosition(commit, place);
    }
    fs.writeFileSync(join(logs, name), encodeSegment(start, payloads));
  }
}
