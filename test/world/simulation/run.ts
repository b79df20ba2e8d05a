/**
 * One seeded run of the whole application. First people type random commands while networks are cut,
 * processes die and clocks are wrong. Then everything is repaired. `wn` must now recover by itself,
 * and have kept all that it promised. `npm run soak -- application` runs many seeds.
 */
import assert from 'node:assert/strict';
import type { Json } from '../../commands/machine.js';
import { loadWorld, type PlantedFault } from '../load.js';
import type { SimCommand, SimMachine, SimWorld } from '../world.js';
import * as checks from './checks.js';
import { NOTES, startCluster, TASKS, type Cluster } from './cluster.js';
import { guardedSleep, Person, Promises } from './workload.js';

const ANCHORS_BY_SEED = [0, 3, 1];
const STEP_MS_MAX = 600;
const FAULT_CHANCE = 0.2;
/** Longer than the longest pause between two attempts to reconnect. */
const RECOVERY_MS_MAX = 90_000;
const CLOCK_ERRORS_MS = [-20_000, -2_000, 2_000, 20_000];

export interface RunOptions {
  readonly steps?: number;
  readonly fault?: PlantedFault;
}

/** Returns the story of all commands and faults. If a property fails, the error's cause is the story. */
export async function runApplication(seed: number, options: RunOptions = {}): Promise<string> {
  const world = (await loadWorld(options.fault))({ seed });
  const faults: [atMs: number, text: string][] = [];
  const story = (): string => storyOf(world, faults).replaceAll(world.root, '');
  try {
    const cluster = await startCluster(world, ANCHORS_BY_SEED[seed % ANCHORS_BY_SEED.length] ?? 0);
    const run = new Run(world, cluster, (text) => faults.push([world.clock.monotonicMs(), text]));
    for (let step = 0; step < (options.steps ?? 100); step++) await run.step();
    await run.repair();
    await run.checkRecovery();
    return story();
  } catch (error) {
    throw new Error(`seed ${seed}: ${(error as Error).message}`, { cause: story() });
  } finally {
    await world.dispose();
  }
}

function storyOf(world: SimWorld, faults: readonly [number, string][]): string {
  const commands = world.commands.map(({ startMs, endMs, machine, argv, output, answer }) => {
    const end = `${answer === null ? 'no exit' : `exit ${answer.exit}`} at ${endMs?.toFixed(1)}`;
    return [startMs, `${machine.name}$ wn ${argv.join(' ')} (${end})\n${output}`.trim()] as const;
  });
  const events = [...commands, ...faults].sort(([a], [b]) => a - b);
  return events.map(([atMs, text]) => `${atMs.toFixed(1)} ${text}`).join('\n');
}

class Run {
  readonly #promises = new Promises();
  readonly #people: readonly Person[];
  readonly #clockErrorsMs = new Map<SimMachine, number>();

  constructor(
    private readonly world: SimWorld,
    private readonly cluster: Cluster,
    private readonly note: (fault: string) => void,
  ) {
    this.#people = cluster.people.map(
      (machine) => new Person(machine, cluster, this.#promises, world.random.fork()),
    );
  }

  async step(): Promise<void> {
    const { world } = this;
    const { random } = world;
    for (const person of this.#people) if (random.chance(0.4)) person.act();
    if (random.chance(FAULT_CHANCE)) {
      // Most commands take a few milliseconds, and the fault should meet them half done.
      await world.advance(random.float() * 20);
      await this.#addFault();
    }
    await world.advance(random.float() * STEP_MS_MAX);
    for (const person of this.#people) person.poll();
    checks.checkNoUnexpectedError(world);
    checks.checkOneOwner(world);
  }

  async #addFault(): Promise<void> {
    const { random, network } = this.world;
    const { devices, servers, services, people } = this.cluster;
    const hosts = servers.map(({ command }) => command.machine);
    const typed = this.#people.flatMap((person) => person.poll());
    const kill = async (command: SimCommand): Promise<string> => {
      await command.kill();
      return `kill ${command.machine.name}’s ${command.argv[0]}`;
    };
    const faults = {
      isolate: () => {
        // Somebody who waits for an answer or holds a claim has the most to lose.
        const busy = typed.map(({ machine }) => machine);
        const { name } = random.pick([...busy, ...busy, random.pick([...devices, ...hosts])]);
        for (const other of [...devices, ...hosts])
          if (other.name !== name) network.cut(name, other.name);
        return `isolate ${name}`;
      },
      cut: () => {
        const from = random.pick([...people, ...hosts]).name;
        const to = random.pick([network.storageHost, ...hosts.map(({ name }) => name)]);
        network.cut(from, to);
        return `cut ${from} from ${to}`;
      },
      loseFrames: () => `lose frames at a rate of ${(network.lossRate = 0.05)}`,
      killService: () => kill(random.pick(services).command),
      killCommand: () => (typed.length === 0 ? 'nothing to kill' : kill(random.pick(typed))),
      suspend: () => {
        const { command } = random.pick(servers);
        command.process.suspend();
        return `suspend ${command.machine.name}’s server`;
      },
      wrongClock: () => {
        const [machine, errorMs] = [
          random.pick([...devices, ...hosts]),
          random.pick(CLOCK_ERRORS_MS),
        ];
        this.#setClockError(machine, errorMs);
        return `set ${machine.name}’s clock wrong by ${errorMs} ms`;
      },
    };
    if (random.chance(0.3)) this.#endFaults();
    else this.note(await random.pick(Object.values(faults))());
  }

  #setClockError(machine: SimMachine, errorMs: number): void {
    machine.clock.jump(errorMs - (this.#clockErrorsMs.get(machine) ?? 0));
    this.#clockErrorsMs.set(machine, errorMs);
  }

  #endFaults(): void {
    this.note('heal the network, and restart all services');
    this.world.network.lossRate = 0;
    this.world.network.heal();
    for (const service of this.cluster.services) {
      service.command.process.resume();
      service.restartIfEnded();
    }
  }

  /** Ends all faults, and waits until the typed commands have ended. */
  async repair(): Promise<void> {
    this.#endFaults();
    for (const machine of this.#clockErrorsMs.keys()) this.#setClockError(machine, 0);
    await this.#eventually('all commands end', () =>
      this.#people.every((one) => one.poll().length === 0),
    );
  }

  async checkRecovery(): Promise<void> {
    const { world, cluster } = this;
    const { people, follower, devices, services } = cluster;
    const [ann, ben] = people as [SimMachine, SimMachine];
    for (const person of people) {
      await this.#eventually(`${person.name} can sync`, () => succeeds(person, 'sync', '--commit'));
    }
    await this.#eventually('a command can outlive its first lease', () =>
      succeeds(ben, ...guardedSleep(TASKS[0] ?? '')),
    );
    await this.#eventually('the workers end all jobs', async () => {
      await ben.run('sync');
      const { items } = await ben.ok('job', 'list', '--limit', '0');
      return (items as Json[]).every(({ state }) => state !== 'queued' && state !== 'running');
    });
    const [path = '', line] = [NOTES[0], '- the last line\n'];
    ben.write(path, ben.read(path) + line);
    await ben.ok('sync', '--commit');
    await this.#eventually('the follower writes a change', () =>
      follower.read(path).includes(line),
    );
    for (const { command } of services) {
      assert.ok(command.isRunning, `${command.machine.name}’s ${command.argv[0]} has ended`);
    }

    for (const { command } of services.slice(cluster.servers.length)) await command.kill();
    for (const device of [...devices, ...devices]) await device.ok('sync');
    checks.checkNoUnexpectedError(world);
    checks.checkOneOwner(world);
    await checks.checkCopiesAgree(devices);
    await checks.checkPromises(ann, this.#promises);
    await checks.checkJobs(ann, this.#promises);
  }

  async #eventually(what: string, holds: () => boolean | Promise<boolean>): Promise<void> {
    const { clock } = this.world;
    const deadlineMs = clock.monotonicMs() + RECOVERY_MS_MAX;
    for (let pauseMs = 500; !(await holds()); pauseMs *= 1.5) {
      assert.ok(
        clock.monotonicMs() < deadlineMs,
        `without faults, it is still not so that ${what}`,
      );
      await this.world.advance(pauseMs);
    }
  }
}

async function succeeds(machine: SimMachine, ...argv: readonly string[]): Promise<boolean> {
  return (await machine.run(...argv)).exit === 0;
}
