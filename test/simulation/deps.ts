/**
 * Runs the same random work twice. First, people do it in format 1, where a change names every log
 * that has moved. Then people and runners do it, and the workspace is upgraded at some step. Files,
 * conflicts and verdicts must be the same, and `PastOracle` must agree with every copy.
 */
import assert from 'node:assert/strict';
import { parseRights } from '../../src/caps/acts.js';
import type { Ticket } from '../../src/caps/ticket.js';
import { listConflicts } from '../../src/tree/conflicts/conflicts.js';
import type { SimRng } from '../sim/random.js';
import { checkFromScratch, dump, treeOf } from './agreement.js';
import type { Device } from './device.js';
import { foldedIn, PastOracle } from './pastOracle.js';
import { OpenStore } from './revoking.js';
import { itemsBelow, textOf } from './user.js';
import { World } from './world.js';

const ACTIVE_MAX = 3;

export interface DepsCounts {
  readonly depsBefore: number;
  readonly depsAfter: number;
  readonly voidCommits: number;
  readonly conflicts: number;
}

/** Throws if an invariant is violated. */
export async function runDeps(
  seed: number,
  steps: number,
  upgradeStep = (seed * 7) % (steps - 3),
): Promise<DepsCounts> {
  const work = (namesFew: boolean) => Team.work(seed, { steps, upgradeStep }, namesFew);
  const [all, few] = [await work(false), await work(true)];
  assert.deepEqual(outcomeAt(few), outcomeAt(all), 'fewer deps give another result');
  const { verdicts, conflicts } = outcomeAt(few);
  return {
    ...{ depsBefore: countDeps(all), depsAfter: countDeps(few), conflicts: conflicts.length },
    voidCommits: verdicts.filter((state) => state === 'dead').length,
  };
}

function outcomeAt({ files, replica }: Device) {
  const { history } = replica;
  const verdicts = foldedIn(history).map(({ ref }) => history.record(ref)!.state);
  return { files: treeOf(files), conflicts: listConflicts(replica), verdicts };
}

function countDeps({ replica: { history } }: Device): number {
  return foldedIn(history).reduce(
    (sum, { ref }) => sum + history.commit(ref).header.deps.length,
    0,
  );
}

/** Devices come and go. The founder writes no files. */
class Team {
  private readonly oracle = new PastOracle();
  private readonly revoked = new Set<Device>();
  private active: Device[] = [];
  private changes = 0;

  private constructor(
    private readonly world: World,
    private readonly ticket: Ticket,
    private readonly namesFew: boolean,
  ) {}

  /** Returns the founder, which has all commits. */
  static async work(
    seed: number,
    { steps, upgradeStep }: { readonly steps: number; readonly upgradeStep: number },
    namesFew: boolean,
  ): Promise<Device> {
    const world = await World.begin(seed, 1);
    const { first } = world;
    const team = new Team(world, await world.invite(first, parseRights('write')), namesFew);
    team.oracle.watch(first.replica);
    for (let step = 0; step < steps; step++) {
      world.passTime();
      if (step === upgradeStep) await team.upgrade();
      await team.step(step);
    }
    await team.finish();
    return first;
  }

  /**
   * Call it before each commit. Each write of the index draws random bytes, and the run with fewer deps
   * may write it less often. Both runs must still give their logs and worknodes the same ids.
   */
  private alignChance({ ports }: Device): void {
    (ports.rng as SimRng).restart(this.world.seed * 1_000 + (this.changes += 1));
  }

  /** The first run makes a commit too, so that both runs draw the same random numbers. */
  private async upgrade(): Promise<void> {
    const { work, replica } = this.world.first;
    const version = this.namesFew ? 4 : 3;
    this.alignChance(this.world.first);
    await work.change(null, (draft) => draft.add({ op: 'format', version }));
    if (this.namesFew) this.oracle.upgrade = replica.history.log(replica.author.log!)!.stored.id;
  }

  private async step(step: number): Promise<void> {
    const { world, oracle } = this;
    const { first, random } = world;
    if (this.active.length === 0 || random.chance(0.5)) {
      const isRunner = random.chance(0.75) && this.namesFew;
      const joined = await world.admitWith(this.ticket, first, isRunner);
      oracle.watch(joined.replica);
      this.active.push(joined);
    }
    if (this.active.length > ACTIVE_MAX) await this.sync(this.active.shift()!, first);
    const device = random.chance(0.4) ? this.active.at(-1)! : random.pick(this.active);
    changeFiles(world, device, step);
    this.alignChance(device);
    await device.work.commit({ message: null });
    const kind = random.float();
    if (kind < 0.55) await this.sync(device, first);
    else if (kind < 0.7) await this.sync(device, random.pick(this.active));
    else if (kind < 0.8) await this.revoke(device);
    else if (kind < 0.87) {
      // As after a restore, the copy continues its device's commits in another log.
      device.placeMark = `moved in step ${step}`;
      await device.reopen();
      oracle.watch(device.replica);
    }
  }

  /** The device's last commit hasn't reached the founder, so it becomes void. */
  private async revoke(device: Device): Promise<void> {
    const { work, replica } = this.world.first;
    const [cap] = replica.authority.deviceOf(device.replica.device).caps;
    if (cap === undefined || this.revoked.has(device)) return;
    this.alignChance(this.world.first);
    await work.change(null, (draft) => draft.add({ op: 'revoke', cap, cut: null, spared: [] }));
    this.revoked.add(device);
  }

  /** A revoked device stops working, since it may have heard of its revocation. */
  private async sync(near: Device, far: Device): Promise<void> {
    if (near === far) return;
    await this.world.exchange(new OpenStore(near.replica), new OpenStore(far.replica), near.clock);
    for (const device of [near, far]) {
      if (this.revoked.has(device)) this.active = this.active.filter((other) => other !== device);
      else await device.work.updateFiles();
    }
  }

  private async finish(): Promise<void> {
    const { first, devices } = this.world;
    for (const device of devices.slice(1)) {
      if (this.active.includes(device) || this.revoked.has(device)) await this.sync(device, first);
    }
    if (!this.namesFew) return;
    for (const { replica, clock } of this.active) {
      await this.world.exchange(new OpenStore(replica), new OpenStore(first.replica), clock);
      this.oracle.check(replica);
      assert.deepEqual(dump(replica), dump(first.replica), 'two copies differ');
    }
    this.oracle.check(first.replica);
    await checkFromScratch(first);
    this.oracle.check(first.replica);
  }
}

function changeFiles({ random }: World, { files }: Device, step: number): void {
  const items = itemsBelow(files.find(''), '');
  const folders = items.filter(({ node }) => node.kind === 'folder').map(({ path }) => `${path}/`);
  const [folder, kind] = [random.pick(['', ...folders]), random.float()];
  if (items.length < 4 || kind < 0.1) {
    files.save(`${folder}d${step}/a.txt`, `Made in step ${step}.\n`);
    files.save(`${folder}d${step}/b.md`, `---\nstep: ${step}\n---\nMade in step ${step}.\n`);
    return;
  }
  const item = random.pick(items);
  const { path, node } = item;
  if (kind < 0.25) files.rm(path);
  else if (kind < 0.4) {
    if (!folder.startsWith(`${path}/`))
      files.move(path, `${folder}${step}${path.slice(-3).replace('/', '')}`);
  } else if (node.kind !== 'file') files.save(`${path}/n${step}.txt`, `New in step ${step}.\n`);
  else if (kind < 0.47) files.save(path, `\0bytes ${step}`);
  else if (kind < 0.65) files.save(path, textOf(item).replace(/step: \d+/, `step: ${step}`));
  else files.save(path, `${textOf(item)}Added in step ${step}.\n`);
}
