/** Warns that a list ends before its last entry. */
import type { Page } from '../app/results/paging.js';
import type { CommandContext } from './context.js';

const CHOSEN_PAGE = /^(?:-q?n|--limit|--after|--max-count)/;

/**
 * Whether a list that ends early needs a warning. In a pipe, its last line goes to a program such as
 * grep, so nobody reads it. JSON has `next`, and a user who asks for a page expects its end.
 */
export function isCutUnseen(argv: readonly string[], { json, stdout }: CommandContext): boolean {
  return !json && !stdout.isTty && !argv.some((word) => CHOSEN_PAGE.test(word));
}

/** Null unless the result is a page with more after it. */
export function cutPageWarning(result: unknown): string | null {
  const { items, next } = (result ?? {}) as Partial<Page<unknown>>;
  return items === undefined || typeof next !== 'string' ? null : cutListWarning(items.length);
}

export function cutListWarning(shown: number, limitForAll = 0): string {
  return `the list stops after ${shown} entries; for all, add --limit ${limitForAll}`;
}
