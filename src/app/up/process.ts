/**
 * The background process: one for each device's home. It keeps the registered workspaces open, and
 * opens one again after it has failed or vanished. One workspace's trouble doesn't stop the others.
 */
import { toHex } from '../../core/bytes.js';
import { orNull, rethrowIfBug, WnError } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { commandName } from '../../core/hints/commandName.js';
import { SERVE_DRAIN_MS } from '../../core/limits.js';
import type { DeviceId, WorkspaceId } from '../../core/model/ids.js';
import { printText, say, type UserText } from '../../core/phrase.js';
import type { SecureChannel } from '../../core/ports.js';
import { backOffMs, type BackOff } from '../../core/retry.js';
import { WakeableSleep } from '../../core/wakeUp.js';
import { readDeviceSettings } from '../../node/deviceSettings.js';
import type { Listener } from '../../node/net/tcp.js';
import { interfaceAddresses } from '../../node/net/interfaces.js';
import { settingOf } from '../../repo/config/api.js';
import { denyAndClose, readGreeting } from '../../sync/session/readHello.js';
import { TokenBucket, type Bandwidth } from '../../sync/tokenBucket.js';
import { showWnAddress } from '../remotes/connect/address.js';
import { parseListenAddress } from '../servers/listen.js';
import { describeError, errorReporter, type ErrorReporter } from '../servers/log.js';
import { OutageNotifier } from '../trouble/notifications.js';
import { withInterruptSignal, type Context } from '../workspace/context.js';
import { logDebug } from '../workspace/debugLog.js';
import { toWnError } from '../workspace/failure.js';
import {
  missingWorkspaceError,
  repositoryLocationAt,
  type RepositoryLocation,
} from '../workspace/location.js';
import { deviceKey } from '../workspace/repository.js';
import {
  REGISTERED_FOLDER,
  UpRegistry,
  type OpeningResult,
  type Registration,
  type StoredFailure,
  lockForUp,
} from './registry.js';
import { limitServiceLog, untilUpgrade, withLoginVariables } from './service.js';
import { UpWorkspace } from './upWorkspace.js';

/** Interval of the checks for sleep, a change of network, and workspaces that are gone or back. */
const CHECK_MS = 5_000;
/** The wall clock has gone on this much more than the process, so the machine has slept. */
const SLEPT_MS = 5_000;
/** The list of workspaces is read after each notification, and at this interval. */
const READ_REGISTRY_MS = 60_000;
const REOPEN: BackOff = { firstMs: 1_000, maxMs: 30_000 };

export interface UpProcessOptions {
  /** The workspace to register first. Null for the service. */
  readonly here: RepositoryLocation | null;
  readonly isService: boolean;
  /** The service takes the stored address instead. */
  readonly listen: string | null;
  /** Called once, when the process has tried to open each workspace. `here` comes first. */
  readonly ready: (workspaces: readonly OpeningResult[]) => Promise<void>;
}

interface Slot {
  readonly registration: Registration;
  readonly outage: OutageNotifier;
  workspace: UpWorkspace | null;
  error: WnError | null;
  failures: number;
  /** The monotonic time of the next attempt to open the workspace. */
  openAtMs: number;
}

/**
 * Runs until it is interrupted or no workspace is left. Throws `busy` if the process runs already,
 * and the error that prevents opening `here`.
 */
export async function runUpProcess(context: Context, options: UpProcessOptions): Promise<void> {
  const registry = new UpRegistry(context);
  const taken = new WnError('busy', `${commandName('up')} runs already for this device`, {
    hint: say`to add this workspace to that process, run: ${wn('up')}`,
  });
  const unlock = await lockForUp(context, () => registry.lock(), taken);
  const limited = { ...context, bandwidth: bandwidthOfUp(context) };
  await new UpProcess(limited, registry, options).run().finally(unlock);
}

/** Ends with an error after an upgrade, so that the system starts the new program. */
export async function runUpService(context: Context): Promise<void> {
  context.progress?.becomeEndless?.();
  const ending = new AbortController();
  context.interruption.signal.addEventListener('abort', () => ending.abort());
  const inner = withInterruptSignal(context, ending.signal);
  const upgraded = untilUpgrade(inner).finally(() => ending.abort());
  const options = { here: null, isService: true, listen: null, ready: async () => undefined };
  const error = await runUpProcess(inner, options)
    .catch(rethrowIfBug)
    .finally(() => ending.abort());
  if (error !== undefined && error.code !== 'busy') throw error;
  if (await upgraded) throw new WnError('failed', 'wn was upgraded, so the service starts again');
}

class UpProcess {
  private readonly slots = new Map<string, Slot>();
  private readonly wakeUp: WakeableSleep;
  private readonly log: ErrorReporter;
  private listening: { readonly listener: Listener; readonly device: DeviceId } | null = null;
  private listenAddress: string | null = null;
  private listenError: WnError | null = null;
  private addresses = machineAddresses();
  private writtenInfo = '';
  /** Resolves once the process has tried to open each workspace. */
  private readonly opened = Promise.withResolvers<void>();

  constructor(
    private readonly context: Context,
    private readonly registry: UpRegistry,
    private readonly options: UpProcessOptions,
  ) {
    this.wakeUp = new WakeableSleep(context.clock);
    const report = errorReporter(context);
    const dated: ErrorReporter = (error) => {
      limitServiceLog(context);
      report(`${new Date(context.clock.wallMs()).toISOString()} ${describeError(error)}`);
    };
    this.log = options.isService ? dated : (error) => report(describeError(error));
  }

  async run(): Promise<void> {
    const { context, registry, wakeUp } = this;
    const { clock, interruption } = context;
    let readMs = -Infinity;
    const watch = context.watchFolders(registry.folder, (path) => {
      if (!path.startsWith(REGISTERED_FOLDER)) return;
      readMs = -Infinity;
      wakeUp.ring();
    });
    interruption.signal.addEventListener('abort', () => wakeUp.ring());
    try {
      await context.trimMemory?.();
      await this.begin().finally(this.opened.resolve);
      watch.follow(new Set([REGISTERED_FOLDER]));
      while (!interruption.signal.aborted && this.slots.size > 0) {
        const beforeMs = clock.wallMs();
        await wakeUp.sleep(this.msUntilNextCheck());
        if (interruption.signal.aborted) break;
        this.checkNetwork(clock.wallMs() - beforeMs > CHECK_MS + SLEPT_MS);
        if (!watch.isWhole || clock.monotonicMs() - readMs > READ_REGISTRY_MS) {
          readMs = clock.monotonicMs();
          await this.readRegistry();
        }
        await this.update();
        await context.trimMemory?.();
      }
    } finally {
      watch.close();
      const closing = [...this.slots.values()].map((slot) => this.close(slot));
      await Promise.all([...closing, this.listening?.listener.close(SERVE_DRAIN_MS)]);
    }
  }

  private async begin(): Promise<void> {
    const { registry, options } = this;
    await this.writeInfo();
    this.listenAddress = options.listen;
    if (options.listen !== null) await this.listen(options.listen);
    const here = options.here && registry.registrationOf(options.here.root);
    if (here) await registry.add(here);
    await this.readRegistry();
    await this.update();
    const first = here && this.slots.get(here.id);
    if (here && first?.error) {
      await registry.remove(here);
      throw first.error;
    }
    const slots = new Set([...(first ? [first] : []), ...this.slots.values()]);
    await options.ready([...slots].map((slot) => this.resultOf(slot)));
  }

  private async readRegistry(): Promise<void> {
    const listed = await this.registry.list().catch(rethrowIfBug);
    const registered = listed instanceof WnError ? null : listed;
    if (this.options.isService) await this.keepListening(registered ?? []);
    for (const [id, slot] of this.slots) {
      if (registered?.some((each) => each.id === id) !== false) continue;
      await this.close(slot);
      this.slots.delete(id);
    }
    for (const registration of registered ?? []) {
      if (this.slots.has(registration.id)) continue;
      const outage = new OutageNotifier(this.contextOf(registration), registration.root);
      const unopened = { workspace: null, error: null, failures: 0, openAtMs: -Infinity };
      this.slots.set(registration.id, { registration, outage, ...unopened });
    }
  }

  /** A process in the foreground works with the umask and variables of its own shell. */
  private contextOf({ root }: Registration): Context {
    return this.options.isService ? withLoginVariables(this.context, root) : this.context;
  }

  private async update(): Promise<void> {
    await Promise.all([...this.slots.values()].map((slot) => this.keepOpen(slot)));
    await this.writeInfo();
  }

  /** Follows the stored address, which a machine may only get some time after it has booted. */
  private async keepListening(registered: readonly Registration[]): Promise<void> {
    const address = await this.registry.listenAddress().catch(() => this.listenAddress);
    if (address !== this.listenAddress) {
      await Promise.all([...this.slots.values()].map((slot) => this.close(slot)));
      await this.listening?.listener.close(SERVE_DRAIN_MS);
      [this.listenAddress, this.listening, this.listenError] = [address, null, null];
    }
    if (address === null || this.listening !== null) return;
    // The passphrase of the key may come from the variables that `wn up` has stored.
    const contexts = registered.map((each) => this.contextOf(each));
    const own = contexts.find(
      ({ env }) => env['WN_PASSPHRASE_COMMAND'] || env['WN_PASSPHRASE_FILE'],
    );
    const error = (await this.listen(address, own ?? contexts[0]).catch(rethrowIfBug)) ?? null;
    if (error !== null && this.listenError === null) this.log(error.message);
    this.listenError = error;
  }

  /** After a failure, as after `wn reindex`, saves shouldn't wait for the routine check. */
  private msUntilNextCheck(): number {
    const nowMs = this.context.clock.monotonicMs();
    const waitsMs = [...this.slots.values()]
      .filter(({ error, openAtMs }) => error?.code !== 'no_repository' && openAtMs > nowMs)
      .map(({ openAtMs }) => openAtMs - nowMs);
    return Math.min(CHECK_MS, ...waitsMs);
  }

  private async keepOpen(slot: Slot): Promise<void> {
    const { context } = this;
    const { root } = slot.registration;
    try {
      if (slot.workspace !== null) {
        if (slot.workspace.live.signal.aborted) await this.close(slot);
        else await slot.workspace.check();
        // Only now, since a workspace may fail each time just after it has opened.
        if (slot.workspace !== null) slot.outage.noteOpen(slot.workspace.live.repository);
      } else if (context.clock.monotonicMs() >= slot.openAtMs) {
        const location = repositoryLocationAt(root);
        if (location === null) throw missingWorkspaceError(root);
        const wanted = this.listenAddress === null ? null : parseListenAddress(this.listenAddress);
        const listen = this.listening?.listener.place ?? wanted;
        const own = this.contextOf(slot.registration);
        const log = (text: UserText): void =>
          this.log(`${root}: ${printText(text, { directory: root })}`);
        slot.workspace = await UpWorkspace.open(own, location, { listen, log });
        if (slot.error !== null) log('syncs again');
        slot.error = null;
        slot.workspace.live.signal.addEventListener('abort', () => this.wakeUp.ring());
      }
    } catch (error) {
      await this.close(slot);
      this.noteFailure(slot, error);
    }
  }

  private async close(slot: Slot): Promise<void> {
    const { workspace } = slot;
    slot.workspace = null;
    await workspace?.close().catch((error: unknown) => this.noteFailure(slot, error));
  }

  private noteFailure(slot: Slot, thrown: unknown): void {
    const error = toWnError(thrown);
    const text = [describeError(thrown), error.hint ?? []].flat().join('; ');
    if (error.message !== slot.error?.message) this.log(`${slot.registration.root}: ${text}`);
    slot.error = error;
    slot.outage.noteFailure(error);
    // Looking whether a folder is back costs nothing, so that goes on at each check.
    slot.failures = error.code === 'no_repository' ? 1 : slot.failures + 1;
    slot.openAtMs = this.context.clock.monotonicMs() + backOffMs(REOPEN, slot.failures, null);
  }

  private checkNetwork(hasSlept: boolean): void {
    const addresses = machineAddresses();
    if (addresses === this.addresses && !hasSlept) return;
    this.addresses = addresses;
    for (const { workspace } of this.slots.values()) workspace?.networkChanged();
  }

  /** Answers at one address for all workspaces. The caller's greeting names the one it wants. */
  private async listen(address: string, context = this.context): Promise<void> {
    const { log } = this;
    const { seed, publicKey } = await deviceKey(context, this.options.here);
    const device = toHex(publicKey);
    const listener = await context.network.listen({
      place: parseListenAddress(address),
      seed,
      serve: (channel, from) => this.answer(device, channel, from),
      failed: log,
    });
    this.listening = { listener, device };
  }

  private async answer(device: DeviceId, channel: SecureChannel, from: string): Promise<void> {
    const { context } = this;
    const greeting = await readGreeting(channel, context.clock, context.interruption.signal);
    if ('fault' in greeting) return;
    // A caller would take a refusal for final, though its workspace is only being opened.
    await this.opened.promise;
    const workspace = this.workspaceAt(device, greeting.hello.workspace);
    if (workspace !== null) return workspace.answer(greeting.channel, from, 'address');
    // Not in the log, which strangers could otherwise fill.
    logDebug(context, 'connection', () => `refused ${from}: that workspace isn’t up here`);
    await denyAndClose(channel);
  }

  private workspaceAt(device: DeviceId, id: WorkspaceId): UpWorkspace | null {
    const matches = ({ workspace }: Slot): boolean => {
      const replica = workspace?.live.repository.replica;
      return replica?.ws === id && replica.device === device && !workspace?.live.signal.aborted;
    };
    return [...this.slots.values()].find(matches)?.workspace ?? null;
  }

  private resultOf({ registration: { root: path }, workspace, error }: Slot): OpeningResult {
    if (error !== null) return { path, error: storedFailure(error) };
    const replica = workspace?.live.repository.replica;
    if (this.listening === null || replica?.device !== this.listening.device) return { path };
    const { listener, device } = this.listening;
    const address = { kind: 'wn', ...listener.place, device, workspace: replica.ws } as const;
    return { path, address: showWnAddress(address) };
  }

  private async writeInfo(): Promise<void> {
    const workspaces = Object.fromEntries(
      [...this.slots].map(([id, slot]) => [id, this.resultOf(slot)]),
    );
    const failure = this.listenError && { listenError: storedFailure(this.listenError) };
    const info = { pid: process.pid, isService: this.options.isService, workspaces, ...failure };
    const text = JSON.stringify(info);
    if (text === this.writtenInfo) return;
    const error = await this.registry.writeProcessInfo(info).catch(rethrowIfBug);
    if (error === undefined) this.writtenInfo = text;
  }
}

function storedFailure({ code, message, hint }: WnError): StoredFailure {
  return { code, message, ...(hint !== undefined && { hint }) };
}

/** Empty if the system hides them. A dead connection then ends by its time-out. */
function machineAddresses(): string {
  return (interfaceAddresses() ?? [])
    .map(({ address }) => address)
    .sort()
    .join();
}

const READ_SETTING_MS = 2_000;
/** Smaller messages count, but never wait. They are notes, receipts and signs of life. */
const WAITING_BYTES_MIN = 4 * 1024;
const STEP_BYTES = 64 * 1024;
const BURST_SECONDS = 0.1;

/** Applies the setting `up.bytesPerSecondMax` to all workspaces of the background process together. */
function bandwidthOfUp(context: Context): Bandwidth {
  return { sending: throttle(context), receiving: throttle(context) };
}

function throttle({ clock, env, interruption }: Context): (bytes: number) => Promise<void> {
  let bucket: TokenBucket | null = null;
  let readMs = -Infinity;
  return async (bytes) => {
    if (bytes < WAITING_BYTES_MIN) return bucket?.charge(bytes);
    if (clock.monotonicMs() - readMs > READ_SETTING_MS) {
      readMs = clock.monotonicMs();
      const settings = orNull(() => readDeviceSettings(env)) ?? {};
      const perSecond = settingOf({ settings }, 'up.bytesPerSecondMax');
      const rate = { perSecond, burst: perSecond * BURST_SECONDS };
      bucket = perSecond === 0 ? null : (bucket ?? new TokenBucket(clock, rate));
      bucket?.change(rate);
    }
    // In steps, so that sessions get their turns during a storage's long wait.
    for (let left = bytes; left > 0 && !interruption.signal.aborted; left -= STEP_BYTES)
      await bucket?.take(Math.min(left, STEP_BYTES));
  };
}
