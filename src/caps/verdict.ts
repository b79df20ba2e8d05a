/**
 * The verdict decides whether a commit counts, by its time, creation chains, rights and
 * revocations. Ingest, the fold and local commands all use it, and sessions use `admit`. The result
 * depends only on the commit and on what the set of commits says about capabilities and creation
 * chains. It doesn't depend on a clock or on the current tree. `core/model/commit.ts` checks
 * structure and signatures.
 *
 * Rights apply to creation chains: the parents that a worknode had when it was created. A move
 * needs `write` on the worknode, `delete` on its *creation* parent, and `create` on the new parent.
 * The worknode's current folder doesn't matter, because it depends on moves, which depend on
 * verdicts. An author could also lie about it, or choose it by leaving out deps. This is safe: a
 * member with `delete` where a worknode was created may delete the worknode itself, wherever it is
 * now.
 *
 * A rename counts as a move. Two folders with the same name are shown as one, so a new name can add
 * entries to another member's folder.
 */
import { logId, NO_WORKSPACE, nodeId, rootNode } from '../core/model/ids.js';
import type { CapId, CommitId, DeviceId, NodeId, WorkspaceId } from '../core/model/ids.js';
import type { OpGroup, Header } from '../core/model/commit.js';
import { WnError } from '../core/errors.js';
import { hlcMs } from '../core/model/hlc.js';
import {
  CAP_GRANTS_PER_COMMIT_MAX,
  CAP_REVOCATIONS_PER_COMMIT_MAX,
  CREATION_CHAIN_IDS_MAX,
} from '../core/limits.js';
import type { CutEntry, Op } from '../core/model/op.js';
import { ACT, hasActs, type Act } from './acts.js';
import {
  findCap,
  isWithin,
  leafOf,
  verifyChain,
  withCaps,
  type CapView,
  type Chain,
  type ChainResult,
} from './attenuate.js';
import { decodeCap, type Cap, type CarriedCap, type SignedCap } from './cap.js';
import { deny, hold, type CapRefusal } from './reasons.js';
import { whyMayNotRevoke } from './revocation.js';

/** A commit that passed `checkCommit`, with its groups. Detached and sealed groups are null. */
export interface CommitFacts {
  readonly id: CommitId;
  readonly header: Header;
  readonly groups: readonly (OpGroup | null)[];
}

/** Information needed to admit a peer to a session. */
export interface AdmissionView extends CapView {
  /**
   * Returns true if a revocation voids the commit at `at` that was made under `chain`. With null
   * for `at`, asks whether new commits would be void.
   */
  isRevoked(chain: Chain, at: CutEntry | null): boolean;
}

/**
 * The lookups that a verdict needs. They draw on all stored commits, including void ones, so that
 * one verdict never depends on another.
 */
export interface AuthorityView extends AdmissionView {
  /**
   * Creation chain of a worknode, from the root down to itself; `[root]` for the root. Null if the
   * create op of one of them is missing, or beyond `CREATION_CHAIN_IDS_MAX`.
   */
  creationChainOf(node: NodeId): readonly NodeId[] | null;
}

export type CapVerdict = { readonly ok: true } | CapRefusal;

const LIVE: CapVerdict = { ok: true };

/**
 * Decides whether a commit's author had the right to make it. If there are reasons both to deny and
 * to hold the commit, it is denied, since no newer version of `wn` would accept it.
 */
export function authorize(commit: CommitFacts, authority: AuthorityView): CapVerdict {
  const judged = authorizeUnrevoked(commit, authority);
  if (!judged.ok || judged.chain === null) return judged;
  const { dev, epoch, seq } = commit.header;
  const isRevoked = authority.isRevoked(judged.chain, { log: logId(dev, epoch), seq });
  return isRevoked ? deny('revoked') : LIVE;
}

/**
 * Judges a commit without revocations. Returns the chain that it is based on, or null for genesis.
 */
export function authorizeUnrevoked(
  commit: CommitFacts,
  authority: Omit<AuthorityView, 'isRevoked'>,
): { readonly ok: true; readonly chain: Chain | null } | CapRefusal {
  const { header, groups } = commit;
  if (header.kind === 'genesis') {
    const judged = authorizeGenesis(commit, authority.ws);
    return judged.ok ? { ok: true, chain: null } : judged;
  }
  if (header.ws !== authority.ws) return deny('wrong_workspace');
  const carried = carriedCaps(groups);
  if ('ok' in carried) return carried;
  const view = carried.length === 0 ? authority : withCaps(authority, carried);
  const holder = checkHolder(header.dev, header.cap, view, hlcMs(header.hlc));
  if (!holder.ok) return holder;
  for (const cap of carried) {
    const grant = cap.known ? verifyChain(cap, view) : null;
    if (grant !== null && !grant.ok && !grant.held) return grant;
  }
  const { chain } = holder;
  const refusal = mostSevere([
    revocationRefusal(commit, chain, view),
    authorizeOps(commit, leafOf(chain).cap, authority),
  ]);
  return refusal ?? { ok: true, chain };
}

/** Picks the first denial, which is final. Without one, picks the first hold. */
function mostSevere(refusals: readonly (CapRefusal | null)[]): CapRefusal | null {
  const given = refusals.filter((refusal) => refusal !== null);
  return given.find((refusal) => !refusal.held) ?? given[0] ?? null;
}

/** The reason why the holder of `by` may not make the commit's revocations. */
function revocationRefusal({ groups }: CommitFacts, by: Chain, view: CapView): CapRefusal | null {
  const ops = groups.flatMap((group) => group?.ops ?? []).filter((op) => op.op === 'revoke');
  if (ops.length > CAP_REVOCATIONS_PER_COMMIT_MAX) return deny('too_many_revocations');
  const refusals = ops.map(({ cap, cut }) => {
    const ended = findCap(cap, view);
    if (ended === null) return deny('cap_missing', cap);
    if (!ended.known) return hold('unknown_cap', ended.id);
    const of = verifyChain(ended, view);
    return of.ok ? whyMayNotRevoke(by, of.chain, cut !== null) : of;
  });
  return mostSevere(refusals);
}

/**
 * Checks whether `device` may take part in a session at local time `nowMs`: its capability must be
 * valid and include `read`. `view` must include the peer's capabilities (`withCaps`).
 */
export function admit(
  device: DeviceId,
  cap: CapId,
  view: AdmissionView,
  nowMs: number,
): ChainResult {
  const holder = checkHolder(device, cap, view, nowMs);
  if (!holder.ok) return holder;
  if (view.isRevoked(holder.chain, null)) return deny('revoked');
  return hasActs(leafOf(holder.chain).cap.act, ACT.read) ? holder : deny('right_missing', 'read');
}

/**
 * Checks whether `cap` grants a right over a worknode with this creation chain. Used for a reader's
 * groups, and for commands that check more than the verdict does (`delete` in a worknode's current
 * folder).
 */
export function permits(cap: Cap, act: Act, creationChain: readonly NodeId[]): boolean {
  return hasActs(cap.act, ACT[act]) && isWithin(creationChain, cap.scope);
}

/**
 * Checks holder, time and chain. The leaf's time is enough, as it lies within its parents' times.
 */
function checkHolder(device: DeviceId, id: CapId | null, view: CapView, atMs: number): ChainResult {
  const leaf = id === null ? null : findCap(id, view);
  if (leaf === null) return deny('cap_missing', id ?? 'none named');
  if (!leaf.known) return hold('unknown_cap', leaf.id);
  return whyHolderMayNotUse(leaf, device, atMs) ?? verifyChain(leaf, view);
}

/** The reason why `device` can't use a capability at a time; null if it can. Ignores the chain. */
export function whyHolderMayNotUse(
  { id, cap }: SignedCap,
  device: DeviceId,
  atMs: number,
): CapRefusal | null {
  if (cap.aud !== device) return deny('not_holder', id);
  if (atMs < (cap.nbf ?? 0)) return deny('not_yet_valid', id);
  return atMs >= (cap.exp ?? Infinity) ? deny('expired', id) : null;
}

function authorizeGenesis({ id, header, groups }: CommitFacts, ws: WorkspaceId): CapVerdict {
  if (id !== ws || header.ws !== NO_WORKSPACE || header.prev !== null || header.deps.length > 0) {
    return deny('genesis_misplaced');
  }
  const ops = groups.flatMap((group) => group?.ops ?? []);
  const foreign = ops.some((op) => !['genesis', 'device', 'unknown'].includes(op.op));
  if (foreign || ops.filter((op) => op.op === 'genesis').length !== 1) {
    return deny('genesis_misplaced');
  }
  const unknown = ops.find((op) => op.op === 'unknown');
  return unknown === undefined ? LIVE : hold('unknown_op', `kind ${unknown.kind}`);
}

/**
 * Decodes the capabilities that a commit carries. Any member may carry any capability: only its own
 * chain matters.
 */
function carriedCaps(groups: CommitFacts['groups']): readonly CarriedCap[] | CapRefusal {
  const caps: CarriedCap[] = [];
  for (const group of groups) {
    for (const op of group?.ops ?? []) {
      if (op.op !== 'grant') continue;
      if (caps.length === CAP_GRANTS_PER_COMMIT_MAX) return deny('too_many_grants');
      try {
        caps.push(decodeCap(op.cap, op.sig));
      } catch (error) {
        if (!(error instanceof WnError)) throw error;
        return deny('malformed_cap', error.message);
      }
    }
  }
  return caps;
}

function authorizeOps(
  commit: CommitFacts,
  cap: Cap,
  authority: Pick<AuthorityView, 'ws' | 'creationChainOf'>,
): CapRefusal | null {
  const creationChainOf = withOwnCreations(commit, authority);
  let held: CapRefusal | null = null;
  for (const group of commit.groups) {
    if (group === null) continue;
    const { scope, ops } = group;
    if (scope !== null && !isWithin(scope, cap.scope)) return deny('outside_home', 'its scope');
    const judge = { cap, scope: scope ?? cap.scope, creationChainOf, root: rootNode(authority.ws) };
    for (const op of ops) {
      const refusal = judgeOp(op, judge);
      if (refusal !== null && !refusal.held) return refusal;
      held ??= refusal;
    }
  }
  return held;
}

/**
 * The reason why a capability doesn't allow an operation. Null if it does, or if that is unknown.
 */
export function whyOpDenied(
  cap: Cap,
  op: Op,
  { ws, creationChainOf }: Pick<AuthorityView, 'ws' | 'creationChainOf'>,
): string | null {
  const refusal = judgeOp(op, { cap, scope: cap.scope, creationChainOf, root: rootNode(ws) });
  return refusal === null || refusal.held ? null : refusal.detail;
}

type CreationChainOf = AuthorityView['creationChainOf'];

/**
 * Extends `creationChainOf` with the worknodes that the commit itself creates. Parents come first.
 */
function withOwnCreations(
  { header, groups }: CommitFacts,
  authority: Pick<AuthorityView, 'creationChainOf'>,
): CreationChainOf {
  if (!groups.some((group) => group?.ops.some(isCreate) ?? false)) {
    return (node) => authority.creationChainOf(node);
  }
  const own = new Map<NodeId, readonly NodeId[] | null>();
  const creationChainOf: CreationChainOf = (node) =>
    own.has(node) ? (own.get(node) ?? null) : authority.creationChainOf(node);
  for (const { salt, ops } of groups.filter((group) => group !== null)) {
    ops.forEach((op, index) => {
      if (op.op !== 'create') return;
      const id = nodeId(header.dev, salt, index, op.parent);
      const above = creationChainOf(op.parent);
      own.set(id, above === null || above.length >= CREATION_CHAIN_IDS_MAX ? null : [...above, id]);
    });
  }
  return creationChainOf;
}

function isCreate(op: Op): boolean {
  return op.op === 'create';
}

interface Judge {
  readonly cap: Cap;
  readonly scope: readonly NodeId[];
  readonly creationChainOf: CreationChainOf;
  readonly root: NodeId;
}

function judgeOp(op: Op, judge: Judge): CapRefusal | null {
  switch (op.op) {
    case 'grant':
    case 'revoke': // `revocationRefusal` judges these with their whole chains
    case 'device':
    case 'seen':
      return null;
    case 'genesis':
      return deny('genesis_misplaced');
    case 'unknown':
      return hold('unknown_op', `kind ${op.kind}`);
    case 'create':
      return judgeCreate(op.parent, judge);
    case 'place':
      return judgePlace(op.node, op.parent, judge);
    case 'delete':
      if (op.node === judge.root) return deny('root_fixed');
      return requireRight('delete', judge.creationChainOf(op.node), judge);
    case 'field':
      return requireRight('write', judge.creationChainOf(op.node), judge, op.path[0]);
    case 'revive':
    case 'text':
      return requireRight('write', judge.creationChainOf(op.node), judge);
  }
}

function judgeCreate(parent: NodeId, judge: Judge): CapRefusal | null {
  const creationChain = judge.creationChainOf(parent);
  if (creationChain !== null && creationChain.length >= CREATION_CHAIN_IDS_MAX)
    return deny('home_too_deep');
  return requireRight('create', creationChain, judge);
}

function judgePlace(node: NodeId, parent: NodeId, judge: Judge): CapRefusal | null {
  if (node === judge.root) return deny('root_fixed');
  const creationChain = judge.creationChainOf(node);
  return mostSevere([
    requireRight('write', creationChain, judge),
    requireRight('delete', creationChain === null ? null : creationChain.slice(0, -1), judge),
    requireRight('create', judge.creationChainOf(parent), judge),
  ]);
}

/**
 * Returns why `cap` doesn't allow `act` on the worknode with this creation chain, or null if it
 * does. `field` is given if the change concerns a single field.
 */
export function requireRight(
  act: Act,
  creationChain: readonly NodeId[] | null,
  { cap, scope }: Pick<Judge, 'cap' | 'scope'>,
  field?: string | number,
): CapRefusal | null {
  if (!hasActs(cap.act, ACT[act])) return deny('right_missing', act);
  if (cap.fields !== null && !cap.fields.some((name) => name === field)) {
    return deny('outside_fields', cap.fields.join(', '));
  }
  if (creationChain === null) return hold('unknown_home');
  if (!isWithin(creationChain, cap.scope)) return deny('outside_home', act);
  return isWithin(creationChain, scope) ? null : deny('outside_scope');
}
