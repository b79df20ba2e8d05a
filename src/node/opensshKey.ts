/**
 * Ed25519 private keys in OpenSSH's own format (openssh-portable, PROTOCOL.key), so that
 * `ssh-keygen` can show, convert or encrypt a device's key. Decryption is left to `ssh2`, which
 * knows all of OpenSSH's ciphers and takes long to load.
 */
import { createCipheriv, createPrivateKey } from 'node:crypto';
import { concat, equalBytes, fromHex, toHex, utf8 } from '../core/bytes.js';
import { signerFromSeed } from '../core/model/crypto.js';
import { assert, WnError } from '../core/errors.js';
import type { Rng } from '../core/ports.js';
import { encodeSshString, SshFieldReader, encodeSshUint32 } from './sshFields.js';

export interface DeviceKeyPair {
  /** 32 bytes (RFC 8032). */
  readonly seed: Uint8Array;
  readonly publicKey: Uint8Array;
}

export interface LockedKey {
  /** In hex. It identifies the key whatever its passphrase is. */
  readonly publicPart: string;
  /** Null for a wrong passphrase. */
  open(passphrase: string): Promise<DeviceKeyPair | null>;
}

/** Finds the passphrase of an encrypted key. Throws `denied` if there is none that fits. */
export type KeyUnlocker = (locked: LockedKey) => Promise<DeviceKeyPair>;

interface KeyEncryption {
  /** The cipher, the key derivation and its options. */
  readonly header: readonly (Uint8Array | string)[];
  readonly blockBytes: number;
  encrypt(plain: Uint8Array): Uint8Array;
}

const BEGIN = '-----BEGIN OPENSSH PRIVATE KEY-----';
const END = '-----END OPENSSH PRIVATE KEY-----';
const MAGIC = utf8('openssh-key-v1\0');
const KEY_TYPE = utf8('ssh-ed25519');
const NONE = utf8('none');
const LINE_CHARS = 70;
const UNENCRYPTED: KeyEncryption = {
  header: [NONE, NONE, ''],
  blockBytes: 8,
  encrypt: (plain) => plain,
};
/** The default of `ssh-keygen` up to OpenSSH 9.3. Each command that signs pays for the rounds once. */
const BCRYPT_ROUNDS = 16;

export function keyPairFromSeed(seed: Uint8Array): DeviceKeyPair {
  const publicKey = fromHex(signerFromSeed(seed).publicKey);
  return { seed: Uint8Array.from(seed), publicKey: Uint8Array.from(publicKey) };
}

/** The key file's text. `check` is any number of 32 bits. */
export function formatOpenSshKey(
  secret: DeviceKeyPair,
  comment: string,
  check: number,
  encryption = UNENCRYPTED,
): string {
  const { header, blockBytes } = encryption;
  const publicPart = concat([encodeSshString(KEY_TYPE), encodeSshString(secret.publicKey)]);
  const body = concat([
    encodeSshUint32(check),
    encodeSshUint32(check),
    publicPart,
    encodeSshString(concat([secret.seed, secret.publicKey])),
    encodeSshString(utf8(comment)),
  ]);
  const missing = (blockBytes - (body.byteLength % blockBytes)) % blockBytes;
  const padding = Uint8Array.from({ length: missing }, (_, index) => index + 1);
  const whole = concat([
    MAGIC,
    ...header.map(encodeSshString),
    encodeSshUint32(1),
    encodeSshString(publicPart),
    encodeSshString(encryption.encrypt(concat([body, padding]))),
  ]);
  const lines = Buffer.from(whole)
    .toString('base64')
    .match(new RegExp(`.{1,${LINE_CHARS}}`, 'g'));
  return [BEGIN, ...(lines ?? []), END, ''].join('\n');
}

/** Encrypts one key as `ssh-keygen` does. */
export async function encryptionWith(
  passphrase: string,
  rng: Rng,
  rounds = BCRYPT_ROUNDS,
): Promise<KeyEncryption> {
  const { default: bcrypt } = await import('bcrypt-pbkdf');
  const [typed, salt, derived] = [utf8(passphrase), rng.bytes(16), new Uint8Array(32 + 16)];
  const status = bcrypt.pbkdf(
    typed,
    typed.length,
    salt,
    salt.length,
    derived,
    derived.length,
    rounds,
  );
  assert(status === 0, 'a passphrase must not be empty');
  const cipher = createCipheriv('aes-256-ctr', derived.subarray(0, 32), derived.subarray(32));
  return {
    header: ['aes256-ctr', 'bcrypt', concat([encodeSshString(salt), encodeSshUint32(rounds)])],
    blockBytes: 16,
    encrypt: (plain) => concat([cipher.update(plain), cipher.final()]),
  };
}

/** The key in a file's text. Throws `invalid` for anything but one Ed25519 key. */
export async function parseOpenSshKey(text: string, unlock: KeyUnlocker): Promise<DeviceKeyPair> {
  const { isEncrypted, publicPart, secretPart } = partsOf(text);
  if (!isEncrypted) return parseSecret(new SshFieldReader(Buffer.from(secretPart), notAKey));
  return unlock({ publicPart: toHex(publicPart), open: (passphrase) => decrypt(text, passphrase) });
}

/** Throws `invalid`. */
export function isEncryptedOpenSshKey(text: string): boolean {
  return partsOf(text).isEncrypted;
}

/** Needs no passphrase. Throws `invalid`. */
export function publicKeyOfOpenSshKey(text: string): Uint8Array {
  return partsOf(text).publicPart.subarray(-32);
}

function partsOf(text: string): {
  isEncrypted: boolean;
  publicPart: Uint8Array;
  secretPart: Uint8Array;
} {
  const body = new RegExp(`^${BEGIN}\\s+([A-Za-z0-9+/=\\s]+)${END}\\s*$`).exec(text)?.[1];
  if (body === undefined) throw notAKey();
  const reader = new SshFieldReader(Buffer.from(body, 'base64'), notAKey);
  if (!equalBytes(reader.take(MAGIC.byteLength), MAGIC)) throw notAKey();
  const isEncrypted = !equalBytes(reader.bytes(), NONE);
  reader.bytes(); // name of the key derivation
  reader.bytes(); // its options
  if (reader.number() !== 1) throw notAKey();
  return { isEncrypted, publicPart: reader.bytes(), secretPart: reader.bytes() };
}

function parseSecret(reader: SshFieldReader): DeviceKeyPair {
  if (reader.number() !== reader.number()) throw notAKey();
  if (!equalBytes(reader.bytes(), KEY_TYPE)) throw notAKey();
  const publicKey = reader.bytes();
  const secret = keyPairFromSeed(new SshFieldReader(reader.bytes(), notAKey).take(32));
  if (!equalBytes(secret.publicKey, publicKey)) throw notAKey();
  return secret;
}

async function decrypt(text: string, passphrase: string): Promise<DeviceKeyPair | null> {
  const { default: ssh2 } = await import('ssh2');
  const parsed = ssh2.utils.parseKey(text, passphrase);
  if (parsed instanceof Error) return null;
  const [key] = [parsed].flat(); // several keys in one file come as an array, whatever its types say
  if (key?.type !== 'ssh-ed25519') throw notAKey();
  const jwk = createPrivateKey(key.getPrivatePEM()).export({ format: 'jwk' });
  return keyPairFromSeed(Buffer.from(jwk.d ?? '', 'base64url'));
}

function notAKey(): WnError {
  return new WnError('invalid', 'the device key file doesn’t hold one OpenSSH Ed25519 key', {
    hint: 'restore it from a backup; a new key would be a new device',
  });
}
