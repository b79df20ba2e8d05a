/** The lines of `wn status` about work in the background, and its table of the other devices. */
import { deviceNameOrShortKey } from '../../app/results/authorship.js';
import { countWithNoun, timeAgoText } from '../../app/results/counted.js';
import type {
  BackgroundStatus,
  DeviceStatus,
  ProblemStatus,
} from '../../app/up/backgroundStatus.js';
import { CONFLICTS_FILE } from '../../tree/scan/ignore.js';
import type { TextOutput } from '../output.js';

/** `wn status` has lines of its own for these. */
const SHOWN_ELSEWHERE: ReadonlySet<ProblemStatus['kind']> = new Set(['held_back', 'left_out']);

export function renderBackground(
  { up, devices, problems, typedOver, staleSaves = [] }: BackgroundStatus,
  nowMs: number,
  out: TextOutput,
): void {
  const mark = out.style.yellow('!');
  if (typedOver > 0) {
    out.line`${mark} ${countWithNoun(typedOver, 'conflict')} ended because somebody typed on; ${CONFLICTS_FILE} has the text that lost`;
  }
  for (const path of staleSaves)
    out.line`${mark} ${path} was saved without changes of another device; see ${CONFLICTS_FILE}`;
  for (const { kind, subject, message, hint } of problems) {
    if (SHOWN_ELSEWHERE.has(kind)) continue;
    const lead = kind === 'remote' ? `${subject}: ` : '';
    out.line`${mark} ${lead}${message}${hint === undefined ? '' : `; ${hint}`}`;
  }
  if (up === 'stopped') {
    out.line`${mark} this workspace should sync in the background, but doesn’t; to start that again: wn up`;
  }
  if (up === 'running' && devices.length === 0)
    out.line('syncs in the background; to add a device: wn pair');
  out.table(
    devices.map((each) => [
      deviceNameOrShortKey(each.device, each.name),
      wayText(each),
      stateText(each, nowMs),
    ]),
  );
}

function wayText({ connected, way, rttMs }: DeviceStatus): string {
  if (!connected) return 'not connected';
  const how = way === 'relay' ? 'by relay' : way === 'ssh' ? 'by SSH' : 'direct';
  return rttMs === null ? how : `${how}, ${Math.max(1, Math.round(rttMs))} ms`;
}

function stateText(
  { behind, ahead, lastSeenAt, lastCommitAt, error }: DeviceStatus,
  nowMs: number,
): string {
  const ago = (time: string): string => timeAgoText(nowMs - Date.parse(time));
  const isHeardLater =
    behind === null || (lastSeenAt !== null && (lastCommitAt ?? '') > lastSeenAt);
  const parts = [
    behind === 0 && ahead === 0 && 'up to date',
    behind !== null && behind > 0 && `${countWithNoun(behind, 'commit')} behind`,
    ahead !== null && ahead > 0 && `${countWithNoun(ahead, 'commit')} ahead`,
    behind === null && 'never reached',
    lastSeenAt !== null && `last seen ${ago(lastSeenAt)}`,
    isHeardLater && lastCommitAt !== null && `last commit ${ago(lastCommitAt)}`,
  ].filter(Boolean);
  return parts.join(', ') + (error === null ? '' : `: ${error}`);
}
