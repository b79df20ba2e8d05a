/** Reads a device's key in the forms in which SSH programs and Git hosts show a public key. */
import { toHex } from '../core/bytes.js';
import { WnError } from '../core/errors.js';
import { elsewhere, wn } from '../core/hints/commandLine.js';
import { whyBadPublicKey } from '../core/model/crypto.js';
import type { DeviceId } from '../core/model/ids.js';
import { say, type UserText } from '../core/phrase.js';
import { SshFieldReader } from './sshFields.js';

export interface SshPublicKey {
  readonly device: DeviceId;
  /** Usually `user@host`, or empty. Untrusted text: escape it before printing. */
  readonly comment: string;
}

const ED25519 = 'ssh-ed25519';
/** The base64 of an Ed25519 key has this length. */
const KEY_CHARS = 68;
/** Options, as in `authorized_keys`, or a host's name may come first. */
const KEY_LINE = /(?:^|[\s"'])((?:sk-)?(?:ssh|ecdsa)-[\w@.-]{1,60})\s+(?=AAAA)/g;
/** RFC 4716, which PuTTY writes. */
const BLOCK_BEGIN = '---- BEGIN SSH2 PUBLIC KEY ----';
const PRIVATE = /-----BEGIN [A-Z ]{0,20}PRIVATE KEY-----|^PuTTY-User-Key-File/m;

/**
 * Returns null if the text has no SSH key. Of several keys, as a Git host lists them, takes the only
 * one of Ed25519. Throws `invalid` for all other keys.
 */
export function parseSshPublicKey(text: string): SshPublicKey | null {
  if (PRIVATE.test(text))
    throw invalid(
      'this is a private key',
      'keep it secret, and give its public key, the .pub file',
    );
  const keys = text.includes(BLOCK_BEGIN) ? [keyOfBlock(text)] : keysOfLines(text);
  const [first] = keys;
  if (first === undefined) {
    if (/^\s*ssh-ed25519(\s|$)/.test(text)) throw damaged();
    return null;
  }
  const usable = keys.filter(({ type }) => type === ED25519);
  const [key] = usable;
  if (key === undefined) {
    throw invalid(
      `this key has the type ${first.type}, but a device’s key must be ${ED25519}`,
      say`use what ${elsewhere(wn('request'))} prints on that device, or make a key there: ssh-keygen -t ed25519`,
    );
  }
  if (usable.some(({ base64 }) => base64 !== key.base64))
    throw invalid(`these are ${usable.length} keys`, 'give the line of one device');
  return { device: deviceOf(key.base64), comment: key.comment };
}

interface KeyText {
  readonly type: string;
  readonly base64: string;
  readonly comment: string;
}

function keysOfLines(whole: string): readonly KeyText[] {
  const text = whole.replace(/^[ \t]*#.*/gm, '');
  return [...text.matchAll(KEY_LINE)].map(({ 0: matched, 1: type = '', index }) => {
    const rest = text.slice(index + matched.length, index + matched.length + 1_000);
    // A mail program may have broken the key into lines.
    const [, key = '', comment = ''] = WRAPPED_KEY.exec(rest) ?? [];
    return { type, base64: key.replace(/\s/g, ''), comment: comment.trim() };
  });
}

const WRAPPED_KEY = new RegExp(`^((?:(?:\\r?\\n)?[\\w+/]){${KEY_CHARS}})(?![\\w+/=])(.*)`);

function keyOfBlock(text: string): KeyText {
  const lines = text.replace(/\\\r?\n/g, '').split(/\r?\n/);
  const body = lines.map((line) => line.trim()).filter((line) => /^[\w+/=]+$/.test(line));
  const base64 = body.join('');
  const type = new SshFieldReader(Buffer.from(base64, 'base64'), damaged).bytes().toString();
  if (!/^[\w@.-]{1,80}$/.test(type)) throw damaged();
  const comment = lines.find((line) => line.startsWith('Comment:')) ?? '';
  return { type, base64, comment: comment.replace(/^Comment: *"?|"$/g, '') };
}

function deviceOf(base64: string): DeviceId {
  const reader = new SshFieldReader(Buffer.from(base64, 'base64'), damaged);
  const [type, device] = [reader.bytes().toString(), toHex(reader.bytes())];
  if (type !== ED25519 || !reader.isEnd || whyBadPublicKey(device) !== null) throw damaged();
  return device;
}

function damaged(): WnError {
  return invalid(
    'this SSH key is damaged or cut short',
    'give its file, or its whole line in quotes',
  );
}

function invalid(message: string, advice: UserText): WnError {
  return new WnError('invalid', message, { safe: 'nothing was changed', hint: advice });
}
