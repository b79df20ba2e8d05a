/**
 * Tells a user's `chmod` from a mode that only this copy has. A file may be closed to others because
 * of this device's umask, or open to a group because an admin wants it so. If such a difference
 * counted as a change, the next commit would impose it on all devices.
 */
import type { FileStat } from '../../core/ports.js';

export interface RecordedPrivacy {
  /** The worknode's private bit, as last committed or applied here. */
  readonly isPrivate: boolean;
  /** True if the mode on disk said otherwise then. No `chmod` is a change until the two agree. */
  readonly hasOwnMode: boolean;
  /**
   * Set if a worknode that isn't private had a mode such as 640 then. That mode is no change under any
   * umask, but 600 is one.
   */
  readonly wasClosed?: true | undefined;
}

type Mode = Pick<FileStat, 'isPrivate' | 'closed'>;

export function recordedPrivacy(isPrivate: boolean, mode: Mode): RecordedPrivacy {
  if (mode.closed !== undefined)
    return { isPrivate, hasOwnMode: false, ...(!isPrivate && { wasClosed: true }) };
  return { isPrivate, hasOwnMode: isPrivate !== (mode.isPrivate === true) };
}

/** For a file without a record. If it should be private but isn't, its next update closes it. */
export function privacyAsFound(shouldBePrivate: boolean, mode: Mode): RecordedPrivacy {
  return recordedPrivacy(shouldBePrivate && mode.isPrivate === true, mode);
}

/** The record after a scan that found no change of the bit. */
export function privacyAfterScan(known: RecordedPrivacy | undefined, mode: Mode): RecordedPrivacy {
  return recordedPrivacy(known?.isPrivate === true, mode);
}

/** Whether a commit changes the bit. With `isForced`, a mode of this copy's own counts, too. */
export function isPrivacyChanged(
  known: RecordedPrivacy | undefined,
  mode: Mode,
  isForced = false,
): boolean {
  if (known === undefined || mode.isPrivate !== !known.isPrivate) return false;
  const { closed } = mode;
  const isStillClosed = closed !== undefined && (known.wasClosed ?? closed.isFromEarlierVersion);
  return isForced || !(known.hasOwnMode || isStillClosed);
}
