/** What people do in a simulated run, and what must hold when one of their commands has ended. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import type { Commit } from '../../../src/core/model/commit.js';
import type { Answer } from '../../commands/machine.js';
import type { Seeded } from '../../sim/random.js';
import { cutBeforeEntries, stripCommitInBundle } from '../../support/alteredBundle.js';
import type { SimCommand, SimMachine } from '../world.js';
import { BUCKET, LOCKS, NOTES, NUMBERS, SECRETS, TASKS, type Cluster } from './cluster.js';
import { addAll, fateOf, lineOf, type Claim, type RunRecord, type Write } from './record.js';

type Labels = ReadonlySet<string>;

/** A command, and what to note or check when it has ended. `answer` is null after a kill. */
interface Action {
  readonly argv: readonly string[];
  readonly ended?: (answer: Answer | null, held: Labels, entries: number) => void;
}

type Plan = Pick<Write, 'label' | 'path' | 'kind' | 'level'>;

const KINDS = ['line', 'line', 'status', 'status', 'count', 'tag'] as const;
const STALL_MS = 3_500;
const LEASES = ['1s', '2s'];

export const DRAW = ['set', NUMBERS, 'number++', '--strong'];

/** Calls one of the functions, each with a chance in proportion to its weight. */
export function pickWeighted<T>(random: Seeded, choices: readonly [number, () => T][]): T {
  return random.pick(choices.flatMap(([weight, choice]) => Array<() => T>(weight).fill(choice)))();
}

function newest(commits: readonly Commit[]): Commit | undefined {
  return [...commits].sort((a, b) => Number(a.header.hlc - b.header.hlc)).at(-1);
}

/** Holds a claim for longer than its lease, so that `wn` has to renew it. */
export function guardedSleep(lock: string): string[] {
  return ['claim', lock, '--for', '4s', '--', 'sleep', '10', lock];
}

/** A person who types one command after the other, and runs one under a claim in a second terminal. */
export class Person {
  #current: { readonly command: SimCommand; readonly action: Action } | null = null;
  #guarded: SimCommand | null = null;
  #claim: Claim | null = null;
  /** An edit that may still be uncommitted, because its command failed. */
  #unfinished: Plan | null = null;
  /** The labels that the copy held when the present command began. */
  #saw: Labels = new Set();
  #sawEntries = 0;
  #hasUnfoldedEntries = false;
  #count = 0;
  /** Until then the person types nothing, so that a lease expires. */
  #stalledUntilMs = 0;

  constructor(
    readonly machine: SimMachine,
    private readonly cluster: Cluster,
    private readonly record: RunRecord,
    private readonly random: Seeded,
  ) {}

  get running(): SimCommand[] {
    const commands = [this.#current?.command ?? [], this.#guarded ?? []].flat();
    return commands.filter(({ isRunning }) => isRunning);
  }

  get holdsClaim(): boolean {
    return this.#claim !== null;
  }

  /** Takes note of a command that has ended. */
  async poll(): Promise<void> {
    if (this.#current?.command.isRunning !== false) return;
    const { command, action } = this.#current;
    this.#current = null;
    const state = await this.machine.observe();
    action.ended?.(command.answer, this.record.heldBy(state), state.entries);
  }

  /** Returns the command that the person has typed, if any. */
  async act(): Promise<SimCommand | null> {
    const { machine, random } = this;
    await this.poll();
    if (this.#guarded?.isRunning !== true && random.chance(this.cluster.follower ? 0.5 : 0.03)) {
      this.#guarded = machine.start(...guardedSleep(random.pick(LOCKS)));
    }
    if (this.#current !== null || machine.clock.monotonicMs() < this.#stalledUntilMs) return null;
    const state = await machine.observe();
    [this.#saw, this.#sawEntries] = [this.record.heldBy(state), state.entries];
    this.#hasUnfoldedEntries = machine.hasUnfoldedEntries;
    const action = this.#choose(`${machine.name}-${++this.#count}`);
    this.#current = { command: machine.start(...action.argv), action };
    return this.#current.command;
  }

  #choose(label: string): Action {
    const { random, machine } = this;
    if (this.#unfinished !== null) return this.#commitAgain(this.#unfinished);
    const [claim, kind] = [this.#claim, random.pick(KINDS)];
    const tasks = TASKS.filter((path) => machine.has(path));
    if (tasks.length === 0) return this.#sync();
    const path = random.pick(tasks);
    if (claim !== null && tasks.includes(claim.path) && random.chance(0.8)) {
      if (random.chance(0.15)) return this.#release(claim);
      return this.#write({ label, path: claim.path, kind, level: 'token' });
    }
    const secrets = SECRETS.filter((each) => machine.has(each));
    const { hasOperator = false } = this.cluster.shape;
    return pickWeighted<Action>(random, [
      [10, () => this.#sync()],
      [10, () => this.#takeClaim(path)],
      [8, () => this.#write({ label, path, kind, level: 'ordinary' })],
      [2, () => this.#write({ label, path: random.pick(NOTES), kind: 'line', level: 'ordinary' })],
      [2, () => this.#write({ label, path, kind: 'delete', level: 'ordinary' })],
      [2, () => this.#write({ label, path, kind: 'status', level: 'strong' })],
      [2, () => ({ argv: ['strong', 'release', path, 'status'] })],
      [
        hasOperator ? 10 : 2,
        () => ({ argv: DRAW, ended: (answer) => this.record.noteDraw(answer) }),
      ],
      [this.record.bundles.length > 0 ? 20 : 3, () => this.#carry(label)],
      [this.#mayRevoke() ? 2 : 0, () => this.#revoke()],
      // The runners' ticket lacks the right to submit jobs.
      [
        this.cluster.follower && this.cluster.people.includes(machine) ? 5 : 0,
        () => this.#submit(label),
      ],
      [secrets.length > 0 ? 10 : 0, () => this.#writeOrPurge(random.pick(secrets), label)],
    ]);
  }

  #write(plan: Plan): Action {
    const { label, path, kind, level } = plan;
    if (kind === 'line') this.machine.write(path, this.machine.read(path) + lineOf(plan));
    const command = {
      line: ['commit'],
      status: ['set', path, `status=${label}`],
      count: ['set', path, 'count++'],
      tag: ['set', path, `tags+=${label}`],
      delete: ['rm', path],
    }[kind];
    const flags = {
      ordinary: [],
      token: ['--token', `${this.#claim?.token}`],
      strong: ['--strong'],
    }[level];
    return { argv: [...command, '-m', label, ...flags], ended: this.#recordWrite(plan) };
  }

  /** Commits what a failed command left in the files, so that no other label gets it. */
  #commitAgain(failed: Plan): Action {
    const plan = { ...failed, label: `${failed.label}+`, level: 'ordinary' } as const;
    return { argv: ['commit', '-m', plan.label], ended: this.#recordWrite(plan, true) };
  }

  #recordWrite(plan: Plan, mayBeEmpty = false): NonNullable<Action['ended']> {
    const { machine, record } = this;
    const [saw, claim] = [this.#saw, plan.level === 'token' ? this.#claim : null];
    const isAlone =
      !this.#hasUnfoldedEntries &&
      machine.world.commands.every((one) => one.machine !== machine || !one.isRunning);
    // A killed command's commit may be missing from `saw`. This command first finishes that commit.
    const own = [...record.writes.values()]
      .filter(
        ({ by, label, fate }) =>
          by === machine.name && (fate === 'unknown' || !record.isDecision(label)),
      )
      .map(({ label }) => label);
    const mayHaveSeen = (label: string): boolean =>
      !isAlone || saw.has(label) || own.includes(label);
    const seen = { saw, sawEntries: this.#sawEntries, mayHaveSeen };
    const write: Write = { ...plan, ...seen, by: machine.name, claim, fate: 'unknown' };
    record.writes.set(plan.label, write);
    return (answer, held) => {
      if (!isAlone) write.mayHaveSeen = (label) => held.has(label);
      // With `partly`, the write is made, but not handed in.
      if (!mayBeEmpty) write.fate = answer?.failure?.code === 'partly' ? 'unknown' : fateOf(answer);
      const leavesEdit = plan.kind === 'line' || (plan.kind === 'delete' && answer === null);
      this.#unfinished = leavesEdit && answer?.exit !== 0 ? plan : null;
      if (claim !== null && (answer === null || this.random.chance(0.2))) {
        this.#stalledUntilMs = machine.clock.monotonicMs() + STALL_MS;
      }
      if (answer?.failure?.code === 'fenced') this.#claim = null;
      if (write.fate !== 'done') return;
      const isHeld = held.has(plan.label) || record.mayBeVoid(plan.label);
      assert.ok(isHeld, `${machine.name}’s copy lacks its own write ${plan.label}`);
      if (claim !== null && answer?.notices === '')
        addAll(record.handedIn, claim.path, [...saw, plan.label]);
    };
  }

  #takeClaim(path: string): Action {
    const { machine, record } = this;
    const handedIn = record.handedIn.get(path) ?? [];
    const ended: Action['ended'] = (answer, beganWith, entries) => {
      if (answer?.exit !== 0) return;
      const { token } = answer.result as { token: number };
      this.#checkFilesShow(handedIn, beganWith, `property 5: with the claim on ${path}`);
      this.#claim = record.claims.find((one) => one.token === token) ?? null;
      if (this.#claim !== null) return;
      record.claims.push((this.#claim = { by: machine.name, path, token, entries, beganWith }));
    };
    return { argv: ['claim', path, '--for', this.random.pick(LEASES)], ended };
  }

  #release({ path, token }: Claim): Action {
    const saw = this.#saw;
    this.#claim = null;
    return {
      argv: ['release', '--token', `${token}`],
      ended: (answer) =>
        answer?.exit === 0 && answer.notices === '' && addAll(this.record.handedIn, path, saw),
    };
  }

  #sync(): Action {
    const { machine, record } = this;
    // The names of the remotes change under an operator, and a runner has those of its ticket.
    if (this.cluster.shape.hasOperator === true || !this.cluster.people.includes(machine))
      return { argv: ['sync'] };
    const servers = this.cluster.servers.map(({ command }) => command.machine.name);
    const remote = this.random.pick([BUCKET, ...servers.filter((name) => name !== machine.name)]);
    if (this.random.chance(0.2)) return { argv: [this.random.pick(['push', 'pull']), remote] };
    // A bucket may show an older state, so a sync with it promises less.
    if (remote === BUCKET) return { argv: ['sync', remote] };
    const [expected, saw] = [record.pushed.get(remote) ?? [], this.#saw];
    const ended: Action['ended'] = (answer, held) => {
      if (answer?.exit !== 0 || answer.result.remotes[0].pending > 0 || answer.notices !== '')
        return;
      // Commits wait for the decisions that their authors had seen, if only the bucket has those.
      const mustWait = /come only from .* which wasn’t reached.*some commits don’t show yet/s;
      if (!mustWait.test(answer.result.note ?? ''))
        this.#checkFilesShow(expected, held, `after a sync with ${remote}`);
      addAll(
        record.pushed,
        remote,
        [...saw].filter((label) => !record.isDecision(label)),
      );
    };
    return { argv: ['sync', remote], ended };
  }

  /** The copy holds these writes, and the files on disk have their lines. */
  #checkFilesShow(labels: Iterable<string>, held: Labels, when: string): void {
    const { machine, record } = this;
    for (const label of labels) {
      const write = record.writes.get(label);
      if (write === undefined || record.mayBeVoid(label)) continue;
      const isOnDisk =
        write.kind !== 'line' ||
        !machine.has(write.path) ||
        machine.read(write.path).includes(lineOf(write));
      assert.ok(held.has(label) && isOnDisk, `${when}, ${machine.name}’s files lack ${label}`);
    }
  }

  /** Reads the bundle that somebody has left, or leaves one. Some lose a commit's content or their end. */
  #carry(label: string): Action {
    const { bundles } = this.record;
    const left = bundles.pop();
    if (left !== undefined) return { argv: ['unbundle', left] };
    const file = join(this.machine.root, `${label}.bundle`);
    const ended: Action['ended'] = (answer) => {
      if (answer?.exit !== 0) return;
      const whole = readFileSync(file);
      const stripped = stripCommitInBundle(whole, newest).bundle;
      writeFileSync(file, this.random.pick([whole, stripped, stripped, cutBeforeEntries(whole)]));
      bundles.push(file);
    };
    return { argv: ['bundle', file], ended };
  }

  /** Each secret names its file, so that the search at the end knows which must be gone. */
  #writeOrPurge(path: string, label: string): Action {
    const { machine, random } = this;
    if (machine === this.cluster.people[0] && random.chance(0.6))
      return { argv: ['purge', path, '--yes'] };
    const set = ['set', path, `${label}=SECRET-${basename(path, '.md')}`];
    return { argv: random.chance(0.5) ? set : [...set, '--strong'] };
  }

  #mayRevoke(): boolean {
    const { people, devices } = this.cluster;
    return this.machine === devices[0] && people.length > 3 && this.record.revoked === null;
  }

  #revoke(): Action {
    this.record.revoked = this.cluster.people.at(-1)?.name ?? '';
    return { argv: ['device', 'revoke', this.record.revoked] };
  }

  #submit(label: string): Action {
    return {
      argv: ['job', 'submit', '--name', label, '--', 'sleep', `${this.random.int(1, 4)}`, label],
      ended: (answer) => this.record.jobs.set(label, fateOf(answer)),
    };
  }
}
