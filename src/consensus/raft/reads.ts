/**
 * Linearizable reads with ReadIndex (thesis §6.4). A read returns the commit index at the time of
 * the request, after a quorum has confirmed that this member still leads. No leader leases are
 * used, so nothing depends on clocks.
 */
import { RAFT_READS_MAX } from '../limits.js';
import { quorumCommitted, type Quorum } from './quorum.js';
import { broadcastHeartbeat } from './replicate.js';
import { send } from './send.js';
import type { Raft } from './state.js';
import type { Index, RaftId, Message, StepResult } from './types.js';

export interface WaitingRead {
  readonly request: Message;
  /** The commit index at the time of the request. */
  readonly index: Index;
}

/**
 * A leader's reads that wait for a quorum. They are numbered within a term. A heartbeat carries the
 * last number, and an answer confirms all reads up to it. So the next answer makes up for a lost
 * one.
 */
export class ReadIndexQueue {
  readonly #acks = new Map<RaftId, number>();
  #waiting: WaitingRead[] = [];
  #confirmed = 0;

  get count(): number {
    return this.#waiting.length;
  }

  /** Number of the last waiting read, sent with the next heartbeat; 0 for none. */
  get asked(): number {
    return this.#waiting.length === 0 ? 0 : this.#last;
  }

  get #last(): number {
    return this.#confirmed + this.#waiting.length;
  }

  add(request: Message, index: Index): void {
    this.#waiting.push({ request, index });
  }

  /** Records that a member confirms reads up to number `reads`. */
  acknowledge(from: RaftId, reads: number): void {
    this.#acks.set(from, Math.max(this.#acks.get(from) ?? 0, Math.min(reads, this.#last)));
  }

  /** Removes and returns the reads that a quorum has confirmed, oldest first. */
  takeConfirmed(quorum: Quorum): readonly WaitingRead[] {
    const confirmed = Math.min(
      quorumCommitted(quorum, (id) => this.#acks.get(id)),
      this.#last,
    );
    if (confirmed <= this.#confirmed) return [];
    const taken = this.#waiting.splice(0, confirmed - this.#confirmed);
    this.#confirmed = confirmed;
    return taken;
  }
}

export function handleReadRequest(r: Raft, m: Message): StepResult {
  if (r.reads.count + r.earlyReads.length >= RAFT_READS_MAX) return 'tooManyReads';
  // Until an entry of its own term is committed, a new leader doesn't know its predecessor's commit
  // index.
  if (hasCommittedInTerm(r)) begin(r, m);
  else r.earlyReads.push(m);
  return 'ok';
}

function hasCommittedInTerm({ log, term }: Raft): boolean {
  return log.term(log.committed) === term;
}

/** Call this whenever the commit index has moved. */
export function startDeferredReads(r: Raft): void {
  if (r.earlyReads.length === 0 || !hasCommittedInTerm(r)) return;
  for (const request of r.earlyReads.splice(0)) begin(r, request);
}

function begin(r: Raft, request: Message): void {
  if (r.tracker.isSingleton) {
    respond(r, request, r.log.committed);
    return;
  }
  r.reads.add(request, r.log.committed);
  r.reads.acknowledge(r.id, r.reads.asked);
  broadcastHeartbeat(r);
}

/**
 * Records a heartbeat's answer: the member still follows and confirms reads up to number `reads`.
 */
export function confirmReads(r: Raft, from: RaftId, reads: number): void {
  if (reads === 0) return;
  r.reads.acknowledge(from, reads);
  for (const { request, index } of r.reads.takeConfirmed(r.tracker.conf)) {
    respond(r, request, index);
  }
}

function respond(r: Raft, { from, context }: Message, index: Index): void {
  if (from === r.id) r.readStates.push({ index, context });
  else send(r, 'MsgReadIndexResp', from, { index, context });
}
