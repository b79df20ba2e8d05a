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
import { decidingRemoteOf } from '../remotes/decidingStorage.js';
import { endpointOrNull, type Endpoint } from '../remotes/endpoint.js';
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

/** Lets a command call only remotes that are known to ask nothing. `names` are theirs, or null for all. */
export class RemoteCheck {
  /** The addresses at which a login by SSH is open and has answered. */
  private readonly loggedIn = new Set<string>();

  constructor(
    private readonly context: Context,
    private readonly repository: Repository,
    private readonly links: KeptLinks,
  ) {}

  async findOpenLogins(names: readonly string[] | null): Promise<void> {
    const { context, repository, links } = this;
    const find = async ({ ssh, remote: { url } }: Endpoint): Promise<void> => {
      // Other remotes answer while the command commits.
      const isLinked = links.isAlive(url);
      if (ssh === null) return;
      const command = orNull(() => sshCommand(context, repository.replica.config));
      if ((await isLinked) || (command !== null && (await hasOpenLogin(command, ssh))))
        this.loggedIn.add(url);
    };
    await Promise.all(this.endpointsOf(names).map(find));
  }

  /** A host counts as asking unless `findOpenLogins` has found its login. */
  whyCold(names: readonly string[] | null): string | null {
    const endpoints = this.endpointsOf(names);
    const other = endpoints.find((each) => !each.isQuiet && !this.loggedIn.has(each.remote.url));
    if (other !== undefined) return `${other.remote.name} isn’t known to ask nothing`;
    if (endpoints.some((each) => hasHooksInFolder(this.context, each))) return 'a hook may run';
    // A search leaves sockets and announcements behind, which end with the process.
    const searches = settingOf(this.repository.replica.config, 'discovery.lan');
    return searches ? 'it searches for devices' : null;
  }

  private endpointsOf(names: readonly string[] | null): readonly Endpoint[] {
    const { replica, location } = this.repository;
    const chosen = replica.config.remotes.filter(({ name }) => names?.includes(name) !== false);
    // An exchange with any remote may go on to the storage that decides.
    const remotes = [...chosen, decidingRemoteOf(this.repository)];
    return remotes.flatMap((remote) => (remote && endpointOrNull(remote, location.root)) ?? []);
  }
}
