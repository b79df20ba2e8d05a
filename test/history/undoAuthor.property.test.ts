/** Two people and a script work on the same files. Then the script's work of a period is undone. */
import assert from 'node:assert/strict';
import { frontierNow } from '../../src/repo/history/frontier.js';
import type { CommitRef } from '../../src/repo/history/history.js';
import type { Moment } from '../../src/repo/past/past.js';
import { redo, undo } from '../../src/tree/history/undo.js';
import { undoPeriod } from '../../src/tree/history/undoPeriod.js';
import type { Device } from '../simulation/device.js';
import { World } from '../simulation/world.js';
import { rounds, SEED } from '../support/seed.js';
import {
  actualFolder,
  CONCURRENT_KINDS,
  createStep,
  editStep,
  expectedFolder,
  KINDS,
  performOn,
  replay,
  SCHEMA,
  type ModelFile,
  type Step,
} from './undoModel.js';
import { varyThresholds } from '../support/thresholds.js';

const SEEDS = Array.from(
  { length: rounds(Number(process.env['UNDO_SEEDS'] ?? 9)) },
  (_, at) => SEED + at,
);
/** More than the simulated clocks differ, so that the order of steps is that of their stamps. */
const PAUSE_MS = 120_000;

class Office {
  readonly steps: (Step & { readonly isDamage: boolean; readonly stepsSeen: number })[] = [];
  readonly damage: CommitRef[] = [];
  isInPeriod = false;
  private words = 0;
  private readonly conflictedCode = new Set<string>();

  constructor(readonly world: World) {}

  get script(): Device {
    return this.world.device(2);
  }

  async begin(): Promise<void> {
    const { first } = this.world;
    first.files.save('wn.yaml', SCHEMA);
    const steps = ['md', 'md', 'js', 'bin'].map((ending) => createStep(this.word(), ending, 'a'));
    await this.commit(first, [], steps);
    await this.sync();
  }

  async work(count: number): Promise<void> {
    const { random, devices } = this.world;
    for (let round = 0; round < count; round++) {
      const seen = [...this.steps];
      const files = [...replay(seen).values()];
      const author = random.bool() ? this.script : random.pick(devices);
      if (files.length < 2 || random.chance(0.12)) {
        const ending = random.pick(['md', 'js', 'bin']);
        await this.commit(author, seen, [createStep(this.word(), ending, random.pick(['a', 'e']))]);
      } else if (random.chance(0.2)) {
        await this.editAtOnce(author, seen, random.pick(files), random.pick(CONCURRENT_KINDS));
      } else {
        const edited = [...new Set([random.pick(files), random.pick(files)])];
        const steps = edited.map((file) => editStep(random, file, random.pick(KINDS), this.word()));
        await this.commit(author, seen, steps);
      }
      await this.sync();
    }
    this.assertAllShow(this.steps, 'before the undo');
  }

  /**
   * Code with a conflict shows one author's whole version. The model doesn't know which changes then
   * wait, so such a file gets no further concurrent edits of its lines.
   */
  private async editAtOnce(author: Device, seen: readonly Step[], file: ModelFile, wanted: string) {
    const { random, devices } = this.world;
    const kind = this.conflictedCode.has(file.name) ? 'move' : wanted;
    for (const device of [author, random.pick(devices.filter((other) => other !== author))])
      await this.commit(device, seen, [editStep(random, file, kind, this.word())]);
    const { words } = replay(this.steps).get(file.name)!;
    const changed = words.filter((word, at) => word !== file.words[at]);
    if (file.name.endsWith('.js') && changed.length === 1) this.conflictedCode.add(file.name);
  }

  private word(): string {
    return `x${(this.words += 1)}y`;
  }

  pause(): void {
    for (const device of this.world.devices) device.clock.jump(PAUSE_MS);
  }

  private async commit(
    device: Device,
    seen: readonly Step[],
    steps: readonly Step[],
  ): Promise<void> {
    this.pause();
    const files = replay(seen);
    for (const step of steps) performOn(device.files, files.get(step.name), step);
    const { commit } = await device.work.commit({ message: 'work', force: true });
    assert(commit !== null);
    const isDamage = this.isInPeriod && device === this.script;
    if (isDamage) this.damage.push({ log: commit.log, seq: commit.header.seq });
    this.steps.push(...steps.map((step) => ({ ...step, isDamage, stepsSeen: seen.length })));
  }

  async sync(): Promise<void> {
    for (const other of [1, 2, 1])
      await this.world.sync(this.world.device(other), this.world.first);
  }

  now(): Moment {
    return { frontier: frontierNow(this.world.first.replica.history), time: 0n, strong: null };
  }

  /** A file of the script's that somebody else has worked on stays, as created or as that author found it. */
  stepsThatStay(newFiles: 'as created' | 'as found'): readonly Step[] {
    return this.steps.filter((step, at) => {
      const own = this.steps.filter(({ name }) => name === step.name);
      const firstGood = own.find(({ isDamage }) => !isDamage);
      if (!step.isDamage || firstGood === undefined) return !step.isDamage;
      return step.kind === 'create' || (newFiles === 'as found' && at < firstGood.stepsSeen);
    });
  }

  assertAllShow(steps: readonly Step[], when: string): void {
    const expected = expectedFolder(replay(steps));
    for (const { files, name } of this.world.devices)
      assert.deepEqual(actualFolder(files), expected, `${name}, ${when}`);
  }
}

async function damagedOffice(seed: number) {
  const office = new Office(await World.begin(seed, 3));
  await office.begin();
  await office.work(3);
  const since = office.now();
  office.isInPeriod = true;
  await office.work(14);
  office.isInPeriod = false;
  const until = office.now();
  await office.work(3);
  office.pause();
  const devices = new Set([office.script.replica.device]);
  const undoAll = (dryRun = false) =>
    undoPeriod(
      office.world.first.work,
      { author: 'cid', devices, since, until },
      { dryRun, describe: (ops) => ops.length },
    );
  return { office, undoAll };
}

describe('the undo of a script’s work, on histories at random', function () {
  varyThresholds();

  for (const seed of SEEDS) {
    it(`in one commit leaves what the others did, and can be undone (seed ${seed})`, async () => {
      const { office, undoAll } = await damagedOffice(seed);
      const planned = await undoAll(true);
      office.assertAllShow(office.steps, 'after the dry run');
      const undone = await undoAll();
      assert.deepEqual([undone.plan, undone.notUndone], [planned.plan, planned.notUndone]);
      await office.sync();
      office.assertAllShow(office.stepsThatStay('as found'), 'after the undo');
      assert.equal((await undoAll()).commit, null, 'a second undo changes nothing');
      if (undone.commit === null) return;
      await redo(office.world.first.work);
      await office.sync();
      office.assertAllShow(office.steps, 'after the redo');
    });

    it(`commit by commit, by two people, leaves the same (seed ${seed})`, async () => {
      const { office } = await damagedOffice(seed);
      for (const [at, ref] of office.damage.toReversed().entries()) {
        office.pause();
        await undo(office.world.device(at % 2).work, ref);
        await office.sync();
      }
      office.assertAllShow(office.stepsThatStay('as created'), 'after the undos');
    });
  }
});
