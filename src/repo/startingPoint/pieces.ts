/**
 * The bytes of a starting point: one copy's logs, ledger and index, from which a runner goes on
 * instead of folding all history (`docs/design/runners.md`).
 *
 *   starting point = head piece…
 *   head           = CBOR [[workspace, signer, index version, format, endings, hash], signature]
 *   piece          = raw deflate of CBOR [[kind, name, bytes]…]
 *
 * A long file or row is cut into several items with the same name.
 */
import { ALL_RIGHTS, hasRights } from '../../caps/acts.js';
import type { CapChain } from '../../caps/attenuate.js';
import type { Cap } from '../../caps/cap.js';
import { decodeCanonical, encodeCanonical } from '../../core/encoding/canonical.js';
import {
  bytes,
  enumByIndex,
  id,
  list,
  record,
  text,
  uint,
  type Decoded,
} from '../../core/encoding/codec.js';
import { WnError } from '../../core/errors.js';
import { hashEncoded, hasher, verify, type Signer } from '../../core/model/crypto.js';
import type { DeviceId } from '../../core/model/ids.js';
import type { Deflate } from '../../core/ports.js';
import type { ReplicaState } from '../replicaState.js';

/** The head, then the pieces. */
export type StartingPoint = readonly Uint8Array[];

export const STARTING_POINT_BYTES_MAX = 64 * 2 ** 20;
/** A piece has less than twice this, so it fits into one message of a session. */
const ITEM_BYTES_MAX = 100 * 1024;
const PLAIN_PIECE_BYTES_MAX = 256 * 1024;
/** The most that CBOR adds to an item. */
const ITEM_OVERHEAD_BYTES = 12;

const ITEM = record('item', {
  kind: enumByIndex('kind', ['file', 'row']),
  /** A path in the repository's folder, or a key of the index. */
  name: text('name'),
  content: bytes('content'),
});
export type StartingPointItem = Decoded<typeof ITEM>;
const PIECE = list('items', ITEM);

const STATEMENT = record('statement', {
  ws: id('workspace'),
  signer: id('signer'),
  indexVersion: uint('index version'),
  format: uint('format'),
  endings: uint('endings'),
  hash: id('hash'),
});
export type StartingPointStatement = Decoded<typeof STATEMENT>;
const HEAD = record('head', { statement: STATEMENT, signature: bytes('signature', 64) });

/** Counts the revocations and purges. Each of them ends all earlier starting points. */
export function countEndings({ authority, purges }: ReplicaState): number {
  return authority.revocations.all.length + purges.all.length;
}

/** Its holder could have written all that a starting point says. */
function permitsEverything({ act, scope, fields }: Cap): boolean {
  return hasRights(act, ALL_RIGHTS) && scope.length === 1 && fields === null;
}

export function hasAllRights({ authority, ports }: ReplicaState, device: DeviceId): boolean {
  const caps = authority.capsInForce(device, ports.clock.wallMs());
  return caps.some(({ cap }) => permitsEverything(cap));
}

/** The devices whose starting points a runner with this chain trusts. The chain lacks the root. */
export function trustedSigners(chain: CapChain): readonly DeviceId[] {
  const holders = chain.filter(({ cap }) => permitsEverything(cap)).map(({ cap }) => cap.aud);
  return [...chain.slice(0, 1).map(({ cap }) => cap.iss), ...holders];
}

/** Collects items in pieces. Throws `too_large`. */
export class PieceWriter {
  private readonly pieces: Uint8Array[] = [];
  private items: StartingPointItem[] = [];
  private plainBytes = 0;
  private packedBytes = 0;

  constructor(private readonly deflate: Deflate) {}

  async add({ kind, name, content }: StartingPointItem): Promise<void> {
    for (let at = 0; at === 0 || at < content.byteLength; at += ITEM_BYTES_MAX) {
      const part = content.subarray(at, at + ITEM_BYTES_MAX);
      this.items.push({ kind, name, content: part });
      this.plainBytes += name.length + part.byteLength + ITEM_OVERHEAD_BYTES;
      if (this.plainBytes >= ITEM_BYTES_MAX) await this.endPiece();
    }
  }

  async sign(
    terms: Omit<StartingPointStatement, 'signer' | 'hash'>,
    signer: Signer,
  ): Promise<StartingPoint> {
    await this.endPiece();
    const statement = { ...terms, signer: signer.publicKey, hash: hashOfPieces(this.pieces) };
    const signature = signer.sign(signedHash(statement));
    return [encodeCanonical(HEAD.encode({ statement, signature })), ...this.pieces];
  }

  private async endPiece(): Promise<void> {
    const piece = await this.deflate.deflateRaw(encodeCanonical(PIECE.encode(this.items)));
    this.pieces.push(piece);
    [this.items, this.plainBytes] = [[], 0];
    this.packedBytes += piece.byteLength;
    if (this.packedBytes > STARTING_POINT_BYTES_MAX) throw startingPointTooLarge();
  }
}

export function startingPointTooLarge(): WnError {
  return new WnError('too_large', 'a starting point of more than 64 MiB');
}

/** Returns what the signer says. Throws `invalid` unless its signature covers these pieces. */
export function verifyStartingPoint([head, ...pieces]: StartingPoint): StartingPointStatement {
  const { statement, signature } = HEAD.decode(decodeCanonical(head ?? new Uint8Array()));
  const isSigned = verify(statement.signer, signedHash(statement), signature);
  if (isSigned && statement.hash === hashOfPieces(pieces)) return statement;
  throw new WnError('invalid', 'a starting point whose signature doesn’t match its content');
}

/** Throws `invalid`. */
export function itemsOfPiece(piece: Uint8Array, deflate: Deflate): readonly StartingPointItem[] {
  const plain = deflate.inflateRaw(piece, PLAIN_PIECE_BYTES_MAX);
  if (plain === null) throw new WnError('invalid', 'a starting point that can’t be unpacked');
  return PIECE.decode(decodeCanonical(plain));
}

function hashOfPieces(pieces: readonly Uint8Array[]): string {
  const running = hasher('wn/starting-point-pieces/1');
  for (const piece of pieces) running.update(piece);
  return running.hex();
}

function signedHash(statement: StartingPointStatement): Uint8Array {
  return hashEncoded('wn/starting-point/1', STATEMENT.encode(statement));
}
