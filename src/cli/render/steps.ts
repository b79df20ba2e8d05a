/** The steps of a script, a line each. Hints of failed steps follow. */
import type { JobStepResult } from '../../jobs/client/replay.js';
import type { TextOutput } from '../output.js';
import { truncate } from '../../core/text/width.js';

const COLUMNS_MAX = 61;

export function renderJobSteps(steps: readonly JobStepResult[], out: TextOutput): void {
  const { style } = out;
  out.table(
    steps.map(({ step, call, args, ms, result, error }) => [
      style.dim(`step ${step}`),
      `${call} ${cut(args.map(text).join(' '))}`,
      ms === undefined ? style.yellow('open') : style.dim(`${(ms / 1_000).toFixed(1)} s`),
      error === undefined ? cut(text(result)) : style.red(cut(error.message)),
    ]),
  );
  for (const { step, error } of steps) {
    if (error?.hint !== undefined) out.line`${style.dim(`hint for step ${step}`)} ${error.hint}`;
  }
}

function text(value: unknown): string {
  if (value === undefined || value === null) return '';
  return typeof value === 'string' ? value : JSON.stringify(value);
}

function cut(words: string): string {
  return truncate(words.replace(/\s+/g, ' ').trim(), COLUMNS_MAX);
}
