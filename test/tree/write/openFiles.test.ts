/** Files that a program keeps open, while another device changes them. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { closeSync, openSync, writeFileSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { familyOf } from '../../support/usage.js';
import { FileProbe } from '../../../src/node/system/linuxFileProbe.js';
import { openForWriting } from '../../../src/node/system/linuxOpenFiles.js';
import { openForWritingByLsof } from '../../../src/node/system/macos.js';
import { workspaceOfTwo } from '../../commands/machine.js';
import { removeFolder, tempFolder } from '../../conform/tempdir.js';
import { needs } from '../../support/needs.js';
import { skip } from '../../support/skip.js';

const LOG = 'run/a.log';

describe('a file that a program keeps open', () => {
  let cleanUp = (): void => undefined;
  before(function () {
    needs(this, 'Linux');
  });
  afterEach(() => cleanUp());

  /** `lap` has the log open. `finish` appends a line, closes the log, and syncs it. */
  async function whileOpen(flags = 'a') {
    const { desk, lap, dispose } = await workspaceOfTwo({ [LOG]: 'head\n\none\n', 'b.md': 'b\n' });
    cleanUp = dispose;
    const fd = openSync(join(lap.folder, LOG), flags);
    const finish = async (): Promise<void> => {
      if (flags === 'a') writeSync(fd, 'later\n');
      closeSync(fd);
      await lap.ok('sync', '-m', 'closed');
    };
    return { desk, lap, fd, finish };
  }

  it('gets an edit once it is closed, and holds up no other file', async () => {
    const { desk, lap, finish } = await whileOpen();
    desk.write(LOG, 'title\n\none\n');
    desk.write('b.md', 'new\n');
    await desk.ok('commit');
    assert.equal((await lap.run('sync')).exit, 3);
    assert.deepEqual([lap.read(LOG), lap.read('b.md')], ['head\n\none\n', 'new\n']);
    assert.match(await lap.text('status'), /a\.log.*a program has it open for writing/);
    await finish();
    for (const each of [lap, desk]) assert.equal(each.read(LOG), 'title\n\none\nlater\n');
  });

  it('survives a delete if the program writes on', async () => {
    const { desk, lap, finish } = await whileOpen();
    await desk.ok('rm', LOG);
    assert.equal((await lap.run('sync')).exit, 3);
    await finish();
    for (const each of [lap, desk]) assert.equal(each.read(LOG), 'head\n\none\nlater\n');
  });

  for (const [from, to, path] of [
    [LOG, 'b.log', 'b.log'],
    ['run', 'old', 'old/a.log'],
  ] as const) {
    it(`follows the rename of ${from} at once, with its uncommitted lines`, async () => {
      const { desk, lap, fd, finish } = await whileOpen();
      writeSync(fd, 'two\n');
      await desk.ok('mv', from, to);
      await lap.ok('pull');
      assert.equal(lap.has(from), false);
      await finish();
      for (const each of [lap, desk]) assert.equal(each.read(path), 'head\n\none\ntwo\nlater\n');
      assert.equal((await lap.ok('status')).clean, true);
    });
  }

  it('waits at its old path if it was renamed and edited, also across commits', async () => {
    const { desk, lap, fd, finish } = await whileOpen();
    await desk.ok('mv', 'run', 'old');
    desk.write('old/a.log', 'title\n\none\n');
    await desk.ok('commit');
    assert.equal((await lap.run('sync')).exit, 3);
    writeSync(fd, 'two\n');
    assert.equal((await lap.run('sync', '-m', 'meanwhile')).exit, 3);
    await finish();
    for (const each of [lap, desk]) {
      assert.equal(each.read('old/a.log'), 'title\n\none\ntwo\nlater\n');
      assert.equal(each.has('run'), false);
    }
  });

  it('follows wn mv on its own device', async () => {
    const { desk, lap, finish } = await whileOpen();
    await lap.ok('mv', LOG, 'b.log');
    await finish();
    assert.equal(desk.read('b.log'), 'head\n\none\nlater\n');
  });

  it('is replaced if the program only reads it', async () => {
    const { desk, lap, finish } = await whileOpen('r');
    desk.write(LOG, 'new\n');
    await desk.ok('commit');
    await lap.ok('sync');
    assert.equal(lap.read(LOG), 'new\n');
    await finish();
  });

  function expectOnlyWriters(find: (paths: readonly string[]) => readonly string[]): void {
    const folder = tempFolder();
    const paths = ['closed', 'read', 'appended\nä', 'updated'].map((name) => join(folder, name));
    for (const path of paths) writeFileSync(path, '');
    const fds = ['r', 'a', 'r+'].map((flags, at) => openSync(paths[at + 1]!, flags));
    cleanUp = () => (fds.forEach((fd) => closeSync(fd)), removeFolder(folder));
    assert.deepEqual(find([join(folder, 'missing'), ...paths]), paths.slice(2));
  }

  it('is found by a lease', () => expectOnlyWriters((paths) => openForWriting(paths, true)));
  it('is found by a Perl that keeps running, and after that one has died', async () => {
    let nowMs = 0;
    const probe = new FileProbe(() => nowMs);
    const find = (paths: readonly string[]) => {
      const answers = probe.ask(paths);
      return paths.filter((_, at) => answers[at]!.hasWriter === 'yes');
    };
    const others = familyOf(process.pid);
    const started = () => familyOf(process.pid).filter((pid) => !others.includes(pid));
    find(['/']);
    find(['/']);
    assert.deepEqual(started(), [], 'a short command leaves no process');
    nowMs += 1_000;
    find(['/']);
    while (!probe.isResident) await setTimeout(10);
    // More than a pipe holds, in both directions.
    assert.equal(probe.ask(Array(20_000).fill('/missing')).length, 20_000);
    expectOnlyWriters(find);
    assert.ok(probe.isResident);
    cleanUp();
    process.kill(started()[0]!, 'SIGKILL');
    while (started().length > 0) await setTimeout(10);
    expectOnlyWriters(find);
    while (!probe.isResident) await setTimeout(10);
    probe.close();
    while (started().length > 0) await setTimeout(10);
  });
  it('is found in /proc', () => expectOnlyWriters((paths) => openForWriting(paths, false)));
  it('is found by lsof', function () {
    if (spawnSync('lsof', ['-v']).error) skip(this, 'needs lsof');
    expectOnlyWriters((paths) => openForWritingByLsof(paths, 'lsof'));
  });
});
