/**
 * Warm commands on small trees that count as large, with a real disk and real notifications. Each
 * answer is compared with that of a cold command.
 */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { KeptScans, RECHECK_DELAY_MS, type MonitorWorld } from '../../src/app/warm/keptScans.js';
import { closeRepositorySession } from '../../src/app/workspace/context.js';
import { openCurrentRepository, type Repository } from '../../src/app/workspace/repository.js';
import { tryOr } from '../../src/core/errors.js';
import { SYSTEM } from '../../src/node/system/current.js';
import { watchFolders } from '../../src/node/workDir/folderWatch.js';
import { scan, type ScanResult } from '../../src/tree/scan/scan.js';
import type { Answer, Machine } from '../commands/machine.js';
import { workspaceOfOne } from '../commands/machine.js';
import { Seeded } from '../sim/random.js';
import { needs } from '../support/needs.js';
import { rounds, SEED } from '../support/seed.js';
import { skip } from '../support/skip.js';
import { copyFolder } from '../conform/tempdir.js';

const FILES = Object.fromEntries(
  ['a', 'a/in', 'a/in/deep', 'b', 'c'].flatMap((folder) =>
    [0, 1, 2, 3].map((at) => [`${folder}/f${at}.txt`, `file ${folder} ${at}\n`]),
  ),
);
/** Above this many files, a scan checks the packed entries in place. */
const MANY = Object.fromEntries(
  Array.from({ length: 60 }, (_, at) => [`many/f${at}.txt`, `one of many ${at}\n`]),
);
const DATABASE = Buffer.alloc(1_024, 0xff);

/** Longer than the time for which a stamp is too recent to be trusted. */
const letStampsAge = () => setTimeout(15);

class Warm {
  readonly scans: KeptScans;
  /** The paths that the last command has looked at or listed. */
  looked: string[] = [];
  /** Notifications of these paths get lost, as those of a write through `mmap` do. */
  readonly silent = new Set<string>();
  losesCookies = false;
  hasWatches = true;
  openWatches = 0;
  readonly timers = new Map<() => void, number>();

  constructor(
    readonly desk: Machine,
    largeEntries = 0,
  ) {
    const after = (delayMs: number, run: () => void) => {
      if (this.losesCookies && delayMs < RECHECK_DELAY_MS) setImmediate(run);
      else this.timers.set(run, delayMs);
      return () => void this.timers.delete(run);
    };
    const world: MonitorWorld = {
      clock: { wallMs: () => 0, monotonicMs: () => 0, after },
      watchFolders: (root, changed) => {
        const isLost = (path: string) =>
          root === desk.folder ? this.silent.has(path) : this.losesCookies;
        const watch = watchFolders(root, (path) => isLost(path) || changed(path));
        this.openWatches += 1;
        return {
          isWhole: this.hasWatches,
          follow: (folders) => watch.follow(folders),
          close: () => ((this.openWatches -= 1), watch.close()),
        };
      },
    };
    this.scans = new KeptScans(world, { root: desk.folder }, desk.home, largeEntries);
  }

  private open<T>(
    work: (repository: Repository, context: ReturnType<Machine['context']>) => Promise<T>,
  ): Promise<T> {
    return this.scans.during(async () => {
      const context = this.desk.context();
      const repository = await openCurrentRepository(context);
      this.scans.attach(repository);
      const { dir } = repository.own;
      const [stat, lookAhead] = [dir.stat.bind(dir), dir.lookAhead.bind(dir)];
      this.looked = [];
      dir.stat = (path) => (this.looked.push(path), stat(path));
      dir.lookAhead = (...all) => (this.looked.push('everything'), lookAhead(...all));
      return work(repository, context).finally(() => closeRepositorySession(context));
    });
  }

  run(...argv: string[]): Promise<Answer> {
    return this.open((_, context) => this.desk['answer'](argv, context));
  }

  treeState() {
    return this.open(({ own }) => own.treeState());
  }

  get scannedFully(): boolean {
    return this.looked.includes('everything');
  }

  async changes(...flags: string[]): Promise<string[]> {
    const { result } = await this.run('status', ...flags);
    return result.changes.map(({ path }: { path: string }) => path);
  }

  recheck(): void {
    assert.deepEqual([...this.timers.values()], [RECHECK_DELAY_MS]);
    for (const run of this.timers.keys()) if (this.timers.delete(run)) run();
  }

  /** Commits, and leaves a memory in which nothing is pending. */
  async settle(): Promise<void> {
    await this.run('commit', '-m', 'step', '--force');
    await letStampsAge();
    await this.run('commit', '-m', 'stamps');
    await this.run('status');
  }

  /** Compares all that a scan finds, also what `status` doesn't show. */
  async assertSameScan(when: string): Promise<void> {
    await this.open(async ({ own }) => {
      const [state, nowMs] = [await own.treeState(), Date.now()];
      const memory = await own.keeper!.recall(state.entries, false);
      const warm = comparable(scan(own.dir, state, { nowMs, memory }));
      assert.deepEqual(warm, comparable(scan(own.dir, state, { nowMs })), when);
    });
  }

  async assertSameStatus(when: string): Promise<void> {
    const { exit, result, text } = await this.run('status');
    const cold = await this.desk.run('status');
    assert.deepEqual([exit, result, text], [cold.exit, cold.result, cold.text], when);
    await this.assertSameScan(when);
  }
}

function comparable({ rules, ignored, listed, ...rest }: ScanResult) {
  const { texts, linked, unreadable, pastLimit } = rules;
  const byPath = new Map(listed.map((each) => [each.path, each]));
  return { ...rest, texts, linked, unreadable, pastLimit, ignored: ignored.toSorted(), byPath };
}

describe('the scans of a warm process', () => {
  const cleanUps: (() => void)[] = [];
  afterEach(() => {
    for (const cleanUp of cleanUps.splice(0).reverse()) cleanUp();
  });

  async function start(test: Mocha.Context, files = FILES, largeEntries = 0) {
    needs(test, 'Linux');
    const { desk, dispose } = await workspaceOfOne(files);
    cleanUps.push(dispose);
    if (!SYSTEM.files.reportsChanges(desk.folder)) skip(test, 'needs a disk with notifications');
    desk.env['HOME'] = desk.home;
    const warm = new Warm(desk, largeEntries);
    cleanUps.push(() => warm.scans.close());
    await warm.settle();
    const sh = (script: string) =>
      void execFileSync('sh', ['-ec', script], {
        cwd: desk.folder,
        env: { PATH: process.env['PATH'], HOME: desk.home },
        stdio: 'pipe',
      });
    return { desk, warm, sh };
  }

  it('looks only at what has changed, in status and commit', async function () {
    const rules = { 'c/.gitignore': '*.o\n', 'c/x.o': '', 'a/y.txt': 'y\n' };
    const { desk, warm } = await start(this, { ...FILES, ...MANY, ...rules });
    const elsewhere = () => warm.looked.filter((path) => /^(every|many|b|c|a\/(f|y))/.test(path));
    assert.deepEqual([await warm.changes(), elsewhere()], [[], []]);
    desk.write('a/in/f1.txt', 'edited\n');
    desk.replace('a/in/f2.txt', 'replaced\n');
    assert.deepEqual([await warm.changes(), elsewhere()], [['a/in/f1.txt', 'a/in/f2.txt'], []]);
    assert.equal((await warm.run('commit', '-m', 'two')).exit, 0);
    assert.deepEqual(elsewhere(), []);
    assert.equal((await desk.ok('status')).clean, true);
  });

  const CHANGES: Record<string, readonly string[]> = {
    files: [
      'echo x >>a/f0.txt',
      'touch -r a/f1.txt ../t; echo "FILE a 1" >a/f1.txt; touch -r ../t a/f1.txt',
      'echo new >b/.tmp; mv b/.tmp b/f0.txt',
      'rm c/f0.txt; echo n >c/new.txt; chmod +x c/f1.txt; chmod 600 c/f2.txt',
      'mv b/f1.txt b/f1.txt.part; ln -s f2.txt b/link; mkfifo b/pipe',
      'rm b/pipe; echo x >"b/$(printf \'caf\\351\')"',
      'echo x >b/other.txt',
      'rm b/caf*; echo x >top.txt',
    ],
    folders: [
      'cp -r b ../b; rm -r b; mv ../b b; echo y >>b/f1.txt',
      'echo z >>b/f2.txt',
      'mv a e; echo y >>e/in/f1.txt',
      'echo z >>e/in/deep/f1.txt; mkdir -p n/m; echo n >n/m/n.txt',
      'echo z >>n/m/n.txt; chmod 700 c',
      'mkdir e/in/.git; rm e/in/deep/f0.txt',
      'rmdir e/in/.git',
      'rm -r e/in; echo file >e/in',
      'cp -a . ../copy; mv "$PWD" ../old; mv ../copy ../desk',
      'echo y >>c/f3.txt',
    ],
    'ignore rules': [
      'echo "*.o" >.gitignore; echo o >a/in/x.o; echo l >a/in/deep/x.log',
      'echo "*.o" >a/.gitignore; echo "*.tmp" >.gitignore; echo t >b/x.tmp',
      'echo "# none" >a/.gitignore',
      'echo "f1.txt" >c/.wnignore; echo y >>c/f1.txt',
      'echo "*.p" >../rules; ln -s ../../rules b/.gitignore; echo p >b/x.p',
      'echo "*.q" >../rules',
      'mkdir -p .git/info; echo "ref: refs/heads/main" >.git/HEAD; echo "*.e" >.git/info/exclude; echo e >a/in/x.e',
      'mkdir -p ~/.config/git; echo "*.g" >~/.config/git/ignore; echo g >a/in/deep/x.g',
      ': >.git/info/exclude; rm ~/.config/git/ignore',
    ],
    fields: [
      'printf -- "---\\nsize: big\\n---\\n" >a/in/task.md',
      'printf "fields:\\n  size: counter\\n" >wn.yaml',
      'echo "fields: [" >wn.yaml',
    ],
  };
  for (const [kind, scripts] of Object.entries(CHANGES)) {
    it(`answers as a cold command does after changes of ${kind}`, async function () {
      const { warm, sh } = await start(this);
      for (const script of scripts) {
        sh(script);
        await warm.assertSameStatus(script);
        await warm.settle();
        await warm.assertSameScan(`committed: ${script}`);
      }
    });
  }

  it('finds what a full scan finds after random changes and commits', async function () {
    const { desk, warm } = await start(this, { ...FILES, ...MANY });
    const random = new Seeded(SEED);
    const folders = ['.', 'a', 'a/in', 'a/in/deep', 'b', 'c', 'c/new', 'c/new/er', 'many'];
    const names = ['f0.txt', 'f1.txt', 'é.txt', 'x.o', 'y.o', 'x.txt~', 'x.db', 'x.db-wal', 'in'];
    const folder = () => join(desk.folder, random.pick(folders));
    const file = () => join(folder(), random.pick(names));
    const rules = () => join(folder(), random.pick(['.gitignore', '.wnignore']));
    const ofFiles = [
      () => fs.appendFileSync(file(), 'more\n'),
      () => fs.writeFileSync(file(), DATABASE),
      () => fs.renameSync(file(), file()),
      () => fs.unlinkSync(file()),
      () => fs.chmodSync(file(), 0o755),
    ];
    const others = [
      () => fs.mkdirSync(folder(), { recursive: true }),
      () => fs.renameSync(join(folder(), 'in'), join(folder(), 'new')),
      () => fs.rmSync(join(folder(), random.pick(['new', 'deep'])), { recursive: true }),
      () =>
        fs.writeFileSync(rules(), random.pick(['*.o\n', '!x.o\n', 'new/\n', '# note\n', '*\n'])),
      () => fs.unlinkSync(rules()),
      () => fs.symlinkSync('f0.txt', join(folder(), 'link')),
    ];
    const steps = rounds(600, 50);
    let partial = 0;
    for (let step = 0; step < steps; step++) {
      for (let count = random.int(0, 3); count >= 0; count--) {
        try {
          random.pick(random.chance(0.2) ? others : ofFiles)();
        } catch (error) {
          if ((error as NodeJS.ErrnoException).syscall === undefined) throw error;
        }
      }
      const turn = random.int(0, 9);
      if (turn < 3) await letStampsAge();
      if (turn === 0) await desk.run('commit', '-m', 'cold');
      if (turn === 1 || turn === 3) await warm.run('commit', '-m', 'warm');
      await warm.assertSameScan(`step ${step}`);
      if (warm.looked.filter((path) => path === 'everything').length === 1) partial += 1;
    }
    assert(partial > steps / 2, `only ${partial} scans used the memory`);
  });

  it('follows the commits, syncs and settings of other processes', async function () {
    const { desk, warm, sh } = await start(this);
    const steps = [
      async () => (sh('echo o >>a/f1.txt'), desk.ok('commit', '-m', 'other')),
      () => desk.ok('clone', '.', '../lap'),
      async () => (sh('echo l >>../lap/b/f1.txt'), desk.ok('-C', '../lap', 'sync', '-m', 'lap')),
      async () => (
        sh('mkdir ../lap/n; mv ../lap/c ../lap/n'),
        desk.ok('-C', '../lap', 'sync', '-m', 'n')
      ),
      () => desk.ok('config', 'commit.privateBit', 'false'),
      async () => sh('chmod 700 a/in'),
      () => desk.ok('config', 'commit.privateBit', 'true'),
      () => desk.ok('gc'),
    ];
    for (const [at, step] of steps.entries()) {
      await step();
      sh('echo p >>b/f2.txt');
      await warm.assertSameStatus(`step ${at}`);
    }
  });

  it('loses nothing in a flood that overflows the queue of the kernel', async function () {
    const { desk, warm } = await start(this);
    const files = ['a/f0.txt', 'a/f1.txt'].map((path) =>
      fs.openSync(join(desk.folder, path), 'r+'),
    );
    for (let count = 0; count < 9_000; count++) for (const fd of files) fs.writeSync(fd, 'F', 0);
    for (const fd of files) fs.closeSync(fd);
    copyFolder(join(desk.folder, 'b'), join(desk.root, 'b'));
    desk.remove('b');
    fs.renameSync(join(desk.root, 'b'), join(desk.folder, 'b'));
    desk.write('c/f0.txt', 'lost\n');
    // The queue must have room for the cookie, since this clock has no time-out.
    await letStampsAge();
    await warm.assertSameStatus('after the flood');
    await warm.settle();
    desk.write('b/f0.txt', 'in the new folder\n');
    assert.deepEqual([await warm.changes(), warm.scannedFully], [['b/f0.txt'], false]);
  });

  it('scans fully if the cookie is late, and for status --check', async function () {
    const { desk, warm } = await start(this);
    for (const path of ['a/f0.txt', 'b/f0.txt']) warm.silent.add(path);
    desk.write('a/f0.txt', 'unnoticed\n');
    assert.deepEqual(await warm.changes(), []);
    assert.deepEqual(await warm.changes('--check'), ['a/f0.txt']);
    desk.write('b/f0.txt', 'unnoticed\n');
    warm.losesCookies = true;
    assert.deepEqual(await warm.changes(), ['a/f0.txt', 'b/f0.txt']);
  });

  it('scans fully while another disk is mounted at a tracked folder', async function () {
    const { desk, warm } = await start(this);
    const { files } = SYSTEM;
    const real = files.mountPointsBelow.bind(files);
    cleanUps.push(() => (files.mountPointsBelow = real));
    // A mount changes a folder's content without a notification.
    files.mountPointsBelow = () => ['b'];
    warm.silent.add('b/f0.txt');
    desk.write('b/f0.txt', 'on the other disk\n');
    await warm.assertSameStatus('mounted');
    await warm.run('commit', '-m', 'remember the disk');
    files.mountPointsBelow = real;
    await warm.assertSameStatus('unmounted');
    assert.equal(warm.openWatches, 0);
  });

  it('scans fully for a strong commit', async function () {
    const { desk, warm } = await start(this);
    warm.silent.add('a/f0.txt');
    desk.write('a/f0.txt', 'unnoticed\n');
    assert.equal((await warm.run('commit', '--strong', '-m', 'strong')).exit, 0);
    assert.equal((await desk.ok('status')).clean, true);
  });

  it('always looks at databases, and at files with several links', async function () {
    const { desk, warm, sh } = await start(this, { ...FILES, ...MANY });
    desk.write('c/x.db', DATABASE);
    sh('ln a/f0.txt b/twin.txt');
    await warm.settle();
    warm.silent.add('c/x.db');
    desk.write('c/x.db', Buffer.alloc(1_024, 0xfe));
    sh('echo more >>b/twin.txt');
    const expected = ['a/f0.txt', 'b/twin.txt', 'c/x.db'];
    assert.deepEqual([await warm.changes(), warm.scannedFully], [expected, false]);
  });

  it('finds in the background what no notification has named, and then rests', async function () {
    const { desk, warm, sh } = await start(this, { ...FILES, ...MANY });
    desk.write('b/later.txt', 'not in the snapshot\n');
    await warm.settle();
    const unnoticed = ['b/later.txt', 'c/new.txt', 'many/f7.txt'];
    for (const path of unnoticed) {
      warm.silent.add(path);
      desk.write(path, 'unnoticed\n');
    }
    sh('ln a/f0.txt ../link');
    assert.deepEqual(await warm.changes(), []);
    warm.recheck();
    assert.equal(warm.timers.size, 0);
    assert.deepEqual(await warm.changes(), unnoticed);
    await warm.settle();
    sh('echo more >>../link');
    assert.deepEqual(await warm.changes(), ['a/f0.txt']);
  });

  it('watches nothing in a small workspace, nor after the watches have run out', async function () {
    const { desk, warm: small } = await start(this, FILES, 100);
    const large = new Warm(desk);
    large.hasWatches = false;
    for (const warm of [small, large]) {
      await warm.run('status');
      await warm.run('status');
      assert.deepEqual([warm.scannedFully, warm.openWatches, warm.timers.size], [true, 0, 0]);
    }
  });

  it('leaves no file of the workspace open, so that its drive can be unmounted', async function () {
    const { desk, warm } = await start(this);
    desk.write('a/f0.txt', 'edited\n');
    await warm.run('commit', '-m', 'edit');
    const open = fs
      .readdirSync('/proc/self/fd')
      .map((fd) => tryOr('', () => fs.readlinkSync(`/proc/self/fd/${fd}`)));
    assert.deepEqual(
      open.filter((path) => path.startsWith(desk.folder)),
      [],
    );
  });

  it('keeps the tree state only while a load would give the same', async function () {
    const { desk, warm, sh } = await start(this, FILES, 100);
    await desk.ok('gc');
    let kept = await warm.treeState();
    const isKept = async () => {
      const before = kept;
      kept = await warm.treeState();
      await warm.assertSameStatus('after the change');
      return kept === before;
    };
    sh('cp -a .wn ../backup; echo more >>a/f0.txt');
    await desk.ok('commit', '-m', 'other');
    assert.equal(await isKept(), true);
    sh('echo more >>a/f1.txt');
    await warm.run('commit', '-m', 'own');
    assert.equal(await isKept(), true);

    kept.record({ put: [], removed: ['b/f0.txt'] }, null);
    assert.equal(await isKept(), false, 'a record that was never stored');
    sh('printf X | dd of=.wn/tree/journal bs=1 seek=20 conv=notrunc');
    assert.equal(await isKept(), false, 'a damaged journal');
    await letStampsAge();
    sh('printf X | dd of=.wn/tree/state bs=1 seek=200 conv=notrunc');
    assert.equal(await isKept(), false, 'a damaged snapshot');
    sh('rm -r .wn; mv ../backup .wn');
    assert.equal(await isKept(), false, 'a backup');
  });
});
