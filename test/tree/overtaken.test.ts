/** A user writes to a file at the very moment when arriving changes are written to disk. */
import assert from 'node:assert/strict';
import { WnError } from '../../src/core/errors.js';
import type { SimWorkDir } from '../sim/workdir.js';
import type { Device } from '../simulation/device.js';
import { World } from '../simulation/world.js';
import { ALL_ROUNDS } from '../support/seed.js';

const PATHS = ['a.md', 'b.md', 'c.md', 'd/e.md'];
const ALL_PATHS = [...PATHS, 'new.md', 'link'];
const OLD = 'one\ntwo\nthree\n';
const ARRIVED = 'zero, from ann\n';
const TYPED = 'four, from bea\n';

/**
 * Runs the edit of `edited` once, at the moment with that number; false if there were fewer. A moment
 * lies before each step, but not before a removal: between that and the last check there is only a
 * system call. A step on another file can't notice the edit, so usual runs count the moments before
 * and after such a step as one.
 */
async function during(
  { work }: Device,
  number: number,
  edited: string,
  act: () => void,
  run: () => Promise<unknown>,
): Promise<boolean> {
  const dir = work.dir as SimWorkDir;
  const { before } = dir;
  let [step, isNewMoment] = [0, true];
  dir.before = (what, path) => {
    if (what !== 'remove' && isNewMoment) {
      isNewMoment = false;
      if (++step === number) act();
    }
    isNewMoment ||= ALL_ROUNDS || path === edited || !ALL_PATHS.includes(path);
    before(what, path);
  };
  await run();
  dir.before = before;
  return step >= number;
}

interface Case {
  readonly what: string;
  readonly edited: string;
  /** Text that bea has typed already, and not committed. */
  readonly typed?: string;
  /** The file's new path, if ann has moved it meanwhile. */
  readonly movedTo?: string;
}

const CASES: readonly Case[] = [
  { what: 'a file that changes', edited: 'b.md' },
  { what: 'one that holds edits already', edited: 'b.md', typed: 'five, from bea\n' },
  { what: 'one in a folder that moves', edited: 'd/e.md', movedTo: 'e.md' },
  { what: 'one with edits that moves', edited: 'b.md', typed: 'five\n', movedTo: 'm/b.md' },
  { what: 'a new file where one arrives', edited: 'new.md' },
  { what: 'a new file where a link arrives', edited: 'link' },
];

/** Two devices, one of them about to get the other's changes. */
async function arriving(seed: number, { edited, typed, movedTo }: Case): Promise<World> {
  const world = await World.begin(seed, 2);
  const [ann, bea] = [world.device(0), world.device(1)];
  for (const path of PATHS) ann.files.save(path, OLD);
  await commit(world, ann);
  await world.sync(bea, ann);
  world.passTime();
  if (typed !== undefined) bea.files.overwrite(edited, `${OLD}${typed}`);
  if (movedTo !== undefined) {
    if (movedTo.includes('/')) ann.files.mkdir(movedTo.slice(0, movedTo.indexOf('/')));
    ann.files.move(edited, movedTo);
  }
  for (const path of PATHS) {
    ann.files.overwrite(path === edited ? (movedTo ?? path) : path, `${ARRIVED}${OLD}`);
  }
  ann.files.save('new.md', ARRIVED);
  ann.files.symlink('link', 'a.md');
  await commit(world, ann);
  return world;
}

async function commit(world: World, { work }: Device): Promise<void> {
  world.passTime();
  await work.commit({ message: null });
  world.passTime();
}

/** Commits the other device's later changes; then both must have everything. */
async function agree(world: World): Promise<void> {
  const [ann, bea] = [world.device(0), world.device(1)];
  await commit(world, bea);
  await world.sync(bea, ann);
  assert.deepEqual(bea.files.all(), ann.files.all());
  assert.deepEqual((await bea.work.status()).changes, []);
}

describe('tree, while the user writes', () => {
  for (const each of CASES) {
    it(`loses nothing of ${each.what}, whenever that is`, async () => {
      const { edited, typed } = each;
      let number = 0;
      for (let happened = true; happened;) {
        number += 1;
        const world = await arriving(number, each);
        const [ann, bea] = [world.device(0), world.device(1)];
        const type = (): void => {
          bea.files.overwrite(edited, `${bea.files.all()[edited] ?? ''}${TYPED}`);
        };
        happened = await during(bea, number, edited, type, () => world.sync(bea, ann));
        await agree(world);
        const all = Object.values(bea.files.all()).join('\n');
        const count = (line: string): number => all.split(line).length - 1;
        // The old path of a moved file may hold again the text that was merged before.
        const expected = [happened ? 1 : 0, PATHS.length + 1, typed !== undefined];
        const found = [count(TYPED), count(ARRIVED), typed !== undefined && count(typed) > 0];
        assert.deepEqual(
          found,
          expected,
          `step ${number}\n${JSON.stringify(bea.files.all(), null, 1)}`,
        );
      }
      assert.ok(number > PATHS.length);
    });
  }

  for (const gone of ['b.md', 'new.md', 'link']) {
    it(`agrees on ${gone}, whenever that is deleted`, async () => {
      let number = 0;
      for (let happened = true; happened;) {
        number += 1;
        const world = await arriving(number, { what: '', edited: 'b.md' });
        const [ann, bea] = [world.device(0), world.device(1)];
        const remove = (): void => {
          if (gone in bea.files.all()) bea.files.rm(gone);
        };
        happened = await during(bea, number, gone, remove, () => world.sync(bea, ann));
        await agree(world);
      }
      assert.ok(number > PATHS.length);
    });
  }

  it('takes no file for what arrived because that could not be written', async () => {
    let [number, failures] = [0, 0];
    for (let happened = true; happened;) {
      number += 1;
      const world = await arriving(number, { what: '', edited: 'b.md' });
      const [ann, bea] = [world.device(0), world.device(1)];
      ann.files.overwrite('new.md', `${OLD}ann’s day\n`);
      await commit(world, ann);
      const dir = bea.work.dir as SimWorkDir;
      const { before } = dir;
      dir.before = (what, path) => {
        if (what !== 'write' || path !== 'new.md') return;
        failures += 1;
        throw new WnError('disk_full', 'the disk is full');
      };
      const type = (): void => bea.files.save('new.md', `${OLD}${TYPED}`);
      happened = await during(bea, number, 'new.md', type, () =>
        world.sync(bea, ann).catch(() => undefined),
      );
      dir.before = before;
      await agree(world);
      const all = Object.values(bea.files.all()).join('\n');
      assert.equal(all.split('ann’s day').length, 2, `step ${number}`);
      assert.equal(all.split(TYPED).length, happened ? 2 : 1, `step ${number}`);
    }
    assert.ok(failures > 0);
  });

  it('leaves one file of one that somebody made executable and another moved', async () => {
    const world = await arriving(1, { what: '', edited: 'b.md', movedTo: 'c/b.md' });
    const [ann, bea] = [world.device(0), world.device(1)];
    bea.files.chmod('b.md', true);
    await world.sync(bea, ann);
    assert.deepEqual(
      Object.keys(bea.files.all()).filter((path) => path.endsWith('b.md')),
      ['c/b.md'],
    );
    await agree(world);
  });
});
