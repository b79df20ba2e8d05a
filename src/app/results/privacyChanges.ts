/** The words for a stored file or folder whose private bit a commit has changed. */
import type { PrivacyChange } from '../../tree/commit/privacyChanges.js';

export interface WithPrivacyChanges {
  /** Stored paths that a commit of this copy has closed or opened. Each is reported once. */
  readonly privacyChanges?: readonly PrivacyChange[];
}

export function privacyChangeMessage({ path, isPrivate }: PrivacyChange): string {
  return isPrivate
    ? `${path} has become private, so other users can’t read it on any device`
    : `${path} is no longer private, so other users can read it on every device`;
}

export function privacyChangeText(change: PrivacyChange): string {
  return `${privacyChangeMessage(change)}; to take that back: ${change.hint}`;
}
