/** Quotes words for command lines that a user or a remote shell runs. */
import { escapeTerminal } from './escapeTerminal.js';

/**
 * Quotes one word for a POSIX shell, as Git does. Leaves a leading `~` or `~user` unquoted, so that
 * the shell expands it.
 */
export function shellQuote(word: string): string {
  const home = /^~[A-Za-z0-9_-]*(\/|$)/.exec(word)?.[0] ?? '';
  const rest = word.slice(home.length);
  return home + (rest === '' && home !== '' ? '' : shellQuoteLiteral(rest));
}

/**
 * Quotes a whole word, including a leading `~`. For programs that expand nothing, such as
 * `git-shell`.
 */
export function shellQuoteLiteral(word: string): string {
  return `'${word.replace(/['!]/g, "'\\$&'")}'`;
}

/** Quotes a word only if it needs quotes, which is easier to read. zsh expands a leading `=`. */
export function shellQuoteIfNeeded(word: string): string {
  return /^(?!=)[A-Za-z0-9_./:@%+=,-]+$/.test(word) ? word : shellQuote(word);
}

/** A screen shows a line break as `\n`, which a shell reads back only within `$'…'`. */
export function shellQuoteForScreen(word: string): string {
  if (escapeTerminal(word) === word) return shellQuoteIfNeeded(word);
  // In octal, neither can end the quotes or start a history expansion.
  const inner = word.replaceAll('\\', '\\\\').replaceAll("'", '\\047').replaceAll('!', '\\041');
  return `$'${escapeTerminal(inner)}'`;
}
