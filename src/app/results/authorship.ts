/** Author and time of a change, for `--json` and for people. */
import { showHlc, showTime, stampLog, stampTime, type Stamp } from '../../core/model/hlc.js';
import { showDevice, type DeviceId, type LogId } from '../../core/model/ids.js';
import { shownTimeOfStamp } from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import { isNamedLikeOtherMember, memberNameOf, ownNameOf } from './memberNames.js';

export interface Authorship {
  /** `did:key:…` */
  readonly by: string;
  readonly byName: string | null;
  readonly hlc: string;
  readonly time: string;
}

/** Pass `author` for strong commits: their stamps don't belong to a log of the author's. */
export function authorship(replica: Replica, at: Stamp, author?: DeviceId): Authorship {
  const { device, deviceName } = deviceIdAndName(
    replica,
    author ?? replica.history.log(stampLog(at))?.dev ?? '',
  );
  const time = showTime(shownTimeOfStamp(replica, at));
  return { by: device, byName: deviceName, hlc: showHlc(stampTime(at)), time };
}

export interface DeviceIdAndName {
  readonly device: string;
  readonly deviceName: string | null;
}

export interface DeviceAndMember extends DeviceIdAndName {
  /** Null for a device that belongs to no member. Absent if the workspace has no list of members. */
  readonly member?: string | null | undefined;
}

export function authorOfLog(replica: Replica, log: LogId): DeviceAndMember {
  return deviceAndMember(replica, replica.history.log(log)?.dev ?? '');
}

/** For results without `member`. A device that is named like another member says whose it is. */
export function deviceIdAndName(replica: Replica, device: DeviceId): DeviceIdAndName {
  const deviceName = isNamedLikeOtherMember(replica, device)
    ? authorText(deviceAndMember(replica, device))
    : ownNameOf(replica, device);
  return { device: showDevice(device), deviceName };
}

export interface ClaimOwner {
  readonly owner: string;
  readonly ownerName: string | null;
}

export function ownerOf(replica: Replica, owner: DeviceId): ClaimOwner {
  const { device, deviceName } = deviceIdAndName(replica, owner);
  return { owner: device, ownerName: deviceName };
}

export function deviceAndMember(replica: Replica, device: DeviceId): DeviceAndMember {
  const member = memberNameOf(replica, device);
  const deviceName = ownNameOf(replica, device);
  return { device: showDevice(device), deviceName, ...(member !== undefined && { member }) };
}

/**
 * `ann (laptop)`, or only the device in a workspace without a list of members. A device chooses its
 * own name, so that name never comes first where it could pass for a member's.
 */
export function authorText({ device, deviceName, member }: DeviceAndMember): string {
  const own = deviceNameOrShortKey(device, deviceName);
  if (member === undefined) return own;
  return member === own || (member !== null && deviceName === null)
    ? member
    : `${member ?? 'no member'} (${own})`;
}

/** A device's short name in a line of text: its name, or the last 8 characters of its key. */
export function deviceNameOrShortKey(device: string, name: string | null): string {
  return name ?? device.slice(-8);
}

/** The same for a device of this workspace. */
export function deviceLabel(replica: Replica, id: DeviceId): string {
  const { device, deviceName } = deviceIdAndName(replica, id);
  return deviceNameOrShortKey(device, deviceName);
}

/** `2026-11-20 10:00Z`: to the minute, for tables. */
export function shortTime(isoTime: string): string {
  return isoTime.replace(/^(\d{4}-\d\d-\d\d)T(\d\d:\d\d):.*Z$/, '$1 $2Z');
}

/** The time of each device's newest commit. */
export function lastWrites({ history }: Replica): ReadonlyMap<DeviceId, bigint> {
  const times = new Map<DeviceId, bigint>();
  for (const { dev, stored } of history.allLogs()) {
    if (stored.lastTime > (times.get(dev) ?? 0n)) times.set(dev, stored.lastTime);
  }
  return times;
}
