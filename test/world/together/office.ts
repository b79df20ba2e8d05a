/** Three people who share a folder. Their commands run through this class, which tells the oracle. */
import assert from 'node:assert/strict';
import type { Answer } from '../../commands/machine.js';
import type { Seeded } from '../../sim/random.js';
import type { Way } from '../folders/devices.js';
import type { SimCommand, SimMachine, SimWorld } from '../world.js';
import { Oracle } from './oracle.js';

export const FEATURES = ['up', 'schedule', 'left out', 'ignore files', 'revocations'] as const;
export type Feature = (typeof FEATURES)[number];

/** Exit codes are judged this often, so that later arrivals can't make up for a lacking file. */
const JUDGE_EVERY_MS = 20;
const COMMAND_MS_MAX = 120_000;
const SCHEDULE_MS = 4_000;
const SYNCS = ['sync', 'schedule', 'join'];

export class Office {
  readonly oracle = new Oracle();
  readonly random: Seeded;
  /** The founder's, which keeps its rights and all folders. */
  readonly desk: SimMachine;
  /** The copies that still have their rights. */
  readonly members: SimMachine[];
  readonly revoked: SimMachine[] = [];
  readonly story: string[] = [];
  /** The right in the ticket with which jobs join. Null once it is revoked. */
  jobCap: string | null = null;
  /** Running commands, each with what its exit code 0 promises. */
  readonly #running = new Map<SimCommand, () => void>();
  /** By machine, the time of its next scheduled run. */
  readonly #schedules = new Map<SimMachine, number>();

  constructor(
    readonly world: SimWorld,
    readonly way: Way,
    readonly features: ReadonlySet<Feature>,
  ) {
    this.random = world.random.fork();
    this.desk = world.machine('desk');
    this.members = [this.desk, world.machine('lap'), world.machine('phone')];
  }

  get all(): readonly SimMachine[] {
    return [...this.members, ...this.revoked];
  }

  tell(event: string): void {
    this.story.push(`${(this.world.clock.monotonicMs() / 1000).toFixed(2)} ${event}`);
  }

  /** Adds a paragraph with a new word to a file. */
  save(machine: SimMachine, path: string, word = this.oracle.newSave(machine, path)): void {
    const before = machine.has(path) ? `${machine.read(path)}\n` : '';
    machine.write(path, `${before}${word}.\n`);
    this.tell(`${machine.name} saves ${word} in ${path}`);
  }

  delete(machine: SimMachine, path: string): void {
    if (!machine.has(path)) return;
    this.oracle.deletes(machine, path);
    machine.remove(path);
    this.tell(`${machine.name} deletes ${path}`);
  }

  /** From now on, the machine runs what `wn schedule --commit` puts into its crontab. */
  schedule(machine: SimMachine): void {
    this.#schedules.set(machine, this.world.clock.monotonicMs() + this.random.int(0, SCHEDULE_MS));
  }

  endSchedules(): void {
    this.#schedules.clear();
  }

  start(machine: SimMachine, ...argv: readonly string[]): SimCommand {
    const command = machine.start(...argv);
    this.#running.set(command, this.#promiseOf(machine, argv));
    return command;
  }

  async wait(command: SimCommand): Promise<Answer> {
    for (let ms = 0; this.#running.has(command); ms += JUDGE_EVERY_MS) {
      assert.ok(ms < COMMAND_MS_MAX, `wn ${command.argv.join(' ')} doesn’t end`);
      await this.#tick();
    }
    return command.answer!;
  }

  wn(machine: SimMachine, ...argv: readonly string[]): Promise<Answer> {
    return this.wait(this.start(machine, ...argv));
  }

  /** Commits and syncs. True for exit code 0. */
  async sync(machine: SimMachine): Promise<boolean> {
    return (await this.wn(machine, 'sync', '-m', 'save')).exit === 0;
  }

  async pause(ms: number): Promise<void> {
    for (let left = ms; left > 0; left -= JUDGE_EVERY_MS) await this.#tick();
  }

  async #tick(): Promise<void> {
    const { world } = this;
    for (const [machine, dueMs] of this.#schedules) {
      if (world.clock.monotonicMs() < dueMs) continue;
      this.#schedules.set(machine, dueMs + SCHEDULE_MS);
      // A run that finds the previous one at work is skipped, and promises nothing.
      const isAtWork = ({ machine: at, argv }: SimCommand): boolean =>
        at === machine && argv[0] === 'schedule';
      if (![...this.#running.keys()].some(isAtWork))
        this.start(machine, 'schedule', 'run', '--quiet', '--commit');
    }
    await world.advance(JUDGE_EVERY_MS);
    for (const [command, keepPromise] of this.#running) {
      if (command.answer === null) continue;
      this.#running.delete(command);
      const { exit, failure } = command.answer;
      const output = command.output.trim().replaceAll('\n', '; ');
      this.tell(`${command.machine.name}$ wn ${command.argv.join(' ')} [${exit}] ${output}`);
      assert.ok(!['internal', 'damage'].includes(failure?.code ?? ''), failure?.stack);
      if (exit === 0) keepPromise();
    }
  }

  #promiseOf(machine: SimMachine, argv: readonly string[]): () => void {
    const { oracle } = this;
    const [name = ''] = argv;
    const commitsAll = argv.includes('-m') || argv.includes('--commit');
    const commit = commitsAll ? oracle.beginCommit(machine) : undefined;
    if (SYNCS.includes(name)) return oracle.beginSync(machine, `wn ${name}`, commit);
    return commit ?? (() => undefined);
  }
}
