/** The table of the other devices in `wn status`. */
import { deviceNameOrShortKey } from '../../app/results/authorship.js';
import { countWithNoun, timeAgoText } from '../../app/results/counted.js';
import { firstFew } from '../../core/text/firstFew.js';
import type { BackgroundStatus, DeviceStatus } from '../../app/findings/backgroundStatus.js';
import { NAMES_SHOWN } from '../../app/findings/mergeEqual.js';
import { unsentFilesText } from '../../app/remotes/openUploads.js';
import type { TextOutput } from '../output.js';
import { wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';

/** Above this number, a terminal shows a line for only some devices. */
const DEVICE_LINES_MAX = 10;
const CONNECTED_LINES_MAX = 6;

export function renderBackground(
  { up, devices: all }: BackgroundStatus,
  nowMs: number,
  out: TextOutput,
  showsDetails: boolean,
): void {
  // The line about a remote says why it isn't connected. Details have the state of each direct way.
  const devices = showsDetails
    ? all.map(({ through: _, ...each }) => each)
    : all.filter(({ remote, connected }) => !out.style.isPlain || connected || !remote);
  if (up === 'running' && all.length === 0)
    out.line`syncs in the background; to add a device: ${wn('pair')}`;
  const isCut = !showsDetails && out.style.isTerminal && devices.length > DEVICE_LINES_MAX;
  const listed = isCut ? mostTelling(devices) : devices;
  const nameOf = ({ device, name, remote }: DeviceStatus): string =>
    (out.style.isPlain ? remote : undefined) ?? deviceNameOrShortKey(device, name);
  out.fittedTable(listed.map((each) => [nameOf(each), wayText(each), stateText(each, nowMs)]));
  if (listed.length === devices.length) return;
  const rest = devices.filter((each) => !listed.includes(each));
  for (const [state, group] of Map.groupBy(rest, groupText))
    out.prose`${countWithNoun(group.length, 'more device')} ${state}: ${firstFew(group.map(nameOf), NAMES_SHOWN)}`;
  const [seeOne, listAll] = [wn('status', { device: 'NAME' }), wn('status', { all: true })];
  out.footnote(say`to see one: ${seeOne}; to list all: ${listAll}`);
}

/** Connected devices, those that lag first. Without any, the last ones seen say why. */
function mostTelling(devices: readonly DeviceStatus[]): readonly DeviceStatus[] {
  const lagOf = ({ behind, ahead }: DeviceStatus): number => (behind ?? 0) + (ahead ?? 0);
  const connected = devices.filter((each) => each.connected).sort((a, b) => lagOf(b) - lagOf(a));
  if (connected.length > 0) return connected.slice(0, CONNECTED_LINES_MAX);
  const seenAt = ({ lastSeenAt }: DeviceStatus): string => lastSeenAt ?? '';
  return devices.toSorted((a, b) => seenAt(b).localeCompare(seenAt(a))).slice(0, NAMES_SHOWN);
}

function groupText({ connected, nearby, through }: DeviceStatus): string {
  if (through !== undefined) return `through ${through}`;
  return connected ? 'connected' : nearby ? 'in the local network' : 'not connected';
}

function wayText({ connected, nearby, through, way, rttMs }: DeviceStatus): string {
  if (through !== undefined) return `through ${through}`;
  if (nearby) return 'through others';
  if (!connected) return 'not connected';
  const how = way === 'relay' ? 'by relay' : way === 'ssh' ? 'by SSH' : 'direct';
  return rttMs === null ? how : `${how}, ${Math.max(1, Math.round(rttMs))} ms`;
}

function stateText(
  { behind, ahead, lastSeenAt, lastCommitAt, error, nearby, through, sending }: DeviceStatus,
  nowMs: number,
): string {
  if (nearby) return 'in the local network';
  const ago = (time: string): string => timeAgoText(nowMs - Date.parse(time));
  if (through !== undefined) return lastCommitAt === null ? '' : `last commit ${ago(lastCommitAt)}`;
  const isHeardLater =
    behind === null || (lastSeenAt !== null && (lastCommitAt ?? '') > lastSeenAt);
  const parts = [
    behind === 0 && ahead === 0 && !sending && 'up to date',
    sending && `lacks ${unsentFilesText(sending)}`,
    behind !== null && behind > 0 && `${countWithNoun(behind, 'commit')} behind`,
    ahead !== null && ahead > 0 && `${countWithNoun(ahead, 'commit')} ahead`,
    behind === null && lastSeenAt === null && 'never reached',
    lastSeenAt !== null && `last seen ${ago(lastSeenAt)}`,
    isHeardLater && lastCommitAt !== null && `last commit ${ago(lastCommitAt)}`,
  ].filter(Boolean);
  return parts.join(', ') + (error === null ? '' : `: ${error}`);
}
