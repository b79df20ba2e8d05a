/** Makes copies for agents: on this machine, each with its own device and limited rights. */
import { redeemTicket } from '../../caps/ticket.js';
import { toHex } from '../../core/bytes.js';
import { WnError } from '../../core/errors.js';
import { elsewhere, wn } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import type { Config } from '../../repo/config/api.js';
import { endpointOf } from '../remotes/endpoint.js';
import { pushStorageKeysForTicket } from '../remotes/pushForNewDevice.js';
import { createCopyFrom, targetFolder } from './adopt.js';
import { originRemote } from './ticketSources.js';
import type { JoinResult } from './renewal.js';
import type { Context } from '../workspace/context.js';
import { ownDeviceFolder, repositoryLocationAt } from '../workspace/location.js';
import { planDelegation } from '../rights/delegation.js';
import { commitTicketCap, makeUncommittedTicket } from '../rights/tickets.js';
import { contextAsDeviceOf, deviceKeyIn, withRepositoryAt } from '../workspace/repository.js';
import { deviceHomeFolder } from '../../node/home.js';
import { pathInside, resolveTyped } from '../../node/disk/nativePaths.js';

export interface AgentCloneOptions {
  /** The new device's name. */
  readonly as: string;
  readonly dir: string | undefined;
  readonly act: string;
  /** The folder that it may change. Default: all. */
  readonly path: string | undefined;
  /** How long its rights last. 0 means for ever. */
  readonly forMs: number | undefined;
  readonly settings?: Config['settings'];
}

/**
 * Copies a folder of this machine for an agent. The copy has its own device, and only the rights
 * that this device grants it. The grant is committed in the original.
 */
export async function cloneForAgent(
  context: Context,
  address: string,
  { as, dir, act, path, forMs, settings = {} }: AgentCloneOptions,
): Promise<JoinResult> {
  if (as.trim() === '') {
    throw new WnError('usage', 'the new device has no name', {
      safe: 'nothing was changed',
      hint: 'is a variable not set? Give one: --as NAME',
    });
  }
  const origin = originRemote(context, address, undefined);
  const { folder } = endpointOf(origin, context.cwd);
  const from = folder === null ? null : repositoryLocationAt(folder);
  if (from === null) {
    throw new WnError('usage', `${address} is not a workspace in a folder on this machine`, {
      hint: say`for a workspace on another machine, run ${elsewhere(wn('member add', ['NAME']))} there and ${wn('join')} here`,
    });
  }
  const root = targetFolder(context, dir, as);
  // Outside the workspace, the user may name a folder by its path inside.
  const isOutside = pathInside(from.root, resolveTyped(context.cwd, path ?? '.')) === null;
  const there = contextAsDeviceOf({ ...context, cwd: isOutside ? from.root : context.cwd }, from);
  const { ticket, end } = await withRepositoryAt(there, from, async (repository) => {
    const folderPath = path === undefined ? null : repository.path(path);
    const terms = { act, path: folderPath, expiresMs: forMs || null };
    const options = { ...terms, via: [from.root], name: null, isForGuest: true };
    const { end } = planDelegation(repository.replica, terms);
    return { ticket: await makeUncommittedTicket(repository, options), end };
  });
  let warnings: readonly UserText[] = [];
  // A named home keeps the key of a user without a home folder out of the agent's copy.
  const env = { ...context.env, WN_HOME: deviceHomeFolder(context.env) };
  const made = await createCopyFrom(
    { ...context, env },
    root,
    async (location) => {
      const key = await deviceKeyIn(context, ownDeviceFolder(location), as);
      const device = toHex(key.publicKey);
      const caps = redeemTicket(ticket, device, context.clock.wallMs(), context.rng);
      const config = { workspace: ticket.ws, name: ticket.name, device, remotes: [], settings };
      const confirm = (): Promise<void> =>
        withRepositoryAt(there, from, async (repository) => {
          await commitTicketCap(repository, ticket);
          warnings = await pushStorageKeysForTicket(there, repository, []);
        });
      return { config, joining: { deviceName: key.name, caps }, confirm, ticket };
    },
    origin,
  );
  const copy = { ...end, ...made };
  if (warnings.length === 0) return copy;
  const next = say`to allow claims, run ${elsewhere(wn('sync'))} in ${from.root}, then in the new copy`;
  return { ...copy, note: copy.note === undefined ? next : say`${copy.note}; ${next}` };
}
