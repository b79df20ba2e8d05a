/** TLS with relays and web servers: certificates, and a value that binds a proof to a session. */
import { hash, createPublicKey, type KeyObject } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { isIP, type Socket } from 'node:net';
import {
  connect,
  createSecureContext,
  getCACertificates,
  setDefaultCACertificates,
  type SecureContext,
  type TLSSocket,
} from 'node:tls';
import { tryOr, WnError } from '../../core/errors.js';
import { SSH_HANDSHAKE_TIMEOUT_MS } from '../../core/limits.js';
import { say, type UserText } from '../../core/phrase.js';
import { toFileError } from '../disk/faults.js';
import { startAnswerTimer } from './answerTimer.js';

/** Throws `usage` for files that aren't a certificate and its key. */
export function loadTlsContext(certFile: string, keyFile: string): SecureContext {
  try {
    const [cert, key] = [certFile, keyFile].map((file) => readFileSync(file));
    return createSecureContext({ cert, key, minVersion: 'TLSv1.2' });
  } catch (cause) {
    const error = toFileError(cause, certFile);
    if (error instanceof WnError) throw error;
    throw new WnError('usage', `no certificate with its key in ${certFile} and ${keyFile}`, {
      hint: 'both are PEM; the certificate first in its file, then those of its issuers',
      cause,
    });
  }
}

/** The contents of both files, for a server that loads them itself. Throws like `loadTlsContext`. */
export function readCertificateFiles(
  certFile: string,
  keyFile: string,
): { readonly cert: Buffer; readonly key: Buffer } {
  loadTlsContext(certFile, keyFile);
  return { cert: readFileSync(certFile), key: readFileSync(keyFile) };
}

export interface TlsClientOptions {
  /** False accepts any certificate. */
  readonly isVerified?: boolean;
  /** The certificates to trust, in PEM; absent: `trustedCertificates`. */
  readonly authorities?: readonly (string | Buffer)[] | undefined;
  /** The client's own certificate and key, in PEM. */
  readonly identity?: { readonly cert: Buffer; readonly key: Buffer } | undefined;
  /** If there are any, the server needs one of these keys: in PEM or DER, or as `sha256//BASE64`. */
  readonly pins?: readonly (string | Buffer)[];
  /** Another way to trust an authority, besides the variable of Node.js. */
  readonly authorityHint?: UserText;
}

/**
 * Dials, and starts TLS as a client. On any failure, including an invalid certificate, closes the socket
 * and throws `unreachable`. Loading the system's certificates takes over 100 ms, so that happens only
 * once Node.js has met an issuer that it doesn't know. Then this dials again.
 */
export async function dialTls(
  dial: () => Promise<Socket>,
  host: string,
  answerMs = SSH_HANDSHAKE_TIMEOUT_MS,
  options: TlsClientOptions = {},
): Promise<TLSSocket> {
  const socket = await dial();
  const mayTrustMore = !trustsSystem && options.authorities === undefined;
  try {
    return await startTlsClient(socket, host, answerMs, options);
  } catch (error) {
    const { code = '' } = ((error as Error).cause ?? {}) as NodeJS.ErrnoException;
    if (!mayTrustMore || !UNKNOWN_ISSUER.test(code)) throw error;
  }
  if (!trustsSystem) setDefaultCACertificates(trustedCertificates());
  trustsSystem = true;
  return startTlsClient(await dial(), host, answerMs, options);
}

let trustsSystem = false;

/** Those of Node.js, of `NODE_EXTRA_CA_CERTS`, and of the system. */
export function trustedCertificates(): string[] {
  return [...getCACertificates('default'), ...getCACertificates('system')];
}

async function startTlsClient(
  socket: Socket,
  host: string,
  answerMs: number,
  options: TlsClientOptions,
): Promise<TLSSocket> {
  const { isVerified = true, pins = [], authorityHint } = options;
  const secured = connect({
    socket,
    host,
    ...(isIP(host) === 0 && { servername: host }),
    ...(!isVerified && { rejectUnauthorized: false }),
    secureContext: clientContext(socket, options),
  });
  return new Promise((resolve, reject) => {
    const stopTimer = startAnswerTimer(answerMs, () =>
      secured.destroy(new Error('no answer in time')),
    );
    secured.once('secureConnect', () => {
      stopTimer();
      const key = pins.length === 0 ? undefined : secured.getPeerX509Certificate()?.publicKey;
      if (pins.length === 0 || pins.some((pin) => isPinned(key, pin))) resolve(secured);
      else secured.destroy(Object.assign(new Error(), { code: 'KEY_NOT_PINNED' }));
    });
    secured.once('error', (cause: NodeJS.ErrnoException) => {
      stopTimer();
      socket.destroy();
      reject(noTls(host, cause, authorityHint));
    });
  });
}

function clientContext(socket: Socket, { authorities, identity }: TlsClientOptions): SecureContext {
  try {
    return createSecureContext({
      minVersion: 'TLSv1.2',
      // As in curl, a trusted certificate needn't be a root.
      ...(authorities && { ca: [...authorities], allowPartialTrustChain: true }),
      ...identity,
    });
  } catch (cause) {
    socket.destroy();
    throw new WnError('invalid', 'the client certificate or its key can’t be used', {
      safe: 'nothing was exchanged',
      hint: 'wn needs both in PEM, and the key without a password',
      cause,
    });
  }
}

function isPinned(key: KeyObject | undefined, pin: string | Buffer): boolean {
  const der = key?.export({ type: 'spki', format: 'der' });
  if (key === undefined || der === undefined) return false;
  if (typeof pin === 'string') return pin === `sha256//${hash('sha256', der, 'base64')}`;
  // Throws if the file has no key in PEM.
  return tryOr(false, () => pin.equals(der) || createPublicKey(pin).equals(key));
}

function noTls(host: string, cause: NodeJS.ErrnoException, authorityHint?: UserText): WnError {
  const { code = '', message } = cause;
  const [, why = message, remedy] = FAULTS.find(([codes]) => codes.test(code)) ?? [];
  const other =
    authorityHint !== undefined && UNKNOWN_ISSUER.test(code) ? say`; or ${authorityHint}` : '';
  const hint = remedy === undefined ? '' : say`; ${remedy}${other}`;
  return new WnError('unreachable', `no TLS with ${host}: ${why}`, {
    hint: say`nothing was exchanged${hint}`,
    details: { reason: 'no_tls' },
    cause,
  });
}

const UNKNOWN_ISSUER = /SELF_SIGNED_CERT|UNABLE_TO_(GET_ISSUER|VERIFY)/;

/** Faults and their remedies, by the codes of OpenSSL and of Node.js. */
const FAULTS: readonly (readonly [codes: RegExp, why: string, remedy: string])[] = [
  [
    /^ERR_TLS_CERT_ALTNAME/,
    'its certificate is for another name',
    'use the name in the certificate, or have one made for this name',
  ],
  [/^CERT_HAS_EXPIRED/, 'its certificate has expired', 'its operator must renew it'],
  [
    /^CERT_NOT_YET_VALID/,
    'its certificate is not valid yet',
    'is the clock of this machine right?',
  ],
  [
    UNKNOWN_ISSUER,
    'this machine doesn’t trust the issuer of its certificate',
    'for an authority of your own, add its certificate (PEM) to the system’s, or set NODE_EXTRA_CA_CERTS=FILE',
  ],
  [
    /^KEY_NOT_PINNED/,
    'its key is not the pinned one',
    'if its operator changed the key, pin the new one',
  ],
  [
    /WRONG_VERSION_NUMBER|PACKET_LENGTH|^EPROTO/,
    'it does not speak TLS there',
    'an address without TLS begins with wn+relay:// or http://',
  ],
];

/** 32 bytes that both ends of a session have, and no other session has (RFC 9266). */
export function tlsExporterSecret(secured: TLSSocket): Uint8Array {
  return secured.exportKeyingMaterial(32, 'EXPORTER-Channel-Binding', Buffer.alloc(0));
}
