/** The ways that lead beyond the local network. They follow the user's settings while they run. */
import { BackgroundTask } from '../../../core/backgroundTask.js';
import { WnError, rethrowIfBug } from '../../../core/errors.js';
import { commandName } from '../../../core/hints/commandName.js';
import { showRelayLocation } from '../../remotes/connect/address.js';
import { allowedDht, knownRelays } from '../../remotes/connect/discovery.js';
import { openDhtWay } from './dhtWay.js';
import { openRelayWay } from './relayWay.js';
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
