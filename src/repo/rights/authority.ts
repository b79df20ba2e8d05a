/**
 * The data for checking rights, from the stored commits: genesis, capabilities, devices and
 * creation chains, and the roster from the strong log. `caps` has the rules and looks things up here. Capabilities from void commits
 * are included, so that no answer depends on a verdict.
 */
import {
  asArray,
  asBytes,
  decodeCanonical,
  encodeCanonical,
} from '../../core/encoding/canonical.js';
import { stampedOps, type Commit, type OpGroup } from '../../core/model/commit.js';
import {
  rootNode,
  type CapId,
  type DeviceId,
  type NodeId,
  type WorkspaceId,
} from '../../core/model/ids.js';
import { CREATION_CHAIN_IDS_MAX } from '../../core/limits.js';
import { FORMAT_FOR_TEAMS, type Op } from '../../core/model/op.js';
import { countRights } from '../../caps/acts.js';
import {
  capCovers,
  isEndedByRoster,
  isSignedByIssuer,
  leafOf,
  noteSignatureChecked,
  verifyChain,
  type CapChain,
} from '../../caps/attenuate.js';
import { orNull } from '../../core/errors.js';
import {
  decodeCap,
  isRunnerCap,
  rootCap,
  rootCaps,
  type Cap,
  type ReceivedCap,
  type SignedCap,
} from '../../caps/cap.js';
import { DENY_MESSAGES } from '../../caps/reasons.js';
import type { Revocation } from '../../caps/revocation.js';
import type { RosterRecord } from '../../caps/roster/records.js';
import { capOfEnrolment, type Roster } from '../../caps/roster/roster.js';
import { fieldTypeByNumber } from '../../crdt/registry.js';
import {
  authorizeCommit,
  authorizeIgnoringRevocations,
  capPermits,
  type AuthorizationLookup,
} from '../../caps/verdict.js';
import type { Fold } from '../fold/fold.js';
import { recordSeenStrongIndex } from '../fold/seen.js';
import { refOfCommit, type CommitRef, type History } from '../history/history.js';
import { key, type Tables } from '../index/tables.js';
import { Revocations } from './revocations.js';
import { RosterIndex } from './rosterIndex.js';
import { id, list, nullable, record, text, type Decoded } from '../../core/encoding/codec.js';

const GENESIS = record('genesis', {
  creator: id('creator'),
  recovery: nullable(id('recovery key')),
  name: text('name'),
});
type Genesis = Decoded<typeof GENESIS>;

/** A device's name and the capabilities that it holds. */
const DEVICE = record('device', {
  name: nullable(text('name')),
  caps: list('capabilities', id('capability')),
});
export type DeviceRecord = Decoded<typeof DEVICE>;

/**
 * A null state means that dependencies are missing. Judging without them would make the result
 * depend on the order of arrival.
 */
export type CommitVerdict =
  | { readonly state: 'live' }
  | { readonly state: 'dead' | 'held' | null; readonly why: string }
  /** The enrolment of the capability `awaits` may change this verdict. */
  | { readonly state: 'dead'; readonly why: string; readonly awaits: CapId };

const CREATION_CHAINS_CACHED_MAX = 4_096;

export class Authority implements AuthorizationLookup {
  private genesisCache: Genesis | null = null;
  private rootsCache: readonly SignedCap[] | null = null;
  private readonly caps = new Map<CapId, ReceivedCap>();
  private readonly devices = new Map<DeviceId, DeviceRecord>();
  private readonly creationChains = new Map<NodeId, readonly NodeId[]>();
  /** The parents of the worknodes that a large change creates, until its parts are folded. */
  unfoldedParents: ReadonlyMap<NodeId, NodeId> = new Map();
  /** Capabilities of each device, widest first. Cached until they change. */
  private readonly given = new Map<DeviceId, readonly SignedCap[]>();
  /** Chains of valid capabilities. */
  private readonly chains = new Map<CapId, CapChain>();
  private readonly rosterIndex: RosterIndex;
  readonly revocations: Revocations;

  constructor(
    private readonly tables: Tables,
    private readonly history: History,
    private readonly fold: Fold,
    readonly ws: WorkspaceId,
  ) {
    this.rosterIndex = new RosterIndex(tables, history);
    this.revocations = new Revocations(tables, history, this.rosterIndex, this);
  }

  /** The members, as far as the strong log is folded here. Don't keep it across a write. */
  get roster(): Roster {
    return this.rosterIndex.roster;
  }

  /**
   * Stores new records of the roster. Returns the revocations that began or ceased to count, and the
   * void commits that have waited for an enrolment.
   */
  takeRoster(records: readonly RosterRecord[]): {
    readonly changed: readonly Revocation[];
    readonly awaiting: readonly CommitRef[];
  } {
    const { revocations, rosterIndex } = this;
    const before = revocations.all;
    const { enrolled, endings } = rosterIndex.take(records);
    this.chains.clear();
    const caps = enrolled.map(capOfEnrolment);
    for (const signed of caps) if (signed.enrolment?.kind !== 'recovery') this.holdCap(signed);
    const awaiting = caps.flatMap(({ id }) => rosterIndex.takeAwaiting(id));
    if (caps.every(({ cap }) => cap.isMember)) {
      // A new capability may allow commits that an earlier change of the role has made void.
      const older = new Set(caps.flatMap(({ cap }) => this.deviceOf(cap.aud).caps));
      const reopened = before.filter(({ cap, byRoster }) => byRoster?.successor && older.has(cap));
      return { changed: [...reopened, ...revocations.takeEndings(endings)], awaiting };
    }
    // An adopted capability is out of reach of some earlier revocations.
    revocations.refresh();
    return { changed: [...before, ...revocations.all], awaiting };
  }

  /** Call this for a void commit. */
  noteIfAwaiting(commit: Commit, groups: readonly (OpGroup | null)[]): void {
    const { id, header, log } = commit;
    const verdict = authorizeIgnoringRevocations({ id, header, groups }, this);
    if (!verdict.ok && verdict.awaits !== undefined)
      this.rosterIndex.noteAwaiting(verdict.awaits, { log, seq: header.seq });
  }

  /** The recovery key that works now. Null if there is none. */
  get recoveryKey(): DeviceId | null {
    const { head } = this.roster;
    return (head === null ? this.genesis()?.recovery : head.recovery?.key) ?? null;
  }

  /** False for a member's capability that only the strong log has. A recovery could drop that. */
  isCarried(id: CapId): boolean {
    return this.tables.has(key.cap(id));
  }

  /** Null until the genesis commit is here. */
  genesis(): Genesis | null {
    return (this.genesisCache ??= this.tables.read(key.meta('genesis'), GENESIS));
  }

  get roots(): readonly SignedCap[] {
    if (this.rootsCache !== null) return this.rootsCache;
    const genesis = this.genesis();
    if (genesis === null) return [];
    return (this.rootsCache = rootCaps(this.ws, genesis.creator, genesis.recovery));
  }

  capOf(id: CapId): ReceivedCap | null {
    const known = this.caps.get(id);
    if (known !== undefined) return known;
    const bytes = this.tables.get(key.cap(id));
    if (bytes === undefined) return this.roster.capOf(id);
    const [cap, sig] = asArray(decodeCanonical(bytes), 'capability', 2);
    const carried = decodeCap(asBytes(cap, 'capability'), asBytes(sig, 'signature', 64));
    if (carried.known && carried.id === id) noteSignatureChecked(carried);
    this.caps.set(id, carried);
    return carried;
  }

  /** The chain is safe to cache: a worknode's id is a hash that covers its whole creation chain. */
  readonly creationChainOf = (node: NodeId): readonly NodeId[] | null => {
    const known = this.creationChains.get(node);
    if (known !== undefined) return known;
    const creationChain = this.findCreationChain(node);
    if (creationChain === null) return null;
    if (this.creationChains.size >= CREATION_CHAINS_CACHED_MAX) this.creationChains.clear();
    this.creationChains.set(node, creationChain);
    return creationChain;
  };

  private findCreationChain(node: NodeId): readonly NodeId[] | null {
    const root = rootNode(this.ws);
    const creationChain: NodeId[] = [];
    for (let at = node; at !== root;) {
      creationChain.push(at);
      const parent = this.unfoldedParents.get(at) ?? this.fold.node(at).created?.parent;
      if (parent === undefined || creationChain.length > CREATION_CHAIN_IDS_MAX) return null;
      at = parent;
    }
    creationChain.push(root);
    return creationChain.reverse();
  }

  /** Decides whether a commit counts, based on its past. */
  judge(commit: Commit, groups: readonly (OpGroup | null)[]): CommitVerdict {
    const verdict = authorizeCommit({ id: commit.id, header: commit.header, groups }, this);
    // Checked even if revoked, so that a held commit stays held whatever comes later.
    if (verdict.ok || verdict.why === 'revoked') {
      const unknown = groups.some((group) => group?.ops.some(isOfUnknownType) ?? false);
      if (unknown) return { state: 'held', why: 'It changes a field of an unknown type.' };
    }
    if (verdict.ok) return { state: 'live' };
    const { why, held, detail, awaits } = verdict;
    if (awaits !== undefined) return { state: 'dead', why: detail, awaits };
    if (why === 'cap_missing' || why === 'unknown_home') return { state: null, why: detail };
    return { state: held ? 'held' : 'dead', why: detail };
  }

  /** For a commit that is being made. Also refuses a revocation that would have no effect. */
  judgeOwn(commit: Commit, groups: readonly (OpGroup | null)[]): CommitVerdict {
    const verdict = this.judge(commit, groups);
    const by =
      verdict.state === 'live' && this.roster.isStarted && this.chainOf(commit.header.cap ?? '');
    if (!by) return verdict;
    const isInVain = (op: Op): boolean =>
      op.op === 'revoke' && !this.revocations.mayHaveEffect(by, op);
    const hasVain = groups.some((group) => group?.ops.some(isInVain));
    return hasVain ? { state: 'dead', why: DENY_MESSAGES.may_not_revoke_member } : verdict;
  }

  /**
   * Stores the authority data of a commit, whatever its verdict. Its revocations only count if its
   * past is complete. Returns the revocations that began or ceased to count.
   */
  take(
    commit: Commit,
    groups: readonly (OpGroup | null)[],
    hasPast: () => boolean,
  ): readonly Revocation[] {
    if (!commit.header.groups.some((group) => group.form === 'control')) return [];
    for (const { op } of stampedOps(commit, groups)) {
      if (op.op === 'genesis' && commit.id === this.ws) {
        const genesis = { creator: commit.header.dev, recovery: op.recovery, name: op.name };
        this.tables.write(key.meta('genesis'), GENESIS, genesis);
        this.holdCap(rootCap(this.ws, commit.header.dev));
      } else if (op.op === 'grant') {
        this.takeGrant(op.cap, op.sig);
      } else if (op.op === 'device') {
        this.putDevice(commit.header.dev, { ...this.deviceOf(commit.header.dev), name: op.name });
      } else if (op.op === 'seen') {
        recordSeenStrongIndex(this.history, refOfCommit(commit), op.index);
      }
    }
    return this.takeDecisions(commit, groups, hasPast);
  }

  /** The part of `take` that depends on the author's right: revocations and the upgrade. */
  takeDecisions(
    commit: Commit,
    groups: readonly (OpGroup | null)[],
    hasPast: () => boolean,
  ): readonly Revocation[] {
    const has = (isMeant: (op: Op) => boolean): boolean =>
      groups.some(
        (group, at) => commit.header.groups[at]?.form === 'control' && group?.ops.some(isMeant),
      );
    const isRevoking = has(({ op }) => op === 'revoke');
    const isUpgrading = has((op) => op.op === 'format' && op.version >= FORMAT_FOR_TEAMS);
    // Ignores other revocations here. `revocations` checks whether they void this commit.
    const facts = { id: commit.id, header: commit.header, groups };
    const counts =
      (isRevoking || isUpgrading) && hasPast() && authorizeIgnoringRevocations(facts, this).ok;
    // No revocation takes an upgrade back, because later commits may already need the new format.
    // The roster has no say: its entries may be folded before those commits, or after them.
    if (counts && isUpgrading && this.isValidWithoutRoster(commit.header.cap ?? ''))
      this.history.causality.noteTeamFormat(refOfCommit(commit));
    return counts && isRevoking ? this.revocations.take(commit, groups) : [];
  }

  private isValidWithoutRoster(id: CapId): boolean {
    const signed = this.signedCap(id);
    const { ws, roots } = this;
    return signed !== null && verifyChain(signed, { ws, roots, capOf: (of) => this.capOf(of) }).ok;
  }

  /**
   * Also stores capabilities of a newer kind, so that commits that cite them are held and not void.
   */
  private takeGrant(bytes: Uint8Array, sig: Uint8Array): void {
    // Malformed bytes make the commit void.
    const carried = orNull(() => decodeCap(bytes, sig));
    if (carried === null || (carried.known && !isSignedByIssuer(carried))) return;
    this.tables.put(key.cap(carried.id), encodeCanonical([bytes, sig]));
    if (carried.known) this.holdCap(carried);
  }

  private holdCap({ id, cap }: SignedCap): void {
    if (isRunnerCap(cap)) this.history.noteRunner(cap.aud);
    const device = this.deviceOf(cap.aud);
    if (!device.caps.includes(id))
      this.putDevice(cap.aud, { ...device, caps: [...device.caps, id] });
  }

  deviceOf(device: DeviceId): DeviceRecord {
    const known = this.devices.get(device);
    if (known !== undefined) return known;
    const found = this.tables.read(key.device(device), DEVICE);
    if (found === null) return { name: null, caps: [] };
    this.devices.set(device, found);
    return found;
  }

  /** Every device and ticket that ever had a right or a name. */
  allDevices(): readonly DeviceId[] {
    return this.tables.suffixes(key.table('device'));
  }

  private putDevice(device: DeviceId, now: DeviceRecord): void {
    this.devices.set(device, now);
    this.given.delete(device);
    this.tables.write(key.device(device), DEVICE, now);
  }

  /** Finds a capability by id, including the roots. Null if it isn't here or is of a newer kind. */
  signedCap(id: CapId): SignedCap | null {
    const root = this.roots.find((cap) => cap.id === id);
    if (root !== undefined) return root;
    const carried = this.capOf(id);
    return carried?.known === true ? carried : null;
  }

  /**
   * The capabilities that a device acts under at a time, widest first. Skips those that a wider one
   * covers.
   */
  *actingCaps(device: DeviceId, nowMs: number): Iterable<SignedCap> {
    const wider: SignedCap[] = [];
    for (const signed of this.givenTo(device)) {
      if (wider.some(({ cap }) => capCovers(cap, signed.cap)) || !this.isInForce(signed, nowMs)) {
        continue;
      }
      wider.push(signed);
      yield signed;
    }
  }

  /**
   * All valid capabilities of a device at a time. To revoke a capability, the device must cite one
   * from which it was delegated.
   */
  capsInForce(device: DeviceId, nowMs: number): readonly SignedCap[] {
    return this.givenTo(device).filter((signed) => this.isInForce(signed, nowMs));
  }

  private isInForce(signed: SignedCap, nowMs: number): boolean {
    const chain = isWithinValidityPeriod(signed, nowMs) ? this.chainOf(signed.id) : null;
    return chain !== null && !this.isRevoked(chain, null);
  }

  /**
   * The widest capability that `serves` a purpose. If none does, returns the widest of all, so that
   * the verdict can say what it lacks. Null if the device has none.
   */
  actingCap(
    device: DeviceId,
    nowMs: number,
    serves: (cap: Cap) => boolean = () => true,
  ): SignedCap | null {
    let first: SignedCap | null = null;
    for (const signed of this.actingCaps(device, nowMs)) {
      if (serves(signed.cap)) return signed;
      first ??= signed;
    }
    return first;
  }

  private givenTo(device: DeviceId): readonly SignedCap[] {
    return this.given.getOrInsertComputed(device, () => {
      const caps = this.deviceOf(device).caps.map((id) => this.signedCap(id));
      return caps.filter((cap) => cap !== null).sort(widestFirst);
    });
  }

  /** The chain of a capability. Null if it is invalid or not here. */
  chainOf(id: CapId): CapChain | null {
    const known = this.chains.get(id);
    if (known !== undefined) return known;
    const signed = this.signedCap(id);
    const verified = signed === null ? null : verifyChain(signed, this);
    if (verified?.ok !== true) return null;
    this.chains.set(id, verified.chain);
    return verified.chain;
  }

  isRevoked(chain: CapChain, at: CommitRef | null): boolean {
    return (at === null && isEndedByRoster(chain)) || this.revocations.of(chain, at) !== null;
  }

  successorOf(chain: CapChain, at: CommitRef): CapChain | null {
    const successor = chain.at(-1)?.enrolment?.endings[0]?.successor ?? null;
    const isOther = ({ byRoster }: Revocation): boolean => byRoster?.successor !== successor;
    const hasOther = successor === null || this.revocations.of(chain, at, isOther) !== null;
    return hasOther ? null : this.chainOf(successor);
  }

  /** Doesn't read the roster's record of the key, which starts afresh if a removed device comes back. */
  enrolledUntil(chain: CapChain, atMs: number): readonly CapChain[] {
    const { cap, enrolment } = leafOf(chain);
    return this.deviceOf(cap.aud).caps.flatMap((id) => {
      const other = this.roster.enrolment(id);
      const isMeant = other !== null && other.member === enrolment?.member && other.addedMs <= atMs;
      const found = isMeant ? this.chainOf(id) : null;
      return found === null ? [] : [found];
    });
  }

  /**
   * Checks whether a device may delete in a folder, for commands that are stricter than the
   * verdict. Also true if the folder is unknown or the device has no capability: the commit then
   * fails anyway.
   */
  mayDeleteIn(folder: NodeId, device: DeviceId, nowMs: number): boolean {
    const creationChain = this.creationChainOf(folder);
    if (creationChain === null) return true;
    const acting = this.actingCap(device, nowMs, (cap) => capPermits(cap, 'delete', creationChain));
    return acting === null || capPermits(acting.cap, 'delete', creationChain);
  }

  refresh(): void {
    this.genesisCache = null;
    this.rootsCache = null;
    this.caps.clear();
    this.creationChains.clear();
    this.unfoldedParents = new Map();
    this.devices.clear();
    this.given.clear();
    this.chains.clear();
    this.rosterIndex.refresh();
    this.revocations.refresh();
  }
}

function isOfUnknownType(op: Op): boolean {
  return op.op === 'field' && fieldTypeByNumber(op.type) === undefined;
}

export function isWithinValidityPeriod({ cap }: SignedCap, nowMs: number): boolean {
  return nowMs >= (cap.nbf ?? 0) && nowMs < (cap.exp ?? Infinity);
}

/** A member's capability comes before all others, since only it can manage members. */
function widestFirst({ cap: a }: SignedCap, { cap: b }: SignedCap): number {
  if (a.isMember !== b.isMember) return a.isMember ? -1 : 1;
  if (a.scope.length !== b.scope.length) return a.scope.length - b.scope.length;
  const more = countRights(b.act) - countRights(a.act);
  if (more !== 0) return more;
  const [ends, otherEnds] = [a.exp ?? Infinity, b.exp ?? Infinity];
  return ends === otherEnds ? 0 : otherEnds - ends;
}
