/**
 * The debug log. With `WN_LOG=debug`, wn prints one line on standard error for each connection,
 * exchange, decision and retry:
 *
 *   2026-03-01T09:30:00.125Z connection: dialing ssh://nas/~/notes
 *
 * People paste these lines into bug reports, so tickets and the credentials in URLs are masked.
 */
import { escapeTerminal } from '../../core/text/escapeTerminal.js';
import type { Context } from './context.js';

export type DebugTopic = 'connection' | 'exchange' | 'decision' | 'retry' | 'warm';

/** The part of a context that the debug log needs. */
export type DebugContext = Pick<Context, 'env' | 'clock' | 'stderr'>;

const MESSAGE_CHARS_MAX = 1_000;
const MASK = '***';

export function isDebugging({ env }: Pick<Context, 'env'>): boolean {
  return env['WN_LOG'] === 'debug';
}

/**
 * Calls `message` only if the log is on. The message may contain addresses and text from other
 * devices. It must not contain keys or file contents, which the masking can't recognise.
 */
export function logDebug(context: DebugContext, topic: DebugTopic, message: () => string): void {
  if (!isDebugging(context)) return;
  const time = new Date(context.clock.wallMs()).toISOString();
  // Masking comes first: a URL that was cut before its `@` would show its password.
  const text = maskSecrets(message());
  const shortened = text.length > MESSAGE_CHARS_MAX ? `${text.slice(0, MESSAGE_CHARS_MAX)}…` : text;
  // A log that can't be written must not change the command's result.
  context.stderr.write(`${time} ${topic}: ${escapeTerminal(shortened)}\n`).catch(() => undefined);
}

function maskSecrets(text: string): string {
  return text.replace(/(wn-ticket-\d+\.)[\w-]+/g, `$1${MASK}`).replace(/\S+/g, maskUrl);
}

/** Masks the password of a URL. In HTTP, the user's name and the query can be tokens too. */
function maskUrl(word: string): string {
  const separator = word.indexOf('://');
  if (separator < 0) return word;
  const scheme = word.slice(0, separator + '://'.length);
  const isHttp = /https?:\/\/$/i.test(scheme);
  const rest = word.slice(scheme.length);
  // The last `@`, because a mistyped URL can have `/` or `@` in its password.
  const loginEnd = Math.max(rest.lastIndexOf('@'), 0);
  const login = rest.slice(0, loginEnd);
  const location = rest.slice(loginEnd);
  if (!isHttp) return scheme + login.replace(/:.*/, `:${MASK}`) + location;
  // If the `@` is in the query, everything after it can be part of a token.
  if (login.includes('?')) return scheme + MASK;
  return scheme + (login === '' ? '' : MASK) + location.replace(/\?.*/, `?${MASK}`);
}
