/**
 * Checks that the simulator detects planted faults. Otherwise, a history without a failure would
 * prove nothing.
 */
import assert from 'node:assert/strict';
import type { RunningMember } from '../../../src/consensus/driver/member.js';
import { decodeFrames } from '../../../src/consensus/driver/wire.js';
import type { MembershipChange } from '../../../src/consensus/strong/types.js';
import { sample } from '../../support/seed.js';
import { A, add, CREATOR, memberOf, set } from '../strong/fixtures.js';
import { Cluster } from './cluster.js';
import { runHistory } from './history.js';
import { USUAL, type Mutant } from './machine.js';
import { applyLate, countOldTerms, MUTANTS } from './mutants.js';

const HISTORIES_MAX = 60;
/** The search begins at a seed that has shown the fault before. It goes on if that one no longer does. */
const FIRST_SEEDS: Readonly<Record<string, number>> = { skipVoteSync: 12, signBeforeSync: 5 };
/** A fault in the log, and one in the votes. */
const USUAL_MUTANTS = ['acknowledgeBeforePersist', 'skipVoteSync'];
const FAULTS = ['blackout', 'crashInWrite', 'crash', 'cut'];

async function isFound(mutant: Mutant, firstSeed = 1): Promise<boolean> {
  for (let seed = firstSeed; seed < firstSeed + HISTORIES_MAX; seed++) {
    const options = { minutes: 1, nodes: 3, faults: FAULTS, mutant };
    const failure = await runHistory(seed, options, []).then(
      () => null,
      (error: unknown) => error,
    );
    if (failure !== null) return true;
  }
  return false;
}

/** Figure 8 of the Raft paper: an entry of term 1 reaches a majority in a later term. */
async function figure8(mutant: Mutant): Promise<void> {
  let lost: (terms: readonly number[]) => boolean = () => false;
  const cluster = await Cluster.begin(1, 3, {
    mutant,
    nature: { ...USUAL, messageBytes: 0 },
    passes: (bytes, { member }) =>
      decodeFrames(bytes).every((frame) => {
        if (frame.frame !== 'raft' || frame.message.type !== 'MsgApp') return true;
        // Refused appends may pass, so that the leader learns where to start.
        const { index, entries } = frame.message;
        if (index > (member?.['raft'].raft.log.lastIndex() ?? 0)) return true;
        return !lost(entries.map(({ term }) => term));
      }),
  });
  await cluster.clock.advance(2_000);
  const ask = (id: number): void => {
    const signed = cluster.signed(CREATOR, [set(A, id)]);
    for (const answer of cluster.member(id).submit([signed], 1_000)) answer.catch(() => undefined);
  };
  lost = () => true;
  ask(1);
  await cluster.clock.advance(50);
  cluster.crash(1, false);
  const { leader: second } = await cluster.leader();
  await cluster.clock.advance(50);
  cluster.crash(second, false);
  lost = (terms) => terms.some((term) => term > 1);
  await cluster.start(1);
  await cluster.leads(1);
  await cluster.clock.advance(500);
  cluster.crash(1, false);
  await cluster.start(second);
  await cluster.leads(second);
  lost = () => false;
  await cluster.start(1);
  await cluster.clock.advance(5_000);
}

/** Replaces most members while two of the three old ones still use the old configuration. */
async function replaceMost(
  plant: (isLate: (member: RunningMember) => boolean) => Mutant,
): Promise<void> {
  const late = new Set<RunningMember>();
  const cluster = await Cluster.begin(2, 3, { mutant: plant((member) => late.has(member)) });
  await cluster.clock.advance(2_000);
  const [second, third] = [cluster.member(2), cluster.member(3)];
  late.add(second).add(third);
  // The two know each other, as after an election.
  second['peers'].met(memberOf(3));
  third['peers'].met(memberOf(2));
  const change = async (...changes: readonly MembershipChange[]): Promise<void> => {
    await cluster.done(1, [{ action: 'configure', changes }]);
    await cluster.clock.advance(2_000);
  };
  for (const id of [4, 5]) {
    await cluster.start(id);
    await change(add(id));
  }
  await change({ change: 'promote', id: 4 }, { change: 'promote', id: 5 });
  await change({ change: 'remove', id: 2 }, { change: 'remove', id: 3 });
  for (const id of [2, 3]) for (const other of [1, 4, 5]) cluster.network.cut(other, id);
  await cluster.done(1, [set(A, 'new')]);
  await cluster.clock.advance(20_000);
}

describe('the simulator of consensus groups', function () {
  this.timeout(300_000);

  for (const [name, mutant] of sample(Object.entries(MUTANTS), ([each]) =>
    USUAL_MUTANTS.includes(each),
  )) {
    it(`finds a member with the fault '${name}'`, async () => {
      assert.ok(await isFound(mutant, FIRST_SEEDS[name]));
    });
  }

  it('finds a leader that counts copies of old entries, in Figure 8 of the paper', async () => {
    await figure8({});
    await assert.rejects(figure8(countOldTerms), /lacks entry|another entry|gave up/);
  });

  it('finds members that apply a configuration late', async () => {
    await replaceMost(() => ({}));
    await assert.rejects(replaceMost(applyLate), /two leaders|lacks entry/);
  });
});
