/** Tests which frames leave at once, and which may be delayed or dropped. */
import assert from 'node:assert/strict';
import { Outbox } from '../../../src/consensus/driver/outbox.js';
import { decodeFrames, type MemberFrame } from '../../../src/consensus/driver/wire.js';
import { newMessage } from '../../../src/consensus/raft/messages.js';
import { STRONG_PIGGYBACK_MS } from '../../../src/consensus/limits.js';
import { SimClock } from '../../sim/clock.js';
import { memberOf } from '../strong/fixtures.js';

const other = memberOf(2);

function certificate(index: number, configuration = 0): MemberFrame {
  const root = new Uint8Array(32);
  return {
    frame: 'certificate',
    certificate: { configuration, term: 1, index, root, signatures: [] },
  };
}

function append(commit: number, ...indexes: readonly number[]): MemberFrame {
  const entries = indexes.map((index) => {
    return { index, term: 1, type: 'normal', data: new Uint8Array() } as const;
  });
  return { frame: 'raft', message: newMessage('MsgApp', { from: 1, to: 2, commit, entries }) };
}

function said(frame: MemberFrame): string {
  if (frame.frame === 'certificate') return `certified ${frame.certificate.index}`;
  if (frame.frame !== 'raft') return frame.frame;
  return `${frame.message.entries.length} entries, committed ${frame.message.commit}`;
}

describe('the outbox of a member', () => {
  /** `change` is the index of the configuration change. */
  function start(
    change = 0,
    isSpare = false,
  ): { clock: SimClock; outbox: Outbox; sent: string[][] } {
    const clock = new SimClock();
    const sent: string[][] = [];
    const outbox = new Outbox(clock, (_to, message) => sent.push(decodeFrames(message).map(said)), {
      settlesChange: ({ index }) => index === change,
      isSpare: () => isSpare,
    });
    return { clock, outbox, sent };
  }

  function say(outbox: Outbox, ...frames: readonly MemberFrame[]): void {
    for (const frame of frames) outbox.add(other, frame);
    outbox.flush();
  }

  it('sends entries at once, and of the certificates the newest, later', async () => {
    const { clock, outbox, sent } = start();
    say(outbox, append(0, 1));
    say(outbox, append(1), certificate(1));
    say(outbox, append(1, 2));
    say(outbox, append(2), certificate(2));
    assert.deepEqual(sent, [['1 entries, committed 0'], ['1 entries, committed 1']]);
    await clock.advance(2 * STRONG_PIGGYBACK_MS);
    assert.deepEqual(sent.slice(2), [['0 entries, committed 2', 'certified 2']]);
  });

  it('has a certificate that has waited go with the next entries', async () => {
    const { clock, outbox, sent } = start();
    say(outbox, certificate(1));
    await clock.advance(STRONG_PIGGYBACK_MS);
    say(outbox, certificate(2));
    say(outbox, append(2, 3));
    await clock.advance(5 * STRONG_PIGGYBACK_MS);
    assert.deepEqual(sent, [['1 entries, committed 2', 'certified 2']]);
  });

  it('lets nobody have entries behind a change of the configuration without its certificate', () => {
    const { outbox, sent } = start(4);
    say(outbox, certificate(3));
    say(outbox, certificate(4));
    say(outbox, certificate(5, 4));
    say(outbox, append(5, 6));
    assert.deepEqual(sent, [['certified 4', '1 entries, committed 5']]);
  });

  it('has a voter without whom there is a majority make one batch of several', async () => {
    const { clock, outbox, sent } = start(0, true);
    say(outbox, append(0, 1));
    say(outbox, append(1, 2));
    assert.deepEqual(sent, []);
    await clock.advance(3 * STRONG_PIGGYBACK_MS);
    assert.deepEqual(sent, [['1 entries, committed 0', '1 entries, committed 1']]);
  });

  it('keeps entries in their order where something urgent comes behind them', () => {
    const { outbox, sent } = start(0, true);
    say(outbox, append(0, 1));
    say(outbox, { frame: 'ballot', index: 1 });
    assert.deepEqual(sent, [['1 entries, committed 0', 'ballot']]);
  });

  it('has entries at a spare voter at once where somebody waits for an answer there', () => {
    const { outbox, sent } = start(0, true);
    outbox.heard({ frame: 'forward', requests: [] }, other.id);
    say(outbox, append(0, 1));
    assert.deepEqual(sent, [['1 entries, committed 0']]);
  });

  it('tells who waits for an answer at once', () => {
    const { outbox, sent } = start();
    outbox.heard({ frame: 'forward', requests: [] }, other.id);
    say(outbox, certificate(1));
    assert.deepEqual(sent, [['certified 1']]);
  });
});
