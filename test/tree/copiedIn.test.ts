/** Older files are copied over a workspace by each usual program, with and without its `.wn`. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { needs } from '../support/needs.js';
import { skip, whyNo } from '../support/skip.js';
import { filesOn, shareFolder } from '../world/folders/devices.js';
import { inWorld } from '../world/load.js';
import type { SimWorld } from '../world/world.js';

const PROGRAMS: Record<string, (from: string, to: string) => string> = {
  'cp -a': (from, to) => `cp -a ${from}/. ${to}`,
  'cp -r': (from, to) => `cp -r ${from}/. ${to}`,
  tar: (from, to) => `tar -C ${from} -cf - . | tar -C ${to} -xf -`,
  'rsync -a': (from, to) => `rsync -a ${from}/ ${to}`,
  'rsync -a --inplace --delete': (from, to) =>
    `rsync -a --inplace --delete --filter 'P /.wn' ${from}/ ${to}`,
};

/** The times of files are the system's, so only real time puts steps apart. */
function shell(world: SimWorld, script: string): void {
  execFileSync('sh', ['-ec', `sleep 0.06; ${script}; sleep 0.02`], { cwd: world.root });
}

/** Saves the laptop's files in `saved`. Then the desk edits, adds and deletes one below `folder`. */
async function saveBeforeWork(world: SimWorld, folder: string) {
  const [desk, lap] = [world.machine('desk'), world.machine('lap')];
  for (const name of ['app', 'gone', 'same']) desk.write(`${folder}${name}.yaml`, `${name}: 1\n`);
  await shareFolder(world, 'folder', [lap]);
  shell(world, `mkdir saved; cp -a ${lap.folder}/* saved`);
  desk.write(`${folder}app.yaml`, 'app: 1\ndebug: true\n');
  desk.write(`${folder}later.md`, 'Later work.\n');
  desk.remove(`${folder}gone.yaml`);
  await desk.ok('commit');
  await lap.ok('sync');
  return [desk, lap] as const;
}

function dateFiles(age: string): string {
  return `find saved -exec touch -d ${age === 'old' ? '2020-01-01T00:00:00.123' : '+2seconds'} {} +`;
}

/** Puts old files and a later `.wn` over the laptop's folder, then runs the command `first`. */
function assertRestoreUndoesNothing(folder, date, copy, first: string | null = null) {
  return inWorld(async (world) => {
    const [desk, lap] = await saveBeforeWork(world, folder);
    shell(world, `${date}; cp -a ${lap.folder}/.wn saved`);
    desk.write('newest.md', 'Work after the backup.\n');
    await desk.ok('commit');
    await lap.ok('sync');
    const wanted = filesOn(desk);
    shell(world, copy('saved', lap.folder));
    if (first !== null) await lap.run(first);
    await lap.ok('sync', '-m', 'restored');
    assert.deepEqual([filesOn(desk), filesOn(lap)], [wanted, wanted]);
  });
}

for (const [program, copy] of Object.entries(PROGRAMS))
  describe(`files that ${program} copies in`, () => {
    before(function () {
      needs(this, 'Linux');
      const missing = program.startsWith('rsync') && whyNo('rsync', '--version', 'rsync');
      if (missing) skip(this, missing);
    });

    for (const folder of ['', 'site/'])
      for (const age of ['old', 'new']) {
        const how = `${age} files, ${folder ? 'in a subfolder' : 'at the top'}`;
        const date = dateFiles(age);

        it(`are committed as they are if .wn is untouched: ${how}`, () =>
          inWorld(async (world) => {
            const [desk, lap] = await saveBeforeWork(world, folder);
            const before = filesOn(desk);
            shell(world, `${date}; ${copy(`saved/${folder}`, `${lap.folder}/${folder}`)}`);
            const onDisk = filesOn(lap);
            assert.equal(onDisk[`${folder}app.yaml`], 'app: 1\n');
            const { reverted = [] } = await lap.ok('sync', '-m', 'build');
            assert.deepEqual([filesOn(desk), filesOn(lap)], [onDisk, onDisk]);

            const all = [
              'app.yaml',
              'gone.yaml',
              ...(program.includes('delete') ? ['later.md'] : []),
            ];
            assert.deepEqual(
              reverted.map(({ path }: { path: string }) => path),
              age === 'old' && program !== 'cp -r' ? all.map((name) => folder + name) : [],
            );
            if (reverted.length === 0) return;
            assert.equal((await lap.ok('sync', '-m', 'again')).reverted, undefined);
            await lap.ok('undo', reverted[0].commit);
            assert.deepEqual(filesOn(lap), before);
          }));

        it(`undo nobody’s work if .wn comes with them: ${how}`, () =>
          assertRestoreUndoesNothing(folder, date, copy));
      }
  });

/** rsync skips a file with the same size and second, and people leave the index out of backups. */
describe('a restore that leaves some files of .wn as they are', () => {
  before(function () {
    needs(this, 'Linux');
    const missing = whyNo('rsync', '--version', 'rsync');
    if (missing) skip(this, missing);
  });

  for (const left of ['index.mdb arrivals', '*.seg index-writes'])
    for (const first of [null, 'status', 'push', 'reindex'])
      it(`undoes nobody’s work: without ${left}, and ${first ?? 'sync'} first`, () => {
        const excluded = left.replaceAll(/\S+/g, "--exclude '$&'");
        const copy = (from, to) => `rsync -a --checksum ${excluded} ${from}/ ${to}`;
        return assertRestoreUndoesNothing('site/', dateFiles('old'), copy, first);
      });
});

describe('a build that replaces most files', () => {
  it('is held back by a sync without --allow-mass-change', () =>
    inWorld(async (world) => {
      const [desk, lap] = [world.machine('desk'), world.machine('lap')];
      for (let page = 0; page < 12; page++) desk.write(`pages/${page}.html`, `Page ${page}\n`);
      await shareFolder(world, 'folder', [lap]);
      lap.remove('pages');
      assert.equal((await lap.run('sync', '-m', 'build')).failure?.code, 'mass_change');
      assert.ok(desk.has('pages/0.html'));
      await lap.ok('sync', '-m', 'build', '--allow-mass-change');
      assert.deepEqual(filesOn(desk), {});
    }));
});
