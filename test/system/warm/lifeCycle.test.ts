/** When the warm process starts and ends, whom it serves, and what it holds on to. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { eventually, textOf } from '../../support/anchor.js';
import { discard, scratch, twoDevices, type Device } from '../../support/device.js';
import { InProcessDevice } from '../../support/inProcessDevice.js';
import { needs } from '../../support/needs.js';
import { environment, finished, ROOT, startWn } from '../../support/program.js';
import { rounds } from '../../support/seed.js';
import { skip } from '../../support/skip.js';
import { whyNoNamespaces } from '../support/namespaces.js';
import { isRunning, openFilesOf, untilEnded, WarmProbe } from '../support/warmProbe.js';

describe('the warm process', () => {
  let folder: string;
  let probe: WarmProbe;
  let desk: Device;
  /** Its commands run in the test's process, and so cold. */
  let lap: Device;
  let warm: Device;

  const start = (device: Device, line: readonly string[]) =>
    startWn(line, { cwd: device.root, env: { WN_HOME: device.home, ...device.env } });
  const history = async (): Promise<string> => (await lap.runJson(['log'])).stdout;

  /** Longer than a pipe can hold. */
  async function commitLongFile(): Promise<void> {
    lap.write('long.txt', `${'long '.repeat(200)}\n`.repeat(1_000));
    await lap.json(['commit', '-m', 'long']);
  }

  before(function () {
    needs(this, 'Linux');
  });
  beforeEach(async () => {
    [folder, probe] = [scratch(), new WarmProbe()];
    [desk, lap] = await twoDevices(folder, InProcessDevice);
    warm = probe.warm(lap);
  });
  afterEach(async () => {
    await probe.close();
    discard(folder);
  });

  it('follows core.keepWarm, and neither commits nor syncs before it leaves', async () => {
    const script = warm.startedBy(['env', '-u', 'WN_KEEP_WARM']);
    await probe.runs('cold', script, ['status']);
    assert.deepEqual(probe.started, []);

    await lap.json(['config', 'core.keepWarm', '600']);
    await probe.runs('cold', script, ['status']);
    await probe.runs('cold', warm.with({ WN_KEEP_WARM: '0' }), ['status']);
    await probe.runs('warm', script, ['status']);
    await probe.runs('cold', script, ['config', 'core.keepWarm', '0']);
    await untilEnded(probe.pid);
    await probe.runs('cold', script, ['status']);
    assert.equal(probe.started.length, 1);

    await lap.json(['config', 'core.keepWarm', '600']);
    const pid = await probe.untilWarm(script);
    desk.write('theirs.md', 'theirs\n');
    await desk.json(['commit', '-m', 'theirs']);
    const before = await history();
    await probe.runs('warm', warm.with({ WN_KEEP_WARM: '1' }), ['status']);
    lap.write('mine.md', 'mine\n');
    await untilEnded(pid);
    assert.equal(await history(), before);
    assert.equal(fs.existsSync(join(lap.home, 'up/commands.json')), false);
  });

  it('keeps no file open that the caller’s shell has opened, such as a lock', async () => {
    const lock = join(folder, 'lock');
    const pid = await probe.untilWarm(
      warm.startedBy(['bash', '-c', 'exec "$@" 9>"$0" 16>"$0" 200>"$0"', lock]),
    );
    assert.ok(fs.existsSync(lock));
    assert.ok(!openFilesOf(pid).includes(lock));
  });

  it('puts no socket among those of the logins', async () => {
    await probe.untilWarm(warm);
    const entries = fs.readdirSync(join(warm.env['XDG_RUNTIME_DIR']!, 'wn'), {
      withFileTypes: true,
    });
    assert.ok(entries.length > 0);
    assert.ok(!entries.some((entry) => entry.isSocket()));
  });

  it('ends at wn down, after a purge, and when its home is deleted', async () => {
    warm = probe.warm(desk);
    let pid = await probe.untilWarm(warm);
    const { result } = await desk.json(['down']);
    assert.deepEqual(result?.['wereWarm'], [desk.root]);
    await untilEnded(pid);

    pid = await probe.untilWarm(warm);
    await desk.json(['purge', 'a.md', '--yes']);
    await untilEnded(pid);

    // Here the purge arrives in a command that the process runs itself.
    pid = await probe.untilWarm(probe.warm(lap));
    await probe.runs('warm', probe.warm(lap), ['sync']);
    assert.equal(fs.existsSync(join(lap.root, 'a.md')), false);
    await untilEnded(pid);

    pid = await probe.untilWarm(warm);
    fs.rmSync(desk.home, { recursive: true });
    await untilEnded(pid);
    assert.equal(fs.existsSync(desk.home), false);
  });

  it('ends after a wn down that found it stopped', async () => {
    const pid = await probe.untilWarm(warm);
    process.kill(pid, 'SIGSTOP');
    await lap.json(['down']);
    process.kill(pid, 'SIGCONT');
    await untilEnded(pid);
  });

  it('runs beside wn up, whose process never runs a command', async () => {
    const up = start(warm, ['up', '--foreground', '--listen', '127.0.0.1:0']);
    const ended = finished(up);
    try {
      lap.write('saved.md', 'saved\n');
      await eventually('the save arrives', () => fs.existsSync(join(desk.root, 'saved.md')));
      assert.equal(fs.existsSync(join(lap.home, 'up/commands.json')), false);
      assert.notEqual(await probe.untilWarm(warm), up.pid);
      await probe.runs('warm', warm, ['set', 'a.md', 'status=done']);
      await eventually('the field arrives', () => /done/.test(textOf(join(desk.root, 'a.md'))));
    } finally {
      up.kill();
      await ended;
    }
  });

  it('causes no error if it is busy, stopped or dead, or if the pipe closes', async () => {
    await commitLongFile();
    const pid = await probe.untilWarm(warm);
    const expected = await probe.runs('warm', warm, ['log']);

    const reader = start(warm, ['show', 'HEAD:long.txt']);
    await eventually('the output begins', () => reader.stdout.read(1) !== null);
    assert.deepEqual(await probe.runs('cold', warm, ['log']), expected);
    const served = probe.served.length;
    reader.stdout.destroy();
    const { status, stderr } = await finished(reader);
    assert.deepEqual([status, stderr, probe.served.length], [0, '', served + 1]);

    process.kill(pid, 'SIGSTOP');
    const impatient = warm.with({ IMPATIENT: '1' });
    assert.deepEqual(await probe.runs('cold', impatient, ['log']), expected);
    await probe.runs('cold', impatient, ['set', 'a.md', 'votes++']);
    process.kill(pid, 'SIGCONT');
    assert.equal(await probe.untilWarm(warm), pid);
    assert.match(textOf(join(lap.root, 'a.md')), /^votes: 1$/m);

    process.kill(pid, 'SIGKILL');
    await untilEnded(pid);
    assert.equal((await probe.runs('cold', warm, ['log'])).stderr, '');
    assert.notEqual(await probe.untilWarm(warm), pid);
  });

  it('serves no other installation, and ends once its own is replaced', async () => {
    const copy = join(folder, 'installed');
    for (const path of ['bin', 'package.json', 'dist']) {
      const filter = (source: string): boolean => !/\/(standalone|library|board)/.test(source);
      fs.cpSync(join(ROOT, path), join(copy, path), { recursive: true, filter });
    }
    // The launcher gets Node.js and the usual program first.
    const other = warm.startedBy(['sh', '-c', `shift; exec "$0" ${copy}/bin/wn.js "$@"`]);
    const pid = await probe.untilWarm(other);
    await probe.runs('cold', warm, ['status']);
    await probe.runs('warm', other, ['status']);
    const program = join(copy, 'dist/wn.cjs');
    fs.copyFileSync(program, `${program}.new`);
    fs.renameSync(`${program}.new`, program);
    await probe.runs('cold', other, ['status']);
    await untilEnded(pid);
  });

  it('serves no caller that differs from it', async function () {
    const why = whyNoNamespaces();
    if (why !== null) skip(this, why);
    const callers = [
      [['sh', '-c', 'umask 027; exec "$@"', 'sh'], /umask/],
      [['env', 'TZ=Asia/Tokyo'], /value of TZ/],
      [['unshare', '--net'], /namespaces/],
      [['unshare', '--mount'], /namespaces/],
      [['setpriv', '--no-new-privs'], /rights/],
    ] as const;
    await probe.untilWarm(warm);
    for (const [launcher, reason] of callers) {
      // A process that was unused for a minute would give way to the caller.
      await probe.untilWarm(warm);
      const caller = warm.with({ WN_LOG: 'debug' }).startedBy(launcher);
      assert.match((await probe.runs('cold', caller, ['status'])).stderr, reason);
    }
  });

  it('sees what other processes have changed', async () => {
    await probe.untilWarm(warm);
    await probe.runs('warm', warm, ['sync']);
    const other = join(folder, 'other');
    await lap.json(['clone', '.', other]);
    for (const { name } of (await lap.json(['remote', 'list'])).result?.['items'] as never[])
      await lap.json(['remote', 'remove', name]);
    await lap.json(['remote', 'add', 'other', other]);
    lap.write('b.md', 'b\n');
    await probe.runs('warm', warm, ['sync', '-m', 'b']);
    assert.deepEqual([textOf(join(other, 'b.md')), textOf(join(desk.root, 'b.md'))], ['b\n', '']);

    await lap.json(['config', 'hooks.check', `echo "$MARK" > ${folder}/checked`]);
    lap.write('c.md', 'c\n');
    await probe.runs('cold', warm.with({ MARK: 'mine' }), ['commit', '-m', 'c']);
    assert.equal(textOf(join(folder, 'checked')), 'mine\n');
    assert.match((await probe.runs('warm', warm, ['log', '-n', '1'])).stdout, /\bc$/m);
  });

  it('holds no file, and gains no descriptor from command to command', async () => {
    const pid = await probe.untilWarm(warm);
    const round = async (at: number): Promise<void> => {
      lap.write('b.md', `${at}\n`);
      for (const line of ['diff', 'sync -m b', 'set a.md n++', 'log -p -n 1', 'show a.md'])
        await probe.runs('warm', warm, line.split(' '));
      assert.equal((await warm.run(['show', 'missing.md'])).status, 1);
    };
    // A helper program for files that are open may start later, and takes two pipes.
    const count = (): number => openFilesOf(pid).filter((file) => !/^pipe:/.test(file)).length;
    await round(0);
    const first = count();
    for (let at = 1; at <= rounds(50, 2); at++) await round(at);
    await eventually('the descriptors are closed', () => count() <= first, 10_000);
    const held = [...openFilesOf(pid), fs.readlinkSync(`/proc/${pid}/cwd`)];
    const isUsers = (file: string): boolean =>
      [desk.root, lap.root, lap.home].some((top) => `${file}/`.startsWith(`${top}/`));
    assert.deepEqual(held.filter(isUsers), []);
  });

  it('lets the folder be renamed, replaced and unmounted', async function () {
    const why = whyNoNamespaces();
    if (why !== null) skip(this, why);
    const disk = join(folder, 'disk');
    fs.mkdirSync(disk);
    const system = (program: string, ...words: string[]) =>
      execFileSync(program, words, { env: environment(), stdio: 'pipe' });
    system('mount', '-t', 'tmpfs', 'none', disk);
    let pid: number;
    try {
      const [first, second] = [warm.in(join(disk, 'first')), warm.in(join(disk, 'second'))];
      const inFolder = ({ root }: Device) => warm.in(root).startedBy(['env', '-C', root]);
      // Not in the test's process, which might keep files open itself.
      await probe.runs('cold', warm, ['clone', '.', first.root]);
      pid = await probe.untilWarm(inFolder(first));
      fs.renameSync(first.root, second.root);
      second.write('b.md', 'b\n');
      await probe.runs('warm', inFolder(second), ['commit', '-m', 'renamed']);

      fs.rmSync(second.root, { recursive: true });
      second.write('new.md', 'new\n');
      await probe.runs('cold', second, ['init', '--no-recovery-key']);
      const { stdout } = await probe.runs('warm', inFolder(second), ['status', '--short']);
      assert.equal(stdout, '?? new.md\n');
      system('umount', disk);
    } catch (error) {
      system('umount', '--lazy', disk);
      throw error;
    }
    assert.ok(isRunning(pid));
  });
});
