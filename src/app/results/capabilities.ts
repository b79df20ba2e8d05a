/** Shows capabilities, for `--json` and for people. */
import { ALL_RIGHTS, countRights, formatRights } from '../../caps/acts.js';
import { verifyChain, withExtraCaps } from '../../caps/attenuate.js';
import type { SignedCap } from '../../caps/cap.js';
import { DENY_MESSAGES, HELD_MESSAGES, type CapRefusal } from '../../caps/reasons.js';
import { whyHolderMayNotUse } from '../../caps/verdict.js';
import { showWallTime } from '../../core/model/hlc.js';
import type { DeviceId } from '../../core/model/ids.js';
import type { Replica } from '../../repo/replica.js';
import { shortTime } from './authorship.js';

/** The rights that a capability grants. */
export interface RightResult {
  readonly act: readonly string[];
  /**
   * Today's path of the folder that it is limited to: `''` is the whole workspace, null a deleted
   * folder.
   */
  readonly path: string | null;
  /** The only fields that it may write. Absent if it may write all fields. */
  readonly fields?: readonly string[];
  readonly from: string | null;
  readonly expires: string | null;
  /** True while it is in force. Otherwise `why` gives the reason. */
  readonly valid: boolean;
  readonly why?: string;
}

export function rightResult(replica: Replica, signed: SignedCap): RightResult {
  const { act, scope, nbf, exp, fields } = signed.cap;
  const why = whyNotInForce(replica, signed);
  return {
    act: formatRights(act).split(',').sort(),
    path: replica.view.pathOf(scope.at(-1) ?? replica.root),
    ...(fields !== null && { fields }),
    from: showTimeOrNull(nbf === 0 ? null : nbf),
    expires: showTimeOrNull(exp),
    valid: why === null,
    ...(why !== null && { why }),
  };
}

/**
 * Capabilities that a device was granted, including ended ones. Leaves out those without a valid
 * chain, since any device can make one up.
 */
export function capsEverGranted(
  { authority, author }: Replica,
  device: DeviceId,
): readonly SignedCap[] {
  const view = withExtraCaps(authority, author.carried);
  return authority.deviceOf(device).caps.flatMap((id) => {
    const signed = authority.signedCap(id);
    return signed !== null && verifyChain(signed, view).ok ? [signed] : [];
  });
}

/**
 * A device's widest capability in force, else the one that ended last. Null if it never had one.
 */
export function widestCapOf(replica: Replica, device: DeviceId): SignedCap | null {
  const { authority, author, ports } = replica;
  const [own] = device === replica.device ? author.held : [];
  const acting = own ?? authority.actingCap(device, ports.clock.wallMs());
  if (acting !== null) return acting;
  const endOf = ({ cap }: SignedCap): number => cap.exp ?? Number.MAX_SAFE_INTEGER;
  const [last] = [...capsEverGranted(replica, device)].sort((a, b) => endOf(b) - endOf(a));
  return last ?? null;
}

/** The reason why a capability is not valid now. Null if its holder may use it. */
export function whyNotInForce(replica: Replica, signed: SignedCap): string | null {
  const { authority, author, ports } = replica;
  const fault = whyHolderMayNotUse(signed, signed.cap.aud, ports.clock.wallMs());
  const verdict = fault ?? verifyChain(signed, withExtraCaps(authority, author.carried));
  if (!verdict.ok) return capRefusalText(verdict);
  return authority.isRevoked(verdict.chain, null) ? DENY_MESSAGES.revoked : null;
}

/**
 * The text that explains why a capability was refused. Leaves out details, which are internal ids.
 */
export function capRefusalText(refusal: CapRefusal): string {
  return refusal.held ? HELD_MESSAGES[refusal.why] : DENY_MESSAGES[refusal.why];
}

/**
 * Formats a capability's start or end time. Returns null, meaning no limit, for null and for times
 * beyond the range of `Date`.
 */
export function showTimeOrNull(ms: number | null): string | null {
  return ms === null || ms > 8.64e15 ? null : showWallTime(ms);
}

/** `read, write below tasks until 2026-12-24 10:00Z`. The folder limits writing, not reading. */
export function rightText(
  { act, path, fields, expires, valid, why }: RightResult,
  time = shortTime,
): string {
  const below =
    path === null ? ' in a folder that is deleted' : path === '' ? '' : ` below ${path}`;
  const only = fields === undefined ? '' : `, only the fields ${fields.join(', ')}`;
  const until = expires === null ? '' : ` until ${time(expires)}`;
  const ended = valid ? '' : ` (${whyInvalidText(why)})`;
  return `${actsText(act)}${below}${only}${until}${ended}`;
}

/** Says briefly why a capability is invalid: `revoked`, `expired`, or `void:` with the reason. */
export function whyInvalidText(why = ''): string {
  if (why === DENY_MESSAGES.revoked) return 'revoked';
  return why === DENY_MESSAGES.expired ? 'expired' : `void: ${why}`;
}

const WRITER = ['create', 'delete', 'read', 'write'];

/** Uses the words of `--act`, where `write` includes `read`, `create` and `delete`. */
export function actsText(act: readonly string[]): string {
  if (act.length === countRights(ALL_RIGHTS)) return 'everything';
  const isWriter = WRITER.every((right) => act.includes(right));
  const rest = isWriter ? act.filter((right) => !WRITER.includes(right)) : act;
  return [...(isWriter ? ['write'] : []), ...rest].join(',');
}
