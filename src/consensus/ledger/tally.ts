/**
 * Counts the votes of one configuration and makes certificates. A signature is checked only once. A
 * voter's second root for the same entry is returned as evidence. Memory is limited: only the
 * latest votes of each voter are kept, and none from before the newest certificate.
 */
import { equalBytes } from '../../core/bytes.js';
import { verify } from '../../core/model/crypto.js';
import { ballotHash, isSameBallot } from '../strong/certificate.js';
import { isMajority, findVoter } from '../strong/configuration.js';
import type { EquivocationEvidence } from './evidence.js';
import type { Certificate, Configuration, GroupId, MemberId, Vote } from '../strong/types.js';

/** Limit on one voter's stored votes that have no majority yet. */
const VOTES_KEPT_MAX = 1_024;

export type TallyResult =
  | { readonly taken: 'counted' }
  /** The certificate settles all entries up to its index. */
  | { readonly taken: 'certified'; readonly certificate: Certificate }
  /** The vote is known already, or a certificate covers its entry. */
  | { readonly taken: 'late' }
  | { readonly taken: 'refused'; readonly why: 'not_a_voter' | 'configuration' | 'signature' }
  | { readonly taken: 'evidence'; readonly evidence: EquivocationEvidence };

export class Tally {
  /** By voter, oldest first. */
  private readonly votes = new Map<MemberId, Vote[]>();
  private certified: Certificate | null = null;

  constructor(
    private readonly group: GroupId,
    readonly configuration: Configuration,
  ) {}

  /** `isOwn` means that this member has just signed the vote. */
  take(vote: Vote, isOwn = false): TallyResult {
    if (vote.configuration !== this.configuration.index) {
      return { taken: 'refused', why: 'configuration' };
    }
    const voter = findVoter(this.configuration, vote.member);
    if (voter === null) return { taken: 'refused', why: 'not_a_voter' };
    const kept = this.votes.get(vote.member) ?? [];
    const same = kept.find(({ term, index }) => term === vote.term && index === vote.index);
    if (same !== undefined && equalBytes(same.root, vote.root)) return { taken: 'late' };
    // Votes for certified entries are only checked if they contradict another vote.
    if (same === undefined && vote.index <= (this.certified?.index ?? 0)) return { taken: 'late' };
    const signed = ballotHash(this.group, this.configuration, vote);
    if (!isOwn && !verify(voter.device, signed, vote.sig)) {
      return { taken: 'refused', why: 'signature' };
    }
    if (same !== undefined) {
      const { group, configuration } = this;
      const votes = [same, vote] as const;
      return { taken: 'evidence', evidence: { evidence: 'votes', group, configuration, votes } };
    }
    this.votes.set(vote.member, [...kept, vote].slice(-VOTES_KEPT_MAX));
    return this.certify(vote);
  }

  private certify(vote: Vote): TallyResult {
    const votes = [...this.votes.values()].flat();
    const agreeing = votes.filter((one) => isSameBallot(one, vote));
    const members = new Set(agreeing.map(({ member }) => member));
    if (!isMajority(this.configuration, (id) => members.has(id))) return { taken: 'counted' };
    const { configuration, term, index, root } = vote;
    const signatures = agreeing
      .map(({ member, sig }) => ({ member, sig }))
      .sort((a, b) => a.member - b.member);
    this.certified = { configuration, term, index, root, signatures };
    for (const [member, votes] of this.votes) {
      // The votes of the certificate stay, because another root for the same entry is still
      // evidence.
      const live = votes.filter((one) => one.index >= index);
      this.votes.set(member, live);
    }
    return { taken: 'certified', certificate: this.certified };
  }
}
