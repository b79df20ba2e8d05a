/** The ways that lead beyond the local network. They follow the user's settings while they run. */
import { BackgroundTask } from '../../../core/backgroundTask.js';
import { overrideChannel } from '../../../core/channels.js';
import { rethrowIfBug, WnError } from '../../../core/errors.js';
import { commandName } from '../../../core/hints/commandName.js';
import { SERVE_DRAIN_MS } from '../../../core/limits.js';
import type { SecureChannel } from '../../../core/ports.js';
import type { DhtAccess } from '../../../node/dht/access.js';
import type { DhtListener } from '../../../node/dht/dht.js';
import type { RelayLocation } from '../../../node/relay/relaySocket.js';
import { showRelayLocation } from '../../remotes/connect/address.js';
import { dialThroughRelay } from '../../remotes/connect/dialRelay.js';
import { allowedDht, knownRelays } from '../../remotes/connect/discovery.js';
import { RelayListener } from '../../remotes/connect/relayListener.js';
import { collectMailInto } from '../../servers/copyHost.js';
import type { Way, WayHost } from './way.js';

const SETTINGS_LOOK_MS = 10_000;
/** Each relay costs a standing connection, and a call for each device that is away. */
const RELAYS_MAX = 4;

export class InternetWays {
  /** By a name that changes with the way's settings. Null for a way that can't be opened. */
  private readonly opened = new Map<string, Way | null>();
  private readonly relayProblems = new Map<string, WnError>();
  private readonly looking: BackgroundTask;

  constructor(private readonly host: WayHost) {
    const update = (): Promise<number> => this.update().then(() => SETTINGS_LOOK_MS);
    this.looking = new BackgroundTask(host.context.clock, update, (bug) => host.live.fail(bug));
  }

  get ways(): readonly Way[] {
    return [...this.opened.values()].filter((way) => way !== null);
  }

  start(): Promise<void> {
    this.looking.schedule();
    return this.looking.drain();
  }

  async close(): Promise<void> {
    await this.looking.stop();
    await Promise.all(this.ways.map((way) => way.close()));
  }

  private async update(): Promise<void> {
    const { opened, host } = this;
    const wanted = await this.wantedWays().catch(rethrowIfBug);
    if (wanted instanceof WnError) return host.report('dht', wanted);
    for (const [name, way] of opened) {
      if (wanted.has(name)) continue;
      opened.delete(name);
      await way?.close();
      if (way?.name === 'relay') this.reportRelay(name, null);
      else host.report('dht', null);
    }
    for (const [name, open] of wanted) {
      if (opened.has(name)) continue;
      opened.set(name, await open());
      host.wake();
    }
  }

  /** Throws `usage` for a bad `WN_DHT`. */
  private async wantedWays(): Promise<ReadonlyMap<string, () => Way | Promise<Way | null>>> {
    const { host } = this;
    const { context, live } = host;
    const wanted = new Map<string, () => Way | Promise<Way | null>>();
    const access = allowedDht(context);
    if (access !== null) wanted.set(access.id, () => openDhtWay(host, access));
    for (const relay of knownRelays(context, live.repository.replica.config).slice(0, RELAYS_MAX)) {
      const name = showRelayLocation(relay);
      wanted.set(name, () => openRelayWay(host, relay, (error) => this.reportRelay(name, error)));
    }
    return wanted;
  }

  private reportRelay(name: string, error: WnError | null): void {
    const { relayProblems } = this;
    if (error === null) relayProblems.delete(name);
    else {
      const message = `the relay ${name} can’t be used: ${error.message}`;
      const hint = `wn keeps trying; does ${commandName('relay')} run there?`;
      relayProblems.set(name, new WnError(error.code, message, { hint }));
    }
    const [first = null] = relayProblems.values();
    this.host.report('relay', first);
  }
}

/** Each look wakes the process, which an idle device pays for. */
const DHT_LOOK_MS = { findable: 30_000, unfindable: 5_000 };

/**
 * The DHT: finds devices in other networks, and connects through their routers.
 * Doesn't wait for the DHT's answer. Null if this installation can't use a DHT.
 */
async function openDhtWay(host: WayHost, access: DhtAccess): Promise<Way | null> {
  const { context, live, seed } = host;
  const { ws: workspace } = live.repository.replica;
  const dht = await context.network.dht(access).catch(rethrowIfBug);
  if (dht instanceof WnError) {
    host.report('dht', dht);
    return null;
  }
  const failed = (error: unknown): void => live.fail(error);
  const dialled = new Set<SecureChannel>();
  let listener: DhtListener | null = null;
  let wasFindable = true;
  let isClosed = false;
  const looking = new BackgroundTask(
    context.clock,
    async () => {
      const serve = (channel: SecureChannel, from: string) => host.answer(channel, from, 'dht');
      const listening =
        listener ?? (await dht.listen({ seed, workspace, serve, failed }).catch(rethrowIfBug));
      if (!(listening instanceof WnError)) listener = listening;
      const problem = listening instanceof WnError ? listening : listening.problem();
      host.report('dht', problem);
      if (problem === null && !wasFindable) host.wake();
      wasFindable = problem === null;
      return wasFindable ? DHT_LOOK_MS.findable : DHT_LOOK_MS.unfindable;
    },
    failed,
  );
  looking.schedule();
  return {
    name: 'dht',
    delayMs: 300,
    async dial(device, signal) {
      const connection = await dht.dial({ device, workspace }, seed, signal);
      const { channel } = connection;
      if (isClosed) await channel.close();
      dialled.add(channel);
      const close = (): Promise<void> => {
        dialled.delete(channel);
        return channel.close();
      };
      return { ...connection, channel: overrideChannel(channel, { close }) };
    },
    networkChanged: () => listener?.networkChanged(),
    // Ends the connections too. They would keep the process in the DHT after the user has said no.
    async close() {
      isClosed = true;
      const stopped = looking.stop().then(() => listener?.close(SERVE_DRAIN_MS));
      for (const channel of dialled) channel.close().catch(() => undefined);
      // A first announcement takes seconds if the DHT doesn't answer.
      const released = stopped.then(() => dht.release()).catch(failed);
      if (listener !== null) await released;
    },
  };
}

/**
 * A relay: works in any network, but all traffic takes a detour.
 * `report` hears whether this device can be called there.
 */
function openRelayWay(
  host: WayHost,
  relay: RelayLocation,
  report: (error: WnError | null) => void,
): Way {
  const { context, live, seed } = host;
  const { device, ws: workspace } = live.repository.replica;
  const listener = new RelayListener(context, {
    ...{ relay, device, workspace, seed },
    backOff: { firstMs: 500, maxMs: 30_000 },
    answer: (channel) => host.answer(channel, 'the relay', 'relay'),
    onError: (error) => live.fail(error),
    onRegistered() {
      report(null);
      host.wake();
    },
    // Whatever fails here still arrives with the next session.
    collectMail: () => collectMailInto(live, relay, () => undefined).catch(rethrowIfBug),
    onLost: report,
  });
  listener.start();
  return {
    name: 'relay',
    dial: (other, signal) =>
      dialThroughRelay(
        context,
        null,
        { kind: 'relay', ...relay, device: other, workspace },
        { signal },
      ),
    networkChanged: () => listener.registerAgain(),
    close: () => listener.close(),
  };
}
