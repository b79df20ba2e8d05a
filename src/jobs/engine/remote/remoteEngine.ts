/**
 * Uses engines in other processes, on this machine or elsewhere. If an engine ends, its scripts start
 * again from their records on the next one, and the worker doesn't notice.
 */
import { WnError } from '../../../core/errors.js';
import type { Rng, SecureChannel } from '../../../core/ports.js';
import { retry } from '../../../core/retry.js';
import { EngineEnded, EngineLine, type LineOptions } from './engineLine.js';
import {
  ENGINE_DIAL_MS_MAX,
  ENGINE_DIAL_BACK_OFF,
  ENGINE_ENDS_MAX,
  ENGINE_IDLE_MS,
  SNAPSHOT_RECORDS_MIN,
} from '../limits.js';
import { isModule } from '../programs.js';
import { packStart, toBytes } from './messages.js';
import { SnapshotCache } from './snapshotCache.js';
import type { Engine, Execution, Recorded, Start, Turn } from '../types.js';

/** Connects to an engine. `end` gives it up, whatever it is doing. */
export type Dial = () => Promise<{ readonly channel: SecureChannel; readonly end: () => void }>;

export class RemoteEngine implements Engine {
  private readonly lines = new Map<Dial, EngineLine>();
  private readonly dialling = new Map<Dial, Promise<void>>();
  readonly snapshots = new SnapshotCache();
  private count = 0;
  private isClosed = false;
  private stopIdling: () => void = () => undefined;

  /** Scripts are spread over the engines of all `dials`. Each is dialled when it is needed. */
  constructor(
    private readonly dials: readonly Dial[],
    private readonly options: LineOptions & { readonly rng: Rng },
  ) {}

  async start(start: Start, signal?: AbortSignal): Promise<Execution> {
    this.count += 1;
    const execution = new RemoteExecution(this, this.count, start);
    signal?.addEventListener('abort', () => execution.interrupt(), { once: true });
    const first = await execution.begin();
    return {
      first,
      next: (records) => execution.next(records),
      snapshot: () => execution.snapshot(),
      close: () => execution.close(),
    };
  }

  async close(): Promise<void> {
    this.isClosed = true;
    this.stopIdling();
    await this.hangUp();
  }

  /** Returns the engine with the fewest scripts. Throws `unreachable` if there is none for long. */
  async pick(): Promise<EngineLine> {
    this.stopIdling();
    const retryIf = (): boolean => !this.isClosed;
    const policy = { backOff: ENGINE_DIAL_BACK_OFF, forMs: ENGINE_DIAL_MS_MAX, retryIf };
    return retry(this.options, policy, () => this.pickOrDial());
  }

  private async pickOrDial(): Promise<EngineLine> {
    for (;;) {
      const dialling = this.dials.flatMap((dial) => this.dialled(dial) ?? []);
      const best = this.leastLoaded();
      if (best !== undefined) return best;
      const fault = await Promise.any(dialling).then(
        () => null,
        (error: AggregateError) => error.errors[0] as unknown,
      );
      if (fault !== null) throw unreachable(fault);
    }
  }

  private leastLoaded(): EngineLine | undefined {
    const open = [...this.lines.values()].filter(({ isOpen }) => isOpen);
    return open.sort((a, b) => a.load - b.load)[0];
  }

  /** Called when a script has left its engine. Engines without scripts end after a while. */
  rest(): void {
    this.stopIdling();
    this.stopIdling = this.options.clock.after(ENGINE_IDLE_MS, () => void this.hangUp(true));
  }

  /** Connects to an engine unless it is connected. A dead one doesn't delay the others. */
  private dialled(dial: Dial): Promise<void> | null {
    if (this.lines.get(dial)?.isOpen === true) return null;
    const known = this.dialling.get(dial);
    if (known !== undefined) return known;
    const fresh = dial()
      .then(async ({ channel, end }) => {
        const line = new EngineLine(channel, end, this.options);
        await line.ready();
        this.lines.set(dial, line);
        if (this.isClosed) await line.close();
      })
      .finally(() => this.dialling.delete(dial));
    // `pick` may not wait for it.
    fresh.catch(() => undefined);
    this.dialling.set(dial, fresh);
    return fresh;
  }

  private async hangUp(idleOnly = false): Promise<void> {
    const lines = [...this.lines.values()].filter(({ load }) => !idleOnly || load === 0);
    await Promise.all(lines.map((line) => line.close()));
  }
}

class RemoteExecution {
  private readonly records: Recorded[];
  private readonly isModule: boolean;
  private line: EngineLine | null = null;
  private isClosed = false;
  /** True between two turns. */
  private isWaiting = false;
  /** The last step that the worker was told. */
  private told = 0;
  /** How often an engine ended while it worked on this turn. */
  private ends = 0;

  constructor(
    private readonly engine: RemoteEngine,
    private readonly id: number,
    private readonly start: Start,
  ) {
    this.records = [...start.records];
    this.isModule = isModule(start.program.entry);
  }

  async next(records: readonly Recorded[]): Promise<Turn> {
    this.isWaiting = false;
    this.records.push(...records);
    if (this.line === null) return this.begin();
    try {
      const answer = await this.line.request({ id: this.id, next: records }, this.isModule);
      if ('turn' in answer) return this.heard(answer.turn);
      this.leave();
    } catch (error) {
      const failure = this.lost(error);
      if (failure !== null) return failure;
    }
    return this.begin();
  }

  /** Starts the script from its records. */
  async begin(): Promise<Turn> {
    for (;;) {
      if (this.isClosed) return CLOSED;
      this.line = await this.engine.pick();
      this.line.load += 1;
      try {
        const start = this.engine.snapshots.shorten({ ...this.start, records: this.records });
        const message = { id: this.id, start: packStart(start) };
        const answer = await this.line.request(message, this.isModule);
        if ('turn' in answer) return this.heard(answer.turn);
        // The engine may be another version than that of the snapshot.
        this.engine.snapshots.forget(start.seed);
        this.leave();
      } catch (error) {
        const failure = this.lost(error);
        if (failure !== null) return failure;
      }
    }
  }

  async close(): Promise<void> {
    if (this.isWaiting && this.records.length >= SNAPSHOT_RECORDS_MIN) {
      const saved = await this.snapshot();
      if (saved !== null) this.engine.snapshots.keep(this.start, this.records, saved);
    }
    this.stop();
  }

  /** Ends it in the middle of a turn. Between two turns, the worker closes it. */
  interrupt(): void {
    if (!this.isWaiting) this.stop();
  }

  private stop(): void {
    this.isClosed = true;
    this.leave();
  }

  async snapshot(): Promise<Uint8Array | null> {
    if (this.line === null || this.isModule) return null;
    try {
      const answer = await this.line.request({ id: this.id, save: true }, false);
      return 'snapshot' in answer && answer.snapshot !== null ? toBytes(answer.snapshot) : null;
    } catch {
      return null; // the engine ended
    }
  }

  private leave(): void {
    if (this.line === null) return;
    this.line.tell({ id: this.id, close: true });
    this.line.load -= 1;
    this.line = null;
    this.engine.rest();
  }

  private heard(turn: Turn): Turn {
    this.ends = 0;
    if (turn.state !== 'waits') {
      this.leave();
      return turn;
    }
    this.isWaiting = true;
    const steps = turn.steps.filter(({ step }) => step > this.told);
    this.told = steps.at(-1)?.step ?? this.told;
    return { state: 'waits', steps };
  }

  /** Returns the end of a script that seems to end its engines, or null to start it again. */
  private lost(error: unknown): Turn | null {
    if (!(error instanceof EngineEnded)) throw error;
    this.leave();
    if (error.refused !== null) throw new WnError('denied', error.refused);
    if (error.isBlamed) this.ends += 1;
    if (this.ends < ENGINE_ENDS_MAX) return null;
    const message =
      'the engine ended or hung each time it ran this script; leave heavy work to a program, with job.run';
    return { state: 'failed', error: { name: 'EngineEnded', message } };
  }
}

const CLOSED: Turn = { state: 'failed', error: { name: 'Closed', message: 'the worker ended it' } };

function unreachable(cause: unknown): WnError {
  const why = cause instanceof Error ? `: ${cause.message}` : '';
  return new WnError('unreachable', `no engine for scripts answers${why}`, { cause });
}
