/** Tests channels that start with a greeting but aren't for a sync. */
import assert from 'node:assert/strict';
import { utf8 } from '../../src/core/bytes.js';
import { SYNC_ADMISSION_MS } from '../../src/core/limits.js';
import type { SecureChannel } from '../../src/core/ports.js';
import { runSync } from '../../src/sync/driver.js';
import { encodeMessage } from '../../src/sync/session/frames.js';
import { readGreeting } from '../../src/sync/session/readHello.js';
import {
  admitAndAnswerGreeting,
  greetForPurpose,
  type AdmittedChannel,
} from '../../src/sync/handover.js';
import { inMemoryChannelPair } from '../../src/sync/inProcess.js';
import { rejects } from '../conform/expect.js';
import { seededRng, settle, TestClock } from './channels.js';
import type { MemoryStore } from './memory-store.js';
import { workspaceOf } from './workspace.js';

const TIMEOUT_MS = 1_000;

async function first({ channel }: AdmittedChannel): Promise<string> {
  for await (const frame of channel.frames()) return Buffer.from(frame).toString();
  return 'nothing';
}

describe('a channel for another purpose', () => {
  const ports = { clock: new TestClock(), rng: seededRng(1) };
  let caller: MemoryStore;
  let answerer: MemoryStore;
  let near: SecureChannel;
  let far: SecureChannel;
  beforeEach(() => {
    const [a, b] = workspaceOf(['a', 'b']);
    assert.ok(a !== undefined && b !== undefined);
    [caller, answerer] = [a, b];
    [near, far] = inMemoryChannelPair();
  });

  const called = (expected: string | null = null): Promise<AdmittedChannel> =>
    greetForPurpose('group', caller, near, ports, { timeoutMs: TIMEOUT_MS, expected });

  async function answered(): Promise<AdmittedChannel> {
    const greeted = await readGreeting(far, ports.clock);
    assert.ok('hello' in greeted && greeted.hello.mode === 'group');
    return admitAndAnswerGreeting(answerer, greeted, ports);
  }

  it('is the callers’ once each has admitted the other', async () => {
    const [here, there] = await Promise.all([called(), answered()]);
    assert.deepEqual([here.device, there.device], [answerer.device, caller.device]);
    await here.channel.send(utf8('asked'));
    await there.channel.send(utf8('answered'));
    assert.deepEqual([await first(there), await first(here)], ['asked', 'answered']);
    assert.equal(ports.clock.pending, 0);
  });

  it('is refused to who may not be here, by either side and in the words that all hear', async () => {
    const words = { code: 'denied', message: /no such workspace here, or no right/ };
    answerer.admit = () => ({ ok: false, why: 'a stranger' });
    await Promise.all([assert.rejects(called(), words), assert.rejects(answered(), words)]);
    [near, far] = inMemoryChannelPair();
    answerer.admit = () => ({ ok: true });
    caller.admit = () => ({ ok: false, why: 'a stranger' });
    const answer = answered();
    await assert.rejects(called(), words);
    assert.equal(await first(await answer), 'nothing');
    [near, far] = inMemoryChannelPair();
    caller.admit = () => ({ ok: true });
    const other = answered();
    await assert.rejects(called(caller.device), words);
    await other;
  });

  it('is granted once the other side has followed the hint to update', async () => {
    await far.send(encodeMessage({ type: 'error', code: 'protocol', text: 'an unknown mode' }));
    await assert.rejects(called(), { hint: /update wn there/ });
    [near, far] = inMemoryChannelPair();
    const [here] = await Promise.all([called(), answered()]);
    assert.equal(here.device, answerer.device);
  });

  it('is refused clearly by a version that has never heard of it, and where only exchanges are', async () => {
    const text = 'a mode that nobody knows';
    await far.send(encodeMessage({ type: 'error', code: 'protocol', text }));
    await assert.rejects(called(), { code: 'unreachable', message: /is too old for this/ });
    [near, far] = inMemoryChannelPair();
    const session = runSync(answerer, far, ports, { mode: 'answer' });
    await assert.rejects(called(), { code: 'unreachable', message: /only answers syncs/ });
    assert.equal((await session).ok, false);
  });

  it('ends where nobody answers in time', async () => {
    const ended = rejects(called(), 'unreachable');
    ports.clock.advance(TIMEOUT_MS);
    await ended;
    assert.equal(ports.clock.pending, 0);
  });
});

describe('what a caller wants', () => {
  it('is told why where it says something else first, or nothing', async () => {
    const clock = new TestClock();
    for (const [what, said] of [
      [encodeMessage({ type: 'ask' }), /a message before the greeting/],
      [Uint8Array.of(1, 2, 3), /./],
      [null, /no greeting in time/],
    ] as const) {
      const [near, far] = inMemoryChannelPair();
      const greeted = readGreeting(far, clock);
      if (what !== null) await near.send(what);
      await settle();
      clock.advance(SYNC_ADMISSION_MS);
      const result = await greeted;
      assert.ok('fault' in result);
      assert.match(result.fault.message, said);
      const frames: Uint8Array[] = [];
      for await (const frame of near.frames()) frames.push(frame);
      assert.equal(frames.length, 1, 'one frame that says why, then the end');
    }
    assert.equal(clock.pending, 0);
  });

  it('isn’t waited for any more once the server is told to stop', async () => {
    const [, far] = inMemoryChannelPair();
    const stopped = new AbortController();
    const greeted = readGreeting(far, new TestClock(), stopped.signal);
    stopped.abort();
    assert.ok('fault' in (await greeted));
  });
});
