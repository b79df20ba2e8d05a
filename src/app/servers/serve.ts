/**
 * `wn serve`: one session over standard input and output, or all callers on a port, in the local
 * network or through a relay.
 */
import { join } from 'node:path';
import { toHex } from '../../core/bytes.js';
import { tryOr, WnError } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { SERVE_DRAIN_MS } from '../../core/limits.js';
import { say } from '../../core/phrase.js';
import { splitWords } from '../../core/text/shellWords.js';
import { userHomeFolder } from '../../node/home.js';
import type { CallerHandlers } from '../../node/net/acceptedCallers.js';
import { FramedChannel } from '../../node/net/framing.js';
import { OTHER_FOLDER_TEXT } from '../../node/ssh/remoteCommand.js';
import { userAccount } from '../../node/userAccount.js';
import { readConfig } from '../../repo/config/api.js';
import { lanKeyOf } from '../../sync/lan/announcement.js';
import {
  showWnAddress,
  showLanAddress,
  parseRelayLocation,
  showRelayAddress,
} from '../remotes/connect/address.js';
import { isLoopbackHost, listenInLan } from '../remotes/connect/lanListener.js';
import { RelayListener } from '../remotes/connect/relayListener.js';
import type { Context } from '../workspace/context.js';
import {
  findRepository,
  repositoryLocationAt,
  type RepositoryLocation,
} from '../workspace/location.js';
import { deviceKey, createDiskPorts, withRepositoryAt } from '../workspace/repository.js';
import { WorkingCopyHost } from './copyHost.js';
import { parseListenAddress, untilStopped } from './listen.js';
import { realPathOrNull, resolveTyped } from '../../node/disk/nativePaths.js';

/** Throws the error that ended the session. */
export async function serveStdio(context: Context, folder: string | undefined): Promise<void> {
  const host = createCopyHost(context, folder);
  checkRequestedFolder(context, folder ?? host.location.root);
  const duplex = { readable: process.stdin, writable: process.stdout };
  const error = await host.answer(new FramedChannel(duplex, { peer: null }), 'standard input');
  process.stdin.destroy();
  if (error !== null) throw error;
}

/**
 * With a forced command, sshd runs `wn serve --stdio` for one folder, whatever the caller has asked for.
 * The caller's own command is in `SSH_ORIGINAL_COMMAND` (sshd(8)).
 * Throws `denied` if the caller has asked for another folder than `served`.
 */
function checkRequestedFolder({ env, cwd }: Pick<Context, 'env' | 'cwd'>, served: string): void {
  const words = tryOr([], () => splitWords(env['SSH_ORIGINAL_COMMAND'] ?? ''));
  const [command, flag, asked] = words.slice(-3);
  if (command !== 'serve' || flag !== '--stdio' || asked === undefined) return;
  const [, user, rest = ''] = /^~([\w-]*)(\/.*|$)/s.exec(asked) ?? [];
  const home = tryOr(cwd, () => userHomeFolder(env));
  const real = realPathOrNull(resolveTyped(cwd, served));
  const isServed = (from: string, path: string): boolean =>
    realPathOrNull(resolveTyped(from, path)) === real;
  if (user === undefined) {
    // The forced command may have left the home folder.
    if (isServed(cwd, asked) || isServed(home, asked)) return;
  } else if (user === '' || user === userAccount()?.username) {
    if (isServed(home, `.${rest}`)) return;
  } else if (join(resolveTyped(cwd, served), '/').endsWith(join(rest, '/'))) {
    // Node.js can't look up another user's home folder, so only the rest is compared.
    return;
  }
  throw new WnError('denied', `${OTHER_FOLDER_TEXT} ${served}, not ${asked}`);
}

/** Answers callers until it is interrupted. `ready` receives the address for them. */
export async function serveOnPort(
  context: Context,
  folder: string | undefined,
  listen: string,
  ready: (address: string) => Promise<void>,
): Promise<void> {
  const host = createCopyHost(context, folder);
  const { seed, device, workspace } = await identityOf(context, host);
  const place = parseListenAddress(listen);
  const listener = await context.network.listen({ place, seed, ...handlersOf(host) });
  await ready(showWnAddress({ kind: 'wn', ...listener.place, device, workspace }));
  await untilStopped(context);
  await listener.close(SERVE_DRAIN_MS);
}

/**
 * `wn serve --lan`: answers members in the local network, and announces itself there. `ready`
 * receives the address for members. Throws `usage`, or `unreachable` without a network.
 */
export async function serveLan(
  context: Context,
  folder: string | undefined,
  listen: string,
  ready: (address: string) => Promise<void>,
): Promise<void> {
  const place = parseListenAddress(listen);
  if (isLoopbackHost(place.host)) {
    throw new WnError('usage', `the local network can’t reach ${place.host}`, {
      safe: 'nothing is served',
      hint: 'give --listen an address of a network, or :PORT',
    });
  }
  const host = createCopyHost(context, folder);
  const key = await readLanKey(context, host.location);
  const { seed, device } = await identityOf(context, host);
  const listener = await listenInLan(context, { key, device, place, seed, ...handlersOf(host) });
  try {
    await listener.announce();
    await ready(showLanAddress(device));
    await untilStopped(context);
  } finally {
    await listener.close();
  }
}

async function readLanKey(context: Context, location: RepositoryLocation): Promise<Uint8Array> {
  const key = await withRepositoryAt(context, location, async ({ replica }) => lanKeyOf(replica));
  if (key !== null) return key;
  throw new WnError('unreachable', 'this copy has no history yet', {
    hint: say`members recognise each other by shared history; first fetch it: ${wn('pull')}`,
  });
}

/**
 * `wn serve --relay`: answers callers through a relay, and collects the mail that waits there.
 * Throws `unreachable` if the first connection to the relay fails. Retries later ones.
 */
export async function serveRelayed(
  context: Context,
  folder: string | undefined,
  address: string,
  ready: (address: string) => Promise<void>,
): Promise<void> {
  const relay = parseRelayLocation(address);
  const host = createCopyHost(context, folder);
  const { seed, device, workspace } = await identityOf(context, host);
  const listener = new RelayListener(context, {
    ...{ relay, device, workspace, seed },
    backOff: { firstMs: 500, maxMs: 60_000 },
    async answer(channel) {
      const error = await host.answer(channel, 'the relay');
      if (error !== null) throw error;
    },
    onError: host.onError,
    collectMail: () => host.collectMail(relay),
    onLost: ({ message }, retryMs) =>
      void context.stderr.write(`${message}; trying again in ${retryMs} ms\n`).catch(host.onError),
  });
  await listener.register();
  await host.collectMail(relay);
  await ready(showRelayAddress({ kind: 'relay', ...relay, device, workspace }));
  listener.start();
  await untilStopped(context);
  await listener.close();
}

/**
 * Hosts the copy in `folder`, by default the one around the current folder. Throws `no_repository`.
 */
function createCopyHost(context: Context, folder: string | undefined): WorkingCopyHost {
  if (folder === undefined)
    return new WorkingCopyHost(context, findRepository(context.cwd, context.env));
  const location = repositoryLocationAt(resolveTyped(context.cwd, folder));
  if (location !== null) return new WorkingCopyHost(context, location);
  // Clients, also older ones, look for these words in what ssh prints. Newer ones show “no workspace”.
  throw new WnError('no_repository', `no wn repository at ${folder}`, {
    hint: say`correct the path in the address: ${wn('remote add', ['NAME', 'ADDRESS'])}`,
  });
}

/** Serves all callers, and reports refused ones with the reason. */
function handlersOf(host: WorkingCopyHost): CallerHandlers {
  const refused = (from: string, why: string): void => host.onError(`refused ${from}: ${why}`);
  return {
    async serve(channel, from) {
      const error = await host.answer(channel, from);
      if (error !== null) refused(from, error.message);
    },
    failed: host.onError,
    refused,
  };
}

async function identityOf(context: Context, { location }: WorkingCopyHost) {
  const { workspace } = await readConfig(createDiskPorts(context, location).storage);
  const { seed, publicKey } = await deviceKey(context);
  return { seed, device: toHex(publicKey), workspace };
}
