/**
 * An administrator's signed statement that a second address leads to the storage that decides. It is
 * a file in that storage, and not a commit: a new copy needs it to take the decisions, and a commit
 * could wait for those. A mirror copies the file, but the file doesn't name the mirror.
 *
 *   WORKSPACE/addresses/ID = a segment with one frame: CBOR [time, proof]
 *   subject = CBOR [workspace, place of the address in the ledger, place of the second address]
 *   ID      = the first 16 bytes of H("wn/second-address-name/1", subject), in hex
 *   the proof signs H("wn/second-address/1", CBOR [subject, time])
 */
import {
  DEVICE_PROOF_CODEC,
  isSignedByDevice,
  provesRight,
  signAsDevice,
  type DeviceProof,
  type EntitledSigner,
} from '../../consensus/strong/deviceProof.js';
import type { GroupIdentity } from '../../consensus/strong/types.js';
import { fromHex, toHex } from '../../core/bytes.js';
import { decodeCanonical, encodeCanonical } from '../../core/encoding/canonical.js';
import { record, uint } from '../../core/encoding/codec.js';
import { orNull } from '../../core/errors.js';
import { hash } from '../../core/model/crypto.js';
import type { WorkspaceId } from '../../core/model/ids.js';
import type { StorageAddress } from '../../node/storage/openFileStorage.js';
import { workspaceFolderName } from '../../sync/storage/names.js';
import { placeOf, storageAddressOf } from './decidingStorage.js';

const STATEMENT = record('second address', { timeMs: uint('time'), proof: DEVICE_PROOF_CODEC });

export function secondAddressFolder(ws: WorkspaceId): string {
  return `${workspaceFolderName(ws)}/addresses`;
}

export class SecondAddress {
  readonly fileName: string;
  private readonly subject: Uint8Array;

  /** `deciding` is the address in the ledger. */
  constructor(ws: WorkspaceId, deciding: string, second: StorageAddress) {
    const first = storageAddressOf(deciding);
    this.subject = encodeCanonical([
      fromHex(ws),
      first ? placeOf(first) : deciding,
      placeOf(second),
    ]);
    const id = toHex(hash('wn/second-address-name/1', this.subject).subarray(0, 16));
    this.fileName = `${secondAddressFolder(ws)}/${id}`;
  }

  sign(admin: EntitledSigner, timeMs: number): Uint8Array {
    const proof = signAsDevice(admin, this.hashAt(timeMs));
    return encodeCanonical(STATEMENT.encode({ timeMs, proof }));
  }

  /** The administrator who has signed it, or null. The caller checks for a revocation. */
  signerOf(statement: Uint8Array, group: GroupIdentity): DeviceProof | null {
    const decoded = orNull(() => STATEMENT.decode(decodeCanonical(statement)));
    if (decoded === null) return null;
    const { timeMs, proof } = decoded;
    const isValid =
      provesRight(group, proof, 'admin', timeMs) && isSignedByDevice(proof, this.hashAt(timeMs));
    return isValid ? proof : null;
  }

  private hashAt(timeMs: number): Uint8Array {
    return hash('wn/second-address/1', encodeCanonical([this.subject, timeMs]));
  }
}
