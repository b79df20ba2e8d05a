/**
 * A summary: what a job must know to append to a storage's slots without a copy. A job with a temporary
 * copy makes it, and later jobs of the same ticket and name keep it up to date
 * (`docs/design/runners.md`). Only these jobs trust it, so it is signed with their own key.
 */
import { decodeCaps, encodeCaps, NODE_ID_CODEC } from '../../../consensus/strong/actions.js';
import { bufferOf, fromHex, toHex, utf8 } from '../../../core/bytes.js';
import { decodeCanonical, encodeCanonical } from '../../../core/encoding/canonical.js';
import {
  bytes,
  flag,
  hex,
  id,
  list,
  nullable,
  record,
  text,
  uint,
  type Decoded,
} from '../../../core/encoding/codec.js';
import { orNull } from '../../../core/errors.js';
import { HLC_CODEC, lastOpTime, type Commit } from '../../../core/model/commit.js';
import { hash, verify, type Signer } from '../../../core/model/crypto.js';
import type { FramePosition } from '../../../core/model/frame.js';
import type { DeviceId, WorkspaceId } from '../../../core/model/ids.js';
import type { StorageAddress } from '../../../node/storage/openFileStorage.js';
import { placeOf } from '../../remotes/decidingStorage.js';

const NAME_HASH_BYTES = 4;

const STEP = record('step', {
  device: id('device'),
  salt: bytes('salt', 16),
  index: uint('index'),
});

/** A file that jobs count in or claim. */
const FILE = record('file', {
  path: text('path'),
  node: NODE_ID_CODEC,
  steps: list('creation steps', STEP),
  /** The fields that the strong log owns, and that no ordinary commit has written since. */
  ownedKeys: list('keys', text('key')),
  hasStatus: flag,
});
export type FileInSummary = Decoded<typeof FILE>;

/** A folder that jobs add files to. */
const FOLDER = record('folder', {
  path: text('path'),
  /** New files go into the first. */
  nodes: list('worknodes', NODE_ID_CODEC),
  /** `nameHash` of each name that it has had. */
  names: bytes('names'),
  /** The log of the commits that jobs add there. Only slots continue it, so they come in turns. */
  epoch: id('epoch', 8),
  isLogBegun: flag,
  /** Its last commit, or one of another log that added a text there. Its past and right suit the next. */
  prev: record('commit', {
    id: hex('commit'),
    seq: uint('seq'),
    cap: hex('capability'),
    lastTime: HLC_CODEC,
  }),
});
export type FolderInSummary = Decoded<typeof FOLDER>;

const SUMMARY = record('summary', {
  /** The key for new slots, and the time at which a right of one of its readers ends. */
  key: bytes('key', 32),
  untilMs: uint('time'),
  endings: uint('endings'),
  /** The storage's files that it includes, except slots. Without a tag, any content counts. */
  included: list('files', record('file', { name: text('name'), tag: nullable(text('tag')) })),
  lastSlot: uint('slot'),
  /** The ledger's state after that slot, without the answered requests. */
  state: bytes('state'),
  /** The receipt of the move to this storage. Later receipts need its proofs. */
  move: text('receipt'),
  recovery: nullable(id('recovery key')),
  lastToken: uint('token'),
  claims: list(
    'claims',
    record('claim', { node: NODE_ID_CODEC, token: uint('token'), renewedMs: uint('time') }),
  ),
  deviceName: text('name'),
  /** Null without the right `strong`. */
  right: nullable(
    record('right', {
      cap: hex('capability'),
      caps: { encode: encodeCaps, decode: decodeCaps },
      control: nullable(bytes('control group')),
    }),
  ),
  basis: list('basis', record('commit', { log: id('log', 16), seq: uint('seq') })),
  schema: text('wn.yaml'),
  /** A change of these worknodes, or a new one in these places, ends the summary. */
  watchedNodes: list('worknodes', NODE_ID_CODEC),
  watchedPlaces: list('places', text('place')),
  files: list('files', FILE),
  folders: list('folders', FOLDER),
});
export type RunnerSummary = Decoded<typeof SUMMARY>;

const SIGNED = record('signed summary', { content: bytes('summary'), sig: bytes('signature', 64) });

/** The summary can't serve this command. Nothing was changed, and a temporary copy takes over. */
export class SummaryMiss extends Error {}

/** Differs between addresses, so that nobody decides in a mirror that has copied the summary. */
function subjectOf(device: DeviceId, address: StorageAddress): Uint8Array {
  return hash('wn/job-summary-name/1', fromHex(device), utf8(placeOf(address)));
}

export function summaryId(device: DeviceId, address: StorageAddress): string {
  return toHex(subjectOf(device, address).subarray(0, 6));
}

export function signSummary(
  summary: RunnerSummary,
  signer: Signer,
  address: StorageAddress,
): Uint8Array {
  const content = encodeCanonical(SUMMARY.encode(summary));
  const sig = signer.sign(hash('wn/job-summary/1', subjectOf(signer.publicKey, address), content));
  return encodeCanonical(SIGNED.encode({ content, sig }));
}

/** Null unless `device` has signed it for this address. */
export function openSummary(
  signed: Uint8Array,
  device: DeviceId,
  address: StorageAddress,
): RunnerSummary | null {
  return orNull(() => {
    const { content, sig } = SIGNED.decode(decodeCanonical(signed));
    const isOwn = verify(
      device,
      hash('wn/job-summary/1', subjectOf(device, address), content),
      sig,
    );
    return isOwn ? SUMMARY.decode(decodeCanonical(content)) : null;
  });
}

/** Where the next commit in a folder's log goes. */
export function nextPosition(
  ws: WorkspaceId,
  dev: DeviceId,
  { epoch, isLogBegun, prev }: FolderInSummary,
): FramePosition {
  const before = isLogBegun ? { prev: prev.id, cap: prev.cap } : { prev: null, cap: null };
  return { ws, dev, epoch, seq: prev.seq + 1, ...before };
}

export function asPrevious({ id, header }: Commit): FolderInSummary['prev'] {
  return { id, seq: header.seq, cap: header.cap!, lastTime: lastOpTime(header) };
}

export function placeInFolder(parent: string, name: string): string {
  return `${parent}/${name}`;
}

/** Short, because a folder gets one for each build. A collision only costs a temporary copy. */
export function nameHash(name: string): Uint8Array {
  return hash('wn/job-summary-name/1', utf8(name)).subarray(0, NAME_HASH_BYTES);
}

export function mayHaveName({ names }: FolderInSummary, name: string): boolean {
  return bufferOf(names).includes(bufferOf(nameHash(name)));
}
