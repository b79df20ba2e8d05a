/** Events that a driver may report to Raft, as messages that never travel. */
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
  step(raft, newMessage('MsgForgetLeader'));
}

/** Reports that the last messages to a member were lost. */
export function reportUnreachable({ raft }: RaftNode, id: RaftId): void {
  step(raft, newMessage('MsgUnreachable', { from: id }));
}

/** Reports whether a snapshot reached a member. Call this for every `MsgSnap`. */
export function reportSnapshot({ raft }: RaftNode, id: RaftId, arrived: boolean): void {
  step(raft, newMessage('MsgSnapStatus', { from: id, reject: !arrived }));
}
