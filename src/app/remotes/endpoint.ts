/**
 * The table of the kinds of remotes. `endpointOf` parses an address and returns its kind's record,
 * which says what the remote can do and how to reach it. Other code asks the record and never tests
 * the kind. So a new kind needs its syntax in `connect/address.ts`, and one more entry in `KINDS`.
 */
import { assert, orNull, rethrowIfBug, WnError } from '../../core/errors.js';
import { commandName, unfinished } from '../../core/hints/commandName.js';
import type { DeviceId, WorkspaceId } from '../../core/model/ids.js';
import { say } from '../../core/phrase.js';
import type { Connection } from '../../node/net/connection.js';
import type { DialOptions } from '../../node/net/tcp.js';
import type { StorageAddress } from '../../node/storage/openFileStorage.js';
import type { Config, Remote } from '../../repo/config/api.js';
import type { SyncReport } from '../../sync/driver.js';
import type { SyncMode } from '../../sync/session/frames.js';
import type { Context } from '../workspace/context.js';
import { logDebug } from '../workspace/debugLog.js';
import { deviceKey, type Repository } from '../workspace/repository.js';
import {
  parseAddress,
  type Address,
  type RelayAddress,
  type SshAddress,
} from './connect/address.js';
import { dialSsh } from './connect/dialSsh.js';
import type { ExchangeContext } from './exchangeContext.js';
import { exchangeOverFolder } from './overFolder.js';
import { exchangeOverStream } from './overStream.js';
import { openRemoteOrSuccessor } from './successor.js';
import type { Replica } from '../../repo/replica.js';
import { linkPoolOf, type LinkSessionOptions } from './connect/linkPool.js';
import { dialThroughDht } from './connect/dialDht.js';
import { dialThroughRelay } from './connect/dialRelay.js';
import { dialUpLink } from './connect/upLinks.js';
import { exchangeOverStorage } from './overStorage.js';
import { LanDiscovery } from './connect/lanMembers.js';

/** A remote with its address parsed. */
export interface Endpoint {
  readonly remote: Remote;
  readonly address: Address;
  /** The kind of remote in words, such as "a folder". Messages put it after "NAME is". */
  readonly description: string;
  /** True if wn can stay connected by `open` and hear of changes. Other remotes must be polled. */
  readonly canFollow: boolean;
  /** True if it can take requests for the consensus group, in its `folder` or else by `open`. */
  readonly canDecide: boolean;
  /**
   * False if it checks its own credentials, not our capabilities: its refusal means a bad login.
   */
  readonly checksRights: boolean;
  /** True if only a copy with the workspace's history can find it. A new copy can't start there. */
  readonly needsHistory: boolean;
  /**
   * The device whose key the peer must prove to have when `open` connects. Null if any device may
   * answer.
   */
  readonly device: DeviceId | null;
  /** True if the address names the device and its host, so that dialling needs no search. */
  readonly isDirect: boolean;
  /** True if reaching it never asks the user, runs no other program, and begins with no search. */
  readonly isQuiet: boolean;
  /** Null unless the address names a workspace. */
  readonly workspace: WorkspaceId | null;
  /** Set for a copy on this machine, which this process opens itself. */
  readonly folder: string | null;
  /** Set for a host on which `ssh` starts `wn`. */
  readonly ssh: SshAddress | null;
  /** Set for a place that only keeps files. */
  readonly storage: StorageAddress | null;
  /** Set if it is looked for in the local network. `device` is null for any member. */
  readonly lan: { readonly device: DeviceId | null } | null;
  /** Set if a relay keeps mail for the device while it is offline. */
  readonly mailbox: RelayAddress | null;
  /**
   * Connects to the `wn` there. `config` is null if there is no repository here yet. Throws
   * `unreachable`, but most failures appear later, in `Connection.fault`.
   */
  open(context: Context, config: Config | null, options?: DialOptions): Promise<Connection>;
  /** Like `open`, but shares one connection among all sessions of the replica with this remote. */
  openSession(context: Context, replica: Replica, options: LinkSessionOptions): Promise<Connection>;
  /** Runs one session. Throws errors that prevent it from starting. */
  exchange(exchange: ExchangeContext, mode: SyncMode): Promise<SyncReport>;
}

/** The properties that one kind of remote defines. `DEFAULTS` supplies the rest. */
type KindRecord = Pick<Endpoint, 'description' | 'exchange'> &
  Partial<Omit<Endpoint, 'remote' | 'address'>>;

type AddressOfKind = { [Each in Address as Each['kind']]: Each };

function refuseCall(): Promise<never> {
  return Promise.reject(new WnError('unreachable', 'no wn answers calls at such an address'));
}

const DEFAULTS = {
  canFollow: false,
  canDecide: false,
  checksRights: true,
  needsHistory: false,
  device: null,
  isDirect: false,
  isQuiet: false,
  workspace: null,
  folder: null,
  ssh: null,
  storage: null,
  lan: null,
  mailbox: null,
  open: refuseCall,
  openSession: refuseCall,
} satisfies Partial<Endpoint>;

const KINDS: {
  readonly [Kind in keyof AddressOfKind]: (
    address: AddressOfKind[Kind],
    remote: Remote,
  ) => KindRecord;
} = {
  path: ({ folder }, remote) => ({
    description: 'a folder',
    isQuiet: true,
    canDecide: true,
    folder,
    exchange: (exchange, mode) => exchangeOverFolder(exchange, remote, folder, mode),
  }),

  ssh: (address, remote) =>
    streamRecord(remote, {
      description: 'a host that ssh reaches',
      ssh: address,
      open: (context, config, options) => dialSsh(context, config, remote, address, options),
    }),

  wn: (address, remote) =>
    streamRecord(remote, {
      description: 'a device that listens for calls',
      isDirect: true,
      isQuiet: true,
      device: address.device,
      workspace: address.workspace,
      open: async (context, _config, options) =>
        context.network.dial(address, (await deviceKey(context)).seed, options),
    }),

  dht: (address, remote) =>
    streamRecord(remote, {
      description: 'a device that is found in the DHT',
      device: address.device,
      workspace: address.workspace,
      open: async (context, _config, options) => dialThroughDht(context, address, options),
    }),

  relay: (address, remote) =>
    streamRecord(remote, {
      description: 'a device behind a relay',
      isQuiet: true,
      device: address.device,
      workspace: address.workspace,
      mailbox: address,
      open: async (context, config, options) => dialThroughRelay(context, config, address, options),
    }),

  up: (address, remote) =>
    streamRecord(remote, {
      description: `a device to which ${commandName('up')} is linked`,
      isQuiet: true,
      open: async (context, _config, options) => dialUpLink(context, address, options),
    }),

  mdns: ({ device }, remote) => ({
    description: 'found in the local network each time',
    needsHistory: true,
    lan: { device },
    openSession: (context, replica) =>
      device === null ? refuseCall() : new LanDiscovery(context, replica).connect(device),
    exchange(exchange, mode) {
      assert(device !== null, `remote ${remote.name} means all members nearby, not one device`);
      return exchangeOverStream(exchange, remote, mode, () => exchange.lan.connect(device));
    },
  }),

  storage: ({ storage }, remote) => ({
    description: 'a storage',
    isQuiet: storage.kind === 'folder',
    checksRights: false,
    storage,
    exchange: async (exchange, mode) => exchangeOverStorage(exchange, remote, storage, mode),
  }),
};

type StreamKind = Pick<Endpoint, 'description' | 'open'> &
  Partial<Pick<Endpoint, 'device' | 'isDirect' | 'isQuiet' | 'workspace' | 'ssh' | 'mailbox'>>;

/** The record of a kind whose `open` leads to a `wn` on another machine. */
function streamRecord(remote: Remote, kind: StreamKind): KindRecord {
  const open: Endpoint['open'] = async (context, config, options) => {
    if (kind.isQuiet !== true) context.warm?.beforeLogin();
    logDebug(context, 'connection', () => `dialing ${remote.url}`);
    const opened = await kind.open(context, config, options).catch(rethrowIfBug);
    if (!(opened instanceof WnError)) return opened;
    logDebug(context, 'connection', () => `${remote.url} failed: ${opened.message}`);
    throw opened;
  };
  const openSession: Endpoint['openSession'] = (context, replica, options) => {
    const dial = (limits: DialOptions): Promise<Connection> =>
      openRemoteOrSuccessor(context, replica, { remote, open }, limits);
    const target = { url: remote.url, device: kind.device ?? null, dial };
    return linkPoolOf(replica).open(context, target, options);
  };
  return {
    ...kind,
    canFollow: true,
    canDecide: true,
    open,
    openSession,
    exchange(exchange, mode) {
      const { context, here, dialOptions, failover } = exchange;
      if ((kind.workspace ?? here.replica.ws) !== here.replica.ws) throw otherWorkspace(remote);
      const isSilent =
        exchange.wasSilent.get(remote.name) ?? linkPoolOf(here.replica).isSilent(remote.url);
      const wasSilent = (): boolean => isSilent;
      const connect = (): Promise<Connection> =>
        failover.dial(remote, { ...dialOptions, wasSilent }, (options) =>
          // Sessions share an SSH login without a link, which an earlier version would refuse.
          openSession(context, here.replica, { ...options, isSingle: kind.ssh != null }),
        );
      return exchangeOverStream(exchange, remote, mode, connect);
    },
  };
}

function otherWorkspace({ name }: Remote): WnError {
  return new WnError('unreachable', `the address of ${name} is of another workspace`, {
    safe: 'nothing was exchanged',
    hint: say`change the address with: ${unfinished('remote add')}`,
  });
}

function recordOf<Kind extends keyof AddressOfKind>(
  kind: Kind,
  address: AddressOfKind[Kind],
  remote: Remote,
): KindRecord {
  return KINDS[kind](address, remote);
}

/** Takes a remote or a bare address. Resolves relative folders against `cwd`. Throws `usage`. */
export function endpointOf(target: Remote | string, cwd: string): Endpoint {
  const remote = typeof target === 'string' ? { name: target, url: target } : target;
  const address = parseAddress(remote.url, cwd);
  return { ...DEFAULTS, ...recordOf(address.kind, address, remote), remote, address };
}

/** Like `endpointOf`, but null for an invalid address. */
export function endpointOrNull(target: Remote | string, cwd: string): Endpoint | null {
  return orNull(() => endpointOf(target, cwd));
}

/** True for a host that runs `wn`, Git or SFTP behind an SSH login. */
export function isBySsh({ ssh, storage }: Endpoint): boolean {
  return ssh !== null || (storage !== null && 'host' in storage);
}

/** The remotes that only keep files. Leaves out invalid addresses. */
export function storageRemotesOf({ replica, location }: Repository): readonly Remote[] {
  return replica.config.remotes.filter((remote) => endpointOrNull(remote, location.root)?.storage);
}
