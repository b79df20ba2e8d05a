/** Shows the end of a right to people. */
import { firstFew } from '../../core/text/firstFew.js';
import { endingLines } from '../../app/rights/endingText.js';
import type { RevokeResult } from '../../app/rights/endRights.js';
import type { TextOutput } from '../output.js';
import { wn } from '../../core/hints/commandLine.js';
import type { RemoteNames } from '../../app/remotes/remoteNames.js';
import { namesInProse } from '../../app/results/inWords.js';
import { renderEndedRights, type EndedOptions } from './memberScreens.js';
import { NOTHING_CHANGED } from './memberWords.js';

export const DRY_RUN_TEXT = 'no right has ended; to go on, leave out --dry-run';

/** What ends and what stays. */
export function renderEnding(
  result: RevokeResult,
  out: TextOutput,
  options: EndedOptions,
  isOwn = false,
): void {
  const { isPlain, time } = out.style;
  if (isPlain) renderEndedRights(result, out, options);
  // The line about a voter that stays has its key in a command.
  const voters = result.voters?.filter(({ votes }) => votes && result.dryRun !== true) ?? [];
  const rest = isPlain ? { ...result, revoked: [], voters } : result;
  for (const line of endingLines(rest, { isOwn, time })) out.prose`${line}`;
}

/** `isOwn` is true if this device gives up its own rights. */
export function renderRevoked(
  result: RevokeResult,
  out: TextOutput,
  isOwn = false,
  anchorNames?: RemoteNames,
): void {
  const { sentTo = [], unsent = [], hasRemotes, dryRun } = result;
  renderEnding(result, out, { isRemoval: true, anchorNames }, isOwn);
  if (out.style.isPlain) return renderWhoKnows(result, out, isOwn);
  if (dryRun) return void out.line(DRY_RUN_TEXT);
  if (sentTo.length > 0) out.prose`sent to ${firstFew(sentTo)}`;
  if (unsent.length > 0) out.line`next, tell the others: ${wn(isOwn ? 'push' : 'sync')}`;
  else if (sentTo.length === 0) {
    const why = hasRemotes ? 'no remote of this copy has a right' : 'this copy has no remote';
    out.prose`${why}; the others hear of it when they sync with this copy`;
  }
}

function renderWhoKnows(result: RevokeResult, out: TextOutput, isOwn: boolean): void {
  const { sentTo = [], unsent = [], dryRun } = result;
  if (dryRun) return out.prose(NOTHING_CHANGED);
  if (sentTo.length > 0) out.prose`Told ${namesInProse(sentTo)}.`;
  if (unsent.length > 0)
    out.nextStep(`To tell ${namesInProse(unsent)}`, wn(isOwn ? 'push' : 'sync'));
  else if (sentTo.length === 0) out.prose('The others hear of it when they sync with this copy.');
}
