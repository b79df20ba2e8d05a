/**
 * This member's votes on the log's Merkle root, and the certificates that the leader makes of them.
 * A voter votes at the end of each batch, after evaluating and storing it, and only for entries of
 * the current term. Committed entries can't change, so votes for them are allowed in any term.
 * `member.ts` stores and sends.
 */
import type { Signer } from '../../core/model/crypto.js';
import { equalBytes } from '../../core/bytes.js';
import { WnError } from '../../core/errors.js';
import { say } from '../../core/phrase.js';
import { REPLACE_VOTER_HINT } from '../raft/log.js';
import type { RaftEntry, Index, Term } from '../raft/types.js';
import { signVote, whyInvalidCertificate, mayVoteFor, type Ballot } from '../strong/certificate.js';
import { sameConfiguration, findVoter } from '../strong/configuration.js';
import type { EquivocationEvidence } from '../ledger/evidence.js';
import { rootOf } from '../strong/merkle.js';
import { Tally } from '../ledger/tally.js';
import type { Certificate, GroupId, MemberId, Vote } from '../strong/types.js';
import type { EvaluatedEntry, Overlay } from './overlay.js';

/** Limit on the configurations whose votes are counted at the same time. */
const TALLIES_MAX = 8;

/** Votes sent per batch. The newest are kept, since their certificates cover the older entries. */
const BALLOTS_PER_BATCH_MAX = 16;

export class VoteSigner {
  /** Indexes at which this member still has to vote, usually the last entry of each batch. */
  private ends = new Set<Index>();
  private readonly tallies = new Map<Index, Tally>();
  private last: Vote | null = null;
  /** The last certificate made here; its signatures were checked. */
  private made: Certificate | null = null;

  constructor(
    private readonly member: MemberId,
    private readonly signer: Signer,
    private readonly overlay: Overlay,
  ) {}

  /**
   * The current group id. Not cached: a member that catches up may evaluate a recovery entry, which
   * changes the id.
   */
  private get group(): GroupId {
    return this.overlay.last.group.id;
  }

  /**
   * Returns true if the certificate covers an unsettled configuration change. The outbox never
   * drops such a certificate for a newer one, because the change may remove the voters that could
   * sign it again.
   */
  settlesChange({ index }: Certificate): boolean {
    return (this.overlay.firstChange ?? Infinity) <= index;
  }

  /**
   * Returns true if `member` is a voter whose vote the last certificate of this term didn't need.
   * The faster voters will probably form the next majority without it, too.
   */
  isSpare(member: MemberId): boolean {
    const { made } = this;
    const { configuration, term } = this.overlay.last;
    if (made?.term !== term || findVoter(configuration, member) === null) return false;
    return !made.signatures.some((signature) => signature.member === member);
  }

  /** Marks an entry for a vote, which `votes` signs as soon as that is allowed. */
  endAt(index: Index): void {
    this.ends.add(index);
  }

  /**
   * Returns this member's votes after the last batch, `entries`. Send them only once these entries
   * are durable.
   */
  votes(entries: readonly RaftEntry[], term: Term, committed: Index): readonly Vote[] {
    // The entries to vote at are the last one and each configuration change.
    for (const entry of entries)
      if (entry === entries.at(-1) || entry.type === 'confChange') this.ends.add(entry.index);
    const ballots: Ballot[] = [];
    for (const end of [...this.ends].sort((a, b) => a - b)) {
      if (this.isEarly(end, committed)) continue;
      this.ends.delete(end);
      const ballot = this.ballotAt(end);
      if (ballot?.term !== term) continue;
      if (mayVoteFor(ballots.at(-1) ?? this.last, ballot)) ballots.push(ballot);
    }
    const newest = ballots.slice(-BALLOTS_PER_BATCH_MAX);
    return newest.flatMap((ballot) => this.sign(ballot) ?? []);
  }

  /**
   * Returns true if a vote at `index` must wait for its configuration to be committed. Otherwise
   * that configuration's majority could certify entries that Raft then loses.
   */
  private isEarly(index: Index, committed: Index): boolean {
    const configuration = this.overlay.at(index)?.before.configuration.index ?? 0;
    return configuration > Math.max(committed, this.overlay.headIndex);
  }

  /** Returns null if this member isn't a voter there, or the entry is settled. */
  ballotAt(index: Index): Ballot | null {
    const evaluated = this.overlay.at(index);
    if (evaluated === undefined) return null;
    const { configuration } = evaluated.before;
    if (findVoter(configuration, this.member) === null) return null;
    const root = rootOf(evaluated.evaluation.state.tree);
    return { configuration: configuration.index, term: evaluated.entry.term, index, root };
  }

  /** Signs a vote. Send it only once the entries are durable. */
  sign(ballot: Ballot): Vote | null {
    const evaluated = this.overlay.at(ballot.index);
    if (evaluated === undefined) return null;
    const { configuration } = evaluated.before;
    return signVote(this.group, configuration, this.member, ballot, this.signer);
  }

  /** Records a vote that is about to be sent. */
  cast(vote: Vote): void {
    this.last = vote;
  }

  /** Returns this member's last vote if it was for entry `index`, so that it can be sent again. */
  repeatedVote(index: Index): Vote | null {
    return this.last?.index === index ? this.last : null;
  }

  /**
   * Counts a vote. Returns a certificate once there is a majority, evidence if the voter
   * contradicts itself, and null otherwise.
   */
  take(vote: Vote): Certificate | EquivocationEvidence | null {
    const evaluated = this.overlay.at(vote.index);
    if (evaluated === undefined) return null;
    const { configuration } = evaluated.before;
    let tally = this.tallies.get(configuration.index);
    // A deposed leader may have had another configuration at this index.
    if (tally === undefined || !sameConfiguration(tally.configuration, configuration)) {
      tally = new Tally(this.group, configuration);
      this.tallies.set(configuration.index, tally);
      if (this.tallies.size > TALLIES_MAX) this.tallies.delete(this.tallies.keys().next().value!);
    }
    const taken = tally.take(vote, vote === this.last);
    if (taken.taken === 'certified') return (this.made = taken.certificate);
    return taken.taken === 'evidence' ? taken.evidence : null;
  }

  /**
   * Checks whether a received certificate covers this member's entry. Throws `damage` if a majority
   * got a different outcome from the same entries.
   */
  holds(certificate: Certificate): boolean {
    const evaluated = this.overlay.at(certificate.index);
    if (evaluated === undefined || evaluated.entry.term !== certificate.term) return false;
    const { configuration } = evaluated.before;
    const isGood =
      certificate === this.made ||
      whyInvalidCertificate(this.group, configuration, certificate, this.last) === null;
    if (!isGood) return false;
    if (!agrees(evaluated, certificate)) throw disagreement(certificate.index);
    return true;
  }
}

function agrees({ evaluation }: EvaluatedEntry, { root }: Certificate): boolean {
  return equalBytes(rootOf(evaluation.state.tree), root);
}

function disagreement(index: Index): WnError {
  return new WnError(
    'damage',
    `a majority has certified another outcome than this voter computed, up to entry ${index}; this voter has stopped`,
    {
      hint: say`run the same version of wn on all voters; if they already do, ${REPLACE_VOTER_HINT}`,
      details: { index },
    },
  );
}
