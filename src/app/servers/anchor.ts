/**
 * `wn anchor`: hosts many workspaces behind one port, with a status server, a log and a graceful
 * shutdown. The transport has already proven a caller's device. The caller's first frame names the
 * workspace and gives its credential.
 */
import { join, resolve } from 'node:path';
import { toHex } from '../../core/bytes.js';
import { signerFromSeed, type Signer } from '../../core/model/crypto.js';
import { WnError } from '../../core/errors.js';
import { showDevice, showId } from '../../core/model/ids.js';
import { ANCHOR_DRAIN_MS } from '../../core/limits.js';
import type { Clock, SecureChannel } from '../../core/ports.js';
import type { DeviceKey } from '../../node/home.js';
import { worldFault } from '../../node/disk/faults.js';
import { tryLock } from '../../node/disk/lock.js';
import { anchorMetrics, type AnchorMetrics } from '../../node/net/metrics.js';
import type { StatusResponse } from '../../node/net/statusServer.js';
import type { HostPort } from '../../node/net/tcp.js';
import { introduce, isUnintroduced } from '../../repo/introduction.js';
import { runSync, type SyncReport } from '../../sync/driver.js';
import { ANY_WORKSPACE, isPurpose } from '../../sync/session/frames.js';
import { admitNobody, readGreeting } from '../../sync/session/readHello.js';
import { KeptCheckpoints, peerCheckpointPath } from '../../sync/checkpointStore.js';
import type { SharedReplica } from '../../sync/shared.js';
import type { Context } from '../workspace/context.js';
import { placeOf, untilStopped } from './serve.js';
import { isEverywhere, NAME_ANCHOR, showPlace } from '../remotes/connect/address.js';
import { LET_IT_HOST, wrongWith } from '../remotes/advice.js';
import { anchorAddress, keepAddress } from './anchorAddress.js';
import { anchorKey } from './allow.js';
import { Callers, type Caller } from './callers.js';
import { readAnchorConfig, type AnchorConfig } from './anchorConfig.js';
import { Hosts, type Hosted } from './hosts.js';
import { Log } from './log.js';
import { Purposes } from './purposes.js';
import { Voters } from './voters.js';

export interface AnchorOptions {
  readonly root: string;
  readonly listen: string;
  /** Null for the port after the listening one, reachable from this machine only. */
  readonly http: string | null;
  /** Serves more of the hosted workspaces, as the board does. */
  readonly beside?: (context: Context, root: string, hosts: Hosts) => Promise<Beside>;
}

export interface Beside {
  /** Its address for users. */
  readonly address: string;
  /** Called on SIGHUP. If it throws, the old settings stay in use. */
  reload(): void;
  /** Called before the workspaces close. */
  close(): Promise<void>;
}

/** The output once the anchor accepts connections. */
export interface AnchorReady {
  readonly ready: true;
  /** The anchor's address. Add `/WORKSPACE` for a workspace. */
  readonly address: string;
  readonly http: string;
  readonly board?: string;
}

/** Runs until it is interrupted. Throws `usage`. */
export async function runAnchor(
  context: Context,
  options: AnchorOptions,
  ready: (said: AnchorReady) => Promise<void>,
): Promise<void> {
  const root = resolve(context.cwd, options.root);
  const key = await anchorKey(root, context);
  const { seed, publicKey } = key;
  const config = readAnchorConfig(root, context.clock);
  const release = await onlyOneIn(root);
  const own = { ...context, env: { ...context.env, WN_HOME: join(root, 'device') } };
  const anchor: Anchor = new Anchor(own, { root, key }, config, await metricsOf(() => anchor));
  const place = placeOf(options.listen);
  const listener = await context.network.listen({
    place,
    seed,
    serve: (channel, from) => anchor.serve(channel, from),
    failed: (error) => anchor.failed(error),
    refused: (from, why) => anchor.refuse('connection', { from, why }),
    bounds: () => anchor.config.bounds,
  });
  const status = await context.network.serveStatus(
    options.http === null ? besides(place) : placeOf(options.http),
    anchor.answers(),
  );
  const name = async (config: AnchorConfig): Promise<string> => {
    const named = anchorAddress(toHex(publicKey), listener.place, config.address);
    await keepAddress(root, named);
    return named;
  };
  const address = await name(anchor.config);
  const http = `http://${showPlace(status.place)}`;
  const beside = await options.beside?.(own, root, anchor.hosts);
  const board = beside?.address;
  const reload = (): void => void anchor.reload(name, beside);
  process.on('SIGHUP', reload);
  anchor.state = 'ready';
  const next = isEverywhere(address) ? NAME_ANCHOR : undefined;
  anchor.log.info('ready', { address, http, board, root, next });
  await ready({ ready: true, address, http, ...(board !== undefined && { board }) });
  await anchor.voters.begin();
  await untilStopped(context);
  process.off('SIGHUP', reload);
  anchor.drain();
  await Promise.all([listener.close(ANCHOR_DRAIN_MS), anchor.voters.stop()]);
  await beside?.close();
  await anchor.close();
  await status.close();
  release();
}

/** Throws `busy` if another anchor runs in this folder. */
async function onlyOneIn(root: string): Promise<() => void> {
  const file = join(root, 'lock');
  const release = await tryLock(file).catch((error: unknown) => {
    throw worldFault(error, file);
  });
  if (release !== null) return release;
  throw new WnError('busy', `another wn anchor runs with ${root}`, {
    hint: 'nothing was changed, and that one goes on; stop it first, or give another --root',
  });
}

async function metricsOf(anchor: () => Anchor): Promise<AnchorMetrics> {
  return anchorMetrics({
    connections: () => anchor().callers.size,
    following: () => anchor().callers.following,
    workspaces: () => anchor().hosts.size,
    groups: () => anchor().voters.gauges(),
  });
}

/** The next port if one was chosen, else any free port. */
function besides({ port }: HostPort): HostPort {
  return { host: '127.0.0.1', port: port > 0 && port < 65_535 ? port + 1 : 0 };
}

class Anchor {
  readonly log: Log;
  readonly callers: Callers;
  readonly hosts: Hosts;
  readonly voters: Voters;
  private readonly purposes: Purposes;
  state: 'starting' | 'ready' | 'draining' = 'starting';
  private readonly clock: Clock;
  private readonly root: string;
  private readonly signer: Signer;

  constructor(
    context: Context,
    { root, key }: { readonly root: string; readonly key: DeviceKey },
    public config: AnchorConfig,
    private readonly metrics: AnchorMetrics,
  ) {
    const { stderr, clock } = context;
    this.root = root;
    this.clock = clock;
    this.log = new Log(stderr, clock);
    this.callers = new Callers(clock, config);
    this.hosts = new Hosts(context, root);
    const { hosts, log } = this;
    const signer = signerFromSeed(key.seed);
    this.signer = signer;
    this.voters = new Voters({ context, hosts, log, metrics, signer });
    const { voters } = this;
    this.purposes = new Purposes({ context, root, key, hosts, voters, config: () => this.config });
  }

  async serve(channel: SecureChannel, from: string): Promise<void> {
    const device = channel.peer;
    if (device === null) throw new Error('bug: a caller whom nobody has proven');
    if (this.config.refuse.has(device)) {
      this.refuse('device', { from, device: showDevice(device) });
      await admitNobody(channel);
      return;
    }
    const caller = this.callers.enter(device, (bytes) => this.metrics.bytes(bytes));
    try {
      await this.answer(channel, caller, from);
    } finally {
      caller.leave();
    }
  }

  private async answer(channel: SecureChannel, caller: Caller, from: string): Promise<void> {
    const who = { from, device: showDevice(caller.device) };
    const greeted = await readGreeting(channel, this.clock);
    if ('fault' in greeted) {
      this.refuse('greeting', { ...who, why: greeted.fault.message });
      return;
    }
    const meant = greeted.hello.workspace;
    const workspace = showId(meant);
    if (greeted.hello.mode === 'host') {
      await this.consult({ ...who, workspace }, () => this.purposes.takeIn(greeted, caller));
      return;
    }
    let hosted: Hosted | null;
    try {
      // For an unknown workspace, another one gives the refusal. So callers can't tell the
      // difference by words or time.
      hosted = (await this.hosts.enter(meant)) ?? (await this.hosts.enterAny());
    } catch (error) {
      this.failed(error, { workspace });
      return;
    }
    // Refuses callers that don't name a workspace, because an anchor can host several.
    if (hosted === null || meant === ANY_WORKSPACE) {
      hosted?.leave();
      const next = `if this anchor should host the workspace, ${LET_IT_HOST}`;
      this.refuse('workspace', { ...who, workspace, next });
      await admitNobody(greeted.channel);
      return;
    }
    try {
      if (isPurpose(greeted.hello.mode)) {
        const join = (): Promise<void> => this.purposes.join(hosted, greeted, caller);
        await this.consult({ ...who, workspace }, join);
        return;
      }
      const report = await this.exchange(hosted, greeted.channel, caller);
      this.tell(report, { ...who, workspace });
      await this.voters.look(meant);
    } finally {
      hosted.leave();
    }
  }

  /** Handles calls that aren't exchanges. Logs their failures. */
  private async consult(who: Readonly<Record<string, string>>, work: () => Promise<void>) {
    try {
      await work();
    } catch (error) {
      if (!(error instanceof WnError)) throw error;
      this.refuse(error.code === 'denied' ? 'denied' : 'greeting', { ...who, why: error.message });
    }
  }

  private async exchange(
    { shared }: Hosted,
    channel: SecureChannel,
    caller: Caller,
  ): Promise<SyncReport> {
    const { toll, signal } = caller;
    const { clock, rng, storage } = shared.replica.ports;
    const kept = new KeptCheckpoints(storage, peerCheckpointPath);
    const told = { received: 0, sent: 0 };
    const count = (received: number, sent: number): void => {
      this.metrics.moved('in', Math.max(0, received - told.received));
      this.metrics.moved('out', Math.max(0, sent - told.sent));
      if (received > told.received) shared.announce();
      told.received = Math.max(told.received, received);
      told.sent = Math.max(told.sent, sent);
    };
    const moved = (received: number, sent: number, chunks: number): void => {
      count(told.received + received, told.sent + sent);
      if (chunks > 0) shared.announce();
    };
    const report = await runSync(
      shared.store(kept, toll),
      shared.channel(channel, toll),
      { clock, rng },
      {
        mode: 'answer',
        signal,
        live: {
          listen: (tell) => shared.listen(tell),
          settled: ({ received, sent }) => {
            caller.following = true;
            count(received, sent);
            void kept.save().catch((error: unknown) => this.failed(error));
            void this.introduce(shared);
          },
          moved,
        },
      },
    );
    if (report.peer !== null) await kept.save();
    count(report.received, report.sent);
    if (report.blobsReceived > 0) shared.announce();
    await this.introduce(shared);
    return report;
  }

  /**
   * Commits the anchor's introduction. Members get it with their next exchange. After a failure,
   * the next exchange tries again.
   */
  private async introduce(shared: SharedReplica): Promise<void> {
    try {
      if (!(await shared.read(() => isUnintroduced(shared.replica)))) return;
      const signer = (): Promise<Signer> => Promise.resolve(this.signer);
      if (await shared.write(() => introduce(shared.replica, signer))) shared.announce();
    } catch (error) {
      this.failed(error);
    }
  }

  private tell(report: SyncReport, who: Readonly<Record<string, string>>): void {
    const { sent, received, pending, bytes, ms, error } = report;
    const moved = { sent, received, pending, bytes, ms: Math.round(ms) };
    if (error?.code === 'denied') {
      this.refuse('denied', who);
      return;
    }
    this.metrics.session(error?.code ?? 'ok');
    const waits = pending > 0 ? 'what waits is ahead of the clock or lacks its past' : null;
    const why = [wrongWith(report), waits].filter((each) => each !== null).join('; ');
    this.log.info('session', { ...who, ...moved, end: error?.code ?? 'ok', why: why || undefined });
  }

  failed(error: unknown, facts: Readonly<Record<string, string>> = {}): void {
    this.log.error('failed', { ...facts, why: textOf(error) });
  }

  refuse(reason: string, facts: Readonly<Record<string, string>>): void {
    this.metrics.refused(reason);
    this.log.refused({ reason, ...facts });
  }

  /** Reads the board's certificate and the configuration again. Keeps each if the new one is invalid. */
  async reload(name: (config: AnchorConfig) => Promise<string>, beside?: Beside): Promise<void> {
    try {
      beside?.reload();
    } catch (error) {
      this.log.error('not_reloaded', { why: textOf(error) });
    }
    try {
      const config = readAnchorConfig(this.root, this.clock);
      const address = await name(config);
      this.config = config;
      this.callers.change(this.config);
      this.hosts.closeIdle(0);
      this.log.info('reloaded', { address, refused: config.refuse.size, ...config.bounds });
    } catch (error) {
      this.log.error('not_reloaded', { why: textOf(error) });
    }
  }

  drain(): void {
    this.state = 'draining';
    this.log.info('draining', { connections: this.callers.size });
    this.callers.sendOff(({ following }) => following);
  }

  async close(): Promise<void> {
    this.callers.sendOff(() => true);
    await this.hosts.closeAll();
    this.log.info('stopped');
  }

  answers(): Record<string, () => StatusResponse | Promise<StatusResponse>> {
    const text = (status: number, body: string): StatusResponse => ({
      status,
      type: 'text/plain; charset=utf-8',
      body: `${body}\n`,
    });
    return {
      '/healthz': () => text(200, 'ok'),
      '/readyz': () => text(this.state === 'ready' ? 200 : 503, this.state),
      '/metrics': async () => ({ status: 200, ...(await this.metrics.text()) }),
    };
  }
}

function textOf(error: unknown): string {
  if (error instanceof WnError) return error.message;
  return error instanceof Error ? (error.stack ?? error.message) : String(error);
}
