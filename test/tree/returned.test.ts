import assert from 'node:assert/strict';
import { listConflicts } from '../../src/tree/conflicts/conflicts.js';
import { checkAgreement, settle } from '../simulation/agreement.js';
import type { Device } from '../simulation/device.js';
import { Ledger } from '../simulation/ledger.js';
import { World } from '../simulation/world.js';

const FILES = {
  'd/plan.md': '---\nstatus: todo\n---\nAt noon.\n',
  'd/windows.txt': '\uFEFFAt noon.\r\nNo last newline',
  'd/sub/small.bin': '\0noon',
  'd/sub/large.bin': `\0noon${'x'.repeat(300_000)}`,
  'd/sub/empty.txt': '',
};

describe('a deleted file that returns to its path', () => {
  let world: World, ann: Device, bea: Device, before: readonly string[];
  const nodes = (): string[] => [...ann.replica.view.walk()].map((e) => `${e.path} ${e.node}`);
  const nodeAt = (path: string) => ann.replica.view.entry(path)?.node;
  const commit = async ({ work }: Device): Promise<void> => {
    world.passTime();
    await work.commit({ message: null });
    world.passTime();
  };
  const save = ({ files }: Device, time = 'noon'): void => {
    for (const [path, text] of Object.entries(FILES)) files.save(path, text.replace('noon', time));
  };
  const remove = (path: string): Promise<void> => (ann.files.rm(path), commit(ann));

  beforeEach(async () => {
    world = await World.begin(7, 2);
    [ann, bea] = [world.device(0), world.device(1)];
    save(ann);
    ann.files.save('other.md', 'Other.\n');
    await commit(ann);
    await world.sync(ann, bea);
    before = nodes();
  });

  const WAYS: Record<string, () => Promise<void>> = {
    'with its folder': async () => {
      await remove('d');
      save(ann);
    },
    alone: async () => {
      for (const path of Object.keys(FILES)) await remove(path);
      save(ann);
    },
    twice: async () => {
      await remove('d');
      save(ann);
      await commit(ann);
      await remove('d');
      save(ann);
    },
    'after its folder was committed as new': async () => {
      await remove('d');
      ann.files.mkdir('d');
      await commit(ann);
      save(ann);
    },
    'and the edit arrives before the commit': async () => {
      await remove('d');
      save(ann);
      await world.sync(ann, bea);
    },
    'from .trash': async () => {
      ann.files.mkdir('.trash');
      ann.files.move('d', '.trash/d');
      await commit(ann);
      ann.files.move('.trash/d', 'd');
      ann.files.rm('.trash');
    },
  };
  for (const [way, goAndReturn] of Object.entries(WAYS))
    it(`gets a colleague's edit if it returns ${way}`, async () => {
      save(bea, 'six');
      await commit(bea);
      await goAndReturn();
      await commit(ann);
      await settle(world);
      await checkAgreement(world, new Ledger());
      assert.deepEqual(nodes(), before);
      assert.deepEqual(listConflicts(ann.replica, ['d']), []);
      for (const path of Object.keys(FILES).slice(0, -1)) assert.match(ann.files.text(path), /six/);
    });

  it('is one file if the delete has synced, and both bring it back', async () => {
    await remove('d');
    await world.sync(ann, bea);
    for (const device of [ann, bea]) {
      save(device);
      await commit(device);
    }
    await settle(world);
    assert.deepEqual(nodes(), before);
  });

  it('is found among many new files, and keeps a new mode', async () => {
    await remove('d');
    for (let count = 0; count < 100; count++) ann.files.save(`d/${count}`, `${count}\n`);
    save(ann);
    ann.files.chmod('d/windows.txt', true);
    await commit(ann);
    await settle(world);
    await checkAgreement(world, new Ledger());
    assert.deepEqual(
      nodes().filter((each) => before.includes(each)),
      before,
    );
    assert.equal(bea.work.dir.stat('d/windows.txt')?.executable, true);
  });

  it('is a new file in a new folder if its bytes differ', async () => {
    const [folder, file] = [nodeAt('d'), nodeAt('d/plan.md')];
    await remove('d');
    ann.files.save('d/plan.md', 'Another plan.\n');
    await commit(ann);
    assert.notEqual(nodeAt('d'), folder);
    assert.notEqual(nodeAt('d/plan.md'), file);
  });

  for (const others of [7, 8])
    it(`is ${others < 8 ? 'the same' : 'new'} after ${others} other files at that path`, async () => {
      const file = nodeAt('d/plan.md');
      await remove('d/plan.md');
      for (let count = 0; count < others; count++) {
        ann.files.save('d/plan.md', `${count}\n`);
        await commit(ann);
        await remove('d/plan.md');
      }
      save(ann);
      await commit(ann);
      assert.equal(nodeAt('d/plan.md') === file, others < 8);
    });
});
