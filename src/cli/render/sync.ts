/** Shows the result of push, pull and sync to people. */
import { ago, counted } from '../../app/results/counted.js';
import type { FollowReport } from '../../app/live/follower.js';
import type { TextOutput } from '../output.js';
import { MAILED } from '../../app/remotes/mailbox.js';
import { renderLate, renderOverridden, renderRefused, renderUnwritten } from './committed.js';
import { renderAdoptedFiles } from './adoptedFiles.js';
import type { SyncResult } from '../../app/sync/synchronise.js';
import { discardHint } from '../../tree/commit/forbidden.js';
import { isWithin } from '../../tree/paths/names.js';
import type { Crossing } from '../../tree/write/plan.js';

export function renderSync(result: SyncResult, out: TextOutput): void {
  const { style } = out;
  if (result.note !== undefined) out.line(result.note);
  for (const { name, ok, sent, received, mailbox, error, toleratedMs } of result.remotes) {
    const why = error?.message ?? 'failed';
    if (mailbox) out.line`${name}: ${MAILED}`;
    else if (ok) out.line`${style.green(name)}: ${sent} sent, ${received} received`;
    else if (toleratedMs === undefined) out.line`${style.red(name)}: ${why}`;
    else
      out.line`${style.yellow(name)}: ${why}; last synced ${ago(toleratedMs)}, so this is no failure`;
  }
  for (const path of result.merged) out.line`${path} merged with what you are editing`;
  renderWaiting(result, out);
  renderUnwritten(result.unwritten, out);
  renderLate(result.late, out);
  renderRefused(result.refused, out);
  renderOverridden(result.overridden, out);
  if (result.folder !== undefined) renderAdoptedFiles(result.folder, out);
  if (result.remotes.some((remote) => remote.ok)) {
    out.line`${counted(result.applied, 'file')} written, ${counted(result.conflicts, 'conflict')}`;
  }
}

export function renderFollowed(what: FollowReport, out: TextOutput): void {
  const { style } = out;
  const { remote, error, sent, received, applied, conflicts } = what;
  if (error !== null) out.line`${style.red(remote)}: ${error}`;
  else {
    const files = `${counted(applied, 'file')} written, ${counted(conflicts, 'conflict')}`;
    out.line`${style.green(remote)}: ${sent} sent, ${received} received; ${files}`;
    renderUnwritten(what.unwritten, out);
    renderOverridden(what.overridden, out);
  }
}

/** Lists incoming changes that can't be written until the user commits local changes. */
function renderWaiting(
  { waiting, crossings = [], blocked = [] }: SyncResult,
  out: TextOutput,
): void {
  const mark = out.style.yellow('!');
  const crossed = new Set(crossings.flatMap(({ path, to }) => [path, to]));
  for (const crossing of crossings) {
    const { path, here, elsewhere } = crossing;
    if (isWithin(path, crossed)) continue;
    const did = here === 'gone' ? 'deleted or moved' : 'changed';
    out.line`${mark} ${path} was ${elsewhere} elsewhere, and you have ${did} it: ${nextFor(crossing)}`;
  }
  const hints = new Map(blocked.map(({ path, hint }) => [path, hint]));
  for (const path of waiting) {
    if (crossed.has(path) || isWithin(path, crossed)) continue;
    const hint = hints.get(path);
    const next = hint === undefined ? ': wn commit' : `, which this device may not commit; ${hint}`;
    out.line`${mark} ${path} has arrived, but a file of yours stands there${next}`;
  }
}

function nextFor({ path, elsewhere, denied }: Crossing): string {
  const isDeleted = elsewhere === 'deleted';
  if (denied !== true) return `wn commit ${isDeleted ? 'keeps it' : 'keeps that change, too'}`;
  return `this device may not commit that; ${discardHint(path, isDeleted)}`;
}
