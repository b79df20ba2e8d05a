/**
 * Work of several commands that goes on amid the faults of a run. Write it as a generator, which
 * yields each command that it starts, and continues when that has ended or was killed.
 */
import assert from 'node:assert/strict';
import type { Answer, Json } from '../../commands/machine.js';
import type { SimCommand, SimMachine, SimWorld } from '../world.js';

/** Yielding a number pauses for that many milliseconds, and at least until the run's next step. */
export type Steps<Result = void> = Generator<SimCommand | number | Promise<void>, Result, void>;

const RETRY_MS = 500;
/** A script has the world to itself for at most this long per command. */
const ALONE_MS = 150;

export class Script {
  isDone = false;
  #command: SimCommand | null = null;
  #pausedUntilMs = 0;

  constructor(
    private readonly world: SimWorld,
    private readonly steps: Steps,
  ) {}

  get running(): SimCommand[] {
    return this.#command?.isRunning === true ? [this.#command] : [];
  }

  /** Runs a few commands. Returns the last one if it has just begun, so that a fault can meet it. */
  act(): Promise<SimCommand | null> {
    return this.#continue(0.6);
  }

  /** Runs commands until one has to wait. */
  async hurry(): Promise<void> {
    await this.#continue(0);
  }

  /** Runs to its end, while nobody else acts. */
  async runAlone(): Promise<void> {
    for (let ms = 0; !this.isDone; ms += ALONE_MS) {
      assert.ok(ms < 60_000, 'without faults, a script doesn’t end');
      await this.hurry();
      await this.world.advance(ALONE_MS);
    }
  }

  async #continue(returnChance: number): Promise<SimCommand | null> {
    const { world } = this;
    const nowMs = (): number => world.clock.monotonicMs();
    while (!this.isDone && this.running.length === 0 && nowMs() > this.#pausedUntilMs) {
      const { done, value } = this.steps.next();
      if (done === true) this.isDone = true;
      else if (typeof value === 'number') this.#pausedUntilMs = nowMs() + value;
      else if (value instanceof Promise) await value;
      else {
        this.#command = value;
        if (world.random.chance(returnChance)) return value;
        for (let ms = 0; ms < ALONE_MS && value.isRunning; ms += 10) await world.advance(10);
      }
    }
    return null;
  }
}

/** Runs a command once. Null if it was killed. */
export function* attempt(machine: SimMachine, ...argv: readonly string[]): Steps<Answer | null> {
  const command = machine.start(...argv);
  yield command;
  return command.answer;
}

/** The commands in hints that can be typed as they are. */
const HINTED_COMMAND = /\bwn (anchors remove did:key:\w+|sync)(?=$|[,;])/g;

/** Repeats a command until its answer is good, and does what its hints say in between. */
export function* repeatUntil(
  isGood: (answer: Answer) => boolean,
  machine: SimMachine,
  ...argv: readonly string[]
): Steps<Json> {
  for (let pauseMs = RETRY_MS; ; pauseMs *= 1.5) {
    const answer = yield* attempt(machine, ...argv);
    if (answer !== null && isGood(answer)) return answer.result;
    for (const [, line = ''] of answer?.failure?.hint?.matchAll(HINTED_COMMAND) ?? [])
      yield* attempt(machine, ...line.split(' '));
    yield pauseMs;
  }
}

/** Repeats a command until it succeeds, and returns its result. */
export function insist(machine: SimMachine, ...argv: readonly string[]): Steps<Json> {
  return repeatUntil(({ exit }) => exit === 0, machine, ...argv);
}

/** Like `insist`, for a removal. A killed attempt may have done the work, and then there is no result. */
export function insistOnRemoval(machine: SimMachine, ...argv: readonly string[]): Steps<Json> {
  const isGone = ({ exit, failure }: Answer): boolean =>
    exit === 0 || failure?.code === 'not_found';
  return repeatUntil(isGone, machine, ...argv);
}

/** Types the commands at the end of each note, which has the form `…: wn … && wn …`. */
export function* followAdvice(machine: SimMachine, notes: readonly string[]): Steps {
  for (const line of notes.flatMap((note) => note.split(/: wn | && wn /).slice(1))) {
    const argv = line.split(' ');
    yield* (argv[1] === 'remove' ? insistOnRemoval : insist)(machine, ...argv);
  }
}

/** For a person who stops working, since `wn sync --commit` leaves out a pending commit's files. */
export function* dropPendingCommits(machine: SimMachine): Steps {
  for (;;) {
    const [pending] = (yield* insist(machine, 'status')).pendingCommits ?? [];
    if (pending === undefined) return;
    yield* attempt(machine, 'commit', '--drop', pending.files[0]);
  }
}

export function* waitUntil(holds: () => boolean): Steps {
  while (!holds()) yield 0;
}
