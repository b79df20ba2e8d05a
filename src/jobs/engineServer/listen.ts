/**
 * `wn engine --listen`: runs the scripts of other machines' workers, or of many on this machine.
 */
import { availableParallelism } from 'node:os';
import { resolve } from 'node:path';
import { toHex } from '../../core/bytes.js';
import { RIGHT_BITS, hasRights } from '../../caps/acts.js';
import { WnError, rethrowIfBug } from '../../core/errors.js';
import { SERVE_DRAIN_MS } from '../../core/limits.js';
import type { Clock, SecureChannel } from '../../core/ports.js';
import { RemoteEngine } from '../engine/remote/remoteEngine.js';
import { sendRefusalToWorker, serveEngine } from '../engine/remote/serveEngine.js';
import { startEngineProcess } from '../node/engineProcess.js';
import { createScratch } from '../node/scratchFile.js';
import { createEngineMetrics } from '../../node/net/engineMetrics.js';
import type { StatusServer } from '../../node/net/statusServer.js';
import type { HostPort } from '../../node/net/tcp.js';
import { readConfig } from '../../repo/config/api.js';
import { SharedReplica } from '../../sync/shared.js';
import { showWnAddress } from '../../app/remotes/connect/address.js';
import { parseListenAddress, untilStopped } from '../../app/servers/listen.js';
import { errorReporter } from '../../app/servers/log.js';
import type { Context } from '../../app/workspace/context.js';
import {
  deviceKey,
  openCurrentRepository,
  createDiskPorts,
} from '../../app/workspace/repository.js';
import type { Engine, Execution, ExecutionInput, ExecutionState } from '../engine/engine.js';
import { engineOptions, isSocketPath } from './chooseEngine.js';

/** A fleet's first jobs after a pause would all wait for new processes, whose code is still slow. */
const PROCESS_IDLE_MS = 600_000;

type Ready = (address: string) => Promise<void>;

export interface EngineServerOptions {
  readonly listen: string;
  /** Where to serve /healthz and /metrics. */
  readonly http: string | undefined;
}

/**
 * Runs until it is interrupted. `ready` receives the address for `wn worker --engine`, and that of
 * the status pages.
 */
export async function runEngineServer(
  context: Context,
  { listen, http }: EngineServerOptions,
  ready: (address: string, status: HostPort | null) => Promise<void>,
): Promise<void> {
  const processes = Array.from(
    { length: availableParallelism() },
    () => () => Promise.resolve(startEngineProcess()),
  );
  const pool = new RemoteEngine(processes, { ...engineOptions(context), idleMs: PROCESS_IDLE_MS });
  const engine = new MeasuredEngine(pool, context.clock);
  const status =
    http === undefined ? null : await serveMetrics(context, engine, parseListenAddress(http));
  const report = (address: string): Promise<void> => ready(address, status?.place ?? null);
  try {
    if (isSocketPath(listen))
      await serveLocal(context, engine, resolve(context.cwd, listen), report);
    else await serveMembers(context, engine, listen, report);
  } finally {
    await status?.close();
    await engine.close();
  }
}

async function serveMetrics(
  context: Context,
  engine: MeasuredEngine,
  place: HostPort,
): Promise<StatusServer> {
  const gauges = { workers: () => engine.workers, scripts: () => engine.scripts };
  const metrics = await createEngineMetrics(gauges);
  engine.turnEnded = metrics.turnEnded;
  return context.network.serveStatus(place, {
    '/healthz': () => ({ status: 200, type: 'text/plain; charset=utf-8', body: 'ok\n' }),
    '/metrics': async () => ({ status: 200, ...(await metrics.text()) }),
  });
}

async function serveLocal(context: Context, engine: MeasuredEngine, path: string, ready: Ready) {
  const report = errorReporter(context);
  const stop = await context.network.listenLocal(path, (channel) => {
    serveOne(context, engine, channel).catch(report);
  });
  await ready(path);
  await untilStopped(context);
  stop();
}

/**
 * Serves workers over the network. They need the `execute` right, which lets them run code anyway.
 */
async function serveMembers(
  context: Context,
  engine: MeasuredEngine,
  listen: string,
  ready: Ready,
) {
  const repository = await openCurrentRepository(context);
  const { seed, publicKey } = await deviceKey(context);
  const shared = new SharedReplica(repository.replica, context.clock);
  const mayUse = async (device: string | null): Promise<boolean> => {
    await shared.poll();
    const { authority, ports } = repository.replica;
    const caps = device === null ? [] : authority.actingCaps(device, ports.clock.wallMs());
    return [...caps].some(({ cap }) => hasRights(cap.act, RIGHT_BITS.execute));
  };
  const report = errorReporter(context);
  const listener = await context.network.listen({
    place: parseListenAddress(listen),
    seed,
    serve: async (channel, from) => {
      if (await mayUse(channel.peer)) return serveOne(context, engine, channel);
      report(new WnError('denied', `${from} was turned away: it lacks the right execute`));
      await sendRefusalToWorker(channel, 'the engine serves only devices with the right execute');
    },
    failed: report,
    refused: (from, why) => report(`${from} was turned away: ${why}`),
  });
  const { workspace } = await readConfig(createDiskPorts(context, repository.location).storage);
  await ready(
    showWnAddress({ kind: 'wn', ...listener.place, device: toHex(publicKey), workspace }),
  );
  await untilStopped(context);
  await listener.close(SERVE_DRAIN_MS);
}

/** Serves a worker until it hangs up or is killed. */
async function serveOne(
  { clock }: Context,
  engine: MeasuredEngine,
  channel: SecureChannel,
): Promise<void> {
  channel.noteAdmitted?.();
  engine.workers += 1;
  try {
    await serveEngine(channel, engine, { clock, createScratch });
  } catch (error) {
    if (rethrowIfBug(error).code !== 'unreachable') throw error;
  } finally {
    engine.workers -= 1;
    await channel.close();
  }
}

/** An engine that counts its scripts and times their turns. */
class MeasuredEngine implements Engine {
  /** Workers that are connected. */
  workers = 0;
  /** Scripts that haven't been closed. */
  scripts = 0;
  turnEnded: (ms: number) => void = () => undefined;

  constructor(
    private readonly engine: Engine,
    private readonly clock: Clock,
  ) {}

  async start(start: ExecutionInput, signal?: AbortSignal): Promise<Execution> {
    const execution = await this.timed(() => this.engine.start(start, signal));
    this.scripts += 1;
    const snapshot = execution.snapshot?.bind(execution);
    return {
      first: execution.first,
      ...(snapshot !== undefined && { snapshot }),
      next: (records): Promise<ExecutionState> => this.timed(() => execution.next(records)),
      close: () => {
        this.scripts -= 1;
        return execution.close();
      },
    };
  }

  close(): Promise<void> {
    return this.engine.close();
  }

  private async timed<T>(work: () => Promise<T>): Promise<T> {
    const startedMs = this.clock.monotonicMs();
    const done = await work();
    this.turnEnded(this.clock.monotonicMs() - startedMs);
    return done;
  }
}
