/** Each count of a majority that keeps decisions or commits safe. */
import type { ChecksByTest } from './checks.js';

export const MAJORITIES: ChecksByTest = {
  'consensus/strong/certificate': [
    ['consensus/strong/configuration.ts', '* 2 > all.length', '* 2 >= Math.max(1, all.length)'],
    ['consensus/strong/configuration.ts', 'isMajorityOf(outgoing, counts)'],
    ['consensus/strong/certificate.ts', 'isMajority(configuration, has)'],
    ['consensus/ledger/tally.ts', 'isMajority(this.configuration, (id) => members.has(id))'],
  ],
  'consensus/strong/fresh': [
    ['consensus/strong/fresh.ts', 'isMajority(configuration, (id) => signers.has(id))'],
  ],
  'consensus/raft/quorum': [
    ['consensus/raft/quorum.ts', '(voters.length - 1) / 2', 'voters.length / 2'],
    [
      'consensus/raft/quorum.ts',
      'Math.floor(voters.length / 2) + 1',
      'Math.ceil(voters.length / 2)',
    ],
    ['consensus/raft/quorum.ts', 'majorityCommitted(votersOutgoing, acked)', 'Infinity'],
    ['consensus/raft/quorum.ts', 'majorityVote(quorum.votersOutgoing, votes)', 'incoming'],
  ],
  'consensus/raft/scenarios': [['consensus/raft/leader.ts', 'r.tracker.quorumActive()']],
  'consensus/raft/node': [['consensus/raft/reads.ts', 'this.#acks.get(id)', 'Infinity']],
  'consensus/strong/roster: owners': [
    ['caps/roster/roster.ts', /Math.floor(\(.* \/ 2\)) \+ 1/, 'Math.ceil$1'],
  ],
  'consensus/driver/clocks': [
    ['consensus/driver/leadership.ts', 'isMajority(configuration, accepts)'],
    ['consensus/driver/leadership.ts', /(?<=const isOutvoted = ).*(?=;)/],
  ],
  'group/majorities': [
    ['app/group/voterCommits.ts', /isMajority\(configuration, \(id\) => counts.*(?=;)/],
    ['app/group/voterCommits.ts', 'isMajority(configuration, (id) => !failed.has(id))'],
    ['app/group/remote.ts', 'isMajority(configuration, (id) => signatures.has(id))'],
    ['app/group/membership.ts', /isMajority\(configuration, .*(?=;)/],
    ['app/workspace/ledgerForks.ts', /isMajority\(configuration, .*(?=;)/],
    ['app/anchors/changeMembers.ts', '(status?.commit ?? -1) >= index'],
  ],
  'world/group/restoredAnchor: the last number': [
    ['app/servers/operate.ts', 'await noteRestored(ports)'],
    ['consensus/driver/recall.ts', 'this.others.some(isMissing)', 'this.others.every(isMissing)'],
  ],
  'world/group/restoredAnchor: another restored': [
    ['consensus/driver/recall.ts', 'if (this.options.isRestored === true) return;', ''],
  ],
  'world/group/restoredAnchor: the only one': [
    ['app/group/voter.ts', 'reached?.isCopy(counter) === true', 'false'],
    ['consensus/driver/recall.ts', '|| options.isRestored === true', ''],
    ['consensus/driver/recall.ts', '&& this.isOnlyVoter', '&& false'],
  ],
  'world/runner/routes': [
    [
      'app/runnerHost/answerRunner.ts',
      'voters.confirm(all, commits, timeoutMs)',
      'Promise.resolve(true)',
    ],
    ['app/runner/temporaryCopy.ts', 'isSafe ?', 'true ?'],
  ],
  'scenarios/anchors/anchors: add-and-remove': [
    ['app/anchors/addAndRemove.ts', 'isMajorityOf(await Promise.all(asked), Boolean)'],
  ],
};
