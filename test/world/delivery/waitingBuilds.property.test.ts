/** Releases of nested folders, beside builds that wait on the canary. The judge reads the servers' files. */
import assert from 'node:assert/strict';
import { Seeded } from '../../sim/random.js';
import { rounds, SEED } from '../../support/seed.js';
import { filesOn } from '../folders/devices.js';
import { inWorld } from '../load.js';
import type { SimWorld } from '../world.js';
import { startSite } from './site.js';

const TAGS = ['canary', 'live'];
type Files = Record<string, string>;

const FOLDERS = ['site', 'site/blog', 'docs'];
const folderOf = (path: string): string =>
  FOLDERS.findLast((top) => path.startsWith(`${top}/`)) ?? '';

/** Builds of nested folders wait on the canary, while people fix their pages. Each file names its build. */
async function releaseBesideWaitingBuilds(world: SimWorld, random: Seeded, seen: Set<string>) {
  const site = await startSite(world, 1);
  const { desk } = site;
  await desk.ok('tag', 'canary');
  const servers = {
    canary: await site.addServer('web0', { settings: ['receive.tag=canary'] }),
    live: await site.addServer('web1'),
  };
  for (const web of Object.values(servers)) web.start('sync', '--follow');
  const filesIn = (tag: string, folder: string): Files =>
    Object.fromEntries(
      Object.entries(filesOn(servers[tag])).filter(([path]) => folderOf(path) === folder),
    );
  const filesOf = (folder: string, build: number, title = 'Title'): Files => ({
    [`${folder}/index.html`]: `${title}\n\nText.\n\nbuild ${build}\n`,
    [`${folder}/js/${build}.js`]: `build ${build}\n`,
  });
  /** For each folder: the build of each tag, and the title that its source and live's page have. */
  const model = Object.fromEntries(FOLDERS.map((folder) => [folder, { title: 'Title' }]));
  let jobs = 0;
  const deploy = async (tags: string[], files: Files, ...words: string[]) => {
    const runner = world.machine(`runner${jobs++}`);
    for (const [path, text] of Object.entries(files)) runner.write(`dist/${path}`, text);
    const flags = [...tags.flatMap((tag) => ['--tag', tag]), '--ticket', site.ticket];
    const { exit, failure } = await runner.run('deploy', ...words, ...flags, '--wait', '20s');
    return { exit, about: `wn deploy ${words.join(' ')} to ${tags.join()}: ${failure?.message}` };
  };
  const KINDS = ['both', 'canary', 'canary', 'promotion', 'hot fix', 'hot fix', 'failure'];
  for (let step = 1; step <= 15; step++) {
    const folder = FOLDERS[step - 1] ?? random.pick(FOLDERS);
    const own = model[folder];
    let kind = step <= FOLDERS.length ? 'both' : random.pick(KINDS);
    const waits = own.canary !== own.live;
    if (kind === 'promotion' && !waits) kind = 'canary';
    const before = Object.fromEntries(
      TAGS.map((tag) => [tag, Object.fromEntries(FOLDERS.map((top) => [top, filesIn(tag, top)]))]),
    );
    const built = Object.entries(filesOf(folder, step, own.title));
    const files = Object.fromEntries(
      built.map(([at, text]) => [at.slice(folder.length + 1), text]),
    );
    const words = ['dist', '--to', folder, '--build', `${step}`];
    let [ending, exit] = [{ exit: 0, about: '' }, 0];
    if (kind === 'hot fix') {
      await desk.ok('sync');
      const page = `${folder}/index.html`;
      desk.write(page, desk.read(page).replace(/.*/, (own.title = `Fix ${step}`)));
      await desk.ok('sync', '-m', 'fix');
      const path = random.pick([page, folder]);
      ending = await deploy(
        random.pick([TAGS, ['live']]),
        {},
        '--with',
        path,
        '--build',
        `f${step}`,
      );
      own.isOvertaken = waits;
    } else if (kind === 'promotion') {
      ending = await deploy(['live'], {}, '--to', folder, '--build', `${own.canary}`);
      if (own.isOvertaken) exit = 14;
      else own.live = own.canary;
    } else if (kind === 'failure') {
      [ending, exit] = [await deploy(TAGS, files, ...words, '--test', 'false'), 3];
    } else {
      ending = await deploy(kind === 'both' ? TAGS : ['canary'], files, ...words);
      Object.assign(own, { canary: step, isOvertaken: false }, kind === 'both' && { live: step });
    }
    seen.add(waits ? `${kind} of a waiting folder` : kind);
    assert.equal(ending.exit, exit, ending.about);
    for (const [top, { canary, live, title }] of Object.entries(model)) {
      if (live === undefined) continue;
      const about = `${top} after ${ending.about}`;
      assert.deepEqual(filesIn('live', top), filesOf(top, live, title), about);
      const shown = filesIn('canary', top);
      assert.deepEqual(
        shown,
        filesOf(top, canary, shown[`${top}/index.html`]?.split('\n')[0]),
        about,
      );
      const isReplaced = top === folder && kind === 'canary';
      if (exit !== 0 || (canary !== live && !isReplaced))
        assert.deepEqual(shown, before.canary[top], about);
      if (top !== folder && canary !== live) seen.add(`${kind} beside a waiting folder`);
    }
  }
}

describe('no tag gets a file of a build that wasn’t released to it, or loses another,', () => {
  const seen = new Set<string>();

  for (let seed = SEED; seed < SEED + rounds(24, 3); seed++) {
    it(`with seed ${seed}`, () =>
      inWorld((world) => releaseBesideWaitingBuilds(world, new Seeded(seed), seen), { seed }));
  }

  it('and meets each kind of release beside a waiting build', () => {
    const wanted = [
      ...['hot fix', 'promotion'].map((kind) => `${kind} of a waiting folder`),
      ...['both', 'hot fix', 'failure'].map((kind) => `${kind} beside a waiting folder`),
    ];
    assert.deepEqual(
      wanted.filter((each) => !seen.has(each)),
      [],
    );
  });
});
