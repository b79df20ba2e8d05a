/** Turns the addresses of a ticket into the sources from which a copy fetches. */
import type { Ticket } from '../../caps/ticket.js';
import { orNull, rethrowIfBug, WnError } from '../../core/errors.js';
import type { Config, Remote } from '../../repo/config/api.js';
import { omitsFolders } from '../../repo/omittedFolders.js';
import { isWnUrl, normaliseAddress, parseAddressOfKind } from '../remotes/connect/address.js';
import { checkServeCommand } from '../remotes/connect/dialSsh.js';
import { endpointOf } from '../remotes/endpoint.js';
import { withLearnedRemotes } from '../remotes/learnedRemotes.js';
import type { Context } from '../workspace/context.js';
import type { CopySource } from './firstPull.js';
import { findWorkspaceInStorage } from './stored.js';

export interface AddressOptions {
  readonly serveCommand: string | undefined;
  /** The address to fetch from, instead of the ticket's. */
  readonly via?: string | undefined;
}

export function originRemote(
  context: Context,
  address: string,
  serveCommand: string | undefined,
): Remote {
  const url = normaliseAddress(address, context.cwd);
  return {
    name: 'origin',
    url,
    ...checkServeCommand(serveCommand, url),
    ...(isWnUrl(url) && { learned: true }),
  };
}

/** The remotes of a new copy, best first. Empty if the ticket has no address. */
export function remotesOfTicket(
  context: Context,
  ticket: Ticket,
  { via, serveCommand }: AddressOptions,
): readonly Remote[] {
  const [address, ...others] = via === undefined ? ticket.addresses : [via];
  if (address === undefined) return [];
  const first = originRemote(context, address, serveCommand);
  const origin: Remote = via === undefined ? { ...first, learned: true } : first;
  // A newer wn may know more kinds of addresses.
  const urls = others.flatMap((url) => orNull(() => normaliseAddress(url, context.cwd)) ?? []);
  return withLearnedRemotes([origin], urls).map((remote) => {
    const isSsh = parseAddressOfKind('ssh', remote.url, context.cwd) !== null;
    return { ...remote, ...(isSsh && checkServeCommand(serveCommand, remote.url)) };
  });
}

/** Gets the keys to a storage now, even if another source fills the copy: only the ticket opens them. */
export async function sourceOfTicket(
  context: Context,
  remote: Remote,
  { seed, ws }: Ticket,
  settings: Config['settings'],
): Promise<CopySource> {
  const { storage } = endpointOf(remote, context.cwd);
  if (storage === null) return { remote };
  const found = await findWorkspaceInStorage(
    context,
    storage,
    seed,
    ws,
    omitsFolders({ settings }),
  ).catch(rethrowIfBug);
  return found instanceof WnError ? { remote, error: found } : { remote, ...found };
}
