/**
 * Explains why a command with copied words fails. Pages and chats replace the quotes and dashes of a
 * keyboard by typographic ones. And `wn` prints paths from the workspace's top, but reads them from
 * the current folder.
 */
import type { RepositorySession } from '../app/workspace/context.js';
import { WnError, joinHints } from '../core/errors.js';

const TYPOGRAPHIC = /^[‒–—―−]+\w|[“”„‟]/;

export function withArgumentHint(
  error: WnError,
  argv: readonly string[],
  session?: RepositorySession,
): WnError {
  const { code, wording, details, result, ofPath, cause } = error;
  if (code !== 'usage' && code !== 'not_found') return error;
  const advice = pastedAdvice(argv) ?? (code === 'not_found' ? session?.pathAdvice?.(argv) : null);
  if (advice == null) return error;
  const options = { details, result, cause, ...(ofPath !== undefined && { ofPath }) };
  return new WnError(code, wording.message, { ...options, hint: joinHints(advice, wording.hint) });
}

function pastedAdvice(argv: readonly string[]): string | null {
  const word = argv.find((each) => TYPOGRAPHIC.test(each));
  if (word === undefined) return null;
  return `type the quotes and dashes of ${word} yourself: a page or chat has changed them`;
}

/** A ticket in the wrong place comes back in the error, and CI keeps that in its logs. */
export function withoutTickets(error: WnError): WnError {
  const { code, wording, details, result } = error;
  const message = error.message.replace(/(wn-ticket-\d+\.)[\w-]{20,}/g, '$1…');
  if (message === error.message) return error;
  return new WnError(code, message, { hint: wording.hint, details, result });
}
