/** Tells a remote that is out of reach, which may end by itself, from one that answers with a fault. */
import type { WnError } from '../../core/errors.js';
import { DEAD_LOGIN_REASON, isOverloaded } from '../../core/retry.js';

/** Values of `details.reason` with which nothing has answered at the remote's address. */
const SILENT: ReadonlySet<unknown> = new Set([
  'no_connection',
  'no_answer',
  'no_dht',
  'not_found',
  DEAD_LOGIN_REASON,
]);

/** Errors quote the system's code, or the words of `ssh`, which are English in every locale. */
const SYSTEM_WORDS = [
  [/\bENET(UNREACH|DOWN)\b|network is (unreachable|down)/i, 'no network'],
  [/\b(ENOTFOUND|EAI_AGAIN|EAI_FAIL)\b|could not resolve hostname/i, 'DNS lookup failed'],
  [/\bEHOST(UNREACH|DOWN)\b|no route to host|host is down/i, 'no route'],
  [/\bECONNREFUSED\b|connection refused/i, 'connection refused'],
] as const;

export type OutOfReach = (typeof SYSTEM_WORDS)[number][1] | 'no answer';

/** Null if something has answered, even if only with a refusal or with "too busy". */
export function whyOutOfReach(error: WnError): OutOfReach | null {
  const { code, message, details } = error;
  if (code !== 'unreachable' || isOverloaded(error)) return null;
  const [, why] = SYSTEM_WORDS.find(([words]) => words.test(message)) ?? [];
  if (SILENT.has(details['reason'])) return why ?? 'no answer';
  // `ssh` may fail with words that have no reason, such as those for an unknown host name.
  return details['reason'] === undefined && 'stderr' in details ? (why ?? null) : null;
}
