/** A small workspace for the tests of `caps`: fixed keys, a fixed tree, a view over given caps. */
import { fromHex, toHex, utf8 } from '../../src/core/bytes.js';
import {
  makeCommit,
  encodeGroup,
  type Commit,
  type OpGroup,
  type Header,
} from '../../src/core/model/commit.js';
import { hash, signerFromSeed, type Signer } from '../../src/core/model/crypto.js';
import { hlcFromMs } from '../../src/core/model/hlc.js';
import { NO_WORKSPACE, rootNode, type NodeId } from '../../src/core/model/ids.js';
import type { Op } from '../../src/core/model/op.js';
import { isControlOp } from '../../src/core/model/op.js';
import type { Rng } from '../../src/core/ports.js';
import { parseRights } from '../../src/caps/acts.js';
import type { CapLookup, CapTerms } from '../../src/caps/attenuate.js';
import { capId, encodeCap, rootCap, type Cap, type SignedCap } from '../../src/caps/cap.js';
import {
  authorizeCommit,
  type AuthorizationLookup,
  type DecodedCommit,
} from '../../src/caps/verdict.js';

export const NOW_MS = 1_790_000_000_000;
export const SALT = new Uint8Array(16).fill(7);

/** Always returns the same key for the same name. */
export function keyOf(name: string): Signer {
  return signerFromSeed(hash('wn/file/1', utf8(`test key of ${name}`)));
}

/** Random bytes that depend only on the seed. */
export function fixedRng(seed: string): Rng {
  let count = 0;
  return {
    bytes(n) {
      const parts: Uint8Array[] = [];
      for (let at = 0; at < n; at += 32) {
        parts.push(hash('wn/file/1', utf8(`${seed} ${count++}`)));
      }
      return Buffer.concat(parts).subarray(0, n);
    },
  };
}

export const creator = keyOf('creator');
export const recovery = keyOf('recovery');
export const alice = keyOf('alice');
export const bob = keyOf('bob');
export const carol = keyOf('carol');
export const mallory = keyOf('mallory');

export const genesis: Commit = genesisCommit([
  { op: 'genesis', name: 'test', clockAheadMaxMs: 120_000, recovery: recovery.publicKey },
  { op: 'device', name: 'desk' },
]);
export const WS = genesis.id;
export const ROOT = rootNode(WS);
export const ROOT_CAP = rootCap(WS, creator.publicKey);
export const RECOVERY_CAP = rootCap(WS, creator.publicKey, recovery.publicKey);

export function genesisCommit(ops: readonly Op[], change: Partial<Header> = {}): Commit {
  const header = {
    ws: NO_WORKSPACE,
    dev: creator.publicKey,
    epoch: '0102030405060708',
    seq: 0,
    prev: null,
    deps: [],
    hlc: hlcFromMs(NOW_MS - 1_000_000),
    cap: null,
    kind: 'genesis' as const,
    ...change,
  };
  return makeCommit(header, encodeGroups([{ salt: SALT, scope: null, msg: null, ops }]));
}

/** A worknode id for a path of the fixed tree. */
export function node(path: string): NodeId {
  return path === '' ? ROOT : toHex(hash('wn/node/1', utf8(path))).slice(0, 32);
}

/** Creation chain of a path: `scope('a/b')` is that of root, a and a/b. */
export function creationChain(path: string): readonly NodeId[] {
  if (path === '') return [ROOT];
  const parts = path.split('/');
  return [ROOT, ...parts.map((_, depth) => node(parts.slice(0, depth + 1).join('/')))];
}

export const TREE: readonly string[] = ['', 'a', 'a/x', 'a/x/1', 'a/y', 'ab', 'ab/x', 'b', 'b/x'];

const CREATION_CHAINS = new Map(TREE.map((path) => [node(path), creationChain(path)]));

/** Unlimited terms with all rights of `--act write,delegate`. */
export function terms(aud: Signer, change: Partial<CapTerms> = {}): CapTerms {
  return {
    aud: aud.publicKey,
    scope: [ROOT],
    act: parseRights('write,delegate'),
    nbf: null,
    exp: null,
    fields: null,
    ...change,
  };
}

let nonces = 0;

/** A capability with arbitrary terms, even forbidden ones, signed with the given key. */
export function forge(
  parent: SignedCap,
  signer: Signer,
  aud: Signer,
  change: Partial<Cap> = {},
): SignedCap {
  const n = (nonces++).toString(16).padStart(32, '0');
  const base = { ws: WS, iss: signer.publicKey, prf: parent.id, n };
  const cap: Cap = { ...terms(aud), ...base, ...change };
  const id = capId(encodeCap(cap));
  return { id, cap, sig: signer.sign(fromHex(id)) };
}

export function viewOf(...caps: readonly SignedCap[]): CapLookup {
  const byId = new Map(caps.map((cap) => [cap.id, cap]));
  return {
    ws: WS,
    roots: [ROOT_CAP, RECOVERY_CAP],
    capOf(id) {
      const cap = byId.get(id);
      return cap === undefined ? null : { known: true, ...cap };
    },
  };
}

/** The authority view for a set of capabilities, with the fixed tree and further worknodes. */
export function authorityOf(
  caps: readonly SignedCap[],
  more: ReadonlyMap<NodeId, readonly NodeId[]> = new Map(),
): AuthorizationLookup {
  return {
    ...viewOf(...caps),
    isRevoked: () => false,
    creationChainOf: (id) => more.get(id) ?? CREATION_CHAINS.get(id) ?? null,
  };
}

/** The facts of a commit by `author` under `cap`. Control ops get a group of their own. */
export function commitOf(
  author: Signer,
  cap: SignedCap,
  ops: readonly Op[],
  options: { atMs?: number; scope?: readonly NodeId[] | null; ws?: string } = {},
): DecodedCommit {
  const control = ops.filter(isControlOp);
  const ordinary = ops.filter((op) => !isControlOp(op));
  const groups: OpGroup[] = [
    { salt: SALT, scope: options.scope ?? null, msg: null, ops: ordinary },
  ];
  if (control.length > 0) groups.unshift({ salt: SALT, scope: null, msg: null, ops: control });
  const commit = makeCommit(
    {
      ws: options.ws ?? WS,
      dev: author.publicKey,
      epoch: '1112131415161718',
      seq: 0,
      prev: null,
      deps: [WS],
      hlc: hlcFromMs(options.atMs ?? NOW_MS),
      cap: cap.id,
      kind: 'change',
    },
    encodeGroups(groups),
  );
  return { id: commit.id, header: commit.header, groups };
}

function encodeGroups(groups: readonly OpGroup[]): Parameters<typeof makeCommit>[1] {
  return groups.map((group) => ({
    bytes: encodeGroup(group),
    ops: group.ops.length,
    form: group.ops.some(isControlOp) ? ('control' as const) : ('plain' as const),
  }));
}

/** A verdict as one word. */
export function outcome(result: { ok: true } | { ok: false; held: boolean; why: string }): string {
  if (result.ok) return 'ok';
  return result.held ? `held ${result.why}` : result.why;
}

/** Ops on the fixed tree. */
export const ops = {
  create: (parent: string, name = 'new'): Op => ({
    op: 'create',
    parent: node(parent),
    name,
    type: 'file',
  }),
  move: (path: string, to: string): Op => ({
    op: 'place',
    node: node(path),
    parent: node(to),
    name: 'moved',
  }),
  delete: (path: string): Op => ({ op: 'delete', node: node(path) }),
  revive: (path: string): Op => ({ op: 'revive', node: node(path) }),
  field: (path: string, name: string | number = 'status'): Op => ({
    op: 'field',
    node: node(path),
    path: [name],
    type: 0,
    arg: [[], 'done'],
  }),
  text: (path: string): Op => ({
    op: 'text',
    node: node(path),
    base: null,
    runs: [[0, 'hi']],
    tombstones: false,
  }),
  grant: (cap: SignedCap): Op => ({
    op: 'grant',
    cap: encodeCap(cap.cap),
    sig: cap.sig ?? new Uint8Array(64),
  }),
  unknown: (kind: number): Op => ({ op: 'unknown', kind, raw: [kind, 'anything'] }),
};

/** A capability for Alice with these terms, directly from the creator. */
export function aliceMay(acts: string, path = 'a', change: Partial<Cap> = {}): SignedCap {
  return forge(ROOT_CAP, creator, alice, {
    act: parseRights(acts),
    scope: creationChain(path),
    ...change,
  });
}

/** Alice's verdict for ops under a capability. */
export function may(cap: SignedCap, ...list: readonly Op[]): string {
  return outcome(authorizeCommit(commitOf(alice, cap, list), authorityOf([cap])));
}
