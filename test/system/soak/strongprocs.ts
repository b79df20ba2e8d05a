/**
 * Real clients write and read strongly through three anchors under faults (`faultygroup.ts`). Their
 * results must be linearizable. Each anchor's ledger must contain every accepted write once, and no
 * others. The seed repeats the actions, but not their exact timing.
 */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { Seeded } from '../../sim/random.js';
import { eventually } from '../../support/anchor.js';
import { isLinearizable, type Operation } from '../../support/linearizable.js';
import { Session } from '../support/session.js';
import { FaultyGroup, pause } from './faultygroup.js';
import { Ledgers } from './ledgers.js';

export interface StrongProcsPlan {
  readonly clients: number;
  readonly seconds: number;
}

const KEYS = 3;
const INITIAL = 'todo';
const TIMEOUT = '10s';
/** Too short to elect a new leader, so some outcomes stay unknown. */
const IMPATIENT = '500ms';
const THINK_MS_MAX = 1_000;
const SETTLED_MS_MAX = 180_000;
/** Errors of commands that surely changed nothing. */
const WITHOUT_EFFECT: ReadonlySet<string | undefined> = new Set(['conflict', 'no_quorum', 'busy']);

/** Characters of each anchor's log to print after a failure. */
const LOG_CHARS = 2_000;

interface Recorded extends Operation {
  readonly key: number;
}

/** Results of written values: the entry that wrote the value, or null for none. */
type Answers = Map<string, number | null>;

interface Ground {
  readonly faulty: FaultyGroup;
  readonly agents: readonly Session[];
  /** Checks everything after the faults are repaired. */
  readonly last: Session;
  readonly ledgers: Ledgers;
  /** The values by key, from 1, at the start of the next run. */
  readonly values: Map<number, string>;
  readonly answers: Answers;
}

type Run = ((seed: number) => Promise<string>) & { readonly end: () => Promise<void> };

/** A call is one run. The group is reused until a run fails. */
export function runStrongProcs({ clients, seconds }: StrongProcsPlan): Run {
  let ground: Ground | null = null;
  let [operations, resumed] = [0, 0];
  const end = async (): Promise<void> => {
    for (const agent of ground?.agents ?? []) agent.end();
    ground?.last.end();
    await ground?.faulty.clear();
    ground = null;
  };
  const run = async (seed: number): Promise<string> => {
    try {
      ground ??= await lay(clients);
      const done = await new Round(ground, seed, seconds).run();
      operations += done.operations;
      resumed += done.resumed;
      return `${operations} operations, ${resumed} settled by --resume; anchors ${ground.faulty.told()}`;
    } catch (error) {
      // Anchors report their errors only in their own logs.
      for (const { root, text } of ground?.faulty.group.anchors ?? []) {
        console.error(`${root}: ${text.slice(-LOG_CHARS)}`);
      }
      await end();
      throw error;
    }
  };
  return Object.assign(run, { end });
}

async function lay(clients: number): Promise<Ground> {
  const faulty = await FaultyGroup.begin(KEYS);
  const { desk, folder } = faulty.group;
  const agents: Session[] = [];
  for (let at = 1; at <= clients; at++) {
    const agent = desk.in(join(folder, `agent-${at}`));
    await desk.json(['clone', '.', agent.root, '--as', `agent-${at}`, '--act', 'write,strong']);
    agents.push(new Session(agent));
  }
  const values = new Map(Array.from({ length: KEYS }, (_, at) => [at + 1, INITIAL]));
  const ledgers = await Ledgers.of(desk);
  const last = new Session(desk);
  return { faulty, agents, last, ledgers, values, answers: new Map() };
}

class Round {
  private readonly random: Seeded;
  private readonly history: Recorded[] = [];
  private resumed = 0;

  constructor(
    private readonly ground: Ground,
    private readonly seed: number,
    private readonly seconds: number,
  ) {
    this.random = new Seeded(seed);
  }

  async run(): Promise<{ readonly operations: number; readonly resumed: number }> {
    const { faulty, agents, last: reader, values } = this.ground;
    const untilMs = performance.now() + this.seconds * 1_000;
    await Promise.all([
      faulty.disturb(this.random.fork(), untilMs),
      ...agents.map((agent, at) => this.act(agent, at, this.random.fork(), untilMs)),
    ]);
    for (const key of values.keys()) {
      const last = await eventually('an answer of the healed group', () => this.read(reader, key));
      const ofKey = this.history.filter((one) => one.key === key);
      const fits = isLinearizable(ofKey, values.get(key) ?? INITIAL);
      assert.ok(fits, `no order fits: ${JSON.stringify(ofKey)}`);
      values.set(key, last.value);
    }
    await this.compareLedgers();
    return { operations: this.history.length, resumed: this.resumed };
  }

  private async act(
    agent: Session,
    number: number,
    random: Seeded,
    untilMs: number,
  ): Promise<void> {
    for (let turn = 0; performance.now() < untilMs; turn++) {
      const key = random.int(1, KEYS);
      if (random.chance(0.4)) await this.read(agent, key);
      else {
        const value = `v${this.seed}-${number}-${turn}`;
        await this.write(agent, key, value, random.chance(0.3) ? IMPATIENT : TIMEOUT);
      }
      await pause(random.int(0, THINK_MS_MAX));
    }
  }

  private async write(agent: Session, key: number, value: string, timeout: string): Promise<void> {
    const calledMs = performance.now();
    const line = ['set', `tasks/${key}.md`, `status=${value}`, '--strong', '--timeout', timeout];
    let { ok, result, error } = await agent.run(line);
    while (error?.code === 'unknown_outcome') {
      assert.ok(performance.now() - calledMs < SETTLED_MS_MAX, `nobody can say: ${value}`);
      this.resumed += 1;
      const again = ['commit', '--resume', '--timeout', TIMEOUT];
      ({ ok, result, error } = await agent.run(again));
    }
    assert.ok(ok || WITHOUT_EFFECT.has(error?.code), `${value}: ${JSON.stringify(error)}`);
    const index = ok ? result?.['index'] : null;
    assert.notEqual(index, undefined, `accepted, and by no entry: ${value}`);
    this.ground.answers.set(value, index as number | null);
    if (!ok) return;
    this.history.push({ kind: 'write', key, value, calledMs, returnedMs: performance.now() });
  }

  /** Returns null without an answer. */
  private async read(agent: Session, key: number): Promise<Recorded | null> {
    const calledMs = performance.now();
    const line = ['show', `tasks/${key}.md`, '--strong', '--timeout', TIMEOUT];
    const { ok, result } = await agent.run(line);
    if (!ok) return null;
    const { status: value = '' } = result?.['fields'] as { readonly status?: string };
    const read = { kind: 'read', key, value, calledMs, returnedMs: performance.now() } as const;
    this.history.push(read);
    return read;
  }

  /** Checks that each anchor has every accepted write once, at the reported entry, and no others. */
  private async compareLedgers(): Promise<void> {
    const { faulty, ledgers, answers } = this.ground;
    const accepted = [...answers].flatMap(([value, index]) =>
      index === null ? [] : [[value, index] as const],
    );
    accepted.sort(([, a], [, b]) => a - b);
    for (const { root } of faulty.group.anchors) {
      const written = await eventually(`all that was answered in ${root}`, async () => {
        const found = await ledgers.written(root);
        return found.length >= accepted.length && found;
      });
      assert.deepEqual(written, accepted);
    }
  }
}
