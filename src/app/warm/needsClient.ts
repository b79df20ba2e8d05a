/**
 * Says in advance why a command must run in the caller's own process. Later, it could have committed
 * already, and a second run would report that differently. Each function returns null for no reason.
 */
import { orNull } from '../../core/errors.js';
import { passphraseCommandOf } from '../../node/deviceSettings.js';
import { isDeviceKeyProtected } from '../../node/home.js';
import { hasOpenLogin } from '../../node/ssh/sshLogin.js';
import { readConfigIfValid, settingOf, type Config } from '../../repo/config/api.js';
import { sshCommand } from '../remotes/connect/sshCall.js';
import { endpointOrNull, isBySsh, type Endpoint } from '../remotes/endpoint.js';
import type { Context } from '../workspace/context.js';
import { repositoryLocationAt } from '../workspace/location.js';
import { createDiskPorts, deviceKeyFolder, type Repository } from '../workspace/repository.js';
import type { KeptLinks } from './keptLinks.js';

function hasHooks(config: Config): boolean {
  const names = ['hooks.check', 'hooks.arrived', 'publish.link'] as const;
  return names.some((name) => settingOf(config, name) !== '');
}

/** This process would run the hooks of a copy on this machine, too. */
function hasHooksInFolder(context: Context, { folder }: Endpoint): boolean {
  const location = folder === null ? null : repositoryLocationAt(folder);
  const config =
    location && orNull(() => readConfigIfValid(createDiskPorts(context, location).storage));
  return config !== null && hasHooks(config);
}

/** For a command that may commit or write files. */
export function whyWritingNeedsClient(context: Context, repository: Repository): string | null {
  const { replica, location } = repository;
  if (hasHooks(replica.config)) return 'a hook may run';
  const mayUnlock = !context.canAsk && passphraseCommandOf(context.env) !== '';
  const isLocked = !mayUnlock && isDeviceKeyProtected(deviceKeyFolder(context, location));
  return isLocked ? 'the key has a passphrase' : null;
}

function endpointsOf({ replica, location }: Repository, names: readonly string[] | null) {
  const chosen = replica.config.remotes.filter(({ name }) => names?.includes(name) !== false);
  return chosen.flatMap((remote) => endpointOrNull(remote, location.root) ?? []);
}

function mayAsk({ canAsk }: Context, endpoint: Endpoint): boolean {
  return canAsk && (isBySsh(endpoint) || endpoint.storage?.kind === 'git-https');
}

function whyRemotesNeedClient(
  context: Context,
  { replica }: Repository,
  endpoints: readonly Endpoint[],
): string | null {
  if (endpoints.some((each) => hasHooksInFolder(context, each))) return 'a hook may run';
  // A search leaves sockets and announcements behind, which end with the process.
  const searches =
    settingOf(replica.config, 'discovery.lan') || endpoints.some(({ isSearched }) => isSearched);
  return searches ? 'it searches for devices' : null;
}

const loginText = ({ remote }: Endpoint): string => `the login at ${remote.name} may ask`;

/** `names` are those of the remotes, or null for all. */
export async function whyExchangeNeedsClient(
  context: Context,
  repository: Repository,
  names: readonly string[] | null,
  links: KeptLinks,
): Promise<string | null> {
  const endpoints = endpointsOf(repository, names);
  // The answers arrive while the command commits.
  for (const { remote } of endpoints) void links.isAlive(remote.url);
  for (const endpoint of endpoints.filter((each) => mayAsk(context, each))) {
    const { ssh, remote } = endpoint;
    const isOpen =
      (await links.isAlive(remote.url)) ||
      (ssh !== null && (await hasOpenLogin(sshCommand(context, repository.replica.config), ssh)));
    if (!isOpen) return loginText(endpoint);
  }
  return whyRemotesNeedClient(context, repository, endpoints);
}

export function whyRequestsNeedClient(
  context: Context,
  repository: Repository,
  links: KeptLinks,
): string | null {
  const endpoints = endpointsOf(repository, null);
  const asking = endpoints.find(
    (each) => mayAsk(context, each) && !links.hasAnswered(each.remote.url),
  );
  return asking === undefined
    ? whyRemotesNeedClient(context, repository, endpoints)
    : loginText(asking);
}
