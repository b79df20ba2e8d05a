/**
 * Lets a device without a copy show that it has the recovery key. The key can't delegate yet, because
 * only the history names the key's own capability. So it signs a capability without a parent, which
 * opens a session, but is in no valid chain and therefore allows no commit.
 */
import type { Signer } from '../core/model/crypto.js';
import type { DeviceId, WorkspaceId } from '../core/model/ids.js';
import { RIGHT_BITS } from './acts.js';
import { isSignedByIssuer } from './attenuate.js';
import { rootCap, signCap, type Cap, type SignedCap } from './cap.js';

/** Long enough for a slow download, and for a new machine whose time zone is wrong. */
export const RECOVERY_PROOF_MS = 24 * 3_600_000;

export interface RecoveryProofTerms {
  readonly ws: WorkspaceId;
  readonly device: DeviceId;
  readonly nowMs: number;
}

export function signRecoveryProof(
  key: Signer,
  { ws, device, nowMs }: RecoveryProofTerms,
): SignedCap {
  const { cap } = rootCap(ws, key.publicKey, device);
  return signCap({ ...cap, act: RIGHT_BITS.read, exp: Math.floor(nowMs) + RECOVERY_PROOF_MS }, key);
}

/** Checks only the form. A root has no parent either, but has all rights. */
export function isRecoveryProof({ prf, act }: Cap): boolean {
  return prf === null && act === RIGHT_BITS.read;
}

export function verifyRecoveryProof(
  proof: SignedCap,
  recoveryKey: DeviceId | null,
  { ws, device, nowMs }: RecoveryProofTerms,
): boolean {
  const { cap } = proof;
  const isMeant = cap.ws === ws && cap.iss === recoveryKey && cap.aud === device;
  return isRecoveryProof(cap) && isMeant && nowMs < (cap.exp ?? 0) && isSignedByIssuer(proof);
}

/** For code that takes a new copy's capabilities for a chain. A proof leads to no root. */
export function withoutRecoveryProof(caps: readonly SignedCap[] = []): readonly SignedCap[] {
  return caps.filter(({ cap }) => !isRecoveryProof(cap));
}
