/**
 * `wn recover`: gives this copy's device all rights, by means of the recovery key. This works even
 * if the device's own rights were revoked. `rights/revoke.ts` takes rights from others, and
 * `anchors/recover.ts` recovers the consensus group.
 */
import { ALL_RIGHTS } from '../../caps/acts.js';
import { capCovers, delegateCap, signedLinksOf } from '../../caps/attenuate.js';
import { toHex } from '../../core/bytes.js';
import { WnError } from '../../core/errors.js';
import { showDevice, showId } from '../../core/model/ids.js';
import type { Context } from '../workspace/context.js';
import { findRepository } from '../workspace/location.js';
import { deviceKey, withRepositoryAt } from '../workspace/repository.js';
import { commitCapabilities } from './renewal.js';
import { readRecoveryKey } from '../workspace/recoveryKey.js';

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
  const device = await deviceKey(context, location);
  return withRepositoryAt(context, location, async (repository) => {
    const { replica } = repository;
    const { key, root } = readRecoveryKey(context, replica, file);
    const aud = toHex(device.publicKey);
    if (replica.device !== aud) {
      throw new WnError('exists', `${location.root} is another device’s copy`, {
        safe: 'nothing was changed',
        hint: 'first make a copy for this device: wn backup FILE, then wn restore-backup FILE DIR',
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
    const name = replica.authority.deviceOf(aud).name ?? device.name;
    return {
      workspace: showId(replica.ws),
      device: showDevice(aud),
      name,
      regained,
      ...(replica.authority.roster.isStarted && { hasMembers: true }),
    };
  });
}
