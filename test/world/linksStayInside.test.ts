/** No link that `wn` writes under default settings leads outside, also not by way of other links. */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join, posix, sep } from 'node:path';
import { decodeCheckedJson, encodeCheckedJson } from '../../src/core/encoding/checkedJson.js';
import { Seeded } from '../sim/random.js';
import { needs } from '../support/needs.js';
import { rounds, SEED } from '../support/seed.js';
import { inWorld, loadWorld } from './load.js';
import type { SimMachine, SimWorld } from './world.js';

const FOLDERS = ['', 'a', 'a/b', 'a/b/c', 'd', 'd/e'];

/** Ann commits any link. The server has the default settings, and publishes. */
async function startSite(world: SimWorld) {
  const [ann, web] = [world.machine('ann'), world.machine('web')];
  const [ticket, live] = [join(world.root, 'ticket'), join(world.root, 'live')];
  for (const folder of FOLDERS) ann.write(posix.join(folder, 'page'), `in ${folder}\n`);
  fs.writeFileSync(join(world.root, 'page'), 'not of the workspace\n');
  await ann.ok('init', '--no-recovery-key');
  await ann.ok('config', 'links.outside', 'keep');
  await ann.ok('commit', '-m', 'pages');
  await ann.ok('invite', '--act', 'write,strong,execute', '--via', ann.folder, '--out', ticket);
  await web.ok('join', ticket, '.', '--config', `publish.link=${live}`);
  return { ann, web, live };
}

function link(machine: SimMachine, path: string, target: string): void {
  fs.symlinkSync(target, join(machine.folder, path));
}

/** Doesn't follow links. */
function pathsOfKind(root: string, kind: 'isSymbolicLink' | 'isDirectory', top = ''): string[] {
  return fs.readdirSync(join(root, top), { withFileTypes: true }).flatMap((entry) => {
    const path = posix.join(top, entry.name);
    if (path === '.wn') return [];
    const below = entry.isDirectory() ? pathsOfKind(root, kind, path) : [];
    return entry[kind]() ? [path, ...below] : below;
  });
}

/** Where the system resolves the links of a folder. Leaves out loops and links to nothing. */
function resolveLinks(folder: string): { inside: string[]; outside: string[] } {
  const root = fs.realpathSync.native(folder);
  const found = { inside: [], outside: [] };
  for (const path of pathsOfKind(root, 'isSymbolicLink')) {
    if (!fs.existsSync(join(root, path))) continue;
    const isInside = (fs.realpathSync.native(join(root, path)) + sep).startsWith(root + sep);
    found[isInside ? 'inside' : 'outside'].push(path);
  }
  return found;
}

/** Each step of a target exists, so that few links lead to nothing. */
function addRandomLinks(random: Seeded, machine: SimMachine, prefix: string): void {
  for (let count = 0; count < 30; count++) {
    const folder = random.pick(['', ...pathsOfKind(machine.folder, 'isDirectory')]);
    const parts: string[] = [];
    for (let steps = random.int(1, 5); steps > 0; steps--) {
      const at = [machine.folder, folder, ...parts].join('/');
      if (!fs.statSync(at, { throwIfNoEntry: false })?.isDirectory()) break;
      const isInside = `${fs.realpathSync.native(at)}/`.startsWith(`${machine.folder}/`);
      const names = isInside ? fs.readdirSync(at).filter((name) => name !== '.wn') : [];
      const existing = names.filter((name) => fs.existsSync(`${at}/${name}`)).sort();
      parts.push(random.chance(0.4) ? '..' : random.pick(['.', ...existing]));
    }
    link(machine, posix.join(folder, `${prefix}${count}`), parts.join(random.pick(['/', '//'])));
  }
}

/** Gives some links and a folder another depth. */
function moveRandomly(random: Seeded, machine: SimMachine, prefix: string): void {
  const folders = () => pathsOfKind(machine.folder, 'isDirectory');
  const links = random.shuffle(pathsOfKind(machine.folder, 'isSymbolicLink')).slice(0, 6);
  for (const [count, from] of [...links, random.pick(folders())].entries()) {
    const places = folders().filter((path) => !`${path}/`.startsWith(`${from}/`));
    machine.rename(from, posix.join(random.pick(['', '', ...places]), `${prefix}${count}`));
  }
}

/** Runs `look` while a job of this machine's worker is running. */
async function inJobFolder(machine: SimMachine, look: (folder: string) => void): Promise<void> {
  await machine.ok('job', 'submit', '--at', '@', '--', 'sleep', '60');
  const worker = machine.start('worker', '--once');
  await machine.world.advance(20_000);
  const jobs = fs.readdirSync(tmpdir()).filter((name) => name.startsWith('wn-runner-'));
  const folders = jobs.map((name) => join(tmpdir(), name, 'files'));
  look(
    folders.find((folder) => fs.existsSync(join(folder, machine.read('mark')))) ?? assert.fail(),
  );
  await worker.wait();
}

describe('links that wn writes', function () {
  before(function () {
    needs(this, 'symlinks');
  });

  for (let seed = SEED; seed < SEED + rounds(12); seed++) {
    it(`resolve inside, in random trees: seed ${seed}`, () =>
      inWorld(async (world) => {
        const random = new Seeded(seed);
        const { ann, web, live } = await startSite(world);
        const check = (folder: string): void => {
          const { inside, outside } = resolveLinks(folder);
          assert.deepEqual(outside, [], folder);
          assert.ok(inside.length > 0, `${folder} has no link`);
        };
        for (const round of [1, 2, 3]) {
          addRandomLinks(random, ann, `link${round}-`);
          for (const step of ['links', 'moves']) {
            if (step === 'moves') moveRandomly(random, ann, `moved${round}-`);
            await ann.ok('commit', '--force', '-m', step);
            await web.ok('pull');
            const restored = join(world.root, `restored-${round}-${step}`);
            await web.run('restore', '.', '--at', '@', '--to', restored);
            for (const folder of [web.folder, live, restored]) check(folder);
          }
        }
        await web.run('restore', '.', '--at', '@~3');
        check(web.folder);
        assert.ok(resolveLinks(ann.folder).outside.length > 0, 'no link was a danger');
        await ann.ok('config', 'links.outside', '--unset');
        // Other tests have job folders, too.
        const mark = posix.basename(world.root);
        for (const path of ['mark', mark]) ann.write(path, mark);
        await ann.ok('commit', 'mark', mark, '-m', 'mark');
        await inJobFolder(ann, check);
      }));
  }

  it('may go up and then through links, but a commit leaves out one that goes up after a name', () =>
    inWorld(async (world) => {
      const { web } = await startSite(world);
      link(web, 'a/b/top', './.././..');
      link(web, 'd/good', '../a/b/top/page');
      link(web, 'bad', 'a/b/top/../page');
      const { refused } = await web.partly('commit', '-m', 'links');
      assert.deepEqual(
        refused.map(({ path }) => path),
        ['bad'],
      );
      assert.match(refused[0].why, /\.\. after a name/);
      for (const command of ['status', 'commit', 'doctor']) {
        const { text } = await web.run(command);
        assert.match(text, /make the link again with each \.\. at the start/, command);
        assert.doesNotMatch(text, /links\.outside/, command);
      }
    }));

  it('lack an ignore file that leads outside, for which no setting is the repair', () =>
    inWorld(async (world) => {
      const { ann, web } = await startSite(world);
      link(ann, 'd/.wnignore', '../../page');
      await ann.ok('commit', '-m', 'link');
      const { notices, text } = await web.run('sync');
      assert.match(notices + text, /an ignore file must not be a link .* lacks d\/\.wnignore/);
      assert.doesNotMatch(notices + text, /links\.outside/);
    }));

  it('are the only ones in the folder that hooks.check sees', () =>
    inWorld(async (world) => {
      const { ann, web } = await startSite(world);
      link(ann, 'bad', 'a/../page');
      await ann.ok('commit', '-m', 'link');
      const { commit } = await ann.ok('rm', 'bad', 'd/page');
      await web.ok('pull');
      await web.ok('config', 'publish.link', '--unset');
      await web.ok('config', 'hooks.check', 'test ! -e bad');
      await web.ok('undo', commit);
      assert.deepEqual([web.has('d/page'), web.has('bad')], [true, false]);
    }));

  it('are removed after an upgrade from 0.9, except for those that this device has made', async () => {
    // While the flag is set, a copy writes all links, and leaves no note of a check.
    const pattern = /if \((?=linkStaysInWorkspace\(path, target\)\)|note\.number)/g;
    const replacement = 'if (globalThis.isBeforeUpgrade || ';
    const fault = { file: 'tree/write/unwrittenLinks.ts', pattern, replacement };
    const world = (await loadWorld(fault))();
    try {
      globalThis.isBeforeUpgrade = true;
      const { ann, web, live } = await startSite(world);
      link(ann, 'a/b/top', '../..');
      link(ann, 'bad', 'a/b/top/..');
      await ann.ok('commit', '-m', 'links');
      await ann.ok('config', 'links.outside', '--unset');
      await web.ok('sync');
      const file = join(web.folder, '.wn/published.json');
      const record = decodeCheckedJson(fs.readFileSync(file));
      fs.writeFileSync(file, encodeCheckedJson({ ...record, hasCheckedLinks: undefined }));
      for (const folder of [web.folder, live])
        assert.deepEqual(resolveLinks(folder).outside, ['bad']);

      globalThis.isBeforeUpgrade = false;
      const { notices, text } = await web.run('sync');
      assert.match(notices + text, /may lead out .* so it lacks bad.*make the link again/);
      for (const folder of [web.folder, live])
        assert.deepEqual(resolveLinks(folder), { inside: ['a/b/top'], outside: [] });
      await web.ok('sync', '-m', 'no delete');
      await ann.ok('commit', '-m', 'nothing');
      assert.equal(fs.readlinkSync(join(ann.folder, 'bad')), 'a/b/top/..');
    } finally {
      delete globalThis.isBeforeUpgrade;
      await world.dispose();
    }
  });
});
