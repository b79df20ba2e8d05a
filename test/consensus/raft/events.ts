/** Events that tests bring about at a member, and that no network delivers. */
import { newMessage } from '../../../src/consensus/raft/messages.js';
import type { RaftNode } from '../../../src/consensus/raft/node.js';
import { step } from '../../../src/consensus/raft/step.js';
import type { RaftId } from '../../../src/consensus/raft/types.js';

/** Asks the leader to hand over to `transferee`. The leader gives up after an election timeout. */
export function transferLeader({ raft }: RaftNode, transferee: RaftId): void {
  step(raft, newMessage('MsgTransferLeader', { from: transferee }));
}

/** Forgets the leader, so that this follower can vote before the leader's lease ends. */
export function forgetLeader({ raft }: RaftNode): void {
  if (raft.role === 'follower') raft.lead = 0;
}

/** Makes a leader probe a member again, as after a lost append. */
export function reportUnreachable({ raft }: RaftNode, id: RaftId): void {
  const progress = raft.tracker.progress.get(id);
  if (raft.role === 'leader' && progress?.state === 'replicate') progress.becomeProbe();
}

/** Makes a leader give up a snapshot. The product sends none, so only tests can lose one. */
export function reportLostSnapshot({ raft }: RaftNode, id: RaftId): void {
  const progress = raft.tracker.progress.get(id);
  if (progress?.state !== 'snapshot') return;
  progress.pendingSnapshot = 0;
  progress.becomeProbe();
  progress.flowPaused = true;
}
