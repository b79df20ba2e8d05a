/** The version that an edit of a file is based on, after the process that wrote it was killed. */
import assert from 'node:assert/strict';
import { fieldState } from '../../src/crdt/registry.js';
import { register } from '../../src/crdt/register.js';
import { ATTRIBUTE } from '../../src/core/model/op.js';
import { frontierNow } from '../../src/repo/history/frontier.js';
import { restoreAt } from '../../src/tree/history/restore.js';
import { nodeAt } from '../../src/tree/commit/workCopy.js';
import { killedAt } from '../simulation/killedAt.js';
import { World } from '../simulation/world.js';
import type { SimWorkDir } from '../sim/workdir.js';
import type { Device } from '../simulation/device.js';

const STEPS = Array.from({ length: 20 }, (_, index) => index + 1);
/** The head of a record of 256 bytes, and one of those. */
const TORN = Uint8Array.of(0, 1, 0, 0, 1, 2, 3, 4, 0x84);
const OLD = 'one\ntwo\nthree\nfour\n';

/** A file moves on one device, perhaps with a change; another device's process writes it there. */
async function moved(world: World, ann: Device, first: string): Promise<void> {
  ann.files.save('a.md', OLD);
  ann.files.save('z.md', 'last\n');
  await ann.work.commit({ message: null });
  await world.sync(ann, world.device(1));
  ann.files.move('a.md', 'b.md');
  ann.files.save('b.md', `${first}${OLD}`);
  ann.files.save('z.md', 'last\nmore\n');
  await ann.work.commit({ message: null });
}

/** Changes the first of two files that must be written, so that a kill can come between them. */
async function edited(world: World, ann: Device): Promise<void> {
  ann.files.save('a.md', OLD);
  await ann.work.commit({ message: null });
  await world.sync(ann, world.device(1));
  ann.files.save('a.md', `zero\n${OLD}`);
  ann.files.save('z.md', 'last\n');
  await ann.work.commit({ message: null });
}

async function nextCommit(device: Device): Promise<void> {
  await device.open();
  await device.work.commit({ message: null });
}

/** Kills a sync with the first device after it has announced its writes, and before it makes any. */
async function killBeforeWrites(world: World, device: Device): Promise<void> {
  const { dir } = device.work;
  const writeAll = dir.writeAll.bind(dir);
  dir.writeAll = () => Promise.reject(new Error('killed'));
  await assert.rejects(world.sync(device, world.first), /killed/);
  dir.writeAll = writeAll;
  device.kill();
  device.restart();
}

describe('recovery of the working directory', () => {
  for (const step of STEPS) {
    it(`takes an edit for one of what the user saw, new text or old (killed at step ${step})`, async () => {
      const world = await World.begin(step, 2);
      const [ann, bea] = [world.device(0), world.device(1)];
      await edited(world, ann);
      if (!(await killedAt(bea, step, () => world.sync(bea, ann)))) return;
      world.passTime();
      bea.files.save('a.md', `${bea.files.text('a.md') ?? ''}five\n`);
      await nextCommit(bea);
      await world.sync(bea, ann);
      assert.equal(ann.files.text('a.md'), `zero\n${OLD}five\n`);
      assert.equal(bea.files.text('a.md'), `zero\n${OLD}five\n`);
    });

    it(`makes no second file of a short new one that was typed in (killed at step ${step})`, async () => {
      const world = await World.begin(step, 2);
      const [ann, bea] = [world.device(0), world.device(1)];
      for (const path of ['a.md', 'z.md']) ann.files.save(path, 'one');
      await ann.work.commit({ message: null });
      if (!(await killedAt(bea, step, () => world.sync(bea, ann)))) return;
      world.passTime();
      const path = bea.files.text('a.md') === null ? 'z.md' : 'a.md';
      if (bea.files.text(path) === null) return;
      bea.files.save(path, 'one\ntyped here\n');
      await nextCommit(bea);
      await world.sync(bea, ann);
      const all = { 'a.md': 'one', 'z.md': 'one', [path]: 'one\ntyped here\n' };
      assert.deepEqual(bea.files.all(), all);
      assert.deepEqual(ann.files.all(), all);
    });

    it(`loses nothing for a blank line that both typed (killed at step ${step})`, async () => {
      const world = await World.begin(step, 2);
      const [ann, bea] = [world.device(0), world.device(1)];
      await edited(world, ann);
      ann.files.save('a.md', `${OLD}\nx\n`);
      await ann.work.commit({ message: null });
      if (!(await killedAt(bea, step, () => world.sync(bea, ann)))) return;
      world.passTime();
      bea.files.save('a.md', `${bea.files.text('a.md') ?? ''}\na longer line\n`);
      await nextCommit(bea);
      await world.sync(bea, ann);
      const lines = bea.files
        .text('a.md')
        ?.split('\n')
        .filter((line) => line !== '');
      assert.deepEqual(lines?.sort(), ['a longer line', 'four', 'one', 'three', 'two', 'x']);
      assert.equal(ann.files.text('a.md'), bea.files.text('a.md'));
    });

    it(`takes a file edited in place for what it was (killed at step ${step})`, async () => {
      const world = await World.begin(step, 2);
      const [ann, bea] = [world.device(0), world.device(1)];
      await edited(world, ann);
      if (!(await killedAt(bea, step, () => world.sync(bea, ann)))) return;
      world.passTime();
      const seen = bea.files.text('a.md') ?? '';
      bea.files.overwrite('a.md', `zero\n${seen}five\n`);
      await nextCommit(bea);
      await world.sync(bea, ann);
      // Equal text that two people typed concurrently is there once. If one person had seen the
      // other's text, it is there twice.
      assert.equal(bea.files.text('a.md'), `zero\n${seen}five\n`);
      assert.equal(ann.files.text('a.md'), `zero\n${seen}five\n`);
    });

    for (const first of ['', 'zero\n']) {
      it(`makes no second file of one that moved (${first === '' ? 'unchanged' : 'changed'}, killed at step ${step})`, async () => {
        const world = await World.begin(step, 2);
        const [ann, bea] = [world.device(0), world.device(1)];
        await moved(world, ann, first);
        if (!(await killedAt(bea, step, () => world.sync(bea, ann)))) return;
        world.passTime();
        const path = bea.files.text('b.md') === null ? 'a.md' : 'b.md';
        bea.files.save(path, `${bea.files.text(path) ?? ''}five\n`);
        await nextCommit(bea);
        await world.sync(bea, ann);
        const all = { 'b.md': `${first}${OLD}five\n`, 'z.md': 'last\nmore\n' };
        assert.deepEqual(ann.files.all(), all);
        assert.deepEqual(bea.files.all(), all);
      });
    }

    it(`finds a file that the user has moved since (killed at step ${step})`, async () => {
      const world = await World.begin(step, 2);
      const [ann, bea] = [world.device(0), world.device(1)];
      await edited(world, ann);
      if (!(await killedAt(bea, step, () => world.sync(bea, ann)))) return;
      world.passTime();
      bea.files.move('a.md', 'b.md');
      await nextCommit(bea);
      await world.sync(bea, ann);
      assert.equal(ann.files.text('b.md'), `zero\n${OLD}`);
      assert.equal(ann.files.text('a.md'), null);
    });

    it(`makes no edit twice when the power fails in a commit (step ${step})`, async () => {
      for (let seed = 0; seed < 8; seed++) {
        const world = await World.begin(seed, 1);
        const ann = world.first;
        ann.files.save('a.md', OLD);
        await ann.work.commit({ message: null });
        ann.files.save('a.md', `${OLD}five\n`);
        for (let times = 0; times < 10; times++) world.passTime();
        if (!(await killedAt(ann, step, () => ann.work.commit({ message: null })))) continue;
        if (seed < 4) await nextCommit(ann);
        ann.cutPower();
        ann.restart();
        await nextCommit(ann);
        assert.equal(ann.replica.view.text(nodeAt(ann.replica, 'a.md')), `${OLD}five\n`);
      }
    });

    it(`leaves no file on disk that is deleted for the others (killed at step ${step} of a restoring)`, async () => {
      for (let seed = 0; seed < 4; seed++) {
        const world = await World.begin(seed, 2);
        const [ann, bea] = [world.device(0), world.device(1)];
        const then = { 'a.md': OLD, 'd/b.md': 'b\n', 'd/c.md': 'c\n' };
        for (const [path, text] of Object.entries(then)) ann.files.save(path, text);
        await ann.work.commit({ message: null });
        const moment = {
          frontier: frontierNow(ann.replica.history),
          time: 1n << 62n,
          strong: null,
        };
        ann.files.save('a.md', 'changed\n');
        ann.files.save('d/c.md', 'changed\n');
        await ann.work.commit({ message: null });
        for (const path of ['d/b.md', 'd/c.md']) ann.files.rm(path);
        await ann.work.commit({ message: null });
        const restore = (): Promise<unknown> =>
          restoreAt(ann.work, { paths: [''], message: null, strong: false }, moment, ann.work);
        if (!(await killedAt(ann, step, restore))) continue;
        if (seed % 2 === 1) {
          ann.cutPower();
          ann.restart();
        }
        world.passTime();
        await nextCommit(ann);
        await world.sync(bea, ann);
        assert.deepEqual(bea.files.all(), ann.files.all());
        await restore();
        await world.sync(bea, ann);
        assert.deepEqual([ann.files.all(), bea.files.all()], [then, then]);
      }
    });
  }

  for (const [what, mine] of [
    ['equals', OLD],
    ['resembles', `${OLD}five\n`],
  ] as const) {
    for (const unwritten of [['b.md'], ['b.md', 'c.md'], ['moved.md']]) {
      it(`takes a new file that ${what} the unwritten ${unwritten.join(' and ')} for no move`, async () => {
        const world = await World.begin(1, 2);
        const [ann, bea] = [world.device(0), world.device(1)];
        if (unwritten.includes('moved.md')) {
          ann.files.save('a.md', OLD);
          await ann.work.commit({ message: null });
          await world.sync(bea, ann);
          ann.files.move('a.md', 'moved.md');
        } else for (const path of unwritten) ann.files.save(path, OLD);
        await ann.work.commit({ message: null });
        const all = { ...ann.files.all(), 'mine.md': mine };
        await killBeforeWrites(world, bea);
        bea.files.save('mine.md', mine);
        await nextCommit(bea);
        await world.sync(bea, ann);
        assert.deepEqual([bea.files.all(), ann.files.all()], [all, all]);
      });
    }
  }

  it('looks through the folder once, however many files are gone', async () => {
    const world = await World.begin(1, 2);
    const [ann, bea] = [world.device(0), world.device(1)];
    const paths = Array.from({ length: 30 }, (_, file) => `${file}.md`);
    for (const path of paths) ann.files.save(path, `${path}\n`);
    await ann.work.commit({ message: null });
    await world.sync(bea, ann);
    for (const path of paths) ann.files.save(path, `${path}\nmore\n`);
    await ann.work.commit({ message: null });
    await killBeforeWrites(world, bea);
    for (const path of paths) bea.files.rm(path);
    await bea.open();
    const dir = bea.work.dir as SimWorkDir;
    const { before } = dir;
    let looks = 0;
    dir.before = (what, path) => {
      if (what === 'list' && path === '') looks += 1;
      before(what, path);
    };
    await bea.work.updateFiles();
    assert.equal(looks, 1);
  });

  it('remembers what it records after a power cut that tore the last record', async () => {
    const world = await World.begin(1, 1);
    const ann = world.first;
    ann.files.save('a.md', OLD);
    await ann.work.commit({ message: null });
    await ann.ports.storage.append('tree/journal', TORN);
    const next = async (): Promise<void> => {
      ann.cutPower();
      ann.restart();
      world.passTime();
      await ann.open();
    };
    await next();
    ann.files.save('a.md', `${OLD}five\n`);
    await ann.work.commit({ message: null });
    await next();
    assert.deepEqual((await ann.work.status()).changes, []);
    await ann.work.commit({ message: null });
    assert.equal(ann.replica.view.text(nodeAt(ann.replica, 'a.md')), `${OLD}five\n`);
  });

  it('keeps contents in conflict when only the mode of the file has changed', async () => {
    const world = await World.begin(1, 2);
    const [ann, bea] = [world.device(0), world.device(1)];
    ann.files.save('deps.lock', 'first');
    await ann.work.commit({ message: null });
    await world.sync(ann, bea);
    ann.files.save('deps.lock', "ann's");
    bea.files.save('deps.lock', "bea's");
    await ann.work.commit({ message: null });
    await bea.work.commit({ message: null });
    await world.sync(ann, bea);
    world.passTime();
    ann.files.chmod('deps.lock', true);
    await ann.work.commit({ message: null });
    const { fields } = ann.replica.view.record(nodeAt(ann.replica, 'deps.lock'));
    const { entries } = fieldState(fields, [ATTRIBUTE.body], register);
    const contents = entries.map(({ value }) => Buffer.from(value as Uint8Array).toString());
    assert.deepEqual(contents.sort(), ["ann's", "bea's"]);
  });
});
