/**
 * `wn cap grant`: answers a `wn request` with a capability for the device that asked. The
 * capability travels as an operation in this device's log. Every member that has it admits the new
 * device, so no ticket is needed.
 */
import { delegateCap } from '../../caps/attenuate.js';
import { encodeSignedCap } from '../../caps/cap.js';
import { decodeCapRequest } from '../../caps/request.js';
import { WnError } from '../../core/errors.js';
import { showDevice, showId } from '../../core/model/ids.js';
import { CAP_DEPTH_MAX } from '../../core/limits.js';
import { shellQuoteIfNeeded } from '../../core/text/shellQuote.js';
import { grantWarnings } from './tickets.js';
import type { Repository } from '../workspace/repository.js';
import { rightResult, type RightResult } from '../results/capabilities.js';
import { planDelegation, type DelegationOptions } from './delegation.js';

export interface GrantOptions extends DelegationOptions {
  /** Addresses from which the workspace can be fetched. If empty, this folder. */
  readonly via: readonly string[];
}

export interface GrantResult extends RightResult {
  readonly cap: string;
  readonly device: string;
  readonly deviceName: string;
  readonly addresses: readonly string[];
  /** The command to run on that device. */
  readonly next: string;
  readonly warnings: readonly string[];
}

/** Commits the grant. Throws `denied`, or `invalid` if the text isn't a request. */
export async function grantRequestedRights(
  repository: Repository,
  text: string,
  options: GrantOptions,
): Promise<GrantResult> {
  const { replica, location } = repository;
  const { device, name } = decodeCapRequest(text);
  if (device === replica.device) {
    throw new WnError('usage', 'this device made that request itself', {
      hint: 'nothing was changed; give the line to somebody who may invite others: wn cap grant LINE',
    });
  }
  const { chain, terms } = planDelegation(replica, options);
  const parent = chain.at(-1);
  if (parent === undefined || chain.length > CAP_DEPTH_MAX) {
    throw new WnError(
      'denied',
      'this device can’t pass rights on: its own came through too many devices',
      {
        hint: 'nothing was changed; run it on the device that made the workspace',
      },
    );
  }
  const signer = await repository.signer();
  const given = delegateCap(parent, { ...terms, aud: device }, signer, replica.ports.rng);
  const known = replica.authority.deviceOf(device).name;
  const deviceName = known ?? name;
  await repository.own.change(`rights for ${deviceName}`, (draft) => {
    draft.add({ op: 'grant', ...encodeSignedCap(given) });
  });
  const addresses = options.via.length > 0 ? options.via : [location.root];
  const isGuessed = options.via.length === 0;
  return {
    cap: showId(given.id),
    device: showDevice(device),
    deviceName,
    ...rightResult(replica, given),
    addresses,
    // A known device has a copy already, so it only needs to sync.
    next: known === null ? `wn clone ${shellQuoteIfNeeded(addresses[0] ?? '')}` : 'wn sync',
    warnings: known === null ? grantWarnings(terms, addresses, isGuessed) : [],
  };
}
