/** `wn request`: makes the line with which this device asks for a right, and the command that renews an expired one. */
import { encodeCapRequest } from '../../caps/request.js';
import { toHex } from '../../core/bytes.js';
import { rethrowIfBug, WnError } from '../../core/errors.js';
import { showDevice } from '../../core/model/ids.js';
import { wn, elsewhere, type CommandFlags } from '../../core/hints/commandLine.js';
import type { UserText } from '../../core/phrase.js';
import { accessDiagnosis } from '../findings/diagnosis.js';
import { remoteStatuses } from '../remotes/remotes.js';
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
  readonly renewal?: UserText;
  /** Present if this device belongs to a member: what an admin runs to give it more. */
  readonly promotion?: UserText;
  /** Present if this device of a member seems to be removed: what an admin runs to invite it again. */
  readonly invitation?: UserText;
}

export async function requestRight(context: Context): Promise<RequestResult> {
  const { publicKey, name } = await deviceKey(context);
  const device = toHex(publicKey);
  const request = encodeCapRequest({ device, name });
  // The request is of use even if the copy around it can't be opened.
  const answer = await answeringCommand(context, request).catch(rethrowIfBug);
  return { request, device: showDevice(device), name, ...(!(answer instanceof WnError) && answer) };
}

async function answeringCommand(
  context: Context,
  request: string,
): Promise<Pick<RequestResult, 'renewal' | 'promotion' | 'invitation'>> {
  if (findRepositoryOrNull(context.cwd, context.env) === null) return {};
  const repository = await openCurrentRepository(context);
  const { replica } = repository;
  const member = ownMember(replica);
  if (member !== null) {
    const { state, self, role } = memberResult(replica, member);
    const set = (flags: CommandFlags<'member set'>): UserText =>
      elsewhere(wn('member set', [member.name], flags));
    if (state === 'expired') return { renewal: set({ expires: '90d' }) };
    if (member.kind === 'person' && accessDiagnosis(repository, await remoteStatuses(replica))) {
      const command = state === 'removed' ? 'member add' : 'member invite';
      return { invitation: elsewhere(wn(command, [member.name])) };
    }
    if (self) return { promotion: set({ role: role === 'reader' ? 'writer' : 'ROLE' }) };
  }
  const flags = expiredRightFlags(replica, replica.device);
  return flags === null ? {} : { renewal: elsewhere(wn('cap grant', [request], flags)) };
}
