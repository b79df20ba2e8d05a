import assert from 'node:assert/strict';
import { createHash, createPrivateKey, sign } from 'node:crypto';
import { ed25519 } from '@noble/curves/ed25519.js';
import { fromHex } from '../../src/core/bytes.js';
import {
  signerFromSeed,
  verify,
  x25519PublicFromEd25519,
  x25519SharedSecret,
  x25519SharedWithDevice,
} from '../../src/core/model/crypto.js';
import {
  DISPUTED_SIGNATURE,
  sodiumIfWorthwhile,
  USES_BEFORE_SODIUM,
} from '../../src/core/model/sodium.js';

type Crypto = typeof import('../../src/core/model/crypto.js');

describe('hashes', () => {
  // The lengths put the first hash, with its tag, at the edges of SHA-256's blocks.
  for (const first of [0, 45, 46, 54, 1014, 1015]) {
    it(`are the same in JavaScript and in OpenSSL, from a first one of ${first} bytes`, async () => {
      // A module of its own hashes its first bytes in JavaScript again.
      const { hashHex } = (await import(`../../src/core/model/crypto.js?${first}`)) as Crypto;
      for (let length = first; length < first + 70; length++) {
        const bytes = Uint8Array.from({ length }, (_, at) => 255 - ((at * 7) % 256));
        const expected = createHash('sha256').update('wn/file/1\0').update(bytes).digest('hex');
        assert.equal(hashHex('wn/file/1', bytes), expected);
      }
    });
  }
});

describe('signatures', () => {
  const signer = signerFromSeed(new Uint8Array(32).fill(7));
  const message = new Uint8Array(32);

  before(() => {
    for (let use = 0; use < USES_BEFORE_SODIUM; use++) sodiumIfWorthwhile();
    assert.notEqual(sodiumIfWorthwhile(), null, 'libsodium is in use');
  });

  it('by libsodium are those of OpenSSL', () => {
    const [d, x] = [new Uint8Array(32).fill(7), fromHex(signer.publicKey)].map((bytes) =>
      Buffer.from(bytes).toString('base64url'),
    );
    const key = createPrivateKey({
      key: { kty: 'OKP', crv: 'Ed25519', d: d!, x: x! },
      format: 'jwk',
    });
    assert.deepEqual(signer.sign(message), sign(null, message, key));
    assert.ok(verify(signer.publicKey, message, signer.sign(message)));
    assert.ok(!verify(signer.publicKey, new Uint8Array(31), signer.sign(message)));
  });

  it('have keys that give libsodium the shared secrets of OpenSSL, odd keys too', () => {
    const secret = new Uint8Array(32).fill(9);
    const odd = Array.from({ length: 8 }, (_, y) => `0${y}`.padEnd(64, '0'));
    for (const device of [signer.publicKey, ...odd]) {
      const theirs = x25519PublicFromEd25519(device);
      const expected = theirs && x25519SharedSecret(secret, theirs);
      assert.equal(x25519SharedWithDevice(secret, device)?.join(), expected?.join());
    }
  });

  it('that only a laxer rule accepts stay invalid', () => {
    const [signature, key] = [DISPUTED_SIGNATURE.signature, DISPUTED_SIGNATURE.key].map(fromHex);
    assert.ok(ed25519.verify(signature!, message, key!, { zip215: true }));
    assert.ok(!verify(DISPUTED_SIGNATURE.key, message, signature!));
  });
});
