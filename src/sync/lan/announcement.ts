/**
 * LAN announcements, and how members recognize them. The key comes from the genesis commit, which
 * only members have. The name is random each time, so no two announcements have anything in common.
 * Outsiders can't link an announcement to a device or workspace. Former members still can.
 */
import { fromHex, toHex, utf8 } from '../../core/bytes.js';
import { hash, mac } from '../../core/model/crypto.js';
import type { DeviceId } from '../../core/model/ids.js';
import type { Announcement } from '../../core/lanPorts.js';
import type { Rng } from '../../core/ports.js';
import type { Replica } from '../../repo/replica.js';

const INSTANCE_BYTES = 16;
/** Size of each half of a tag. */
const HALF_BYTES = 8;
const INSTANCE = /^[0-9a-f]{32}$/;
const TAG = /^[0-9a-f]{32}$/;

/** Returns 32 bytes derived from the genesis commit, which contains 16 random bytes. */
export function deriveLanKey(genesis: Uint8Array): Uint8Array {
  return hash('wn/lan-key/1', genesis);
}

/** Returns the 32-byte key that hides the handshake with a device from outsiders. */
export function lanHandshakeKey(key: Uint8Array, device: DeviceId): Uint8Array {
  return mac('wn/lan-veil/1', key, fromHex(device));
}

/** Creates an announcement with a new random name. */
export function createAnnouncement(
  key: Uint8Array,
  device: DeviceId,
  port: number,
  rng: Rng,
): Announcement {
  const instance = toHex(rng.bytes(INSTANCE_BYTES));
  const tag = workspaceHalf(key, instance, port) + deviceHalf(key, instance, port, device);
  return { instance, tag, port };
}

/** The apparent sender of an announcement. */
export type AnnouncementSender =
  | { readonly who: 'member'; readonly device: DeviceId }
  /** The workspace matches, but the device isn't known as a member. */
  | { readonly who: 'unknown' }
  /** The announcement is from another workspace or program. */
  | { readonly who: 'stranger' };

/**
 * Identifies an announcement. The result is only a hint: members can forge announcements, and
 * anyone can repeat one.
 */
export function identifyAnnouncer(
  key: Uint8Array,
  members: readonly DeviceId[],
  { instance, tag, port }: Announcement,
): AnnouncementSender {
  const good =
    INSTANCE.test(instance) &&
    TAG.test(tag) &&
    Number.isInteger(port) &&
    port > 0 &&
    port < 65_536 &&
    tag.startsWith(workspaceHalf(key, instance, port));
  if (!good) return { who: 'stranger' };
  const half = tag.slice(2 * HALF_BYTES);
  const device = members.find((member) => deviceHalf(key, instance, port, member) === half);
  return device === undefined ? { who: 'unknown' } : { who: 'member', device };
}

/**
 * Returns the half of a tag that depends on the workspace but not on the device. So one HMAC tells
 * members from outsiders, however many devices there are.
 */
function workspaceHalf(key: Uint8Array, instance: string, port: number): string {
  return toHex(
    mac('wn/lan-workspace/1', key, instanceAndPort(instance, port)).subarray(0, HALF_BYTES),
  );
}

function deviceHalf(key: Uint8Array, instance: string, port: number, device: DeviceId): string {
  const parts = [instanceAndPort(instance, port), fromHex(device)];
  return toHex(mac('wn/lan-device/1', key, ...parts).subarray(0, HALF_BYTES));
}

/** Encodes both in 34 bytes. The fixed length keeps the hashed parts unambiguous. */
function instanceAndPort(instance: string, port: number): Uint8Array {
  return Buffer.concat([utf8(instance), Uint8Array.of(port >> 8, port & 0xff)]);
}

/** Returns null before the genesis commit has arrived, since nobody could be recognized. */
export function lanKeyOf({ history }: Replica): Uint8Array | null {
  const [group] = history.genesis()?.groups ?? [];
  return group == null ? null : deriveLanKey(group);
}

/** Returns other devices that have written here and still have a right. */
export function otherWritersWithRights({
  history,
  authority,
  device,
  ports,
}: Replica): readonly DeviceId[] {
  const devices = new Set(history.allLogs().map(({ dev }) => dev));
  devices.delete(device);
  const nowMs = ports.clock.wallMs();
  return [...devices].filter((other) => authority.actingCap(other, nowMs) !== null);
}
