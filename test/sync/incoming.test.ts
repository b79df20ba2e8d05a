import assert from 'node:assert/strict';
import {
  PENDING_COMMITS_MAX,
  SYNC_ABSENT_BLOBS_MAX,
  SYNC_CHUNK_CREDIT_BYTES,
  SYNC_CREDIT_BYTES,
  SYNC_CREDIT_STEP_BYTES,
  SYNC_FORKS_REPORTED_MAX,
  SYNC_REJECTED_MAX,
} from '../../src/core/limits.js';
import { digestWithGreetings, INITIAL_DIGEST } from '../../src/sync/session/digest.js';
import type { SyncEffect } from '../../src/sync/session/effects.js';
import { decodeMessage, encodeMessage, type SyncMessage } from '../../src/sync/session/frames.js';
import { IncomingStream } from '../../src/sync/session/incoming.js';
import { exchange } from './channels.js';
import { workspaceOf } from './workspace.js';

const hashOf = (n: number): string => n.toString(16).padStart(64, '0');
const nothing = { blobsWanted: () => [], headsAt: () => [] };

function sent(effects: readonly SyncEffect[]): readonly SyncMessage[] {
  return effects.flatMap((effect) => {
    const message = effect.do === 'send' ? decodeMessage(effect.frame) : null;
    return message === null ? [] : [message];
  });
}

function runsOf(bytes: number): Extract<SyncMessage, { type: 'runs' }> {
  const payloads = [new Uint8Array(bytes)];
  const dev = '11'.repeat(32);
  const run = { dev, epoch: '22'.repeat(8), firstSeq: 0, prev: null, cap: null, payloads };
  return { type: 'runs', runs: [run] };
}

const counts = { added: 0, pending: 0, rejected: [], forks: 0 };

const config = {
  store: nothing,
  receiving: true,
  wantsBlobs: true,
} as const;

describe('the receiving half', () => {
  it('holds the peer to its credit, to the byte', () => {
    const incoming = new IncomingStream(config);
    const half = new Uint8Array(SYNC_CREDIT_BYTES / 2);
    incoming.take(runsOf(5), half);
    incoming.take(runsOf(5), half);
    assert.throws(() => incoming.take(runsOf(5), new Uint8Array(1)), /beyond the credit/);
  });

  it('gives credit back for what is stored, not before, and in steps', () => {
    const incoming = new IncomingStream(config);
    incoming.take(runsOf(5), new Uint8Array(SYNC_CREDIT_STEP_BYTES - 1));
    const [ingest, ...more] = incoming.effects([]);
    assert.equal(ingest?.do, 'ingest');
    assert.deepEqual(more, []);
    incoming.take(runsOf(5), new Uint8Array(1));
    assert.deepEqual(incoming.effects([]), [], 'one batch at a time');
    incoming.ingested(counts);
    assert.deepEqual(sent(incoming.effects([])), [], 'too little for a step');
    incoming.ingested(counts);
    assert.deepEqual(sent(incoming.effects([])), [
      { type: 'credit', bytes: SYNC_CREDIT_STEP_BYTES },
    ]);
  });

  it('grants more, once, with the first chunks that it asks for', () => {
    let wanted = [hashOf(1)];
    const store = { ...nothing, blobsWanted: () => wanted };
    const incoming = new IncomingStream({ ...config, store });
    const digest = digestWithGreetings([], INITIAL_DIGEST);
    incoming.takeEnd({ type: 'end', commits: 0, satisfied: true, digest }, []);
    const more = SYNC_CHUNK_CREDIT_BYTES - SYNC_CREDIT_BYTES;
    assert.deepEqual(sent(incoming.effects([])), [
      { type: 'credit', bytes: more },
      { type: 'want', hashes: wanted },
    ]);
    const blob = { type: 'blob', hash: hashOf(1), bytes: null } as const;
    assert.throws(
      () => incoming.take(blob, new Uint8Array(SYNC_CHUNK_CREDIT_BYTES + 1)),
      /beyond the credit/,
    );
    incoming.take(blob, new Uint8Array(SYNC_CHUNK_CREDIT_BYTES));
    wanted = [hashOf(2)];
    assert.deepEqual(sent(incoming.effects([])), [
      { type: 'credit', bytes: SYNC_CHUNK_CREDIT_BYTES },
      { type: 'want', hashes: wanted },
    ]);
  });

  it('grants more for commits only to fill a new copy with large ones', () => {
    const creditAfter = (fillsNewCopy: boolean, commitBytes: number): number => {
      const incoming = new IncomingStream(config);
      incoming.fillsNewCopy = fillsNewCopy;
      let credit = SYNC_CREDIT_BYTES;
      for (let bytes = 0; bytes < 2 * SYNC_CREDIT_BYTES; bytes += commitBytes) {
        incoming.take(runsOf(5), new Uint8Array(commitBytes));
        credit -= commitBytes;
        const effects = [...incoming.effects([])];
        incoming.ingested(counts);
        for (const message of sent([...effects, ...incoming.effects([])]))
          if (message.type === 'credit') credit += message.bytes;
      }
      return credit;
    };
    assert.equal(creditAfter(true, 65_536), SYNC_CHUNK_CREDIT_BYTES);
    assert.equal(creditAfter(true, 4_096), SYNC_CREDIT_BYTES);
    assert.equal(creditAfter(false, 65_536), SYNC_CREDIT_BYTES);
  });

  it('refuses one bad run, or one waiting commit, more than it may', () => {
    const incoming = new IncomingStream(config);
    const rejected = new Array(SYNC_REJECTED_MAX).fill({ why: 'bad' });
    incoming.ingested({ ...counts, rejected, pending: PENDING_COMMITS_MAX });
    incoming.ingested({ ...counts, pending: 1, awaitsEntry: true });
    incoming.checkStored();
    incoming.ingested({ ...counts, pending: 1 });
    assert.throws(() => incoming.checkStored(), /that wait for others/);
    incoming.ingested({ ...counts, rejected: rejected.slice(0, 1) });
    assert.throws(() => incoming.checkStored(), /invalid commits/);
  });

  it('gives up on chunks that the peer lacks too, after so many', () => {
    const store = {
      ...nothing,
      blobsWanted: (limit: number) => Array.from({ length: limit }, (_, n) => hashOf(n)),
    };
    const incoming = new IncomingStream({ ...config, store });
    const digest = digestWithGreetings([], INITIAL_DIGEST);
    incoming.takeEnd({ type: 'end', commits: 0, satisfied: true, digest }, []);
    let asked = 0;
    while (!incoming.done) {
      for (const message of sent(incoming.effects([]))) {
        if (message.type !== 'want') continue;
        asked += message.hashes.length;
        for (const hash of message.hashes) {
          const absent = { type: 'blob', hash, bytes: null } as const;
          incoming.take(absent, encodeMessage(absent));
        }
      }
    }
    assert.equal(asked, SYNC_ABSENT_BLOBS_MAX);
    assert.equal(incoming.blobsAbsent, SYNC_ABSENT_BLOBS_MAX);
  });
});

describe('fork spam', () => {
  it('is reported up to a bound', async () => {
    const [a, b] = workspaceOf(['a', 'b']);
    assert.ok(a !== undefined && b !== undefined);
    a.have = () =>
      Array.from({ length: SYNC_FORKS_REPORTED_MAX + 50 }, (_, n) => ({
        dev: hashOf(n),
        epoch: '22'.repeat(8),
        seq: 1,
        head: hashOf(7),
      }));
    b.headsAt = () => [hashOf(8).replaceAll('0', '1')];
    const { far } = await exchange(a, b);
    assert.equal(far.error, null);
    assert.equal(far.forks.length, SYNC_FORKS_REPORTED_MAX);
  });
});
