/** TLS with relays and web servers: certificates, and a value that binds a proof to a session. */
import { readFileSync } from 'node:fs';
import { isIP, type Socket } from 'node:net';
import { connect, createSecureContext, type SecureContext, type TLSSocket } from 'node:tls';
import { WnError } from '../../core/errors.js';
import { SSH_HANDSHAKE_TIMEOUT_MS } from '../../core/limits.js';
import { toFileError } from '../disk/faults.js';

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

/**
 * Starts TLS as a client on `socket`. On any failure, including an invalid certificate, closes the
 * socket and throws `unreachable`.
 */
export function startTlsClient(
  socket: Socket,
  host: string,
  answerMs = SSH_HANDSHAKE_TIMEOUT_MS,
): Promise<TLSSocket> {
  const servername = isIP(host) === 0 ? { servername: host } : {};
  const secured = connect({ socket, host, ...servername, minVersion: 'TLSv1.2' });
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => secured.destroy(new Error('no answer in time')), answerMs);
    secured.once('secureConnect', () => {
      clearTimeout(timer);
      resolve(secured);
    });
    secured.once('error', (cause: NodeJS.ErrnoException) => {
      clearTimeout(timer);
      socket.destroy();
      reject(noTls(host, cause));
    });
  });
}

function noTls(host: string, cause: NodeJS.ErrnoException): WnError {
  const { code = '', message } = cause;
  const [why, remedy] = FAULTS.find(([codes]) => codes.test(code))?.slice(1) ?? [message];
  const hint = remedy === undefined ? '' : `; ${remedy}`;
  return new WnError('unreachable', `no TLS with ${host}: ${why ?? message}`, {
    hint: `nothing was exchanged${hint}`,
    details: { reason: 'no_tls' },
    cause,
  });
}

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
    /SELF_SIGNED_CERT|UNABLE_TO_(GET_ISSUER|VERIFY)/,
    'this machine doesn’t trust the issuer of its certificate',
    'for an authority of your own: NODE_EXTRA_CA_CERTS=FILE, with its certificate (PEM)',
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
