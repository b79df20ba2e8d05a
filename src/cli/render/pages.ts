/** The flags of a paged list, and the line that shows how to get more. */
import { Flags } from '../flags.js';
import type { TextOutput } from '../output.js';
import type { Page, PageOptions } from '../../app/results/paging.js';
import type { CommandContext } from '../context.js';

export const LIST_LIMIT = 50;
/** For a list that people search instead of reading it. With hint and prompt, it fits a small terminal. */
export const SCREEN_LIMIT = 20;

/** `atTerminal` tells the user how many entries a terminal shows. */
export function pageFlags(atTerminal: number | string = LIST_LIMIT) {
  return {
    limit: Flags.integer({
      char: 'n',
      min: 0,
      helpValue: 'N',
      description: `Show at most N; 0 shows all. Default: all, but in text at a terminal ${atTerminal}.`,
    }),
    after: Flags.string({
      helpValue: 'CURSOR',
      description: 'Continue after this cursor, which is next in the last answer.',
    }),
  };
}

/** Only text at a terminal has a default limit, because a program would take a page for the whole list. */
export function pageOptions(
  { limit, after }: { readonly limit?: number | undefined; readonly after?: string | undefined },
  { json, stdout }: CommandContext,
  atTerminal = LIST_LIMIT,
): PageOptions {
  return { limit: limit ?? (stdout.isTty && !json ? atTerminal : 0), after };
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
