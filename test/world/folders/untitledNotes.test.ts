/** Two people each turn an empty `Untitled.md`, which has synced, into a note of their own. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { combinations } from '../../support/seed.js';
import { inWorld } from '../load.js';
import type { SimMachine, SimWorld } from '../world.js';
import { filesOn, shareFolder } from './devices.js';

const MAKERS = ['both', 'one'] as const;
const ORDERS = [
  'type rename commit',
  'type commit rename commit',
  'rename commit type commit',
  'type sync rename commit',
  'rename sync type commit',
] as const;

interface Pair {
  readonly desk: SimMachine;
  readonly lap: SimMachine;
  /** Commits on both devices, and then exchanges. */
  readonly sync: () => Promise<void>;
  readonly assertFiles: (files: Record<string, string>) => Promise<void>;
}

async function startPair(world: SimWorld): Promise<Pair> {
  const [desk, lap] = [world.machine('desk'), world.machine('lap')];
  await shareFolder(world, 'folder', [lap]);
  const sync = async (): Promise<void> => {
    await desk.ok('commit');
    await lap.ok('sync', '--commit');
  };
  const assertFiles = async (files: Record<string, string>): Promise<void> => {
    for (const each of [desk, lap]) {
      assert.deepEqual(filesOn(each), files);
      assert.deepEqual((await each.ok('conflicts')).items, []);
    }
  };
  return { desk, lap, sync, assertFiles };
}

const textOf = ({ name }: SimMachine): string => `Written at the ${name}.\n`;

/** Takes the steps on both devices in turn. */
async function writeNotes({ desk, lap, sync }: Pair, untitled: string, order: string) {
  for (const step of order.split(' ')) {
    if (step === 'sync') await sync();
    for (const each of [desk, lap]) {
      const title = `${each.name}.md`;
      // One of two notes with the same name has got a suffix.
      const typed = each.files().find((path) => each.read(path) === textOf(each));
      if (step === 'type') each.write(each.has(title) ? title : untitled, textOf(each));
      if (step === 'rename') each.rename(typed ?? untitled, title);
      if (step === 'commit') await each.ok('commit');
    }
  }
  await sync();
}

const notesOf = ({ desk, lap }: Pair) => ({ 'desk.md': textOf(desk), 'lap.md': textOf(lap) });

describe('an empty untitled note that has synced', () => {
  for (const maker of MAKERS) {
    for (const order of ORDERS) {
      it(`becomes two notes if ${maker} made it, and both ${order}`, () =>
        inWorld(async (world) => {
          const pair = await startPair(world);
          pair.desk.write('Untitled.md', '');
          if (maker === 'both') pair.lap.write('Untitled.md', '');
          await pair.sync();
          await writeNotes(pair, 'Untitled.md', order);
          await pair.assertFiles(notesOf(pair));
        }));
    }
  }

  const names = ['Untitled 1.md', 'Sin título.md', 'New Text Document (2).txt'];
  for (const [name, order] of combinations(names, ORDERS.slice(0, 3))) {
    it(`may be called ${name}, if both ${order}`, () =>
      inWorld(async (world) => {
        const pair = await startPair(world);
        pair.desk.write(name, '');
        await pair.sync();
        await writeNotes(pair, name, order);
        await pair.assertFiles(notesOf(pair));
      }));
  }

  it('keeps uncommitted text out of a note that arrives', () =>
    inWorld(async (world) => {
      const pair = await startPair(world);
      const { desk, lap, sync } = pair;
      desk.write('Untitled.md', '');
      await sync();
      for (const each of [desk, lap]) each.write('Untitled.md', textOf(each));
      desk.rename('Untitled.md', 'desk.md');
      await desk.ok('commit');
      await lap.run('pull');
      assert.equal(lap.read('Untitled.md'), textOf(lap));
      lap.rename('Untitled.md', 'lap.md');
      await sync();
      await pair.assertFiles(notesOf(pair));
    }));

  it('is no earlier placeholder that has returned', () =>
    inWorld(async (world) => {
      const pair = await startPair(world);
      const { desk, lap, sync } = pair;
      desk.write('Untitled.md', '');
      await sync();
      desk.rename('Untitled.md', 'desk.md');
      await desk.ok('commit');
      desk.write('Untitled.md', '');
      lap.rename('Untitled.md', 'lap.md');
      await sync();
      await pair.assertFiles({ 'Untitled.md': '', 'desk.md': '', 'lap.md': '' });
    }));

  it('becomes two notes under wn up', () =>
    inWorld(async (world) => {
      const [desk, lap] = [world.machine('desk'), world.machine('lap')];
      await shareFolder(world, 'anchor', [lap]);
      for (const each of [desk, lap]) {
        each.reportsSaves = true;
        await each.serve('up', '--foreground', '--listen', '127.0.0.1:6000');
      }
      desk.write('Untitled.md', '');
      await world.until(() => lap.has('Untitled.md'), 60_000);
      for (const each of [desk, lap]) each.rename('Untitled.md', `${each.name}.md`);
      await world.until(() => desk.has('lap.md') && lap.has('desk.md'), 60_000);
      for (const each of [desk, lap]) each.write(`${each.name}.md`, textOf(each));
      await world.until(() => desk.read('lap.md') !== '' && lap.read('desk.md') !== '', 60_000);
      for (const each of [desk, lap])
        assert.deepEqual(filesOn(each), { 'desk.md': textOf(desk), 'lap.md': textOf(lap) });
    }));

  it('keeps its claim', () =>
    inWorld(async (world) => {
      const { desk, lap, sync } = await startPair(world);
      desk.write('Untitled.md', '');
      await sync();
      await desk.ok('claim', 'Untitled.md');
      desk.write('Untitled.md', textOf(desk));
      await sync();
      assert.equal((await lap.run('claim', 'Untitled.md')).failure?.code, 'conflict');
    }));

  it('takes the text of a device that may only write', () =>
    inWorld(async (world) => {
      const { desk } = await startPair(world);
      const [guest, ticket] = [world.machine('guest'), join(world.root, 'ticket')];
      desk.write('Untitled.md', '');
      await desk.ok('commit');
      await desk.ok(
        'invite',
        '--path',
        'Untitled.md',
        '--act',
        'write',
        '--via',
        desk.folder,
        '--out',
        ticket,
      );
      await guest.ok('join', ticket, '.');
      guest.write('Untitled.md', textOf(guest));
      await guest.ok('sync', '--commit');
      assert.deepEqual(filesOn(desk), { 'Untitled.md': textOf(guest) });
    }));
});

describe('a note that is no placeholder', () => {
  for (const [name, text] of [
    ['2026-03-02.md', ''],
    ['Untitled.md', 'A first line.\n'],
  ] as const) {
    it(`stays one document: ${name} with ${text.length} characters`, () =>
      inWorld(async (world) => {
        const { desk, lap, sync, assertFiles } = await startPair(world);
        desk.write(name, text);
        await sync();
        desk.rename(name, 'Plan.md');
        lap.write(name, text + textOf(lap));
        await sync();
        await assertFiles({ 'Plan.md': text + textOf(lap) });
      }));
  }
});
