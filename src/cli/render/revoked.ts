/** Shows the end of a right to people. */
import { firstFew } from '../../app/results/counted.js';
import { endingLines } from '../../app/rights/endingText.js';
import type { RevokeResult } from '../../app/rights/endRights.js';
import type { TextOutput } from '../output.js';
import { wn } from '../../core/hints/commandLine.js';

export const DRY_RUN_TEXT = 'no right has ended; to go on, leave out --dry-run';

/** `isOwn` is true if this device gives up its own rights. */
export function renderRevoked(result: RevokeResult, out: TextOutput, isOwn = false): void {
  const { sentTo = [], unsent = [], hasRemotes, dryRun } = result;
  for (const line of endingLines(result, { isOwn, time: out.style.time })) out.prose`${line}`;
  if (dryRun) return void out.line(DRY_RUN_TEXT);
  if (sentTo.length > 0) out.prose`sent to ${firstFew(sentTo)}`;
  if (unsent.length > 0) out.line`next, tell the others: ${wn(isOwn ? 'push' : 'sync')}`;
  else if (sentTo.length === 0) {
    const why = hasRemotes ? 'no remote of this copy has a right' : 'this copy has no remote';
    out.prose`${why}; the others hear of it when they sync with this copy`;
  }
}
