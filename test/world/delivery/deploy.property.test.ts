/**
 * Stops `wn deploy` at each of its steps, with a rival job and faulty servers. The judge reads the
 * servers' files and the tags' files, never a job's result.
 */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { join } from 'node:path';
import { Seeded } from '../../sim/random.js';
import { rounds, SEED } from '../../support/seed.js';
import { filesOn } from '../folders/devices.js';
import { inWorld } from '../load.js';
import type { SimCommand, SimMachine, SimWorld } from '../world.js';
import { startSite } from './site.js';

const TAGS = ['canary', 'live'];
const SERVERS = { web0: 'canary', web1: 'live', web2: 'live' };
const WAIT_MS = 6_000;
/** What a job has printed last when it is stopped. A failing test leads to the last two. */
const STEPS = [
  '',
  'committed',
  'moved canary to',
  'canary: 1 of',
  'canary: the test',
  'moved live to',
  'live: 2 of',
  'live: the test',
  'moved canary back',
  'out of site',
];
const FAULTS = ['none', 'failing', 'silent', 'slow'] as const;

/** `docs` is a file in one build, and a folder in the next. */
const filesOfBuild = (build: number): Record<string, string> => ({
  [build % 2 === 0 ? 'docs' : 'docs/index.html']: 'Docs.\n',
  [`js/${build}.js`]: `run(${build});\n`,
  'index.html': `${build}\n`,
  'vendor/dist/lib.js': 'lib();\n',
});

function filesBelow(folder: string): Record<string, string> {
  const paths = fs.readdirSync(folder, { recursive: true, encoding: 'utf8' });
  const files = paths.filter((path) => fs.statSync(join(folder, path)).isFile());
  const read = (path: string) => [
    path.replaceAll('\\', '/'),
    fs.readFileSync(join(folder, path), 'utf8'),
  ];
  return Object.fromEntries(files.map(read));
}

class Pipeline {
  readonly exits = new Set<number>();
  readonly jobs: SimCommand[] = [];
  readonly #servers = new Map<SimMachine, SimCommand>();
  /** The builds whose jobs have ended with 0, or were killed after their last test. */
  readonly #passed = new Set<number>();
  readonly #unjudged = new Map<SimCommand, number | null>();
  #site!: Awaited<ReturnType<typeof startSite>>;
  #builds = 0;
  /** The highest build whose job has ended with 0. No round undoes such a build. */
  #newestKept = 0;

  constructor(
    private readonly world: SimWorld,
    private readonly random: Seeded,
  ) {}

  async setUp(): Promise<void> {
    this.#site = await startSite(this.world, 1);
    await this.#site.desk.ok('tag', 'canary');
    for (const [name, tag] of Object.entries(SERVERS)) {
      const web = await this.#site.addServer(name, { settings: [`receive.tag=${tag}`] });
      this.#servers.set(web, web.start('sync', '--follow'));
    }
    this.release();
    await this.until(() => this.#unjudged.size === 0);
  }

  release(test = 'sleep 1'): SimCommand {
    const build = ++this.#builds;
    const runner = this.world.machine(`runner${this.jobs.length}`);
    for (const [path, text] of Object.entries(filesOfBuild(build)))
      runner.write(`dist/${path}`, text);
    return this.#start(build, 'dist', '--to', 'site', '--build', `${build}`, '--test', test);
  }

  #start(build: number | null, ...words: string[]): SimCommand {
    const runner = this.world.machine(`runner${this.jobs.length}`);
    const flags = [...TAGS.flatMap((tag) => ['--tag', tag]), '--wait', `${WAIT_MS}ms`];
    const job = runner.start('deploy', ...words, ...flags, '--ticket', this.#site.ticket);
    this.jobs.push(job);
    this.#unjudged.set(job, build);
    return job;
  }

  /** Lets time pass, and judges each job at the moment of its end. */
  until(done: () => boolean): Promise<void> {
    return this.world.until(() => {
      for (const [job, build] of this.#unjudged) if (!job.isRunning) this.#judge(job, build);
      return done();
    });
  }

  #judge(job: SimCommand, build: number | null): void {
    this.#unjudged.delete(job);
    const { exit = null, result } = job.answer ?? {};
    if (exit !== null) this.exits.add(exit);
    if (build !== null && (exit === null ? job.output.includes('live: the test') : exit === 0))
      this.#passed.add(build);
    if (exit !== 0) return;
    this.#newestKept = Math.max(this.#newestKept, build ?? 0);
    const listed = result.tags.flatMap(({ servers }) =>
      servers.map(({ deviceName }) => deviceName),
    );
    assert.deepEqual(listed.sort(), Object.keys(SERVERS));
    const shipped = build ?? Number(result.tags.at(-1).build);
    for (const web of this.#servers.keys())
      assert.deepEqual(filesBelow(join(web.folder, 'site')), filesOfBuild(shipped), web.name);
  }

  /** A silent server sleeps through the round, and a slow one for about as long as a job waits. */
  #beginFault(fault: Fault): () => void {
    const [web, { process }] = this.random.pick([...this.#servers]);
    if (fault === 'failing') this.#site.setBroken(web);
    if (fault === 'silent' || fault === 'slow') process.suspend();
    if (fault === 'slow')
      this.world.clock.after(this.random.int(WAIT_MS / 4, 2 * WAIT_MS), () => process.resume());
    return () => (this.#site.setBroken(web, false), process.resume());
  }

  async play(step: string, ending: 'kill' | 'interrupt', fault: Fault): Promise<void> {
    const { random } = this;
    const endFault = this.#beginFault(fault);
    const victim = this.release(fault === 'none' && /back|out of/.test(step) ? 'false' : 'sleep 1');
    const victimBuild = this.#builds;
    await this.world.advance(random.int(0, 300));
    if (fault !== 'none') this.release();
    else if (random.int(0, 2) === 0) this.release(random.pick(['sleep 1', 'false']));
    await this.until(() => !victim.isRunning || victim.output.includes(step));
    const events = victim.process.events + random.pick([0, random.int(1, 12), random.int(12, 80)]);
    await this.until(() => !victim.isRunning || victim.process.events >= events);
    if (victim.isRunning) await victim[ending]();
    await this.until(() => this.#unjudged.size === 0);
    endFault();
    if (victim.answer === null) {
      const isUndone = victim.output.includes('moved canary to') && random.bool();
      if (isUndone) this.#start(null, '--undo', `${victimBuild}`);
      else this.release(random.pick(['sleep 1', 'false']));
      await this.until(() => this.#unjudged.size === 0);
    }
    await this.#assertOnlyPassedBuilds();
  }

  async #assertOnlyPassedBuilds(): Promise<void> {
    const { desk } = this.#site;
    await desk.ok('sync');
    for (const tag of [...TAGS, 'deployed/live']) {
      const build = Number(await desk.text('show', `${tag}:site/index.html`, '--raw'));
      assert.ok(this.#passed.has(build), `${tag} names build ${build}`);
      assert.ok(build >= this.#newestKept, `${tag} has gone back to build ${build}`);
    }
  }

  /** Once the servers are well, nothing that a stopped job has left may be in the way. */
  async assertReleasable(): Promise<void> {
    const job = this.release();
    await this.until(() => !job.isRunning);
    assert.equal(job.answer?.exit, 0);
  }
}

type Fault = (typeof FAULTS)[number];

/** A faulty server can keep a job from its step, so each step also has a round without one. */
function roundsOfSeed(random: Seeded): Record<string, readonly (readonly [string, Fault])[]> {
  const healthy = STEPS.map((step) => [step, 'none'] as const);
  return {
    'at each early step': healthy.slice(0, 5),
    'at each late step': healthy.slice(5),
    'with faulty servers': FAULTS.slice(1).map((fault) => [random.pick(STEPS), fault]),
  };
}

/** Jobs release to one tag each or to both, while people change files on the servers. */
async function releaseToChangedServers(world: SimWorld, random: Seeded, seen: Set<string>) {
  const site = await startSite(world, 1);
  await site.desk.ok('tag', 'canary');
  const servers = [];
  for (const [name, tag] of Object.entries(SERVERS)) {
    const keeps = name === 'web1';
    const settings = [`receive.tag=${tag}`, `receive.localEdits=${keeps ? 'keep' : 'aside'}`];
    const machine = await site.addServer(name, { settings });
    machine.start('sync', '--follow');
    servers.push({ machine, tag, keeps, folder: join(machine.folder, 'site') });
  }
  const web1 = servers[1];
  const LIB = 'site/vendor/dist/lib.js';
  const builtFiles = ({ folder }) => {
    const { 'upload.png': _upload, ...built } = filesBelow(folder);
    return built;
  };
  let jobs = 0;
  const deploy = (tags: string[], build: number, ...words: string[]) => {
    const runner = world.machine(`runner${jobs++}`);
    for (const [path, text] of Object.entries(filesOfBuild(build)))
      runner.write(`dist/${path}`, text);
    const flags = tags.flatMap((tag) => ['--tag', tag]);
    return runner.run('deploy', ...words, ...flags, '--wait', '20s', '--ticket', site.ticket);
  };
  const release = async (tags: string[], build: number): Promise<boolean> => {
    const edit =
      tags.includes('live') && web1.machine.has(LIB) ? web1.machine.read(LIB) : 'lib();\n';
    const { exit } = await deploy(tags, build, 'dist', '--to', 'site', '--build', `${build}`);
    assert.equal(exit, edit === 'lib();\n' ? 0 : 3, `build ${build} to ${tags.join()}`);
    seen.add(`exit ${exit}`);
    if (exit !== 0) assert.equal(web1.machine.read(LIB), edit);
    for (const server of servers.filter(({ tag }) => exit === 0 && tags.includes(tag)))
      assert.deepEqual(builtFiles(server), filesOfBuild(build), server.machine.name);
    return exit === 0;
  };
  await release(TAGS, 1);
  for (let build = 2; build <= 9; build++) {
    for (const { machine, keeps } of servers) {
      const change = random.pick(['edit', 'delete', 'delete folder', 'upload', 'none']);
      seen.add(`${change} with ${keeps ? 'keep' : 'aside'}`);
      if (change === 'edit') machine.write(LIB, `hotfix(${build});\n`);
      if (change === 'upload') machine.write('site/upload.png', 'Photo.\n');
      const gone = { delete: LIB, 'delete folder': 'site/vendor' }[change];
      if (gone) fs.rmSync(join(machine.folder, gone), { recursive: true, force: true });
    }
    let hasPassed = true;
    const stages = random.pick([[TAGS], [['canary'], ['live']], [['canary']]]);
    for (const tags of stages) hasPassed &&= await release(tags, build);
    if (!hasPassed || random.bool()) continue;
    assert.equal((await deploy(TAGS, build, '--undo', `${build}`)).exit, 0);
    seen.add(`undo after ${stages.length} jobs`);
    for (const { machine } of servers)
      assert.notEqual(machine.read('site/index.html'), `${build}\n`, machine.name);
  }
}

describe('wn deploy exits with 0 only if the servers have the build’s files', () => {
  const seen = new Set<string>();

  for (let seed = SEED; seed < SEED + rounds(24, 2); seed++) {
    it(`with seed ${seed}`, () =>
      inWorld((world) => releaseToChangedServers(world, new Seeded(seed), seen), { seed }));
  }

  it('and meets each kind of change and job', () => {
    const wanted = ['exit 0', 'exit 3', 'edit with aside', 'delete with keep', 'undo after 2 jobs'];
    assert.deepEqual(
      wanted.filter((each) => !seen.has(each)),
      [],
    );
  });
});

type Files = Record<string, string>;

const isIn = (path: string, tops: string[]): boolean =>
  tops.some((top) => path === top || path.startsWith(`${top}/`));

/** `base`, with the files at `tops` from `source`. */
function withPaths(base: Files, source: Files, tops: string[]): Files {
  return Object.fromEntries([
    ...Object.entries(base).filter(([path]) => !isIn(path, tops)),
    ...Object.entries(source).filter(([path]) => isIn(path, tops)),
  ]);
}

/** Colleagues commit trials and conflicts, while jobs release two folders, promote, fix and undo. */
async function releaseBesideColleagues(world: SimWorld, random: Seeded, seen: Set<string>) {
  const site = await startSite(world, 1);
  const [{ desk }, ben] = [site, world.machine('ben')];
  const SETTINGS = ['conf/a.conf', 'conf/b.conf', 'conf/deep/c.conf'];
  for (const path of [...SETTINGS, 'notes/plan.md']) desk.write(path, 'start\n');
  await desk.ok('commit');
  for (const tag of TAGS) await desk.ok('tag', '--force', tag);
  await desk.ok('invite', '--act', 'write', '--out', join(world.root, 'ben.ticket'));
  await desk.ok('sync');
  await ben.ok('join', join(world.root, 'ben.ticket'), '.');
  const link = join(world.root, 'published');
  const servers = {
    canary: await site.addServer('web0', { settings: ['receive.tag=canary'] }),
    live: await site.addServer('web1', { settings: [`publish.link=${link}`] }),
  };
  for (const web of Object.values(servers)) web.start('sync', '--follow');
  const filesIn = (folder: string): Files => {
    const { 'deploy.md': _lock, ...files } = filesOn({ folder });
    return files;
  };
  const wanted = { canary: filesIn(desk.folder), live: filesIn(desk.folder) };
  /** What each release has given to live, and has replaced there. */
  const history: { name: string; tops: string[]; before: Files; after: Files }[] = [];
  const toLive = (name: string, source: Files, tops: string[]): void => {
    const before = wanted.live;
    wanted.live = withPaths(before, source, tops);
    history.push({ name, tops, before, after: wanted.live });
  };
  let jobs = 0;
  const deploy = async (tags: string[], files: Files, ...words: string[]) => {
    const runner = world.machine(`runner${jobs++}`);
    for (const [path, text] of Object.entries(files)) runner.write(`dist/${path}`, text);
    const flags = [...tags.flatMap((tag) => ['--tag', tag]), '--ticket', site.ticket];
    const { exit, failure } = await runner.run('deploy', ...words, ...flags, '--wait', '20s');
    return { exit, about: `wn deploy ${words.join(' ')} to ${tags.join()}: ${failure?.message}` };
  };
  for (let step = 1; step <= 12; step++) {
    await desk.run('sync');
    await ben.run('sync');
    const [setting, name] = [random.pick(SETTINGS), `${step}`];
    if (desk.has(setting) && random.int(0, 3) === 0) desk.remove(setting);
    else desk.write(setting, `trial ${step}\n`);
    for (const each of [desk, ben]) each.write('notes/plan.md', `${each.name} ${step}\n`);
    for (const each of [desk, ben, desk]) await each.run('sync', '-m', `step ${step}`);
    if ((await desk.ok('conflicts')).total > 0) seen.add('conflict');
    const kind = random.pick(['build', 'build', 'promotion', 'hot fix', 'failure', 'undo']);
    const folder = random.pick(['site', 'docs']);
    const files = filesOfBuild(step);
    const built = Object.entries(files).map(([path, text]) => [`${folder}/${path}`, text]);
    const source = withPaths(filesIn(desk.folder), Object.fromEntries(built), [folder]);
    const others = random.pick([[], [setting]]);
    const words = [
      'dist',
      '--to',
      folder,
      '--build',
      name,
      ...others.flatMap((each) => ['--with', each]),
    ];
    const tops = [folder, ...others];
    let ending = { exit: 0, about: '' };
    let exit = 0;
    if (kind === 'build') {
      ending = await deploy(TAGS, files, ...words);
      toLive(name, source, tops);
      wanted.canary = wanted.live;
    } else if (kind === 'hot fix') {
      ending = await deploy(TAGS, {}, '--with', setting, '--build', name);
      toLive(name, source, [setting]);
      wanted.canary = wanted.live;
    } else if (kind === 'promotion') {
      assert.equal((await deploy(['canary'], files, ...words)).exit, 0);
      wanted.canary = withPaths(wanted.canary, source, tops);
      desk.write(setting, `after ${step}\n`);
      await desk.run('sync', '-m', 'after the canary');
      ending = await deploy(['live'], {}, '--build', name);
      toLive(name, source, tops);
    } else if (kind === 'failure') {
      [ending, exit] = [await deploy(TAGS, files, ...words, '--test', 'false'), 3];
    } else if (history.length > 0) {
      const at = random.int(Math.max(0, history.length - 3), history.length - 1);
      const undone = history[at]!;
      const isReplaced = history
        .slice(at + 1)
        .some((later) => later.tops.some((top) => isIn(top, undone.tops)));
      ending = await deploy(TAGS, {}, '--undo', undone.name);
      if (isReplaced) exit = 14;
      else {
        seen.add(at === history.length - 1 ? 'undo' : 'undo of an earlier build');
        history.splice(at, 1);
        for (const tag of TAGS) wanted[tag] = withPaths(wanted[tag], undone.before, undone.tops);
      }
    }
    seen.add(kind === 'undo' ? `undo with ${exit}` : kind);
    assert.equal(ending.exit, exit, ending.about);
    assert.deepEqual(filesIn(servers.canary.folder), wanted.canary, ending.about);
    for (const shown of [servers.live.folder, fs.realpathSync(link)])
      assert.deepEqual(filesIn(shown), wanted.live, ending.about);
  }
}

describe('each server has, for each path, what the last good release of that path gave it,', () => {
  const seen = new Set<string>();

  for (let seed = SEED; seed < SEED + rounds(24, 3); seed++) {
    it(`with seed ${seed}`, () =>
      inWorld((world) => releaseBesideColleagues(world, new Seeded(seed), seen), { seed }));
  }

  it('and meets each kind of release', () => {
    const wanted = [
      'conflict',
      'build',
      'promotion',
      'hot fix',
      'failure',
      'undo of an earlier build',
    ];
    assert.deepEqual(
      wanted.filter((each) => !seen.has(each)),
      [],
    );
  });
});

describe('wn deploy leaves only passed builds', function () {
  // After each kill, the world simulates the two minutes of the dead job's claim.
  this.timeout(600_000);
  const exits = new Set<number>();

  for (let seed = SEED; seed < SEED + rounds(24, 2); seed++) {
    const ending = seed % 2 === 0 ? 'kill' : 'interrupt';
    for (const [when, plays] of Object.entries(roundsOfSeed(new Seeded(seed)))) {
      it(`after ${ending === 'kill' ? 'a kill' : 'a signal'} ${when}, with seed ${seed}`, () =>
        inWorld(
          async (world) => {
            const pipeline = new Pipeline(world, new Seeded(seed));
            try {
              await pipeline.setUp();
              for (const [step, fault] of plays) await pipeline.play(step, ending, fault);
              await pipeline.assertReleasable();
            } catch (error) {
              const trace = pipeline.jobs
                .slice(-4)
                .map(
                  ({ argv, output, answer }) =>
                    `$ wn ${argv.join(' ')}\n${output}[${answer?.exit ?? 'killed'}]`,
                );
              throw new Error(`${String(error)}\n${trace.join('\n')}`, { cause: error });
            }
            for (const exit of pipeline.exits) exits.add(exit);
          },
          { seed },
        ));
    }
  }

  it('and meets a success, a failure, a time-out and a cancelled job', () => {
    assert.ok(
      [0, 3, 4, 130].every((exit) => exits.has(exit)),
      [...exits].join(),
    );
  });
});
