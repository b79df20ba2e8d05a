/** A move that arrives, or that `wn mv` makes, is a rename on disk. */
import assert from 'node:assert/strict';
import { parseRights } from '../../../src/caps/acts.js';
import { syncStores } from '../../../src/sync/inProcess.js';
import { ReplicaStore } from '../../../src/sync/replicaStore.js';
import { moveWorknode } from '../../../src/tree/commit/edit.js';
import { nodeAt } from '../../../src/tree/commit/workCopy.js';
import { unmark } from '../../../src/tree/write/batches.js';
import type { SimWorkDir, Step } from '../../sim/workdir.js';
import type { Device } from '../../simulation/device.js';
import { killedAt } from '../../simulation/killedAt.js';
import { systemError } from '../../simulation/renames.js';
import { World } from '../../simulation/world.js';
import { setThresholds } from '../../support/assignable.mjs';

const FILES = ['top', 'd/1', 'd/2', 'd/sub/3', 'e/4'];
const textOf = (path: string): string => `first of ${path}\nsecond of ${path}\n`;

async function twoDevices(
  seed = 1,
  caseInsensitive = false,
): Promise<readonly [World, Device, Device]> {
  const world = await World.begin(seed, 2);
  const [ann, bea] = [world.device(0), world.device(1)];
  Object.assign(bea.files.traits, { caseInsensitive });
  for (const path of FILES) ann.files.save(path, textOf(path));
  await commit(world, ann);
  await world.sync(bea, ann);
  await commit(world, bea);
  return [world, ann, bea];
}

async function commit(world: World, device: Device): Promise<number> {
  device.clock.jump(100);
  const { ops } = await device.work.commit({ message: null });
  world.passTime();
  return ops;
}

type Move = readonly [from: string, to: string];

async function move({ work }: Device, moves: readonly Move[]): Promise<void> {
  for (const [from, to] of moves) await moveWorknode(work, { from, to, message: null }, work);
}

/** The renames and the writes of content from now on. */
function watch(device: Device): Readonly<Record<'rename' | 'write', string[]>> {
  const seen = { rename: [] as string[], write: [] as string[] };
  device.beforeChange = (step, path) => {
    if (step === 'rename' || step === 'write') seen[step].push(path);
  };
  return seen;
}

function refuse(device: Device, code: string, isRefused: (step: Step, path: string) => boolean) {
  device.beforeChange = (step, path) => {
    if (isRefused(step, path)) throw systemError(code, path);
  };
}

async function assertInStep(world: World, ann: Device, bea: Device): Promise<void> {
  assert.deepEqual(bea.files.all(), ann.files.all());
  assert.deepEqual((await bea.work.status()).changes, []);
  assert.equal(await commit(world, bea), 0);
  assert.deepEqual(bea.replica.dirtyNodes(), []);
}

/** The moves, and the old paths of the renames that follow them. */
const MOVES: Readonly<Record<string, readonly [readonly Move[], readonly string[]]>> = {
  'a file': [[['top', 'e/top']], ['top']],
  'a folder': [[['d', 'x']], ['d']],
  'a folder into new folders': [[['d', 'x/y/d']], ['d']],
  'a folder and one in it': [
    [
      ['d/sub', 'd/other'],
      ['d', 'x'],
    ],
    ['d', 'x/sub'],
  ],
  'a folder and a file out of it': [
    [
      ['d/1', 'one'],
      ['d', 'x'],
    ],
    ['d', 'x/1'],
  ],
  'a folder to the place of another': [
    [
      ['e', 'x'],
      ['d', 'e'],
    ],
    ['e', 'd'],
  ],
  'a chain of files': [
    [
      ['d/2', 'd/3'],
      ['d/1', 'd/2'],
      ['top', 'd/1'],
    ],
    ['d/2', 'd/1', 'top'],
  ],
  'two folders that swap': [
    [
      ['d', 'x'],
      ['e', 'd'],
      ['x', 'e'],
    ],
    ['e/4', 'd/1', 'd/2', 'd/sub/3'],
  ],
};

describe('a move on disk', () => {
  for (const [what, [moves, renames]] of Object.entries(MOVES)) {
    it(`of ${what} writes no content`, async () => {
      const [world, ann, bea] = await twoDevices();
      const [here, there] = [watch(ann), watch(bea)];
      await move(ann, moves);
      assert.deepEqual(here, { rename: moves.map(([from]) => from), write: [] });
      await world.sync(bea, ann);
      assert.deepEqual(there, { rename: renames, write: [] });
      await assertInStep(world, ann, bea);
    });

    it(`of ${what} is a copy if the system refuses renames`, async () => {
      const [world, ann, bea] = await twoDevices();
      await move(ann, moves);
      refuse(bea, 'EXDEV', (step) => step === 'rename');
      await world.sync(bea, ann);
      await assertInStep(world, ann, bea);
    });

    for (const after of ['nothing', 'overwrite', 'save'] as const) {
      it(`of ${what} survives a kill at each step, followed by ${after}`, async () => {
        for (let step = 1; ; step++) {
          const [world, ann, bea] = await twoDevices(step);
          await move(ann, moves);
          const nodes = Object.keys(ann.files.all()).map((path) => nodeAt(ann.replica, path));
          const expected = { ...ann.files.all() };
          if (!(await killedAt(bea, step, () => world.sync(bea, ann)))) return assert.ok(step > 3);
          if (step % 2 === 0) {
            bea.cutPower();
            bea.restart();
          }
          world.passTime();
          const found = Object.entries(bea.files.all());
          assert.deepEqual(found.map(([, text]) => text).sort(), FILES.map(textOf).sort());
          if (after !== 'nothing') {
            for (const [path, text] of found) bea.files[after](path, `${text}more\n`);
            for (const path of Object.keys(expected)) expected[path] += 'more\n';
          }
          await bea.open();
          const ops = await commit(world, bea);
          if (after === 'nothing') assert.equal(ops, 0, `step ${step}`);
          await world.sync(bea, ann);
          assert.deepEqual(ann.files.all(), expected, `step ${step}`);
          const now = Object.keys(expected).map((path) => nodeAt(ann.replica, path));
          assert.deepEqual(now, nodes, `step ${step}`);
          await assertInStep(world, ann, bea);
        }
      });
    }
  }

  for (const [from, to] of [
    ['d', 'x'],
    ['d', 'D'],
    ['top', 'Top'],
  ] as const) {
    it(`from ${from} to ${to} writes no content if the disk ignores case, also after a kill`, async () => {
      for (let step = 1, isKilled = true; isKilled; step++) {
        const [world, ann, bea] = await twoDevices(step, true);
        await move(ann, [[from, to]]);
        const seen = watch(bea);
        isKilled = await killedAt(bea, step, () => world.sync(bea, ann));
        if (isKilled) await bea.open();
        await world.sync(bea, ann);
        assert.deepEqual(seen.write, [], `step ${step}`);
        await assertInStep(world, ann, bea);
      }
    });
  }

  it('leaves the files of a folder that was united with the moved one', async () => {
    for (const mover of [0, 1]) {
      const [world, ann, bea] = await twoDevices();
      const cy = await world.admit(ann, parseRights('write'));
      const [maker, other] = mover === 0 ? [ann, cy] : [cy, ann];
      for (const device of [maker, other]) {
        device.files.save(`both/${device.name}`, `${device.name}\n`);
        await commit(world, device);
        const [near, far] = [new ReplicaStore(bea.replica), new ReplicaStore(device.replica)];
        await syncStores(near, far, 'pull', { clock: bea.clock, rng: bea.ports.rng });
        await bea.work.updateFiles();
      }
      await move(ann, [['both', 'x']]);
      for (const device of [ann, cy, ann]) await world.sync(bea, device);
      assert.deepEqual(
        [bea.files.text('x/ann'), bea.files.text(`both/${cy.name}`)],
        ['ann\n', `${cy.name}\n`],
      );
      await assertInStep(world, ann, bea);
    }
  });

  const BACKUPS: Readonly<Record<string, readonly Move[]>> = {
    'a backup': [['top', 'old']],
    'a chain of backups': [
      ['e/4', 'e/5'],
      ['top', 'e/4'],
    ],
  };
  for (const [what, moves] of Object.entries(BACKUPS))
    it(`never leaves a path empty that gets new content, after ${what}`, async () => {
      const [world, ann, bea] = await twoDevices();
      await move(ann, moves);
      ann.files.save('top', 'new text\n');
      await commit(world, ann);
      const seen = watch(bea);
      await world.sync(bea, ann);
      assert.deepEqual([seen.rename.includes('top'), seen.write.includes('top')], [false, true]);
      await assertInStep(world, ann, bea);
    });

  it('never leaves a path empty that two devices have made', async () => {
    const [world, ann, bea] = await twoDevices();
    for (const [device, text] of [
      [ann, 'Ann’s\n'],
      [bea, 'Bea’s\n'],
    ] as const) {
      device.files.save('new', text);
      await commit(world, device);
    }
    const seen = [watch(ann), watch(bea)];
    await world.sync(bea, ann);
    assert.deepEqual(
      seen.flatMap(({ rename }) => rename),
      [],
    );
    assert.ok(seen.some(({ write }) => write.includes('new')));
    await assertInStep(world, ann, bea);
  });

  it('writes only the file that has changed in a moved folder', async () => {
    const [world, ann, bea] = await twoDevices();
    await move(ann, [['d', 'x']]);
    ann.files.overwrite('x/1', 'new\n');
    ann.files.rm('x/2');
    await commit(world, ann);
    const seen = watch(bea);
    await world.sync(bea, ann);
    assert.deepEqual(seen, { rename: ['d'], write: ['x/1'] });
    await assertInStep(world, ann, bea);
  });

  it('renames each file if the folder has uncommitted work, which stays uncommitted', async () => {
    const [world, ann, bea] = await twoDevices();
    await move(ann, [['d', 'x']]);
    bea.files.overwrite('d/1', `${textOf('d/1')}mine\n`);
    bea.files.save('d/new', 'new\n');
    const seen = watch(bea);
    await world.sync(bea, ann);
    assert.deepEqual(seen, { rename: ['d/1', 'd/2', 'd/sub/3', 'd/new'], write: [] });
    const { changes } = await bea.work.status();
    assert.deepEqual(changes.map(({ path }) => path).sort(), ['x/1', 'x/new']);
    assert.equal(bea.files.find('d'), null);
  });

  for (const [from, path] of [
    ['top', 'x'],
    ['d', 'x/1'],
  ] as const) {
    const old = from + path.slice(1);

    it(`keeps an edit that is saved just before ${from} is renamed`, async () => {
      const [world, ann, bea] = await twoDevices();
      await move(ann, [[from, 'x']]);
      bea.beforeChange = (step) => {
        if (step !== 'rename') return;
        bea.files.overwrite(old, textOf(old).toUpperCase());
        bea.clock.jump(1_000);
      };
      await world.sync(bea, ann);
      await commit(world, bea);
      await world.sync(bea, ann);
      assert.equal(ann.files.text(path), textOf(old).toUpperCase());
    });

    it(`keeps a file that is made at the old path of ${from} after a kill`, async () => {
      const [world, ann, bea] = await twoDevices();
      await move(ann, [[from, 'x']]);
      const expected = { ...ann.files.all(), [old]: 'another\n' };
      const dir = bea.work.dir as SimWorkDir;
      const rename = dir.rename.bind(dir);
      dir.rename = (...paths) => (rename(...paths), assert.fail('killed'));
      await assert.rejects(world.sync(bea, ann), /killed/);
      bea.kill();
      bea.restart();
      bea.files.save(old, 'another\n');
      await bea.open();
      await commit(world, bea);
      await world.sync(bea, ann);
      assert.deepEqual([ann.files.all(), bea.files.all()], [expected, expected]);
    });
  }

  it('is finished after a kill between two rounds of files', async () => {
    setThresholds(new Map([['tree/write/batches.ts FILES_PER_BATCH', 2]]));
    try {
      for (let step = 1; ; step++) {
        const [world, ann, bea] = await twoDevices();
        await move(ann, MOVES['two folders that swap']![0]);
        if (!(await killedAt(bea, step, () => world.sync(bea, ann)))) return assert.ok(step > 3);
        await bea.open();
        await world.sync(bea, ann);
        await assertInStep(world, ann, bea);
      }
    } finally {
      setThresholds(new Map());
    }
  });
});

describe('a move that has failed', () => {
  async function halfMoved(moves: readonly Move[]): Promise<readonly [World, Device, Device]> {
    const [world, ann, bea] = await twoDevices();
    await move(ann, moves);
    refuse(bea, 'EFBIG', (step, path) => step === 'rename' || /^[xe]\/(2|sub\/3)$/.test(path));
    await world.sync(bea, ann);
    assert.equal((await bea.work.updateFiles()).unwritten.length, 2);
    assert.equal(bea.files.text('d/2'), textOf('d/2'));
    bea.beforeChange = () => undefined;
    return [world, ann, bea];
  }

  for (const what of ['a folder', 'two folders that swap']) {
    it(`of ${what} is reported each time, and finished once it can be`, async () => {
      const [world, ann, bea] = await halfMoved(MOVES[what]![0]);
      await bea.reopen();
      assert.deepEqual((await bea.work.updateFiles()).unwritten, []);
      await assertInStep(world, ann, bea);
    });
  }

  it('is finished in a copy where an earlier version has lost the marks', async () => {
    const [world, ann, bea] = await halfMoved([['d', 'x']]);
    const { replica } = bea;
    await replica.transact(() => unmark(replica, replica.dirtyNodes()), 0);
    await bea.reopen();
    assert.deepEqual(bea.replica.dirtyNodes(), []);
    await bea.work.updateFiles();
    assert.equal(bea.files.find('d'), null);
    await assertInStep(world, ann, bea);
  });
});
