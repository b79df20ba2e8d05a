/** Builds the result of a session from the state of its parts. */
import type { WnError } from '../../core/errors.js';
import { forkedRanges } from '../../repo/history/api.js';
import type { ChunkQueue } from './chunkQueue.js';
import type { DamageNotices } from './damageNotices.js';
import type { ErasureNotices } from './erasureNotices.js';
import type { SyncOutcome } from './effects.js';
import type { DoneMessage } from './frames.js';
import type { Handshake } from './handshake.js';
import { logKey, mergeVectors, vectorEntries, withoutLogs } from './have.js';
import type { IncomingStream } from './incoming.js';
import type { FollowPhase } from './live.js';
import type { OutgoingStream } from './outgoing.js';
import type { RejectedRun } from './store.js';
import type { StrongLogTransfer } from './strong.js';
import type { RoomNotices } from './roomNotices.js';
import type { WaitNotices } from './waitNotices.js';

/** What the peer has said in DONE, REFUSED, KEEPS, OMITS, AWAITED and ABOUT. */
export class PeerStatements {
  receipt: DoneMessage | null = null;
  rejected: readonly RejectedRun[] = [];
  keepsAll = false;
  omitsFolders = false;
  awaitsChunks = false;
  program: string | null = null;
}

export interface SessionFacts {
  readonly opening: Handshake;
  readonly out: OutgoingStream;
  /** These two are missing until the peer is admitted. */
  readonly incoming?: IncomingStream;
  readonly chunks?: ChunkQueue;
  readonly live: FollowPhase | null;
  readonly strong: StrongLogTransfer;
  readonly damage: DamageNotices;
  readonly erasure: ErasureNotices;
  readonly room: RoomNotices;
  readonly waits: WaitNotices;
  readonly said: PeerStatements;
}

const NOTHING_RECEIVED = {
  added: 0,
  pending: 0,
  rejected: [],
  blobs: 0,
  blobsAbsent: 0,
  forksProven: 0,
};

export function outcomeOf(facts: SessionFacts, error: WnError | null): SyncOutcome {
  const { opening, out, incoming = NOTHING_RECEIVED, damage, said } = facts;
  const { compared, peer } = opening;
  const absent = [...(facts.chunks?.absentHashes ?? [])];
  const forks = (compared?.forks.length ?? 0) + incoming.forksProven;
  const waiting = error === null ? facts.waits.heldByPeer : 0;
  return {
    peer: peer?.hello.device ?? null,
    error,
    sent: out.commits,
    sentRanges: out.ranges,
    blobsSent: out.blobs,
    heldBack: Math.max(said.receipt?.heldBack ?? 0, peer?.sending === true ? waiting : 0),
    ...(waiting > 0 && { peerHoldsBack: true }),
    received: incoming.added,
    pending: incoming.pending,
    rejected: incoming.rejected,
    blobsReceived: incoming.blobs,
    blobsAbsent: incoming.blobsAbsent,
    forksProven: incoming.forksProven,
    rejectedByPeer: said.rejected,
    ...(said.keepsAll && { keepsAllVersions: true }),
    ...(said.omitsFolders && { peerOmitsFolders: true }),
    ...(absent.length > 0 && { peerLacksChunks: absent }),
    ...(said.awaitsChunks && { peerAwaitsChunks: true }),
    ...(said.program !== null && { peerProgram: said.program }),
    // Forked logs are sent as missing, which doesn't mean that the peer lost commits.
    wentBack: forks === 0 && compared?.wentBack === true && damage.ofPeer === null,
    ...(damage.ofPeer !== null && { peerDamage: damage.ofPeer }),
    ...(facts.erasure.ofPeer !== 'erased' && { peerErasure: facts.erasure.ofPeer }),
    ...(facts.room.isDeclining && { hasDeclinedChunks: true }),
    ...(facts.room.ofPeer !== null && { peerRoom: facts.room.ofPeer }),
    ...(facts.room.lackedByBoth.length > 0 && { peerDeclined: facts.room.lackedByBoth }),
    peerHave: peerHave(facts, error),
    peerStrongIndex: facts.strong.peerIndex,
    ...(facts.strong.peerHadVoidEntries && { peerHadVoidEntries: true }),
  };
}

/** The keys of logs that are forked, or of which the peer has refused commits. */
export function disputedLogs(facts: SessionFacts): ReadonlySet<string> {
  return new Set([...refusedLogs(facts), ...forkedLogs(facts)]);
}

function peerHave(facts: SessionFacts, error: WnError | null): SyncOutcome['peerHave'] {
  if (facts.opening.compared === null) return null;
  const { ours, theirs } = facts.opening.compared;
  if (facts.live !== null) return facts.live.peerHave;
  const hasTakenOurs = error === null && facts.opening.peer?.sending === true;
  const held = hasTakenOurs ? mergeVectors(withoutLogs(ours, refusedLogs(facts)), theirs) : theirs;
  return vectorEntries(withoutLogs(held, forkedLogs(facts)));
}

function refusedLogs({ said }: SessionFacts): ReadonlySet<string> {
  return new Set(said.rejected.flatMap(({ commits }) => (commits ? logKey(commits) : [])));
}

/** The logs of which the two sides have different branches, so that their seqs say nothing. */
function forkedLogs({ said, incoming, opening }: SessionFacts): ReadonlySet<string> {
  const rejected = [...said.rejected, ...(incoming?.rejected ?? [])];
  return new Set([...forkedRanges(rejected), ...(opening.compared?.forks ?? [])].map(logKey));
}
