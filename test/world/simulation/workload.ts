/** What people do in a simulated run, and what `wn` has promised them so far. */
import assert from 'node:assert/strict';
import type { Answer } from '../../commands/machine.js';
import type { Seeded } from '../../sim/random.js';
import type { SimCommand, SimMachine } from '../world.js';
import { BUCKET, FIELDS, NOTES, TASKS, type Cluster } from './cluster.js';

/** `unknown`: the command was killed, or said that it doesn't know. */
export type Fate = 'done' | 'refused' | 'unknown';

export class Promises {
  /** Lines that were saved, each with its file. */
  readonly lines = new Map<string, string>();
  /** The lines that each server is known to hold. */
  readonly pushed = new Map<string, Set<string>>();
  readonly increments: Fate[] = [];
  /** By the value that was written. */
  readonly strongWrites = new Map<string, Fate>();
  /** By the job's name. */
  readonly jobs = new Map<string, Fate>();
}

/** A command, and what to note or check when it has ended. `answer` is null after a kill. */
interface Action {
  readonly argv: readonly string[];
  readonly ended?: (answer: Answer | null) => void;
}

function fateOf(answer: Answer | null): Fate {
  if (answer === null || answer.failure?.code === 'unknown_outcome') return 'unknown';
  return answer.exit === 0 ? 'done' : 'refused';
}

export function fieldOf(machine: SimMachine, name: string): string | undefined {
  return new RegExp(`^${name}: (.*)$`, 'm').exec(machine.read(FIELDS))?.[1];
}

/** Holds a claim for longer than its lease, so that `wn` has to renew it. */
export function guardedSleep(task: string): string[] {
  return ['claim', task, '--for', '4s', '--', 'sleep', '10', task];
}

/** A person who types one command after the other, and runs one under a claim in a second terminal. */
export class Person {
  #current: { readonly command: SimCommand; readonly action: Action } | null = null;
  #claim: SimCommand | null = null;
  #count = 0;
  /** This person's lines that a commit has reported. */
  readonly #committed: string[] = [];

  constructor(
    readonly machine: SimMachine,
    private readonly cluster: Cluster,
    private readonly promises: Promises,
    private readonly random: Seeded,
  ) {}

  /** The running commands. Takes note of one that has ended. */
  poll(): SimCommand[] {
    if (this.#current?.command.isRunning === false) {
      this.#current.action.ended?.(this.#current.command.answer);
      this.#current = null;
    }
    if (this.#claim?.isRunning === false) this.#claim = null;
    return [this.#current?.command ?? [], this.#claim ?? []].flat();
  }

  act(): void {
    this.poll();
    if (this.#claim === null && this.random.chance(0.5)) {
      this.#claim = this.machine.start(...guardedSleep(this.random.pick(TASKS)));
    }
    if (this.#current !== null) return;
    const [edit, sync, strong] = [this.#edit, this.#sync, this.#writeStrong];
    const rarer = [this.#increment, this.#submit];
    const chosen = this.random.pick([edit, edit, sync, sync, sync, strong, strong, ...rarer]);
    const action = chosen(`${this.machine.name}-${++this.#count}`);
    this.#current = { command: this.machine.start(...action.argv), action };
  }

  readonly #edit = (label: string): Action => {
    const [path, line] = [this.random.pick(NOTES), `- ${label}\n`];
    this.machine.write(path, this.machine.read(path) + line);
    this.promises.lines.set(line, path);
    return {
      argv: ['commit', '-m', label],
      ended: (answer) => answer?.exit === 0 && this.#committed.push(line),
    };
  };

  readonly #sync = (): Action => {
    const { machine, promises } = this;
    const servers = this.cluster.servers.map(({ command }) => command.machine.name);
    const remote = this.random.pick([BUCKET, ...servers.filter((name) => name !== machine.name)]);
    // A bucket may show an older state, so a sync with it promises less.
    if (remote === BUCKET) return { argv: ['sync', remote] };
    const pushed = promises.pushed.get(remote) ?? new Set();
    promises.pushed.set(remote, pushed);
    const expected = [...pushed];
    const ended = (answer: Answer | null): void => {
      if (answer?.exit !== 0 || answer.result.remotes[0].pending > 0 || answer.notices !== '')
        return;
      for (const line of expected) {
        const path = promises.lines.get(line) ?? '';
        const problem = `after a sync with ${remote}, ${machine.name}’s ${path} lacks ${line}`;
        assert.ok(machine.read(path).includes(line), problem);
      }
      for (const line of this.#committed) pushed.add(line);
    };
    return { argv: ['sync', remote], ended };
  };

  readonly #increment = (): Action => ({
    argv: ['set', FIELDS, 'count++'],
    ended: (answer) => this.promises.increments.push(fateOf(answer)),
  });

  readonly #writeStrong = (label: string): Action => {
    const { machine } = this;
    const before = fieldOf(machine, 'value');
    const ended = (answer: Answer | null): void => {
      this.promises.strongWrites.set(label, fateOf(answer));
      const problem = `after its strong commit of ${label}, ${machine.name} still shows ${before}`;
      assert.ok(answer?.exit !== 0 || fieldOf(machine, 'value') !== before, problem);
    };
    return { argv: ['set', FIELDS, `value=${label}`, '--strong'], ended };
  };

  readonly #submit = (label: string): Action => ({
    argv: ['job', 'submit', '--name', label, '--', 'sleep', `${this.random.int(1, 4)}`, label],
    ended: (answer) => this.promises.jobs.set(label, fateOf(answer)),
  });
}
