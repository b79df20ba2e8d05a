/**
 * Lets jobs that count in one file take turns. Two plans that count from the same number can't both be
 * accepted, and each rejected request stays in the strong log for ever. A turn lasts from the plan to the
 * decision. It only avoids lost races: the group checks every request all the same.
 */
import type { Clock } from '../../core/ports.js';
import { waitAtMost } from '../../core/retry.js';
import type { Assignment } from '../../tree/fields/assignments.js';

/**
 * A job loses its turn if it sends nothing for this long after an answer. The host's own work doesn't
 * count, so load there ends no turn.
 */
export const TURN_SILENCE_MS = 5_000;
/** After this time, or this many keep-alives, a job gets its plan out of turn. */
export const TURN_WAIT_MS_MAX = 60_000;
/** Jobs take at most 128 frames for one answer. */
const KEEP_ALIVES_MAX = 100;

/** Of racing jobs that assign a value, one must win. In turns, each would replace the last one's value. */
export function takesTurns(assignments: readonly Assignment[]): boolean {
  return assignments.every(({ operator }) => operator !== '=');
}

interface Queue {
  /** For each job, the function that begins its turn. The first job has the turn. */
  readonly jobs: Set<() => void>;
  /** The turns that have run out since any of the jobs last made a call. */
  silences: number;
}

/** One for all connections of a server. Has only the queues that aren't empty. */
export type TurnQueues = Map<string, Queue>;

export interface WaitingJob {
  /** Ends the wait. */
  readonly signal: AbortSignal;
  readonly keepAliveMs: number;
  /** Keeps the job from taking the wait for a dead host. */
  keepAlive(): Promise<void>;
}

/** One job's place in a queue, from the request for a plan on. */
export class Turn {
  /** False if other jobs were there first. */
  readonly isImmediate: boolean;
  private readonly queue: Queue;
  private readonly begun: Promise<void>;
  private begin!: () => void;
  private cancelSilence = (): void => undefined;

  constructor(
    private readonly queues: TurnQueues,
    private readonly key: string,
    private readonly clock: Clock,
  ) {
    this.queue = queues.get(key) ?? { jobs: new Set(), silences: 0 };
    queues.set(key, this.queue);
    this.isImmediate = this.queue.jobs.size === 0;
    this.begun = new Promise((resolve) => (this.begin = resolve));
    this.queue.jobs.add(this.begin);
  }

  /** Resolves when the turn begins, or when the job has left the queue without it. */
  async wait(job: WaitingJob): Promise<void> {
    const { clock } = this;
    const untilMs = clock.monotonicMs() + TURN_WAIT_MS_MAX;
    for (let sent = 0; sent < KEEP_ALIVES_MAX && clock.monotonicMs() < untilMs; sent++) {
      await waitAtMost(clock, job.keepAliveMs, this.begun, job.signal);
      if (job.signal.aborted) break;
      await job.keepAlive();
      if (this.first === this.begin) return;
    }
    this.end();
  }

  /** Each silent job halves the next one's time, since the jobs of a lost machine all fall silent. */
  expectCall(): void {
    const { queue } = this;
    if (this.first !== this.begin) return;
    this.cancelSilence = this.clock.after(TURN_SILENCE_MS / 2 ** queue.silences, () => {
      queue.silences++;
      this.end();
    });
  }

  /** Also for a job that has lost its turn: it was only slow, and the next ones may be, too. */
  noteCall(): void {
    this.cancelSilence();
    this.queue.silences = 0;
  }

  /** Can be called twice, and before the turn has begun. */
  end(): void {
    this.cancelSilence();
    if (!this.queue.jobs.delete(this.begin)) return;
    if (this.first === undefined) this.queues.delete(this.key);
    else this.first();
  }

  private get first(): (() => void) | undefined {
    const [first] = this.queue.jobs;
    return first;
  }
}
