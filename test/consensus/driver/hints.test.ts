/** Follows the hints of refusals that need a wrong clock or a dishonest voter. */
import assert from 'node:assert/strict';
import { checkAdmissible } from '../../../src/consensus/driver/proposals.js';
import { WnError } from '../../../src/core/errors.js';
import { hlcFromMs } from '../../../src/core/model/hlc.js';
import { decodeEvidence, proves } from '../strong/evidence.js';
import { A, add, ALICE, CREATOR, payloads, set, TestLog } from '../strong/fixtures.js';
import { certify, ledgerOn } from '../strong/ledgers.js';
import { Cluster } from './cluster.js';

const DAY_MS = 86_400_000;

function logOf(value: string): TestLog {
  const log = new TestLog();
  log.ask(ALICE, [set(A, value)]);
  return log;
}

describe('a hint of the consensus group', function () {
  it('leads to a request that counts, once the clock is set', async () => {
    const cluster = await Cluster.begin(1, 1);
    const nowMs = cluster.clock.wallMs();
    const at = (ms: number) => cluster.signed(CREATOR, [set(A, 'x')], { hlc: hlcFromMs(ms) });
    const { state } = cluster.machine(1).ledger!;
    for (const wrongMs of [nowMs + DAY_MS, nowMs - 30 * DAY_MS]) {
      assert.throws(() => checkAdmissible(state, at(wrongMs), nowMs), {
        code: 'clock',
        hint: /set the clock of this machine, then try again/,
      });
    }
    checkAdmissible(state, at(nowMs), nowMs);
    assert.equal((await cluster.ask(1, at(nowMs))).outcome.outcome, 'accepted');
  });

  it('leads to the records of another remote, after forged ones', async () => {
    const { ledger } = await ledgerOn();
    const honest = payloads(logOf('true'));
    const forged = [payloads(logOf('forged'))[0]!, ...honest.slice(1)];
    await assert.rejects(ledger.take(0, forged), { hint: /sync with another remote/ });
    await ledger.take(0, honest);
    assert.equal(ledger.head().index, 1);
  });

  it('leads to both certificates, if voters have signed two logs', async () => {
    const { ledger, disk } = await ledgerOn();
    await certify(ledger, logOf('one'));
    const error: unknown = await ledger
      .take(0, payloads(logOf('two')))
      .catch((why: unknown) => why);
    assert(error instanceof WnError);
    const [, path = ''] = /keep both certificates: \.wn\/(\S+);/.exec(error.hint ?? '') ?? [];
    assert.ok(proves(decodeEvidence(disk.bytes(path) ?? new Uint8Array())));
  });

  it('leads to a whole group, after a voter has computed another outcome', async () => {
    const cluster = await Cluster.begin(3, 3);
    await cluster.clock.advance(1_000);
    const overlay = cluster.member(3)['overlay'];
    cluster.machine(3).excuses.add('damage');
    overlay['head'] = { ...overlay['head'], timeMs: overlay['head'].timeMs + DAY_MS };
    await cluster.done(1, [set(A, 'seen otherwise')]);
    await cluster.clock.advance(2_000);
    const { error } = cluster.machine(3);
    assert(error instanceof WnError);
    assert.match(error.hint ?? '', /same version.*replace this voter.*wn anchors status/);
    await cluster.start(4);
    for (const change of [
      { change: 'remove', id: 3 },
      add(4),
      { change: 'promote', id: 4 },
    ] as const) {
      await cluster.done(1, [{ action: 'configure', changes: [change] }]);
      await cluster.clock.advance(1_000);
    }
    // Only the new voter can complete the majority now.
    cluster.crash(2, false);
    await cluster.done(1, [set(A, 'goes on')]);
  });
});
