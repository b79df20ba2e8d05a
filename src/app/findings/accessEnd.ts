/** How and when this device lost its last right. */
import { showTime } from '../../core/model/hlc.js';
import type { Replica } from '../../repo/replica.js';
import { remoteStatePath } from '../../sync/remoteFiles.js';
import { lastWrites } from '../results/authorship.js';
import { showTimeOrNull, widestCapOf } from '../results/capabilities.js';

export interface AccessEnd {
  readonly how: 'left' | 'revoked' | 'expired';
  /** Null if it isn't known. */
  readonly at: string | null;
}

/** False if `accessDiagnosis` would find nothing. Spares a commit the statuses of all remotes. */
export function mayHaveLostAccess({ author, config, ports }: Replica): boolean {
  const hasRefused = ({ name }: { readonly name: string }): boolean =>
    ports.storage.readSync(remoteStatePath(name, 'refused')) !== null;
  return author.held.length === 0 || config.remotes.some(hasRefused);
}

/** Null if this device has a right, or never had one. */
export function accessEndOf(replica: Replica): AccessEnd | null {
  const { author, authority, device, history, ports } = replica;
  const last = author.held.length > 0 ? null : widestCapOf(replica, device);
  if (last === null) return null;
  const chain = authority.chainOf(last.id);
  const revocation = chain && authority.revocations.of(chain, null);
  if (revocation !== null && history.log(revocation.at.log)?.dev === device) {
    // Without a right, the device has committed nothing since.
    return { how: 'left', at: showTime(lastWrites(replica).get(device) ?? 0n) };
  }
  const { exp } = last.cap;
  return revocation === null && exp !== null && exp <= ports.clock.wallMs()
    ? { how: 'expired', at: showTimeOrNull(exp) }
    : { how: 'revoked', at: null };
}
