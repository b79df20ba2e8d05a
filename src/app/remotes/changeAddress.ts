/** Gives a remote the address that a user has typed. */
import { WnError } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { unfinished } from '../../core/hints/commandName.js';
import { say } from '../../core/phrase.js';
import type { Context } from '../workspace/context.js';
import type { Repository } from '../workspace/repository.js';
import { forgetDisk } from './absentDisk.js';
import { keepAnchorSecret } from './anchorSecrets.js';
import {
  appendWorkspaceId,
  checkNotWildcardAddress,
  normaliseAddress,
  parseAddressOfKind,
} from './connect/address.js';
import { withConfiguredS3Endpoint } from './connect/storageAddress.js';
import { decidingRemoteOf } from './decidingStorage.js';
import { prepareRemote } from './newRemote.js';
import { currentRemotes } from './learnedRemotes.js';
import { putRemote } from './remotes.js';

export interface AddressChange {
  readonly name: string;
  readonly url: string;
  readonly oldUrl: string;
  /** True if this copy's ledger still lets the storage at the old address decide. */
  readonly oldUrlDecides: boolean;
}

/** The address in a form that works from any folder and shell. Throws `usage`. */
export function completeAddress(
  { cwd, env }: Context,
  { replica }: Repository,
  typed: string,
): string {
  const url = withConfiguredS3Endpoint(
    normaliseAddress(appendWorkspaceId(typed, replica.ws), cwd),
    env,
  );
  checkNotWildcardAddress(url);
  return url;
}

/** Throws `not_found` or `usage`. */
export async function changeAddress(
  context: Context,
  repository: Repository,
  name: string,
  typed: string,
): Promise<AddressChange> {
  const { replica } = repository;
  // Otherwise the next sync could add the old address again, from the ledger.
  const remotes = await currentRemotes(replica);
  const deciding = decidingRemoteOf(repository);
  const old = [...remotes, deciding].find((one) => one?.name === name);
  if (old == null) {
    throw new WnError('not_found', `no remote is named ${name}`, {
      safe: 'nothing was changed',
      hint: say`see ${wn('remote list')}, or add it: ${unfinished('remote add')}`,
    });
  }
  const url = completeAddress(context, repository, typed);
  prepareRemote(repository, url);
  await keepAnchorSecret(context, typed, url);
  const servePath = parseAddressOfKind('ssh', url, context.cwd) && old.servePath;
  await putRemote(replica, {
    name,
    url,
    ...(old.learned && { learned: true }),
    ...(servePath && { servePath }),
  });
  await forgetDisk(replica.ports.storage, name);
  const oldUrlDecides = deciding?.name === name && decidingRemoteOf(repository)?.url !== url;
  return { name, url, oldUrl: old.url, oldUrlDecides };
}
