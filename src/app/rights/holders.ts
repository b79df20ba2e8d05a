/**
 * Identifies the holder of a capability: a device, the recovery key, or a ticket. Uses local data
 * only.
 */
import { RIGHT_BITS, hasRights } from '../../caps/acts.js';
import type { SignedCap } from '../../caps/cap.js';
import { showDevice, type DeviceId } from '../../core/model/ids.js';
import { CAP_DEPTH_MAX } from '../../core/limits.js';
import type { Replica } from '../../repo/replica.js';
import { deviceNameOrShortKey } from '../results/authorship.js';
import { capsEverGranted } from '../results/capabilities.js';
import { RECOVERY_KEY_NAME } from '../results/memberNames.js';

export type HolderKind = 'device' | 'ticket' | 'recovery';

export interface CapHolder {
  /** `did:key:…` */
  readonly device: string;
  readonly deviceName: string | null;
  readonly kind: HolderKind;
}

export class CapHolderLookup {
  private readonly writers: ReadonlySet<DeviceId>;
  private readonly kinds = new Map<DeviceId, HolderKind>();

  constructor(private readonly replica: Replica) {
    this.writers = new Set(replica.history.allLogs().map(({ dev }) => dev));
  }

  kindOf(key: DeviceId): HolderKind {
    return this.kinds.getOrInsertComputed(key, () => this.findKind(key));
  }

  /**
   * Guesses that a key is a ticket's if it has never committed and may grant rights. Nothing else
   * tells tickets from devices.
   */
  private findKind(key: DeviceId): HolderKind {
    const { authority, device } = this.replica;
    if (key === authority.genesis()?.recovery) return 'recovery';
    const enrolled = authority.roster.key(key)?.kind;
    if (enrolled !== undefined) return enrolled === 'invitation' ? 'ticket' : enrolled;
    const { name } = authority.deviceOf(key);
    if (key === device || name !== null || this.writers.has(key)) return 'device';
    const mayInvite = capsEverGranted(this.replica, key).some(({ cap }) =>
      hasRights(cap.act, RIGHT_BITS.delegate),
    );
    return mayInvite ? 'ticket' : 'device';
  }

  /** For this device, also finds the name that its first commit will publish. */
  nameOf(key: DeviceId): string | null {
    const { authority, author, device } = this.replica;
    if (key === authority.genesis()?.recovery || authority.roster.key(key)?.kind === 'recovery')
      return RECOVERY_KEY_NAME;
    const own = key === device ? (author.joining?.deviceName ?? null) : null;
    const name = authority.deviceOf(key).name ?? own ?? (authority.roster.key(key)?.label || null);
    // A device can publish any name. Ignores the recovery key's name, so that no device poses as
    // it.
    return name === RECOVERY_KEY_NAME ? null : name;
  }

  show(key: DeviceId): CapHolder {
    return { device: showDevice(key), deviceName: this.nameOf(key), kind: this.kindOf(key) };
  }

  /**
   * The device that granted a capability. If it came by a ticket, the ticket's maker. Null for a
   * root.
   */
  giverOf({ cap }: SignedCap): DeviceId | null {
    let given = cap;
    for (let depth = 0; given.prf !== null && depth < CAP_DEPTH_MAX; depth++) {
      const parent = this.replica.authority.signedCap(given.prf)?.cap;
      // An issuer can name any capability as the parent, so this checks that the issuer holds it.
      if (parent?.aud !== given.iss || this.kindOf(given.iss) !== 'ticket') break;
      given = parent;
    }
    return given.prf === null ? null : given.iss;
  }
}

/** A holder in a line of text. A ticket goes by the id of its capability, which `wn cap revoke` takes. */
export function holderText(holder: CapHolder & { readonly cap?: string }): string {
  const { device, deviceName, kind, cap } = holder;
  return kind === 'ticket'
    ? `ticket ${cap?.slice(0, 10) ?? device.slice(-8)}`
    : deviceNameOrShortKey(device, deviceName);
}
