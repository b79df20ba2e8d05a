/**
 * `wn recover`: gives this copy's device all rights, by means of the recovery key. This works even
 * if the device's own rights were revoked. `rights/revoke.ts` takes rights from others, and
 * `anchors/recover.ts` recovers the consensus group.
 */
import { ALL_RIGHTS } from '../../caps/acts.js';
import { capCovers, delegateCap, signedLinksOf } from '../../caps/attenuate.js';
import { isRecoveryProof } from '../../caps/recoveryProof.js';
import { toHex } from '../../core/bytes.js';
import { WnError } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { showDevice, showId } from '../../core/model/ids.js';
import { writeJoinCredentials } from '../../repo/config/api.js';
import { say } from '../../core/phrase.js';
import type { Context } from '../workspace/context.js';
import { findRepository } from '../workspace/location.js';
import { deviceKey, withRepositoryAt, type Repository } from '../workspace/repository.js';
import { commitCapabilities } from './renewal.js';
import { checkRecoveryKey, readRecoveryFile, type RecoveryFile } from '../workspace/recoveryKey.js';

export interface RegainRightsResult {
  readonly workspace: string;
  readonly device: string;
  /** The device's name in this workspace. */
  readonly name: string;
  /** False if the device already had all rights from this key. Then nothing was changed. */
  readonly regained: boolean;
  /** Present if the workspace has a list of members, which this command doesn't change. */
  readonly hasMembers?: true;
}

/**
 * Works offline. Throws `denied` for another workspace's key, `exists` for another device's copy.
 */
export async function regainRights(context: Context, file: string): Promise<RegainRightsResult> {
  const location = findRepository(context.cwd, context.env);
  return withRepositoryAt(context, location, (repository) =>
    regainRightsIn(context, repository, readRecoveryFile(context, file)),
  );
}

export async function regainRightsIn(
  context: Context,
  repository: Repository,
  recovery: RecoveryFile,
): Promise<RegainRightsResult> {
  const { replica, location } = repository;
  const device = await deviceKey(context, location);
  const { key, root } = checkRecoveryKey(replica, recovery);
  const aud = toHex(device.publicKey);
  if (replica.device !== aud) {
    throw new WnError('exists', `${location.root} is another device’s copy`, {
      safe: 'nothing was changed',
      hint: say`first make a copy for this device: ${wn('backup', ['FILE'])}, then ${wn('restore-backup', ['FILE', 'DIR'], { C: null })}`,
    });
  }
  // All rights from another source aren't enough: only a capability issued by the recovery key is
  // senior to all others.
  const regained = !replica.author.held.some(
    ({ cap }) => cap.prf === root.id && cap.exp === null && capCovers(cap, root.cap),
  );
  if (regained) {
    const { scope } = root.cap;
    const terms = { aud, scope, act: ALL_RIGHTS, nbf: null, exp: null, fields: null };
    const caps = [...signedLinksOf([root]), delegateCap(root, terms, key, replica.ports.rng)];
    await commitCapabilities(
      repository,
      { deviceName: device.name, caps },
      context.lockTimeoutMs,
      replica.authority.roster.isStarted ? 'take all rights with the recovery key' : null,
    );
  }
  // No revocation ends the proof, so a thief of this device must not find it.
  if (replica.author.joining?.caps.some(({ cap }) => isRecoveryProof(cap))) {
    await writeJoinCredentials(replica.ports.storage, { deviceName: device.name, caps: [] });
    await replica.author.reloadJoining();
  }
  const name = replica.authority.deviceOf(aud).name ?? device.name;
  return {
    workspace: showId(replica.ws),
    device: showDevice(aud),
    name,
    regained,
    ...(replica.authority.roster.isStarted && { hasMembers: true }),
  };
}
