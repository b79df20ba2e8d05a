/** Shows tags to people. */
import { adviceText } from '../../core/errors.js';
import type { TagDetails } from '../../app/history/tagStates.js';
import { deviceNameOrShortKey } from '../../app/results/authorship.js';
import { countWithNoun } from '../../app/results/counted.js';
import { rivalsAdvice, shortStateId, type TagMoveResult } from '../../app/results/tag.js';
import type { TextOutput } from '../output.js';

/** One row for each move, which begins with its label. */
export function renderTagMoves(
  rows: readonly (readonly [label: string, move: TagMoveResult])[],
  out: TextOutput,
): void {
  const { style } = out;
  out.table(
    rows.map(([label, { state, time, device, deviceName, level, msg }]) => [
      label,
      state === null ? 'deleted' : style.yellow(shortStateId(state)),
      style.time(time),
      deviceNameOrShortKey(device, deviceName),
      [...(level === 'strong' ? ['(strong)'] : []), ...(msg?.split('\n', 1) ?? [])].join(' '),
    ]),
  );
}

export function renderTagDetails(tag: TagDetails, out: TextOutput): void {
  const { name, files, problem, missing, revoked, moves } = tag;
  const what = files === null ? (problem ?? 'deleted') : countWithNoun(files, 'file');
  out.line`${out.style.bold(`tag ${name}`)}: ${what}`;
  if (missing > 0) out.line`this copy lacks the content of ${countWithNoun(missing, 'large file')}`;
  if (revoked > 0)
    out.line`it keeps ${countWithNoun(revoked, 'commit')} that a revocation has voided since: wn quarantine list`;
  if (tag.purged) out.line('a purge has removed or replaced files in it');
  const [rivals = null] = rivalsAdvice(tag).map(adviceText);
  if (rivals !== null) out.line`${rivals}`;
  const labelOf = (back: number): string => (back === 0 ? name : `${name}@{${back}}`);
  renderTagMoves(
    moves.map((move, back) => [labelOf(back), move]),
    out,
  );
}
