/** A folder is copied while a sync comes between its files and its `.wn`, and is restored later. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { filesOn, shareFolder } from '../world/folders/devices.js';
import { inWorld } from '../world/load.js';
import type { SimMachine, SimWorld } from '../world/world.js';

const PLAN = 'Title\n\nfirst point\n\nThe end.\n';
const NEWER_PLAN = PLAN.replace('first point\n', 'first point\nsecond point\n');
const picture = (name: string): string => `\0${name}`;

/** The times of files are the system's, so only real time puts steps apart. */
function shell(world: SimWorld, script: string): void {
  execFileSync('sh', ['-ec', `sleep 0.06; ${script}; sleep 0.02`], { cwd: world.root });
}

async function devices(world: SimWorld): Promise<readonly [SimMachine, SimMachine]> {
  const [desk, lap] = [world.machine('desk'), world.machine('lap')];
  desk.write('plan.md', PLAN);
  desk.write('photo.bin', picture('first'));
  for (const name of ['gone', 'spare', 'list', 'drafts/idea'])
    desk.write(`${name}.md`, `${name}\n`);
  await shareFolder(world, 'folder', [lap]);
  return [desk, lap];
}

/** An edit of a text and of a binary file, a new file, a new folder, a delete and a move. */
async function work(desk: SimMachine, lap: SimMachine): Promise<void> {
  desk.write('plan.md', NEWER_PLAN);
  desk.write('photo.bin', picture('second'));
  desk.write('offer.md', 'A new offer.\n');
  desk.write('new/note.md', 'A new note.\n');
  desk.remove('gone.md');
  await desk.ok('commit', '-m', 'work');
  await desk.ok('mv', 'drafts/idea.md', 'idea.md');
  await lap.ok('sync');
}

/** Leaves in `saved` the files from before the work, and the `.wn` from after it. */
async function saveTorn(desk: SimMachine, lap: SimMachine): Promise<void> {
  shell(desk.world, `mkdir saved; cp -Rp ${lap.folder}/* saved`);
  await work(desk, lap);
  shell(desk.world, `cp -Rp ${lap.folder}/.wn saved`);
}

const RESTORES: Record<string, (folder: string) => string> = {
  'with its times': (folder) => `rm -r ${folder}; cp -Rp saved ${folder}`,
  'without its times': (folder) => `rm -r ${folder}; cp -R saved ${folder}`,
  'by tar': (folder) =>
    `rm -r ${folder}; mkdir ${folder}; tar -C saved -cf - . | tar -C ${folder} -xf -`,
  'over the old folder': (folder) => `cp -Rp saved/. ${folder}`,
  'as by rsync --delete, which skips the equal lock file': (folder) =>
    `rm -r saved/.wn/lock ${folder}/*; cp -Rp saved/. ${folder}`,
};
const restore = ({ world, folder }: SimMachine): void =>
  shell(world, RESTORES['with its times']!(folder));

describe('a restored folder', () => {
  for (const [how, script] of Object.entries(RESTORES)) {
    it(`undoes nobody’s work if it comes back ${how}`, () =>
      inWorld(async (world) => {
        const [desk, lap] = await devices(world);
        await saveTorn(desk, lap);
        const wanted = filesOn(desk);
        shell(world, script(lap.folder));
        const { result, notices } = await lap.run('commit');
        assert.equal(result.commit, null);
        assert.match(notices, /copied or restored[^]*photo\.bin, plan\.md[^]*gone\.md/);
        assert.deepEqual(filesOn(lap), wanted);

        // From now on, the same changes are the user's.
        lap.write('plan.md', PLAN);
        lap.remove('offer.md');
        assert.equal((await lap.run('sync', '-m', 'back')).notices, '');
        assert.deepEqual([desk.read('plan.md'), desk.has('offer.md')], [PLAN, false]);
      }));
  }

  it('keeps the edits, deletes and new files that were made in it', () =>
    inWorld(async (world) => {
      const [desk, lap] = await devices(world);
      await saveTorn(desk, lap);
      const { 'spare.md': _, ...before } = filesOn(desk);
      restore(lap);
      const own = { 'list.md': 'list\nmilk\n', 'mine.md': 'Mine.\n' };
      for (const [path, text] of Object.entries(own)) lap.write(path, text);
      lap.write('plan.md', `${PLAN}\nMy remark.\n`);
      lap.remove('spare.md');
      await lap.ok('sync', '-m', 'mine');
      assert.deepEqual(filesOn(desk), {
        ...before,
        ...own,
        'plan.md': `${NEWER_PLAN}\nMy remark.\n`,
      });
      assert.deepEqual(filesOn(lap), filesOn(desk));
    }));

  it('keeps both versions if an edit of an older one doesn’t merge', () =>
    inWorld(async (world) => {
      const [desk, lap] = await devices(world);
      desk.write('list.md', 'Meet on Wednesday morning in Berlin.\n');
      await desk.ok('commit');
      await lap.ok('sync');
      shell(world, `mkdir saved; cp -Rp ${lap.folder}/* saved`);
      desk.write('list.md', 'Cancelled, because everybody is travelling.\n');
      await work(desk, lap);
      shell(world, `cp -Rp ${lap.folder}/.wn saved`);
      restore(lap);
      lap.write('list.md', 'Meet on Friday morning in Berlin.\n');
      assert.match((await lap.run('sync', '-m', 'mine')).notices, /list \(restored\)\.md/);
      assert.match(desk.read('list.md'), /^Cancelled/);
      assert.match(desk.read('list (restored).md'), /Friday/);
    }));

  for (const when of ['before', 'after']) {
    it(`keeps both versions of a binary or rewritten file that was saved ${when} the restore`, () =>
      inWorld(async (world) => {
        const [desk, lap] = await devices(world);
        const rewritten = 'Cancelled, because everybody is travelling.\n';
        const save = (): void => {
          lap.write('photo.bin', picture('mine'));
          lap.write('plan.md', rewritten);
        };
        desk.write('list.md', 'list\nmilk\n');
        if (when === 'before') {
          shell(world, `cp -Rp ${lap.folder} clean`);
          save();
          shell(world, `mkdir saved; cp -Rp ${lap.folder}/* saved`);
          shell(world, `cp -p clean/photo.bin clean/plan.md ${lap.folder}`);
          await work(desk, lap);
          shell(world, `cp -Rp ${lap.folder}/.wn saved`);
        } else await saveTorn(desk, lap);
        const before = filesOn(desk);
        restore(lap);
        if (when === 'after') save();
        await lap.ok('sync', '-m', 'mine');
        assert.deepEqual(filesOn(desk), {
          ...before,
          'photo (restored).bin': String(picture('mine')),
          'plan (restored).md': rewritten,
        });
      }));
  }

  it('takes back no swap and no reuse of a name', () =>
    inWorld(async (world) => {
      const [desk, lap] = await devices(world);
      shell(world, `mkdir saved; cp -Rp ${lap.folder}/* saved`);
      for (const move of ['list.md x.md', 'spare.md list.md', 'x.md spare.md', 'plan.md plan-1.md'])
        await desk.ok('mv', ...move.split(' '));
      desk.write('plan.md', 'Something else.\n');
      await desk.ok('commit');
      await lap.ok('sync');
      shell(world, `cp -Rp ${lap.folder}/.wn saved`);
      restore(lap);
      assert.equal((await lap.ok('commit')).commit, null);
      assert.deepEqual(filesOn(lap), filesOn(desk));
    }));

  describe('with edits of files whose names have changed', () => {
    const REMARK = 'A remark.\n';
    const doc = (name: string): string =>
      [1, 2, 3, 4].map((line) => `${name}-${line} is about ${name}${line}.\n\n`).join('');
    const revised = (name: string): string => doc(name).replace('is about', 'was about');

    /** Saves the files, lets `desk` change them, and saves the `.wn` that knows of the change. */
    async function saveBefore(
      world: SimWorld,
      change: (desk: SimMachine) => Promise<void>,
    ): Promise<readonly [SimMachine, SimMachine]> {
      const [desk, lap] = [world.machine('desk'), world.machine('lap')];
      for (const name of ['one', 'two', 'old', 'plan']) desk.write(`${name}.md`, doc(name));
      desk.write('photo.bin', picture('first'));
      await shareFolder(world, 'folder', [lap]);
      shell(world, `mkdir saved; cp -Rp ${lap.folder}/* saved`);
      await change(desk);
      await desk.ok('commit');
      await lap.ok('sync');
      shell(world, `cp -Rp ${lap.folder}/.wn saved`);
      return [desk, lap];
    }

    async function move(desk: SimMachine, ...moves: string[]): Promise<void> {
      for (const each of moves) await desk.ok('mv', ...each.split(' '));
    }

    async function swapAndReuse(desk: SimMachine): Promise<void> {
      await move(desk, 'one.md x.md', 'two.md one.md', 'x.md two.md', 'old.md past/2020/old.md');
      desk.write('old.md', doc('fresh'));
      desk.write('two.md', revised('one'));
      desk.write('plan.md', revised('plan'));
    }

    /** Appends to the files, and expects each remark at the path given, and no other change. */
    async function assertRemarksReach(
      [desk, lap]: readonly [SimMachine, SimMachine],
      homes: Record<string, string>,
    ): Promise<void> {
      const wanted = { ...filesOn(desk) };
      for (const [path, home] of Object.entries(homes)) {
        wanted[home] = (desk.has(home) ? desk.read(home) : lap.read(path)) + REMARK;
        lap.write(path, lap.read(path) + REMARK);
      }
      const { notices } = await lap.run('sync', '-m', 'mine');
      assert.deepEqual([filesOn(desk), filesOn(lap)], [wanted, wanted]);
      for (const home of Object.values(homes)) assert.ok(notices.includes(home), notices);
      assert.deepEqual((await desk.ok('conflicts')).items, []);
    }

    for (const [how, script] of Object.entries(RESTORES)) {
      it(`puts each edit into its own document if it comes back ${how}`, () =>
        inWorld(async (world) => {
          const both = await saveBefore(world, swapAndReuse);
          shell(world, script(both[1].folder));
          const homes = { 'one.md': 'two.md', 'old.md': 'past/2020/old.md', 'plan.md': 'plan.md' };
          await assertRemarksReach(both, homes);
        }));
    }

    const CASES: Record<string, [(desk: SimMachine) => Promise<void>, Record<string, string>]> = {
      'follows a swap if no unedited file shows the copy’s age': [
        (desk) => move(desk, 'one.md x.md', 'two.md one.md', 'x.md two.md'),
        { 'one.md': 'two.md', 'two.md': 'one.md' },
      ],
      'follows a chain of renames': [
        (desk) => move(desk, 'two.md three.md', 'one.md two.md'),
        { 'one.md': 'two.md', 'two.md': 'three.md' },
      ],
      'keeps the edit of a deleted document apart from the one that has its name': [
        async (desk) => {
          await desk.ok('rm', 'old.md');
          await move(desk, 'one.md old.md');
        },
        { 'old.md': 'old (restored).md' },
      ],
      'keeps an edit apart if its own document was rewritten': [
        async (desk) => {
          await swapAndReuse(desk);
          desk.write('two.md', 'Cancelled, because everybody is travelling.');
        },
        { 'one.md': 'one (restored).md' },
      ],
      'keeps a binary file apart, whose content doesn’t tell its document': [
        async (desk) => {
          await move(desk, 'photo.bin first.bin');
          desk.write('photo.bin', picture('second'));
        },
        { 'photo.bin': 'photo (restored).bin' },
      ],
    };
    for (const [name, [change, homes]] of Object.entries(CASES)) {
      it(name, () =>
        inWorld(async (world) => {
          const both = await saveBefore(world, change);
          restore(both[1]);
          await assertRemarksReach(both, homes);
        }),
      );
    }

    it('leaves edits where they are if the copy is whole', () =>
      inWorld(async (world) => {
        const [desk, lap] = await saveBefore(world, swapAndReuse);
        shell(world, `rm -r saved; cp -Rp ${lap.folder} saved`);
        restore(lap);
        for (const path of ['one.md', 'two.md']) lap.write(path, lap.read(path) + REMARK);
        lap.write('old.md', 'Written again from nothing.\n');
        const wanted = filesOn(lap);
        await lap.ok('sync', '-m', 'mine');
        assert.deepEqual([filesOn(desk), filesOn(lap)], [wanted, wanted]);
      }));
  });

  it('commits what is on disk if the copy is whole, even the newest work taken back', () =>
    inWorld(async (world) => {
      const [desk, lap] = await devices(world);
      shell(world, 'true');
      await work(desk, lap);
      shell(world, `cp -Rp ${lap.folder} saved`);
      restore(lap);
      lap.write('plan.md', PLAN);
      for (const path of ['offer.md', 'spare.md', 'new/note.md']) lap.remove(path);
      shell(world, `cd ${lap.folder}; mv list.md x; mv idea.md list.md; mv x idea.md`);
      const wanted = filesOn(lap);
      await lap.ok('sync', '-m', 'back');
      assert.deepEqual([filesOn(desk), filesOn(lap)], [wanted, wanted]);
    }));

  it('takes files that are newer than its .wn for the versions that a sync brings', () =>
    inWorld(async (world) => {
      const [desk, lap] = await devices(world);
      shell(world, `mkdir saved; cp -Rp ${lap.folder}/.wn saved`);
      await work(desk, lap);
      lap.write('list.md', 'list\nuncommitted\n');
      shell(world, `cp -Rp ${lap.folder}/* saved`);
      desk.write('plan.md', NEWER_PLAN.replace('second point', 'second thought'));
      desk.write('photo.bin', picture('third'));
      desk.remove('offer.md');
      await desk.ok('commit', '-m', 'more');
      const wanted = { ...filesOn(desk), 'list.md': 'list\nuncommitted\n' };
      restore(lap);
      await lap.ok('sync', '-m', 'nightly');
      assert.deepEqual([filesOn(desk), filesOn(lap)], [wanted, wanted]);
      assert.deepEqual((await lap.ok('conflicts')).items, []);
      assert.ok(!existsSync(`${lap.folder}/.wn/tree/unexplained.json`));
    }));

  it('is none if the user puts back one old file, or takes back their own work', () =>
    inWorld(async (world) => {
      const [desk, lap] = await devices(world);
      shell(world, `mkdir saved; cp -Rp ${desk.folder}/* saved`);
      await work(desk, lap);
      shell(world, `cp -p saved/plan.md ${lap.folder}; cp -Rp saved/. ${desk.folder}`);
      for (const machine of [desk, lap]) {
        const wanted = filesOn(machine);
        assert.equal((await machine.run('commit')).notices, '');
        assert.deepEqual(filesOn(machine), wanted);
      }
    }));
});
