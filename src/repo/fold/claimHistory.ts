/**
 * All claims that the strong log has made, and the commits that each holder began with: those that
 * requests had handed in, up to and including the request for the claim.
 */
import { lowerBound } from '../../core/collections.js';
import { hex, nullable, record, uint, type Decoded } from '../../core/encoding/codec.js';
import { claimKey, entryPartOf, type ClaimKey } from '../../core/model/claimMark.js';
import type { LogId, NodeId } from '../../core/model/ids.js';
import type { StrongChange } from '../../core/model/strong.js';
import { decodeCanonical } from '../../core/encoding/canonical.js';
import type { CommitRef } from '../history/history.js';
import { key, type Tables } from '../index/tables.js';

export const CLAIM_KEY = hex('claim', 15);

const CLAIM = record('claim', {
  node: hex('worknode', 16),
  entry: uint('index'),
  token: uint('token'),
  owner: hex('owner'),
  /** The next claim of the same worknode. */
  next: nullable(CLAIM_KEY),
});

/** A claim, whether it is in force or has ended. */
export type ClaimRecord = Decoded<typeof CLAIM>;

/**
 * An entry that handed in a log up to `seq`. A log's hand-ins are numbered, so that a search needs
 * no range query. Those are slow while a rebuild has thousands of unwritten keys for one log.
 */
const HAND_IN = record('hand-in', { entry: uint('index'), seq: uint('seq') });
type HandIn = Decoded<typeof HAND_IN>;
const COUNT = uint('count');

export function keyOfClaim({ entry, node }: ClaimRecord): ClaimKey {
  return claimKey(entry, node);
}

export class ClaimHistory {
  constructor(private readonly tables: Tables) {}

  claim(name: ClaimKey | null): ClaimRecord | null {
    return name === null ? null : this.tables.read(key.claimRecord(name), CLAIM);
  }

  claimOfToken(token: number): ClaimRecord | null {
    return this.claim(this.tables.read(key.claimOfToken(token), CLAIM_KEY));
  }

  /** The newest claim that a worknode has or had. */
  lastClaimOn(node: NodeId): ClaimRecord | null {
    return this.claim(this.tables.read(key.lastClaim(node), CLAIM_KEY));
  }

  *lastClaims(): Iterable<ClaimRecord> {
    for (const node of this.tables.suffixes(key.table('lastClaim'))) yield this.lastClaimOn(node)!;
  }

  /** All claims that were made by the entry in `name`. */
  claimsOfEntry(name: ClaimKey): readonly ClaimRecord[] {
    const found = [...this.tables.prefix(key.claimRecord(entryPartOf(name)))];
    return found.map(([, bytes]) => CLAIM.decode(decodeCanonical(bytes)));
  }

  /** Notes an entry, and returns the claims that it follows. */
  add(change: StrongChange, token: number): readonly ClaimRecord[] {
    const { index: entry, basis = [], effects } = change;
    for (const [log, seq] of basis) this.noteHandIn(log, { entry, seq });
    return effects.flatMap((effect) => {
      if (effect.effect !== 'claimed' || effect.renewal > 0) return [];
      const { node, owner } = effect;
      const name = claimKey(entry, node);
      const previous = this.lastClaimOn(node);
      const followed = previous === null ? [] : [{ ...previous, next: name }];
      for (const claim of followed) this.store(claim);
      this.store({ node, entry, token, owner, next: null });
      this.tables.write(key.lastClaim(node), CLAIM_KEY, name);
      this.tables.write(key.claimOfToken(token), CLAIM_KEY, name);
      return followed;
    });
  }

  /** Checks whether a claim's holder began with a commit. All later holders then did, too. */
  beganWith({ entry }: ClaimRecord, { log, seq }: CommitRef): boolean {
    return this.handedIn(log, entry) >= seq;
  }

  /** The newest seq of a log that the entries up to `entry` have handed in; -1 for none. */
  handedIn(log: LogId, entry: number): number {
    const isEarlier = (at: number): boolean => (this.handIn(log, at)?.entry ?? 0) <= entry;
    return this.handIn(log, lowerBound(this.handInCount(log), isEarlier) - 1)?.seq ?? -1;
  }

  private noteHandIn(log: LogId, handIn: HandIn): void {
    const count = this.handInCount(log);
    if (handIn.seq <= (this.handIn(log, count - 1)?.seq ?? -1)) return;
    this.tables.write(key.handIn(log, count), HAND_IN, handIn);
    this.tables.write(key.handInCount(log), COUNT, count + 1);
  }

  private handIn(log: LogId, at: number): HandIn | null {
    return at < 0 ? null : this.tables.read(key.handIn(log, at), HAND_IN);
  }

  private handInCount(log: LogId): number {
    return this.tables.read(key.handInCount(log), COUNT) ?? 0;
  }

  private store(claim: ClaimRecord): void {
    this.tables.write(key.claimRecord(keyOfClaim(claim)), CLAIM, claim);
  }
}
