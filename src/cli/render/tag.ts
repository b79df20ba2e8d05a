/** Shows tags to people. */
import { adviceText } from '../../core/errors.js';
import type { TagDetails } from '../../app/history/tagStates.js';
import { deviceNameOrShortKey } from '../../app/results/authorship.js';
import {
  answerText,
  hasRelease,
  type Rollout,
  type ServerResult,
} from '../../app/delivery/rollout.js';
import { labelsAmong } from '../../app/delivery/serverLabels.js';
import { countWithNoun, timeAgoText } from '../../app/results/counted.js';
import { shortStateId } from '../../core/text/tagName.js';
import { rivalsAdvice, type TagMoveResult } from '../../app/results/tag.js';
import type { TextOutput } from '../output.js';
import { wn } from '../../core/hints/commandLine.js';
import { differencesText } from '../../app/history/unreleased.js';

/** One row for each move, which begins with its label. */
export function renderTagMoves(
  moves: readonly TagMoveResult[],
  labelOf: (at: number) => string,
  out: TextOutput,
): void {
  const { style } = out;
  out.table(
    moves.map(({ state, time, device, deviceName, level, msg, unfinished }, at) => [
      labelOf(at),
      state === null ? 'deleted' : style.yellow(shortStateId(state)),
      style.time(time),
      deviceNameOrShortKey(device, deviceName),
      [
        ...(level === 'strong' ? ['(strong)'] : []),
        ...(msg?.split('\n', 1) ?? []),
        ...(unfinished ? ['(hasn’t passed)'] : []),
      ].join(' '),
    ]),
  );
}

export function renderTagDetails(tag: TagDetails, out: TextOutput): void {
  const { name, files, problem, missing, revoked, moves } = tag;
  const what = files === null ? (problem ?? 'deleted') : countWithNoun(files, 'file');
  out.line`${out.style.bold(`tag ${name}`)}: ${what}`;
  if (missing > 0) out.line`this copy lacks the content of ${countWithNoun(missing, 'large file')}`;
  if (revoked > 0)
    out.line`it keeps ${countWithNoun(revoked, 'commit')} that a revocation has voided since: ${wn('quarantine list')}`;
  if (tag.purged) out.line('a purge has removed or replaced files in it');
  if (tag.unreleased) out.prose`not released: ${differencesText(tag.unreleased)}`;
  for (const advice of rivalsAdvice(tag)) out.line(adviceText(advice));
  const labelOf = (back: number): string => (back === 0 ? name : `${name}@{${back}}`);
  const shown = out.style.isPlain ? moves.slice(0, MOVE_ROWS_MAX) : moves;
  renderTagMoves(shown, labelOf, out);
  if (shown.length < moves.length)
    out.line`… and ${countWithNoun(moves.length - shown.length, 'earlier move')}; to list all, add --verbose`;
  renderServers(tag, out, true);
}

const MOVE_ROWS_MAX = 5;
const SERVER_ROWS_MAX = 20;

/** Without `listsAll`, only the servers that lack the release get a row. */
export function renderServers(rollout: Partial<Rollout>, out: TextOutput, listsAll = false): void {
  const { servers = [], unreported = 0 } = rollout;
  const lacking = servers.filter((server) => !hasRelease(server));
  const having = servers.length - lacking.length;
  if (servers.length > 0) out.line`${having} of ${servers.length} servers have it.`;
  const listed = listsAll ? servers : lacking;
  // A script's log must name each server that the wait has skipped.
  const shown = out.style.isPlain ? listed.slice(0, SERVER_ROWS_MAX) : listed;
  const labelOf = labelsAmong(servers);
  out.fittedTable(
    shown.map((each) => serverRow(labelOf(each), each)),
    2,
  );
  if (shown.length < listed.length)
    out.line`  … and ${listed.length - shown.length} more; to list all, add --verbose`;
  if (unreported > 0)
    out.prose`${countWithNoun(unreported, 'device')} that may only read ${unreported === 1 ? 'has' : 'have'} never reported.`;
}

function serverRow(label: string, server: ServerResult): readonly string[] {
  const { status, serves, heardAgoMs, endedAgoMs } = server;
  const unanswered = endedAgoMs === undefined ? 'no answer yet' : 'its ticket has ended';
  const said = answerText(server) ?? unanswered;
  return [
    `  ${label}`,
    status === 'silent' ? 'silent, so not awaited' : said,
    serves === null ? '' : `serves ${shortStateId(serves)}`,
    heardAgoMs === null ? '' : timeAgoText(heardAgoMs),
  ];
}
