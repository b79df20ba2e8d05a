/** What every recorded screen must hold to, unless its command has `--verbose`. */
import assert from 'node:assert/strict';
import { visibleWidth } from '../../../src/core/text/width.js';

const COLUMNS = 80;
const MACHINERY = /\[(KEY|CURSOR|SECRET)\d+\]|\b[0-9a-hjkmnp-tv-z]{40,}\b/;
/** A line with nothing else than a command or a single word, which the user copies whole. */
const ONLY_TO_COPY = /^ *(\S+|([A-Z_]+=\S* )*(wn|git|ssh) .*)$/;
const COMMAND = /\bwn [a-z-].*/;

/** `screen` has placeholders in place of keys and cursors. */
export function assertPlainScreen(line: string, screen: string): void {
  if (line.includes('--verbose')) return;
  for (const row of screen.split('\n').filter((each) => !ONLY_TO_COPY.test(each))) {
    assert.ok(visibleWidth(row) <= COLUMNS, `${line} prints a line that is too wide:\n${row}`);
    const isPlain = !MACHINERY.test(row.replace(COMMAND, ''));
    assert.ok(isPlain, `${line} shows a key or a cursor outside of a command:\n${row}`);
  }
}

/** Where a message breaks depends on the length of the temporary folder and the time zone in it. */
export function differsOnlyInWrapping(screen: string, recorded: string): boolean {
  const [one, other] = [screen, recorded].map((text) => text.replace(/\s+/g, ' '));
  return /\[(ROOT|TIME)\]/.test(screen) && one === other;
}
