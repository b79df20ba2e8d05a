import assert from 'node:assert/strict';
import { verifyChain } from '../../src/caps/attenuate.js';
import { rootCaps } from '../../src/caps/cap.js';
import {
  RECOVERY_PROOF_MS,
  signRecoveryProof,
  verifyRecoveryProof,
} from '../../src/caps/recoveryProof.js';
import { signerFromSeed } from '../../src/core/model/crypto.js';

describe('the proof of the recovery key', () => {
  const signer = (byte: number) => signerFromSeed(new Uint8Array(32).fill(byte));
  const [key, laptop, other] = [signer(1), signer(2), signer(3)];
  const terms = { ws: '11'.repeat(32), device: laptop.publicKey, nowMs: 0 };
  const proof = signRecoveryProof(key, terms);

  it('holds for one device, one workspace and one day', () => {
    const holds = (change: object) =>
      verifyRecoveryProof(proof, key.publicKey, { ...terms, ...change });
    assert.equal(holds({ nowMs: RECOVERY_PROOF_MS - 1 }), true);
    assert.equal(holds({ nowMs: RECOVERY_PROOF_MS }), false);
    assert.equal(holds({ device: other.publicKey }), false);
    assert.equal(holds({ ws: '22'.repeat(32) }), false);
  });

  it('needs the signature of the present key', () => {
    assert.equal(verifyRecoveryProof(proof, other.publicKey, terms), false);
    assert.equal(verifyRecoveryProof(proof, null, terms), false);
    const forged = { ...proof, sig: signRecoveryProof(other, terms).sig };
    assert.equal(verifyRecoveryProof(forged, key.publicKey, terms), false);
  });

  it('is no capability that a commit could cite', () => {
    const roots = rootCaps(terms.ws, other.publicKey, key.publicKey);
    assert.equal(verifyChain(proof, { ws: terms.ws, roots, capOf: () => null }).ok, false);
  });
});
