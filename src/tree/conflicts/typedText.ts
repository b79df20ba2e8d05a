/** Fits a text that was typed after `--resolve` into the place of a conflict. */
import type { ClashSides } from './textClashes.js';

/**
 * A value typed in a shell lacks the indentation, the line break and the space after a sentence that
 * the versions have. Adds those, unless the value brings its own.
 */
export function withSpaceOfPlace(typed: string, { kept, clash }: ClashSides): string {
  if (typed === '') return kept.endsWith('\n') ? '\n' : '';
  const model = [kept, clash.lost].find((version) => version.trim() !== '');
  const before = model?.slice(0, model.length - model.trimStart().length) ?? '';
  const after = model?.slice(model.trimEnd().length) ?? kept;
  const breaksBefore = typed.startsWith('\n') ? '' : before.slice(0, before.lastIndexOf('\n') + 1);
  const breaksAfter = typed.endsWith('\n') ? '' : after.replace(/^[^\n]*/, '');
  return (
    (typed.trimStart() === typed ? before : breaksBefore) +
    typed +
    (typed.trimEnd() === typed ? after : breaksAfter)
  );
}
