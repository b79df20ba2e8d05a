/** Builds and signs requests to the group, with the capability and proofs that they need. */
import { signedLinksOf } from '../../../caps/attenuate.js';
import { slicesOf } from '../../../core/collections.js';
import { assert } from '../../../core/errors.js';
import type { Signer } from '../../../core/model/crypto.js';
import { hlcFromMs, hlcMs, nextHlc, type Hlc } from '../../../core/model/hlc.js';
import type { NodeId } from '../../../core/model/ids.js';
import { CLOCK_AHEAD_MAX_MS } from '../../../core/limits.js';
import { encodeCap, type Cap, type SignedCap } from '../../../caps/cap.js';
import { STRONG_ACTIONS_MAX, STRONG_STAMP_AGE_MAX_MS } from '../../../consensus/limits.js';
import type { Ledger } from '../../../consensus/ledger/ledger.js';
import { withBasis } from '../../../consensus/strong/basis.js';
import { earliestEntryTime } from '../../../consensus/strong/evaluate.js';
import type { ExpiredClaim } from '../../../consensus/driver/leases.js';
import { createdNodeId, encodeRequest, signRequests } from '../../../consensus/strong/request.js';
import type {
  Action,
  EncodedSignedCap,
  Expectation,
  CreationStep,
  Request,
  SignedRequest,
} from '../../../consensus/strong/types.js';
import { ATTRIBUTE } from '../../../core/model/op.js';
import {
  MARKS_PLACEHOLDER_NAME,
  namePlaceholderId,
  namePlaceholderCreationStep,
} from '../../../core/model/strong.js';
import { checkSignerOwnsCopy } from '../../../repo/rights/api.js';
import type { Replica } from '../../../repo/replica.js';
import { basisForRequest, restsOnCommits } from './basisHere.js';
import { claimOn, claimMatchesToken } from './claimsHere.js';
import { creationSteps, type CreationStepCache } from './creationChains.js';
import type { Unfetched } from './unfetched.js';
import { capChainForRequest, holdsAnyCapability } from './rights.js';

export interface Proposal extends Pick<Request, 'actions' | 'expects' | 'transactions'> {
  /** 16 random bytes. The ids of new worknodes derive from them. */
  readonly nonce: Uint8Array;
  /** Makes a renewal rest on this copy's commits, as most other requests do anyway. */
  readonly handsIn?: boolean;
  /** True if the request rests on no commit that the group may lack. Only a purge can do without. */
  readonly goesAhead?: boolean;
  /** Placeholders that the actions name, besides those of their own creates and marks. */
  readonly placeholders?: readonly Placeholder[];
}

const NONCE_BYTES = 16;

export function newNonce({ ports }: Replica): Uint8Array {
  return ports.rng.bytes(NONCE_BYTES);
}

/** Throws `denied` if this device holds no capability, `not_found` or `too_large`. */
export function signProposal(
  replica: Replica,
  ledger: Ledger,
  signer: Signer,
  proposal: Proposal,
): SignedRequest {
  const request = encodeProposal(replica, ledger, signer, proposal, new Map());
  const [signed] = signRequests([request], signer);
  assert(signed !== undefined, 'signing one request returned no signed request');
  return signed;
}

/**
 * Like `signProposal`, with one signature for all. Returns the error in place of a request that
 * can't be made.
 */
export function signProposalBatch(
  replica: Replica,
  ledger: Ledger,
  signer: Signer,
  proposals: readonly Proposal[],
  cache: CreationStepCache,
  unfetched: Unfetched,
): readonly (SignedRequest | Error)[] {
  const made = proposals.map((proposal) => {
    try {
      return encodeProposal(replica, ledger, signer, proposal, cache, unfetched);
    } catch (error) {
      return error as Error;
    }
  });
  const requests = made.filter((one): one is Uint8Array => !(one instanceof Error));
  const signed = signRequests(requests, signer);
  return made.map((one) => (one instanceof Error ? one : signed[requests.indexOf(one)]!));
}

/**
 * The requests that end expired claims. The group ignores an expiry if the claim was renewed
 * meanwhile. Returns none while this device has no capability, since the group would refuse them.
 * Those claims stay held until this device has a capability again, another leader ends them, or a
 * device with the right releases them.
 */
export function expiryRequests(
  replica: Replica,
  ledger: Ledger,
  signer: Signer,
  expired: readonly ExpiredClaim[],
): readonly SignedRequest[] {
  if (!holdsAnyCapability(replica)) return [];
  return slicesOf(expired, STRONG_ACTIONS_MAX).map((claims) => {
    const actions = claims.map((claim) => ({ action: 'expire', ...claim }) as const);
    const nonce = newNonce(replica);
    const transactions = actions.map(() => ({ actions: 1, expects: 0 }));
    return signProposal(replica, ledger, signer, { actions, expects: [], nonce, transactions });
  });
}

function encodeProposal(
  replica: Replica,
  ledger: Ledger,
  signer: Signer,
  proposal: Proposal,
  cache: CreationStepCache,
  unfetched?: Unfetched,
): Uint8Array {
  checkSignerOwnsCopy(replica, signer);
  const request = requestWithoutCaps(replica, ledger, proposal, cache, unfetched);
  const chain = capChainForRequest(replica, ledger.state.group, request);
  const cap = chain.at(-1)?.id;
  assert(cap !== undefined, `the capability chain for a request of ${request.author} is empty`);
  const caps = signedLinksOf(chain).map(carried);
  return encodeRequest({ ...request, cap, caps });
}

/** The request of the replica's device, with its time, its proofs and its basis. Throws `not_found`. */
export function requestWithoutCaps(
  replica: Replica,
  ledger: Ledger,
  { nonce, handsIn = false, goesAhead = false, placeholders: given = [], ...wanted }: Proposal,
  cache: CreationStepCache = new Map(),
  unfetched?: Unfetched,
): Omit<Request, 'cap' | 'caps'> {
  const author = replica.device;
  const { group } = ledger.state;
  const entryOf = ({ node, token }: { readonly node: NodeId; readonly token: number }): number => {
    const told = unfetched?.claims.get(token);
    if (told?.group === group.id) return told.entry;
    const held = claimOn(replica, node);
    return claimMatchesToken(held, token) ? held.entry : 0;
  };
  const withEntries = {
    ...wanted,
    actions: wanted.actions.map((action) => tokenToEntry(action, entryOf)),
    expects: wanted.expects.map((expectation) => tokenToEntry(expectation, entryOf)),
  };
  const named = namedIn(wanted.actions, { author, nonce });
  const placeholders = placeholdersOf(replica, wanted.actions, given);
  const hlc = stampFor(replica, ledger);
  const basis =
    !goesAhead && (handsIn || restsOnCommits(wanted.actions))
      ? (unfetched?.basisFor(replica, named, hlc) ?? basisForRequest(replica, hlc))
      : null;
  return {
    group: group.id,
    author,
    hlc,
    nonce,
    creationSteps: named
      .filter((node) => node !== replica.root)
      .map((node) => {
        const { parent = node, step } = unfetched?.nodes.get(node) ?? {};
        return [...stepsTo(replica, ledger, parent, placeholders, cache), ...(step ? [step] : [])];
      }),
    ...(basis === null ? withEntries : withBasis(withEntries, basis)),
  };
}

/**
 * Replaces a fencing token by the index of the entry that made the claim, because the group
 * identifies claims by that index. Uses 0 for a claim that is over, which the group refuses. Leaves
 * `expire` actions alone: voters make them, and they already have the index.
 */
function tokenToEntry<T extends Action | Expectation>(
  part: T,
  entryOf: (claim: { readonly node: NodeId; readonly token: number }) => number,
): T {
  if (!('token' in part) || ('action' in part && part.action === 'expire')) return part;
  return { ...part, token: entryOf(part) };
}

/**
 * The creation steps of a worknode. A placeholder has no commit, so its steps are those of its
 * parent plus one for its name.
 */
function stepsTo(
  replica: Replica,
  ledger: Ledger,
  node: NodeId,
  placeholders: Placeholders,
  cache: CreationStepCache,
): readonly CreationStep[] {
  const { parent, name } = placeholders.get(node) ?? { parent: node, name: null };
  const steps = creationSteps(replica, ledger, parent, cache);
  return name === null ? steps : [...steps, namePlaceholderCreationStep(name)];
}

export interface Placeholder {
  readonly parent: NodeId;
  readonly name: string;
}

type Placeholders = ReadonlyMap<NodeId, Placeholder>;

/** The placeholders that these actions may write, by id. */
function placeholdersOf(
  { view }: Replica,
  actions: readonly Action[],
  given: readonly Placeholder[],
): Placeholders {
  if (!actions.some((one) => one.action === 'set' && one.path[0] === ATTRIBUTE.name)) {
    return new Map();
  }
  const all = actions.flatMap((action) =>
    action.action === 'create'
      ? [action]
      : nodesOf(action).map((parent) => ({ parent, name: MARKS_PLACEHOLDER_NAME })),
  );
  // A delete may leave a note under the name with which its worknode was created.
  for (const action of actions) {
    const created = action.action === 'delete' ? view.record(action.node).created : null;
    if (created !== null) all.push(created);
  }
  return new Map(
    [...all, ...given].map((each) => [namePlaceholderId(each.parent, each.name), each]),
  );
}

/**
 * Worknodes whose location the request must prove: all that it names, except those that it creates.
 */
function namedIn(
  actions: readonly Action[],
  by: Parameters<typeof createdNodeId>[0],
): readonly NodeId[] {
  const named = new Set<NodeId>();
  const made = new Set<NodeId>();
  for (const [index, action] of actions.entries()) {
    if (action.action === 'create') made.add(createdNodeId(by, index, action.parent));
    for (const node of nodesOf(action)) if (!made.has(node)) named.add(node);
  }
  return [...named];
}

function nodesOf(action: Action): readonly NodeId[] {
  switch (action.action) {
    case 'create':
      return [action.parent];
    case 'claim':
      return action.nodes;
    case 'set':
    case 'delete':
    case 'release':
    case 'unclaim':
      return [action.node];
    case 'renew':
    case 'expire':
    case 'configure':
    case 'roster':
      return [];
  }
}

/** A worker's requests all carry the same capabilities. */
const encodedCaps = new WeakMap<Cap, Uint8Array>();

function carried({ cap, sig }: SignedCap): EncodedSignedCap {
  return {
    cap: encodedCaps.getOrInsertComputed(cap, () => encodeCap(cap)),
    sig: sig ?? new Uint8Array(),
  };
}

/**
 * A request's stamp may be at most this far behind the group's time. The group itself allows a day.
 */
const BEHIND_MAX_MS = STRONG_STAMP_AGE_MAX_MS - 3_600_000;

/**
 * Chooses a stamp later than all commits that are folded here, if the group accepts it. A clock
 * that was once wrong leaves future times in the strong log and in this device's commits. Such
 * times are ignored, so that they don't prevent new requests.
 */
function stampFor({ history, ports }: Replica, { state }: Ledger): Hlc {
  const greatest = history
    .allLogs()
    .map((record) => history.lastTimeOf({ log: history.logIdOf(record), seq: record.folded }))
    .reduce((most, time) => (time > most ? time : most), 0n);
  const nowMs = Math.max(ports.clock.wallMs(), earliestEntryTime(state) - BEHIND_MAX_MS);
  const hlc = nextHlc(nowMs, greatest);
  return hlcMs(hlc) <= nowMs + CLOCK_AHEAD_MAX_MS / 2 ? hlc : hlcFromMs(nowMs);
}
