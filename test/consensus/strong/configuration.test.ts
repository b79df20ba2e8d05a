import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { NO_BYTES } from '../../../src/consensus/raft/messages.js';
import { changeConf } from '../../../src/consensus/raft/confChange.js';
import { LEAVE_JOINT } from '../../../src/consensus/raft/confCodec.js';
import {
  enterJointConfiguration,
  leaveJointConfiguration,
  toRaftChanges,
  raftConfState,
} from '../../../src/consensus/strong/configuration.js';
import { isValidTransition } from '../../../src/consensus/receipts/receipt.js';
import { STRONG_MEMBERS_MAX } from '../../../src/consensus/limits.js';
import type { MembershipChange, Member, MemberId } from '../../../src/consensus/strong/types.js';
import { GROUP, memberOf } from './fixtures.js';

/** Number of new members, and bit masks of the learners to promote and the members to remove. */
const step = fc.record({ added: fc.nat(3), promoted: fc.nat(255), removed: fc.nat(255) });

const chosen = (members: readonly Member[], bits: number): MemberId[] =>
  members.filter((_, at) => (bits >> at) & 1).map(({ id }) => id);

describe('configurations', () => {
  it('change as Raft changes the same by an explicit transition, and follow from each other', async () => {
    let [made, refused, removed] = [0, 0, 0];
    await fc.assert(
      fc.property(fc.array(step, { minLength: 3, maxLength: 8 }), (steps) => {
        let [configuration, next, index] = [GROUP.first, 2, 0];
        for (const { added, ...picks } of steps) {
          const { voters, learners } = configuration;
          const promoted = chosen(learners, picks.promoted);
          const gone = chosen([...voters, ...learners.slice(2)], picks.removed & 0b0110_1011);
          const changes: MembershipChange[] = [
            ...Array.from({ length: added }, (_, at) => ({
              change: 'add' as const,
              member: memberOf(next + at),
              caps: [],
            })),
            ...promoted.map((id) => ({ change: 'promote' as const, id })),
            ...gone.map((id) => ({ change: 'remove' as const, id })),
          ];
          const joint = enterJointConfiguration(configuration, changes, ++index, next);
          if (joint === null) {
            refused++;
            continue;
          }
          made++;
          removed += gone.length;
          const raft = changeConf(raftConfState(configuration), {
            transition: 'explicit',
            changes: toRaftChanges(changes),
            context: NO_BYTES,
          });
          assert.deepEqual(raftConfState(joint.configuration), raft.conf);
          const after = leaveJointConfiguration(joint.configuration, ++index);
          assert.deepEqual(raftConfState(after), changeConf(raft.conf, LEAVE_JOINT).conf);
          assert.ok(isValidTransition(configuration, joint.configuration));
          assert.ok(isValidTransition(joint.configuration, after));
          assert.ok(!isValidTransition(configuration, after));
          assert.ok(!isValidTransition(joint.configuration, { ...after, voters: [memberOf(99)] }));
          [configuration, next] = [after, joint.nextMember];
        }
      }),
      { numRuns: 300 },
    );
    assert.ok(made > 200 && refused > 100 && removed > 30, `${made}, ${refused}, ${removed}`);
  });

  it(`have at most ${STRONG_MEMBERS_MAX} learners`, () => {
    const add = (count: number): MembershipChange[] =>
      Array.from({ length: count }, (_, at) => ({
        change: 'add',
        member: memberOf(2 + at),
        caps: [],
      }));
    assert.notEqual(enterJointConfiguration(GROUP.first, add(STRONG_MEMBERS_MAX), 1, 2), null);
    assert.equal(enterJointConfiguration(GROUP.first, add(STRONG_MEMBERS_MAX + 1), 1, 2), null);
  });
});
