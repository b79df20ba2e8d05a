/**
 * `wn init` on two machines makes two workspaces, which can never sync. The way out is that one
 * folder gives up its history, and joins the other workspace with its files.
 */
import { shellQuoteIfNeeded } from '../../core/text/shellQuote.js';

/** `source` has the arguments with which `wn clone` reaches the other workspace. Null if it needs a ticket. */
export function mergeIntoOtherHint(root: string, source: readonly string[] | null): string {
  const [address = '', ...flags] = source ?? [];
  const words = source === null ? ['join', 'TICKET', root] : ['clone', address, root, ...flags];
  const command = ['wn', ...words, '--fresh'].map(shellQuoteIfNeeded).join(' ');
  return `each wn init makes a separate workspace; to merge your files into the other one: ${command}`;
}
