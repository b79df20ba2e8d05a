/**
 * `wn anchor`, as a process: its ports, its reload on SIGHUP, and its graceful shutdown.
 * `anchorHost.ts` serves the callers.
 */
import { toHex } from '../../core/bytes.js';
import { nullOn, WnError } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { showDevice, type DeviceId } from '../../core/model/ids.js';
import { say } from '../../core/phrase.js';
import { every } from '../../core/retry.js';
import type { DhtAccess } from '../../node/dht/access.js';
import type { DhtListenOptions } from '../../node/dht/dht.js';
import type { CallerHandlers } from '../../node/net/acceptedCallers.js';
import { createAnchorMetrics, type AnchorMetrics } from '../../node/net/metrics.js';
import type { StatusResponse } from '../../node/net/statusServer.js';
import type { HostPort } from '../../node/net/tcp.js';
import {
  isWildcardAddress,
  ANCHOR_ADDRESS_HINT,
  showHostPort,
} from '../remotes/connect/address.js';
import { allowedDht } from '../remotes/connect/discovery.js';
import type { Context } from '../workspace/context.js';
import { readAnchorConfig, type AnchorConfig } from './anchorConfig.js';
import { AnchorFolder } from './anchorFolder.js';
import { AnchorHost } from './anchorHost.js';
import type { StoreFault } from './diskWatch.js';
import type { AnchorJobService } from './jobService.js';
import { parseListenAddress, untilStopped } from './listen.js';
import { describeError } from './log.js';
import { BackgroundTask } from '../../core/backgroundTask.js';
import { resolveTyped } from '../../node/disk/nativePaths.js';

/** When the anchor stops, running exchanges get this long to finish. */
const ANCHOR_DRAIN_MS = 9_000;

export interface AnchorOptions {
  /** False if the log goes to the screen on which `onReady` says the same. */
  readonly logsReady?: boolean;
  readonly root: string;
  readonly listen: string;
  /** The `HOST:PORT` at which others reach the anchor. Overrides that of `anchor.json`. */
  readonly address?: string | undefined;
  /**
   * `HOST:PORT` for health checks and metrics. If null, uses the port after `listen` on 127.0.0.1.
   */
  readonly http: string | null;
  /** True if the anchor also listens in the DHT. */
  readonly dht?: boolean;
  readonly jobs: AnchorJobService;
  /** The command passes this in, because `src/app` doesn't import the board. */
  readonly startBoard?: (context: Context, anchor: BoardHost) => Promise<RunningBoard>;
}

/** What a board uses of its anchor. */
export type BoardHost = Pick<AnchorHost, 'workspaces' | 'voters' | 'onRemoval'>;

export interface RunningBoard {
  /** Its address for users. */
  readonly address: string;
  /** Called on SIGHUP. If it throws, the old certificate stays in use. */
  reload(): void;
  /** Called before the workspaces close. */
  close(): Promise<void>;
}

/** The output once the anchor accepts connections. */
export interface AnchorReadyResult {
  readonly ready: true;
  /** The anchor's address, with a secret until it has an owner. Add `/WORKSPACE` for a workspace. */
  readonly address: string;
  /** Its address without a host, if it listens in the DHT. */
  readonly dht?: string;
  readonly http: string;
  readonly board?: string;
}

type PrintedAddresses = Pick<AnchorReadyResult, 'address' | 'dht'>;

/** The interval at which an idle anchor gives back the memory that it needed while it was busy. */
const TRIM_MS = 10_000;
const DISK_CHECK_MS = 10_000;

type AnchorState =
  | 'starting'
  | 'ready'
  | 'draining'
  | 'the disk is full'
  | 'the disk hangs'
  | StoreFault
  | 'data is damaged'
  | 'decisions have forked';

/** Runs until it is interrupted. Throws `usage`. */
export async function runAnchor(
  context: Context,
  options: AnchorOptions,
  onReady: (ready: AnchorReadyResult) => Promise<void>,
): Promise<void> {
  const access = options.dht === true ? requireDht(context) : null;
  const folder = new AnchorFolder(resolveTyped(context.cwd, options.root));
  const key = await folder.loadKey(context);
  const device = toHex(key.publicKey);
  const config = readAnchorConfig(folder.root, context.clock);
  const unlock = await folder.lock();
  const asAnchor = { ...context, env: { ...context.env, WN_HOME: folder.home } };
  const metrics = await metricsOf(() => host, options);
  const host: AnchorHost = new AnchorHost(asAnchor, folder, key, config, metrics, options.jobs);
  const { log, callers, voters, peers, workspaces } = host;
  await host.finishRemovals().catch(host.onError);
  host.space.updateSpareFile();

  let state: AnchorState = 'starting';
  const listenAt = parseListenAddress(options.listen);
  const listening = { seed: key.seed, ...callerHandlers(host) };
  const listener = await context.network.listen({ place: listenAt, ...listening });
  const inDht = access && (await listenInDht(context, access, listening, host));
  const statusServer = await context.network.serveStatus(
    options.http === null ? nextLocalPort(listenAt) : parseListenAddress(options.http),
    statusRoutes(() => troubleOf(host) ?? state, metrics),
  );
  const publishAddress = async (settings: AnchorConfig): Promise<PrintedAddresses> => {
    const configured = options.address ?? settings.address;
    const secret = await secretOf(context, folder, settings);
    const address = showAnchorAddress(device, secret, configured ?? showHostPort(listener.place));
    const dht = showAnchorAddress(device, secret, null);
    // `wn anchor allow` prints this one, so it has to be an address that others can reach.
    const published = inDht !== null && configured === null ? dht : address;
    // An anchor must start on a full disk, or nobody could purge there.
    await folder.writeAddress(published).catch(nullOn('disk_full'));
    return { address, ...(inDht && { dht }) };
  };
  const printed = await publishAddress(config);
  const { address } = printed;
  const http = `http://${showHostPort(statusServer.place)}`;
  const board = await options.startBoard?.(asAnchor, host);

  const reloadConfig = async (): Promise<void> => {
    const changed = readAnchorConfig(folder.root, context.clock);
    const { address } = await publishAddress(changed);
    host.reconfigure(changed);
    log.info('reloaded', { address, refused: changed.refuse.size, ...changed.bounds });
  };
  // An invalid certificate or configuration leaves the old one in use, and doesn't prevent the
  // other of the two from reloading.
  const reload = (): void => {
    const keepOld = (error: unknown): void =>
      log.error('not_reloaded', { why: describeError(error) });
    try {
      board?.reload();
    } catch (error) {
      keepOld(error);
    }
    reloadConfig().catch(keepOld);
  };
  process.on('SIGHUP', reload);

  state = 'ready';
  const next = isWildcardAddress(address) && inDht === null ? ANCHOR_ADDRESS_HINT : undefined;
  if (options.logsReady !== false)
    log.info('ready', { address, http, board: board?.address, root: folder.root, next });
  await onReady({
    ready: true,
    ...printed,
    http,
    ...(board && { board: board.address }),
  });
  await voters.begin();
  peers.lookAtAll();
  await maintainUntilStopped(context, host);

  process.off('SIGHUP', reload);
  state = 'draining';
  log.info('draining', { connections: callers.size });
  // Disconnects followers and idle links, which never hang up. Running exchanges may finish.
  callers.disconnect(({ isFollowing, isLink = false }) => isFollowing || isLink);
  await Promise.all([listener.close(ANCHOR_DRAIN_MS), inDht?.close(), voters.stop(), peers.stop()]);
  await board?.close();
  callers.disconnect(() => true);
  await workspaces.pool.closeAll();
  log.info('stopped');
  await statusServer.close();
  unlock();
}

/** The host needs its metrics first, so they get it later. */
function metricsOf(host: () => AnchorHost, { jobs }: AnchorOptions): Promise<AnchorMetrics> {
  return createAnchorMetrics({
    connections: () => host().callers.size,
    following: () => host().callers.followers,
    workspaces: () => host().workspaces.pool.size,
    groups: () => host().voters.gauges(),
    replication: () => host().peers.gauges(),
    damage: () => host().damage.gauges(),
    jobs: () => host().voters.jobGauges(jobs),
    findings: () => host().findings.gauges(),
    space: () => host().space.gauges(),
  });
}

function troubleOf({ disk, stalls, damage, voters }: AnchorHost): AnchorState | null {
  if (stalls.isHung) return 'the disk hangs';
  if (disk.check()) return 'the disk is full';
  const { fault } = disk;
  if (fault !== null) return fault;
  if (voters.hasSeenFork) return 'decisions have forked';
  return damage.isDamaged ? 'data is damaged' : null;
}

async function maintainUntilStopped(context: Context, host: AnchorHost): Promise<void> {
  const { disk, space, damage } = host;
  const { clock, trimIdleMemory } = context;
  const stopTrimming = trimIdleMemory && every(clock, TRIM_MS, () => void trimIdleMemory());
  const removing = new BackgroundTask(clock, () => host.finishRemovals(), host.onError);
  const stopChecking = every(clock, DISK_CHECK_MS, () => {
    space.updateSpareFile();
    disk.check();
    removing.schedule();
  });
  damage.start();
  await untilStopped(context);
  await damage.stop();
  stopChecking();
  await removing.stop();
  stopTrimming?.();
}

function callerHandlers(host: AnchorHost): CallerHandlers {
  return {
    serve: (channel, from) => host.answer(channel, from),
    failed: host.onError,
    refused: (from, why) => host.logRefusal('connection', { from, why }),
    bounds: () => host.config.bounds,
  };
}

/** Throws `usage` unless the user has allowed a DHT. */
function requireDht(context: Context): DhtAccess {
  const access = allowedDht(context);
  if (access !== null) return access;
  throw new WnError('usage', '--dht needs your yes to the public DHT, or a private DHT', {
    safe: 'nothing is served',
    hint: say`set WN_DHT=HOST:PORT, or run: ${wn('config', ['discovery.internet', 'true'])}`,
  });
}

/** Listens once for all workspaces, because a member may bring one that isn't hosted yet. */
async function listenInDht(
  context: Context,
  access: DhtAccess,
  listening: Omit<DhtListenOptions, 'workspace'>,
  { log }: AnchorHost,
): Promise<{ close(): Promise<void> }> {
  const dht = await context.network.dht(access);
  const listener = await dht.listen({ ...listening, workspace: null });
  const problem = listener.problem();
  if (problem !== null) log.warn('not_in_dht', { why: problem.message });
  return { close: () => listener.close(ANCHOR_DRAIN_MS).finally(() => dht.release()) };
}

/** Null if the anchor has an owner. Also null on a full disk, where nobody could become the owner. */
async function secretOf(
  { rng }: Context,
  folder: AnchorFolder,
  { owners }: AnchorConfig,
): Promise<string | null> {
  if (owners === null) return folder.loadSecret(rng).catch(nullOn('disk_full'));
  folder.spendSecret();
  return null;
}

/** `wn://DEVICE@host:port`, or `wn://DEVICE` in the DHT. Add `/WORKSPACE` for a workspace. */
function showAnchorAddress(
  device: DeviceId,
  secret: string | null,
  hostAndPort: string | null,
): string {
  const host = hostAndPort === null ? '' : `@${hostAndPort}`;
  return `wn://${showDevice(device).replace('did:key:', '')}${secret ?? ''}${host}`;
}

/** The next port if one was chosen, else any free port. */
function nextLocalPort({ port }: HostPort): HostPort {
  return { host: '127.0.0.1', port: port > 0 && port < 65_535 ? port + 1 : 0 };
}

function statusRoutes(
  state: () => AnchorState,
  metrics: AnchorMetrics,
): Record<string, () => StatusResponse | Promise<StatusResponse>> {
  const text = (status: number, body: string): StatusResponse => ({
    status,
    type: 'text/plain; charset=utf-8',
    body: `${body}\n`,
  });
  return {
    '/healthz': () => text(200, 'ok'),
    '/readyz': () => {
      const now = state();
      return text(now === 'ready' ? 200 : 503, now);
    },
    '/metrics': async () => ({ status: 200, ...(await metrics.text()) }),
  };
}
