/**
 * Shows progress on stderr: a bar if the total is known, otherwise a count. Only on a terminal, and
 * never with `--quiet` or `--json`. The bar disappears at the end.
 */
import type { CommandContext } from './context.js';
import { escapeTerminal } from '../core/text/escapeTerminal.js';

/** Takes the number of finished items. Cheap enough to call for each item. */
export type ProgressCallback = (done: number, total?: number) => void;

const REDRAW_MS = 100;
const BAR_CHARS = 24;
const CLEAR_LINE = '\r\u001b[2K';

/** Runs `work`, and shows the numbers that it passes to `update`. */
export async function withProgress<T>(
  { stderr, clock, quiet, json, inBatch }: CommandContext,
  label: string,
  work: (update: ProgressCallback) => Promise<T>,
): Promise<T> {
  if (!stderr.isTty || quiet || json || inBatch) return work(() => undefined);
  const safeLabel = escapeTerminal(label);
  let drawnMs = -Infinity;
  try {
    return await work((done, total) => {
      const nowMs = clock.monotonicMs();
      if (nowMs - drawnMs < REDRAW_MS) return;
      drawnMs = nowMs;
      const line = `${safeLabel} ${progressText(done, total)}`.slice(0, stderr.columns - 1);
      // Doesn't wait, because the next update replaces a bar that wasn't written.
      void stderr.write(CLEAR_LINE + line);
    });
  } finally {
    if (drawnMs > -Infinity) await stderr.write(CLEAR_LINE);
  }
}

/** `[=======>                ] 31% 31/100`, or `31`. */
export function progressText(done: number, total?: number): string {
  if (total === undefined || total <= 0) return String(done);
  const share = Math.min(1, done / total);
  const filled = Math.round(share * BAR_CHARS);
  const bar = `${'='.repeat(filled)}${' '.repeat(BAR_CHARS - filled)}`;
  return `[${bar}] ${Math.floor(share * 100)}% ${done}/${total}`;
}
