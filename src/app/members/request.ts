/** `wn request`: makes the line with which this device asks for a right, and the command that renews an expired one. */
import { encodeCapRequest } from '../../caps/request.js';
import { toHex } from '../../core/bytes.js';
import { rethrowIfBug, WnError } from '../../core/errors.js';
import { showDevice } from '../../core/model/ids.js';
import { shellQuoteIfNeeded } from '../../core/text/shellQuote.js';
import { memberResult } from './list.js';
import { ownMember } from './names.js';
import type { Context } from '../workspace/context.js';
import { findRepositoryOrNull } from '../workspace/location.js';
import { deviceKey, openCurrentRepository } from '../workspace/repository.js';
import { expiredRightFlags } from '../rights/grant.js';

export interface RequestResult {
  readonly request: string;
  readonly device: string;
  readonly name: string;
  /** Present if this device's right has expired: what another device runs to give it again. */
  readonly renewal?: string;
}

export async function requestRight(context: Context): Promise<RequestResult> {
  const { publicKey, name } = await deviceKey(context);
  const device = toHex(publicKey);
  const request = encodeCapRequest({ device, name });
  // The request is of use even if the copy around it can't be opened.
  const renewal = await renewalCommand(context, request).catch(rethrowIfBug);
  const isKnown = renewal !== null && !(renewal instanceof WnError);
  return { request, device: showDevice(device), name, ...(isKnown && { renewal }) };
}

async function renewalCommand(context: Context, request: string): Promise<string | null> {
  if (findRepositoryOrNull(context.cwd, context.env) === null) return null;
  const { replica } = await openCurrentRepository(context);
  const member = ownMember(replica);
  if (member !== null && memberResult(replica, member).state === 'expired')
    return `wn member set ${shellQuoteIfNeeded(member.name)} --expires 90d`;
  const flags = expiredRightFlags(replica, replica.device);
  return flags && ['wn cap grant', request, ...flags].join(' ');
}
