/**
 * A request for rights, as one line of text. It holds a device's public key and name, but no
 * secret. Another member answers with a capability that only this device can use.
 *
 *   payload = CBOR [key, name]
 */
import { decodeCanonical, encodeCanonical } from '../core/encoding/canonical.js';
import { id, identityCodec, record, validated, type Decoded } from '../core/encoding/codec.js';
import { elsewhere, wn } from '../core/hints/commandLine.js';
import { whyBadPublicKey } from '../core/model/crypto.js';
import { orNull, WnError } from '../core/errors.js';
import { CAP_REQUEST_BYTES_MAX } from '../core/limits.js';
import { decodeLine, encodeLine, type MailedLineFormat } from '../core/encoding/mailedLine.js';
import { asName } from '../core/model/op.js';
import { say } from '../core/phrase.js';

const LINE: MailedLineFormat = { kind: 'request', lengthBytes: 0 };

const REQUEST = record('request', {
  device: validated(id('key'), (key) => whyBadPublicKey(key) === null, 'no key'),
  /** Untrusted text: escape it before printing. */
  name: identityCodec(asName),
});
export type CapRequest = Decoded<typeof REQUEST>;

export function encodeCapRequest(request: CapRequest): string {
  return encodeLine(LINE, encodeCanonical(REQUEST.encode(request)));
}

/** Parses a request, also in the text of a whole mail. Throws `invalid` and `unknown_format`. */
export function decodeCapRequest(text: string): CapRequest {
  const payload = decodeLine(LINE, text);
  if (payload === 'other') throw invalid('is no request');
  if (payload === 'newer') {
    throw new WnError('unknown_format', 'the request was made by a newer wn', {
      safe: 'nothing was changed',
      hint: say`update wn on this machine, then answer it again (see ${wn('help', ['update'])})`,
    });
  }
  if (payload === 'several') {
    throw new WnError('invalid', 'the text has several different requests', {
      safe: 'nothing was changed',
      hint: 'copy only the one to answer',
    });
  }
  if (typeof payload === 'string') throw invalid('is damaged or cut short');
  const request = orNull(() => REQUEST.decode(decodeCanonical(payload, CAP_REQUEST_BYTES_MAX)));
  if (request === null) throw invalid('was not made by wn');
  return request;
}

function invalid(what: string): WnError {
  return new WnError('invalid', `this ${what}`, {
    safe: 'nothing was changed',
    hint: say`have ${elsewhere(wn('request'))} run on the other device, and copy its whole line`,
  });
}
