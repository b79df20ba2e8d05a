/**
 * What `wn status` and the board show about work in the background: the other devices, and what
 * doesn't work. Reads files of this copy, and asks no process and no device.
 */
import { showTime, showWallTime } from '../../core/model/hlc.js';
import { isDiskFull } from '../../node/disk/room.js';
import type { Replica } from '../../repo/replica.js';
import { advertisedLogHeads } from '../../repo/runs.js';
import { listStaleSaves } from '../../tree/text/staleSaveNotes.js';
import type { WayName } from '../live/followSessions.js';
import type { LiveProblem } from '../live/problems.js';
import { remoteNamesOf } from '../remotes/remoteNames.js';
import { countMissingCommits, loadRemoteState, remoteStatuses } from '../remotes/remotes.js';
import { deviceIdAndName, lastWrites } from '../results/authorship.js';
import type { Repository } from '../workspace/repository.js';
import { readUpState, type PeerState } from '../live/upState.js';
import { readTypedOverConflicts } from '../trouble/conflictsFile.js';
import { readRecordedProblems } from '../trouble/notifications.js';
import { guestDevices } from '../workspace/guest.js';
import { unsentFilesOf, type UnsentFile } from '../remotes/openUploads.js';
import { isWorking } from './diagnosis.js';

export interface DeviceStatus {
  readonly device: string;
  readonly name: string | null;
  readonly connected: boolean;
  /** Present if it isn't connected, but in the local network. Other devices pass changes on. */
  readonly nearby?: true;
  /** Present if the device is one of this copy's remotes. */
  readonly remote?: string;
  /** Present if it isn't connected, and needn't be: the remote through which changes go. */
  readonly through?: string;
  /** The way of the current connection, else of the last one. */
  readonly way: WayName | null;
  readonly rttMs: number | null;
  /** The commits here that it lacked when it was last seen. Null if it never was. */
  readonly behind: number | null;
  /** Its commits that this copy lacks. */
  readonly ahead: number | null;
  /** Present while it is connected, and has asked for content that it hasn't confirmed. */
  readonly sending?: readonly UnsentFile[];
  /** Null while it is connected, and if it never was. */
  readonly lastSeenAt: string | null;
  /** Its commits may also arrive through a storage or another device. */
  readonly lastCommitAt: string | null;
  /** Why it can't be reached. */
  readonly error: string | null;
}

export interface ProblemStatus extends Omit<LiveProblem, 'sinceMs'> {
  readonly since: string;
}

export interface BackgroundStatus {
  /** `stopped` if the workspace is up, but no process has it open. */
  readonly up: 'off' | 'running' | 'stopped';
  /** The other devices, by name. Empty unless the workspace is up. */
  readonly devices: readonly DeviceStatus[];
  readonly problems: readonly ProblemStatus[];
  /** The conflicts that an automatic commit has closed, and that the conflicts file still shows. */
  readonly typedOver: number;
  /** The files with a listed save that lacked received changes. Absent if none. */
  readonly staleSaves?: readonly string[];
}

const DISK_FULL: Omit<LiveProblem, 'sinceMs'> = {
  kind: 'commit',
  subject: '',
  message: 'the disk is full, so nothing syncs',
  hint: 'free some space, and syncing goes on by itself',
};

export async function backgroundStatus(repository: Repository): Promise<BackgroundStatus> {
  const { replica, location } = repository;
  const state = await readUpState(replica);
  const recorded = state?.running ? state.problems : await failedScheduledRemotes(replica);
  // The process can't record that, nor anything since.
  const isFull = state !== null && isDiskFull(location.data);
  const problems = isFull ? [{ ...DISK_FULL, sinceMs: replica.ports.clock.wallMs() }] : recorded;
  const staleSaves = [...new Set(listStaleSaves(replica).map(({ path }) => path))];
  // A guest is a browser that works in this copy, so there is nothing to reach.
  const guests = state === null ? [] : await guestDevices(replica.ports.storage);
  const peers = state?.peers.filter(({ device }) => !guests.includes(device)) ?? [];
  return {
    up: state === null ? 'off' : state.running ? 'running' : 'stopped',
    devices:
      peers.length === 0 ? [] : await withRemotes(repository, deviceStatuses(replica, peers)),
    problems: problems.map(({ sinceMs, ...problem }) => ({
      ...problem,
      since: showWallTime(sinceMs),
    })),
    typedOver: (await readTypedOverConflicts(replica.ports.storage)).length,
    ...(staleSaves.length > 0 && { staleSaves }),
  };
}

/** `wn status` finds the other problems of a scheduled run by itself. */
async function failedScheduledRemotes({
  ports: { storage },
  config,
}: Replica): Promise<readonly LiveProblem[]> {
  const failing: LiveProblem[] = [];
  for (const problem of await readRecordedProblems(storage, 'schedule')) {
    const { kind, subject, sinceMs, goneMs } = problem;
    if (
      kind !== 'remote' ||
      goneMs !== undefined ||
      !config.remotes.some(({ name }) => name === subject)
    )
      continue;
    const lastOkAt = (await loadRemoteState(storage, subject))?.lastOkAt;
    if (lastOkAt === undefined || Date.parse(lastOkAt) <= sinceMs) failing.push(problem);
  }
  return failing;
}

/**
 * All members use the workspace's anchors. Another remote may be this copy's alone, so it counts only
 * for a device whose commits have arrived without a connection.
 */
async function withRemotes(
  repository: Repository,
  devices: readonly DeviceStatus[],
): Promise<readonly DeviceStatus[]> {
  const { replica } = repository;
  const names = remoteNamesOf(repository);
  const working = (await remoteStatuses(replica)).filter(isWorking);
  const anchor = working.find(({ url }) => replica.config.knownAnchors?.includes(url));
  return devices.map((each) => {
    const remote = names.get(each.device);
    if (remote !== undefined) return { ...each, remote };
    const hasArrived = (each.lastCommitAt ?? '') > (each.lastSeenAt ?? '');
    const through = anchor ?? (hasArrived ? working[0] : undefined);
    return each.connected || each.nearby || !through ? each : { ...each, through: through.name };
  });
}

function deviceStatuses(replica: Replica, peers: readonly PeerState[]): readonly DeviceStatus[] {
  const ours = advertisedLogHeads(replica.history);
  const written = lastWrites(replica);
  return peers
    .map(({ device: id, connected, way, rttMs, have, lastSeenMs, error, nearby }): DeviceStatus => {
      const { device, deviceName: name } = deviceIdAndName(replica, id);
      const lastCommit = written.get(id);
      const sending = connected ? unsentFilesOf(replica, id) : null;
      return {
        ...{ device, name, connected, way, rttMs },
        ...(nearby && { nearby }),
        behind: have && countMissingCommits(replica, ours, have),
        ahead: have && countMissingCommits(replica, have, ours),
        ...(sending && { sending }),
        lastSeenAt: connected || lastSeenMs === null ? null : showWallTime(lastSeenMs),
        lastCommitAt: lastCommit === undefined ? null : showTime(lastCommit),
        error,
      };
    })
    .sort((a, b) => ((a.name ?? a.device) < (b.name ?? b.device) ? -1 : 1));
}
