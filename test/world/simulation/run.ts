/**
 * One seeded run of the whole application. First people type random commands while networks are cut,
 * processes die, machines reboot and clocks are wrong. After each step, every copy must have properties 1 to 8. Then
 * the faults end. `wn` must now recover by itself (9 and 10), and have kept all that it promised.
 * `npm run soak -- application` runs many seeds.
 *
 * To add a single command, give it a line in `Person`; for a sudden fault, one in `#addFault`. Work of
 * several commands is a `Script` in `Cluster.scripts`, as in `operator.ts`.
 */
import assert from 'node:assert/strict';
import type { Json } from '../../commands/machine.js';
import { loadWorld, type PlantedFault } from '../load.js';
import type { CopyState } from '../observer.js';
import type { SimCommand, SimMachine, SimWorld } from '../world.js';
import * as checks from './checks.js';
import { LOCKS, NOTES, startCluster, type Cluster, type ClusterShape } from './cluster.js';
import { checkWorkAfterDamage, damageCopies, isAnchorWhole, prepareDamage } from './damage.js';
import { startOperatedCluster } from './operator.js';
import { Properties } from './properties.js';
import { RunRecord } from './record.js';
import { dropPendingCommits, Script } from './script.js';
import { guardedSleep, Person } from './workload.js';

const NEW_LOCKS = ['locks/y.md', 'locks/z.md'] as const;
/** Small clusters are more frequent, since they cost a third of the large ones. */
const PEOPLE_BY_SEED = [3, 4, 3, 5, 3, 4, 3, 6, 3];
const ANCHORS_BY_SEED = [1, 3, 1, 1];
/** About as many as a command has that asks the group. */
const EVENTS_MAX = 80;
const COMMAND_MS_MAX = 60;
const SCRIPT_COMMAND_MS_MAX = 400;
const STEP_MS_MAX = 800;
const FAULT_CHANCE = 0.2;
/** Longer than the longest pause between two attempts to reconnect. */
const RECOVERY_MS_MAX = 90_000;
/** A sync can lead to a commit, which only the next round brings to the others. */
const SYNC_ROUNDS_MAX = 3;
const CLOCK_ERRORS_MS = [-20_000, -2_000, 2_000, 20_000];

export interface RunOptions {
  readonly steps?: number;
  readonly fault?: PlantedFault;
  /** By default, it follows from the seed. */
  readonly shape?: ClusterShape;
}

export function shapeOf(seed: number): ClusterShape {
  const anchors = ANCHORS_BY_SEED[seed % ANCHORS_BY_SEED.length] ?? 1;
  const hasWorkers = seed % 101 === 100;
  return { people: PEOPLE_BY_SEED[seed % PEOPLE_BY_SEED.length] ?? 3, anchors, hasWorkers };
}

/** Two people and the operator, who begins with a storage, one anchor or three. */
export function operatedShapeOf(seed: number): ClusterShape {
  return { people: 2, anchors: [0, 1, 3][seed % 3] ?? 0, hasWorkers: false, hasOperator: true };
}

/** Three people. Mostly three anchors decide, and otherwise one, or the bucket. */
export function damagedShapeOf(seed: number): ClusterShape {
  const anchors = [3, 3, 1, 0][seed % 4] ?? 3;
  return { people: 3, anchors, bucketDecides: anchors === 0, hasWorkers: false, hasDamage: true };
}

export function upgradedShapeOf(seed: number): ClusterShape {
  const more = [{}, { hasRunners: true, people: 2 }, { hasPurges: true }, {}, {}][seed % 5];
  const decides = seed % 3 === 0 && { anchors: 0, bucketDecides: true };
  return { people: 3, anchors: 1, hasWorkers: false, hasUpgrade: true, ...decides, ...more };
}

/** Returns the story of all commands and faults. If a property fails, the error's cause is the story. */
export async function runApplication(seed: number, options: RunOptions = {}): Promise<string> {
  const world = (await loadWorld(options.fault))({ seed });
  const record = new RunRecord(() => world.clock.monotonicMs());
  const story = (): string => storyOf(world, record.events).replaceAll(world.root, '');
  const { shape = shapeOf(seed) } = options;
  try {
    const start = shape.hasOperator === true ? startOperatedCluster : startCluster;
    const cluster = await start(world, shape, record);
    const run = new Run(world, cluster, record);
    const { steps = 20 } = options;
    if (shape.hasDamage === true) await prepareDamage(cluster);
    for (let step = 0; step < steps; step++) {
      if (shape.hasDamage === true && step === Math.floor(steps / 3)) await run.damage();
      await run.step();
    }
    await run.repair();
    if (shape.hasDamage === true) await run.checkAnchorsHeal();
    await run.checkRecovery();
    return story();
  } catch (error) {
    throw new Error(`seed ${seed}: ${(error as Error).message}`, { cause: story() });
  } finally {
    await world.dispose();
  }
}

export function storyOf(world: SimWorld, faults: readonly [number, string][]): string {
  const commands = world.commands.map(({ startMs, endMs, machine, argv, output, answer }) => {
    const end = `${answer === null ? 'no exit' : `exit ${answer.exit}`} at ${endMs?.toFixed(1)}`;
    return [startMs, `${machine.name}$ wn ${argv.join(' ')} (${end})\n${output}`.trim()] as const;
  });
  const events = [...commands, ...faults].sort(([a], [b]) => a - b);
  return events.map(([atMs, text]) => `${atMs.toFixed(1)} ${text}`).join('\n');
}

class Run {
  readonly #properties: Properties;
  /** The state of each copy at its last check. */
  readonly #checked = new Map<SimMachine, CopyState>();
  readonly #people: readonly Person[];
  readonly #clockErrorsMs = new Map<SimMachine, number>();

  constructor(
    private readonly world: SimWorld,
    private readonly cluster: Cluster,
    private readonly record: RunRecord,
  ) {
    this.#properties = new Properties(record);
    this.#people = cluster.people.map(
      (machine) => new Person(machine, cluster, this.record, world.random.fork()),
    );
  }

  async step(): Promise<void> {
    const { world } = this;
    const { random } = world;
    const typed: SimCommand[] = [];
    // Scripts go first, because a person must know of other commands on the same copy.
    for (const script of this.cluster.scripts) {
      const command = await script.act();
      if (command !== null && random.bool()) await this.#disturb(command);
    }
    for (const person of this.#people) {
      if (this.record.damaged.has(person.machine)) continue;
      const command = random.chance(person.holdsClaim ? 0.9 : 1.3 / this.#people.length)
        ? await person.act()
        : null;
      if (command !== null) typed.push(command);
    }
    const fenced = typed.find(({ argv }) => argv.includes('--token'));
    if (fenced !== undefined && random.chance(FAULT_CHANCE)) await this.#killAfterCommit(fenced);
    if (random.chance(FAULT_CHANCE)) {
      // Most commands take a few milliseconds, and the fault should meet one of them half done.
      const [target, events] = [typed.at(-1), random.int(0, EVENTS_MAX)];
      if (target !== undefined) await this.#runUntil(target, () => target.process.events >= events);
      await this.#addFault();
    }
    await world.advance(random.float() * STEP_MS_MAX);
    await this.#check();
  }

  async #check(): Promise<void> {
    for (const person of this.#people) await person.poll();
    checks.checkNoUnexpectedError(this.world, this.record);
    checks.checkOneOwner(this.world);
    for (const device of this.cluster.devices) {
      if (this.record.damaged.has(device)) continue;
      const state = await device.observe();
      if (this.#checked.get(device) !== state) this.#properties.check(device, state);
      this.#checked.set(device, state);
    }
  }

  /** Lets a command run until `isThere` returns true, unless it ends or has to wait. */
  async #runUntil(command: SimCommand, isThere: () => boolean | Promise<boolean>): Promise<void> {
    for (let ms = 0; ms < COMMAND_MS_MAX && command.isRunning && !(await isThere()); ms += 0.25) {
      await this.world.advance(0.25);
    }
  }

  /** A script's commands are few and long, so the usual faults would seldom meet one half done. */
  async #disturb(command: SimCommand): Promise<void> {
    const { random } = this.world;
    await this.world.advance(SCRIPT_COMMAND_MS_MAX ** random.float());
    if (!command.isRunning) return;
    if (random.bool()) return this.#addFault();
    this.record.note(`kill ${command.machine.name}’s ${command.argv[0]}`);
    await command.kill();
  }

  /** The moment between a commit and its way to the group is too short for chance to hit. */
  async #killAfterCommit(command: SimCommand): Promise<void> {
    const { machine } = command;
    const held = async (): Promise<number> => (await machine.observe()).log.length;
    const before = await held();
    await this.#runUntil(command, async () => (await held()) > before);
    this.record.note(`kill ${machine.name}’s ${command.argv[0]}`);
    await command.kill();
  }

  async #addFault(): Promise<void> {
    const { random, network } = this.world;
    const { devices, servers, clients, people, scripts } = this.cluster;
    const services = [...servers, ...clients];
    const hosts = servers.map(({ command }) => command.machine);
    const typed = [...this.#people, ...scripts].flatMap(({ running }) => running);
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
      killService: () =>
        services.length === 0 ? 'nothing to kill' : kill(random.pick(services).command),
      killCommand: () => (typed.length === 0 ? 'nothing to kill' : kill(random.pick(typed))),
      reboot: async () => {
        const machine = random.pick([...devices, ...hosts]);
        await machine.reboot();
        // An observer can't restore the index, because no time passes while it reads.
        if (this.record.damaged.has(machine)) await machine.run('status');
        else if (devices.includes(machine)) await machine.ok('status');
        return `reboot ${machine.name}`;
      },
      suspend: () => {
        if (servers.length === 0) return 'nothing to suspend';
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
    else this.record.note(await random.pick(Object.values(faults))());
  }

  #setClockError(machine: SimMachine, errorMs: number): void {
    machine.clock.jump(errorMs - (this.#clockErrorsMs.get(machine) ?? 0));
    this.#clockErrorsMs.set(machine, errorMs);
  }

  #endFaults(): void {
    this.record.note('heal the network, and restart all services');
    this.world.network.lossRate = 0;
    this.world.network.heal();
    for (const service of [...this.cluster.servers, ...this.cluster.clients]) {
      service.command.process.resume();
      service.restartIfEnded();
    }
  }

  /** Ends all faults, and waits until the scripts and the typed commands have ended. */
  async repair(): Promise<void> {
    this.#endFaults();
    for (const machine of this.#clockErrorsMs.keys()) this.#setClockError(machine, 0);
    this.record.haveFaultsEnded = true;
    await this.#finishScripts();
    await this.#eventually('all commands end', () =>
      this.#people.every((one) => one.running.length === 0),
    );
    for (const machine of this.cluster.people)
      await new Script(this.world, dropPendingCommits(machine)).runAlone();
  }

  /** Waits until every copy has everything, so that the damage leaves a whole copy of each piece. */
  async damage(): Promise<void> {
    const { world, cluster, record } = this;
    await this.repair();
    for (const device of [...cluster.devices, ...cluster.devices])
      await this.#eventually(`${device.name} can sync`, () => succeeds(device, 'sync'));
    await this.#eventually('all anchors have the same', () => checks.anchorsAgree(this.#anchors));
    record.haveFaultsEnded = false;
    await damageCopies(world, cluster, record);
  }

  /** An anchor reads its files again each hour, and at its start. A restart saves that hour. */
  async checkAnchorsHeal(): Promise<void> {
    for (const anchor of this.#anchors) {
      await this.cluster.servers.find(({ command }) => command.machine === anchor)!.command.kill();
      this.#endFaults();
      await this.#eventually(`${anchor.name} is whole`, async () => {
        await this.cluster.people[0]!.run('sync');
        return isAnchorWhole(anchor);
      });
    }
    // The restarts leave the group without a leader, and the checks after this one expect one.
    if (this.#anchors.length > 0)
      await this.#eventually('the group decides', () =>
        succeeds(this.cluster.people[0]!, 'show', LOCKS[0]!, '--strong'),
      );
    await this.world.advance(STEP_MS_MAX);
  }

  get #anchors(): readonly SimMachine[] {
    const { shape, servers } = this.cluster;
    return shape.anchors === 0 ? [] : servers.map(({ command }) => command.machine);
  }

  async #finishScripts(): Promise<void> {
    const { world } = this;
    const { scripts } = this.cluster;
    for (let ms = 0; scripts.some(({ isDone }) => !isDone); ms += STEP_MS_MAX) {
      const { machine, argv } = world.commands.at(-1)!;
      assert.ok(
        ms < RECOVERY_MS_MAX,
        `property 10: without faults, ${machine.name} is stuck at wn ${argv.join(' ')}`,
      );
      for (const script of scripts) await script.hurry();
      await world.advance(STEP_MS_MAX);
    }
  }

  async checkRecovery(): Promise<void> {
    const { follower, clients, servers } = this.cluster;
    const hasRights = ({ name }: SimMachine): boolean => name !== this.record.revoked;
    const people = this.cluster.people.filter(hasRights);
    const devices = this.cluster.devices.filter(hasRights);
    const [ann, ben] = people as [SimMachine, SimMachine];
    const hosts = servers.map(({ command }) => command.machine);
    if (hosts.length > 1) await this.#checkAnchorsFollow(devices[0]!, hosts);
    const unattended = clients.map(({ command }) => command.machine);
    for (const member of devices.filter((device) => !unattended.includes(device)))
      await this.#checkCanWork(member);
    if (follower !== undefined) {
      await this.#addNewLocks(ben, ann);
      await this.#checkUnattendedWork(ben, follower);
      await this.#checkHolderCutOff(ben, ann, [...devices, ...hosts]);
    }
    for (const { command } of [...servers, ...clients]) {
      assert.ok(command.isRunning, `${command.machine.name}’s ${command.argv[0]} has ended`);
    }
    for (const { command } of clients) await command.kill();
    for (let round = 0; round < SYNC_ROUNDS_MAX; round++) {
      for (const device of devices) await device.ok('sync');
      await this.#check();
      const histories = devices.map((device) => this.#checked.get(device)?.history);
      // The second round of a purge reaches the bucket only with a further sync.
      if (new Set(histories).size === 1 && (round > 0 || !ann.has('.wn/purges'))) break;
    }
    await checks.checkCopiesAgree(devices, this.world.random.pick(devices));
    checks.checkPurgedAreGone(ann, [...devices, ...hosts]);
    await checks.checkAllArrived(ann, this.record);
    checkWorkAfterDamage(ann, this.record);
    await checks.checkJobs(ann, this.record);
    await checks.checkOldVersion(devices[0]!, this.record);
  }

  /** Property 9, for what the faults have left, and for a new file that only one anchor gets. */
  async #checkAnchorsFollow(founder: SimMachine, anchors: readonly SimMachine[]): Promise<void> {
    const { random } = this.world;
    const host = `@${random.pick(anchors).name}:`;
    founder.write('photo', Buffer.concat([Buffer.alloc(1), random.bytes(70_000)]));
    await this.#eventually('a file can be committed', () =>
      succeeds(founder, 'commit', 'photo', '-m', 'photo'),
    );
    await founder.ok('push', founder.remotes.findLast(({ url }) => url.includes(host))!.name);
    await this.#eventually('all anchors have the same (property 9)', () =>
      checks.anchorsAgree(anchors),
    );
  }

  /** Property 10. The claim comes first, so that it has to find out by itself who decides. */
  async #checkCanWork(member: SimMachine): Promise<void> {
    await this.#eventually(`${member.name} can claim (property 10)`, async () => {
      const { exit, result } = await member.run('claim', NOTES[1]!, '--for', '5s');
      return exit === 0 && succeeds(member, 'release', '--token', `${result.token}`);
    });
    await this.#eventually(`${member.name} can sync (property 10)`, () =>
      succeeds(member, 'sync', '--commit'),
    );
  }

  /** A conflict of the workload may hide what a holder of its locks had, and then stops their commands. */
  async #addNewLocks(maker: SimMachine, other: SimMachine): Promise<void> {
    for (const path of NEW_LOCKS) maker.write(path, `# ${path}\n`);
    await this.#eventually('new locks arrive', async () => {
      await maker.run('sync', '--commit');
      await other.run('sync');
      return NEW_LOCKS.every((path) => other.has(path));
    });
  }

  async #checkUnattendedWork(person: SimMachine, follower: SimMachine): Promise<void> {
    await this.#eventually('a command can outlive its first lease', () =>
      succeeds(person, ...guardedSleep(NEW_LOCKS[0])),
    );
    await this.#eventually('the workers end all jobs', async () => {
      await person.run('sync');
      const { items } = await person.ok('job', 'list', '--limit', '0');
      return (items as Json[]).every(({ state }) => state !== 'queued' && state !== 'running');
    });
    const [path = '', line] = [NOTES[0], '- the last line\n'];
    person.write(path, person.read(path) + line);
    await person.ok('sync', '--commit');
    await this.#eventually('the follower writes a change', () =>
      follower.read(path).includes(line),
    );
  }

  /** Chance seldom cuts a holder off for a whole lease while somebody else wants its lock. */
  async #checkHolderCutOff(
    holder: SimMachine,
    next: SimMachine,
    all: readonly SimMachine[],
  ): Promise<void> {
    const { world } = this;
    const line = guardedSleep(NEW_LOCKS[1]);
    const holding = holder.start(...line);
    await world.advance(1_000);
    for (const { name } of all) if (name !== holder.name) world.network.cut(holder.name, name);
    await world.advance(5_000);
    await this.#eventually('a lock passes on', () => succeeds(next, ...line));
    world.network.heal();
    await this.#eventually('the former holder ends', () => !holding.isRunning);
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
    await this.#check();
  }
}

async function succeeds(machine: SimMachine, ...argv: readonly string[]): Promise<boolean> {
  return (await machine.run(...argv)).exit === 0;
}
