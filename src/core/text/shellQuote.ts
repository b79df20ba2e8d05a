/** Quotes words for command lines that a user or a remote shell runs. */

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

/** Quotes a word only if it needs quotes, which is easier to read. */
export function shellQuoteIfNeeded(word: string): string {
  return /^[A-Za-z0-9_./:@%+=,-]+$/.test(word) ? word : shellQuote(word);
}

/** Gives `argument` to each `wn` command in the text that names `path`. */
export function withPathArgument(text: string, path: string, argument: string): string {
  const quoted = pathAsShellArgument(path).replace(/[^\w]/g, '\\$&');
  const inCommand = new RegExp(`(?<=\\bwn [a-z]+(?: --[a-z-]+)* )${quoted}(?=$|[ ;,])`, 'g');
  return text.replace(inCommand, () => argument);
}

/**
 * Formats a workspace path as an argument of `wn`. Adds `./` where it would look like an option or
 * the user folder (`~`).
 */
export function pathAsShellArgument(path: string): string {
  return shellQuoteIfNeeded(/^[-~]/.test(path) ? `./${path}` : path);
}
