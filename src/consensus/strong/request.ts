/**
 * Requests: encoding, ids and signatures. An author signs a batch of requests once, over the root
 * of a Merkle tree of their ids. A request carries its inclusion path. `evaluate.ts` computes
 * outcomes.
 */
import { setBounded } from '../../core/collections.js';
import {
  asArray,
  asBytes,
  decodeCanonical,
  encodeCanonical,
  fromUint64,
  type Canonical,
} from '../../core/encoding/canonical.js';
import { equalBytes, cachedFromHex, cachedToHex, toHex } from '../../core/bytes.js';
import { bytes, id, list, record, uint, validated, type Codec } from '../../core/encoding/codec.js';
import { asTyped, wn } from '../../core/hints/commandLine.js';
import { ALGORITHM_SUITE_ID, decodeHlc } from '../../core/model/commit.js';
import { hash, verify, type Signer } from '../../core/model/crypto.js';
import { assert, orNull, WnError } from '../../core/errors.js';
import { nodeId, type DeviceId, type NodeId } from '../../core/model/ids.js';
import { CREATION_CHAIN_IDS_MAX } from '../../core/limits.js';
import { say } from '../../core/phrase.js';
import {
  STRONG_ACTIONS_MAX,
  STRONG_EXPECTATIONS_MAX,
  STRONG_REQUEST_BYTES_MAX,
  STRONG_SIGNED_TOGETHER_MAX,
} from '../limits.js';
import { decodeCaps, encodeCaps, ACTION_CODEC, EXPECTATION_CODEC } from './actions.js';
import { HASH_BYTES, leafHash, buildMerkleTree, hashesUpToRoot, type PathStep } from './merkle.js';
import type {
  Action,
  TransactionSize,
  CreationStep,
  Request,
  RequestId,
  SignedRequest,
} from './types.js';

/** Kept small: each cached check holds small buffers, which pin a whole 8 KiB pool in memory. */
const SIGNATURES_CACHED_MAX = 512;

/** Format versions: a request with one transaction, and with several. */
const [ONE, SEVERAL] = [1, 2];
const PARTS = 11;

const STEP = record('step of a creation chain', {
  device: id('device'),
  salt: bytes('salt', 16),
  index: uint('index of a create'),
});
// The limit includes the root, which isn't listed.
const STEPS: Codec<readonly CreationStep[]> = validated(
  list('creation chain', STEP),
  (steps) => steps.length < CREATION_CHAIN_IDS_MAX,
  'a creation chain that is too deep',
);
const EXTENTS = list(
  'transactions',
  record('transaction', {
    actions: uint('count of actions'),
    expects: uint('count of expectations'),
  }),
);

/** Throws `invalid`, or `too_large` if a limit is exceeded. */
export function encodeRequest(request: Request): Uint8Array {
  const { transactions, actions, expects } = request;
  if (actions.length > STRONG_ACTIONS_MAX || expects.length > STRONG_EXPECTATIONS_MAX) {
    const count = Math.max(actions.length, expects.length);
    throw new WnError(
      'too_large',
      `a strong commit can change up to ${STRONG_ACTIONS_MAX} things, not ${count}; nothing was sent`,
      {
        hint: say`commit fewer files at once: ${wn('commit', { strong: true }, [asTyped('PATH')])}`,
      },
    );
  }
  const bytes = encodeCanonical([
    transactions === undefined ? ONE : SEVERAL,
    ALGORITHM_SUITE_ID,
    cachedFromHex(request.group),
    cachedFromHex(request.author),
    cachedFromHex(request.cap),
    encodeCaps(request.caps),
    fromUint64(request.hlc),
    request.nonce,
    request.creationSteps.map(STEPS.encode),
    actions.map(ACTION_CODEC.encode),
    expects.map(EXPECTATION_CODEC.encode),
    ...(transactions === undefined ? [] : [EXTENTS.encode(transactions)]),
  ]);
  if (bytes.byteLength > STRONG_REQUEST_BYTES_MAX) {
    throw new WnError(
      'too_large',
      `the request has ${bytes.byteLength} bytes, over the limit of ${STRONG_REQUEST_BYTES_MAX}; nothing was sent`,
      {
        hint: say`commit fewer files at once: ${wn('commit', { strong: true }, [asTyped('PATH')])}; write a long text to its file first`,
      },
    );
  }
  // Decoding throws if other devices couldn't read the request, so such a request is never sent.
  encodedHere.set(bytes, decodeRequest(bytes));
  return bytes;
}

/** Requests that this process has encoded, as others will decode them. */
const encodedHere = new WeakMap<Uint8Array, Request>();

/** Throws `invalid`. */
export function decodeRequest(bytes: Uint8Array): Request {
  const parts = asArray(decodeCanonical(bytes, STRONG_REQUEST_BYTES_MAX), 'request');
  const isSeveral = parts[0] === SEVERAL;
  const [version, alg, group, author, cap, caps, hlc, nonce, chains, actions, expects, extents] =
    asArray(parts, 'request', isSeveral ? PARTS + 1 : PARTS);
  if ((version !== ONE && !isSeveral) || alg !== ALGORITHM_SUITE_ID) {
    throw new WnError('invalid', 'a request of another version');
  }
  const [actionList, expectList] = [asArray(actions, 'actions'), asArray(expects, 'expectations')];
  if (actionList.length > STRONG_ACTIONS_MAX || expectList.length > STRONG_EXPECTATIONS_MAX) {
    throw new WnError('invalid', 'a request that is too large');
  }
  const request = {
    group: cachedToHex(asBytes(group, 'group', 32)),
    author: cachedToHex(asBytes(author, 'author', 32)),
    cap: cachedToHex(asBytes(cap, 'capability', 32)),
    caps: decodeCaps(caps),
    hlc: decodeHlc(hlc),
    nonce: asBytes(nonce, 'nonce', 16),
    creationSteps: asArray(chains, 'creation chains').map(STEPS.decode),
    actions: actionList.map(ACTION_CODEC.decode),
    expects: expectList.map(EXPECTATION_CODEC.decode),
    ...(isSeveral && { transactions: decodeExtents(extents, actionList, expectList) }),
  };
  if ((request.actions.length > 1 || isSeveral) && request.actions.some(standsAlone)) {
    throw new WnError('invalid', 'a change of the configuration together with other actions');
  }
  return request;
}

function standsAlone({ action }: Action): boolean {
  return action === 'configure' || action === 'roster';
}

/** Returns true if the request changes the configuration and so needs a `confChange` entry. */
export function changesConfiguration({ actions }: Pick<Request, 'actions'>): boolean {
  return actions.some(({ action }) => action === 'configure');
}

/** Checks that the transactions cover the whole request. */
function decodeExtents(
  value: Canonical | undefined,
  actions: readonly Canonical[],
  expects: readonly Canonical[],
): readonly TransactionSize[] {
  const extents = EXTENTS.decode(value);
  const sum = (of: keyof TransactionSize): number =>
    extents.reduce((count, one) => count + one[of], 0);
  const isWhole = sum('actions') === actions.length && sum('expects') === expects.length;
  if (!isWhole || extents.some((extent) => extent.actions === 0)) {
    throw new WnError('invalid', 'transactions that don’t match the request');
  }
  return extents;
}

export function requestIdBytes(bytes: Uint8Array): Uint8Array {
  return hash('wn/request/1', bytes);
}

export function requestId(bytes: Uint8Array): RequestId {
  return toHex(requestIdBytes(bytes));
}

/** A decoded request. */
export interface ParsedRequest {
  readonly id: RequestId;
  /** Null if the bytes are malformed. */
  readonly request: Request | null;
  /** True if the named author signed it. */
  readonly isSigned: boolean;
}

/** Caches decoded requests: admission, proposal and evaluation all use the same object. */
const opened = new WeakMap<SignedRequest, ParsedRequest>();

export function parseSignedRequest(signed: SignedRequest): ParsedRequest {
  return opened.getOrInsertComputed(signed, () => {
    const id = requestIdBytes(signed.bytes);
    const request = nullIfInvalid(() => decodeRequest(signed.bytes));
    const isSigned = request !== null && isSignedBy(request.author, id, signed);
    return { id: toHex(id), request, isSigned };
  });
}

/** Returns null if `read` throws `invalid`. */
export function nullIfInvalid<T>(read: () => T): T | null {
  return orNull(read, 'invalid');
}

/** Returns the id of the worknode that action `index` creates. */
export function createdNodeId(
  { author, nonce }: Pick<Request, 'author' | 'nonce'>,
  index: number,
  parent: NodeId,
): NodeId {
  return nodeId(author, nonce, index, parent);
}

/** Signs a batch of encoded requests with one signature. */
export function signRequests(requests: readonly Uint8Array[], signer: Signer): SignedRequest[] {
  assert(
    requests.length <= STRONG_SIGNED_TOGETHER_MAX,
    () => `${requests.length} requests are too many for one signature`,
  );
  if (requests.length === 0) return [];
  const ids = requests.map(requestIdBytes);
  const tree = buildMerkleTree(ids.map(leafHash));
  const sig = signer.sign(hash('wn/requests/1', tree.root));
  return requests.map((bytes, leaf) => {
    const signed = { bytes, leaf, leaves: requests.length, siblings: tree.path(leaf), sig };
    const request = encodedHere.get(bytes);
    // A voter in this process needn't decode it again, nor check the signature.
    if (request?.author === signer.publicKey) {
      opened.set(signed, { id: toHex(ids[leaf]!), request, isSigned: true });
    }
    return signed;
  });
}

/** The result of a signature check, with the path from one request up to the signed root. */
interface Checked {
  readonly author: DeviceId;
  readonly sig: Uint8Array;
  readonly good: boolean;
  readonly way: readonly PathStep[];
  readonly siblings: readonly Uint8Array[];
}

/** Keyed by the signature's first bytes. The requests of a batch share one entry. */
const checked = new Map<number, Checked>();

/**
 * Returns true if `author` signed the request with this id. The first request of a batch needs a
 * signature check. The others need only hashes, up to the point where their path meets the previous
 * one.
 */
export function isSignedBy(author: DeviceId, id: Uint8Array, signed: SignedRequest): boolean {
  const { leaf, leaves, sig, siblings } = signed;
  const key = new DataView(sig.buffer, sig.byteOffset).getUint32(0);
  const last = checked.get(key);
  const known = last?.author === author && equalBytes(last.sig, sig) ? last : null;
  let joint = -1;
  const way = hashesUpToRoot(leafHash(id), leaf, leaves, siblings, (step) => {
    joint = known === null ? -1 : junction(step, siblings, known);
    return joint >= 0;
  });
  if (way === null) return false;
  if (known !== null && joint >= 0) {
    checked.set(key, { ...known, way: [...way, ...known.way.slice(joint + 1)], siblings });
    return known.good;
  }
  const root = way[way.length - 1]?.hash ?? id;
  const good = verify(author, hash('wn/requests/1', root), sig);
  setBounded(checked, key, { author, sig, good, way, siblings }, SIGNATURES_CACHED_MAX);
  return good;
}

/**
 * Returns the index in `known.way` at which a new Merkle path joins the already verified one: the
 * same subtree, with the same siblings above it. Returns -1 if the paths don't join at `step`.
 */
function junction(step: PathStep, siblings: readonly Uint8Array[], known: Checked): number {
  const { place, last, hash: subtree, left } = step;
  const at = known.way.findIndex(
    (other) =>
      other.left === left &&
      other.place === place &&
      other.last === last &&
      equalBytes(other.hash, subtree),
  );
  if (at < 0) return -1;
  const others = known.siblings.slice(known.siblings.length - left);
  const mine = siblings.slice(siblings.length - left);
  return mine.every((sibling, level) => equalBytes(sibling, others[level] ?? subtree)) ? at : -1;
}

const SIBLINGS_MAX = Math.ceil(Math.log2(STRONG_SIGNED_TOGETHER_MAX));

export const SIGNED_REQUEST_CODEC: Codec<SignedRequest> = validated(
  record('signed request', {
    bytes: bytes('request'),
    leaf: uint('place of a request'),
    leaves: uint('count of requests'),
    siblings: validated(
      list('siblings', bytes('sibling', HASH_BYTES)),
      (siblings) => siblings.length <= SIBLINGS_MAX,
      'a request whose inclusion path is too long',
    ),
    sig: bytes('signature', 64),
  }),
  ({ leaf, leaves }) => leaf < leaves && leaves <= STRONG_SIGNED_TOGETHER_MAX,
  'a request out of its place',
);

export const { encode: encodeSignedRequest, decode: decodeSignedRequest } = SIGNED_REQUEST_CODEC;
