/** The flags of a paged list, and the line that shows how to get more. */
import { Flags } from '../flags.js';
import type { TextOutput } from '../output.js';
import type { Page, PageOptions } from '../../app/results/paging.js';
import type { CommandContext } from '../context.js';

export const LIST_LIMIT_DEFAULT = 50;

export const pageFlags = {
  limit: Flags.integer({
    char: 'n',
    min: 0,
    default: LIST_LIMIT_DEFAULT,
    helpValue: 'N',
    description: `Show at most N (${LIST_LIMIT_DEFAULT}); 0 shows all.`,
  }),
  after: Flags.string({
    helpValue: 'CURSOR',
    description: 'Continue after this cursor, which is next in the last answer.',
  }),
};

/** With the hint and the prompt, this many lines fit the smallest usual terminal. */
const SCREEN_LIMIT = 20;

/** Like `pageFlags`, for a command that chooses its limit. `defaults` tells the user how. */
export function pageFlagsWith(defaults: string) {
  const description = `Show at most N (${defaults}); 0 shows all.`;
  return { ...pageFlags, limit: Flags.integer({ char: 'n', min: 0, helpValue: 'N', description }) };
}

/** For a list that people search instead of reading it. See `screenPage`. */
export const screenPageFlags = pageFlagsWith(
  `${LIST_LIMIT_DEFAULT}; at a terminal ${SCREEN_LIMIT}`,
);

export function screenPage(
  { limit, after }: { readonly limit: number | undefined; readonly after: string | undefined },
  { json, stdout }: CommandContext,
): PageOptions {
  const isForTerminal = !json && stdout.isTty;
  return { limit: limit ?? (isForTerminal ? SCREEN_LIMIT : LIST_LIMIT_DEFAULT), after };
}

/** Adds the last line of a list's text if there is more. */
export function renderNextPageHint(
  { items, total, next }: Page<unknown>,
  out: TextOutput,
  shown = items.length,
): void {
  if (next === null) return;
  const more = out.style.isPlain ? 'for all, add -n 0' : `more: --after ${next}`;
  out.footnote(`${shown} of ${total}; ${more}`);
}
