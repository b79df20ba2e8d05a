/** The hook `hooks.scheduled`, and what else a monitor learns of a run from a crontab of one's own. */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { openDiskStorage } from '../../src/node/disk/storage.js';
import { workspaceOfTwo, type Machine } from '../commands/machine.js';
import { needs } from '../support/needs.js';
import { copyFolder } from '../conform/tempdir.js';

describe('a monitor of scheduled runs', () => {
  let desk: Machine;
  let lap: Machine;
  let dispose = (): void => undefined;

  const file = (name: string): string => join(lap.root, name);
  const pings = (): string => fs.readFileSync(file('pings'), 'utf8').trim();

  async function cron(folder = lap.folder, ...flags: string[]) {
    fs.writeFileSync(file('pings'), '');
    const argv = ['-C', folder, 'schedule', 'run', '--commit', '--quiet', ...flags];
    const { exit, text, failure, notices } = await lap.run(...argv);
    return { exit, pings: pings(), mail: text + notices + (failure?.message ?? '') };
  }

  before(function () {
    needs(this, 'a POSIX shell');
  });
  beforeEach(async () => {
    ({ desk, lap, dispose } = await workspaceOfTwo({ 'a.md': 'One.\n' }));
    await lap.ok('sync');
    const hook = `echo $WN_HOOK $WN_EXIT >> '${file('pings')}'; [ ! -e '${file('down')}' ]`;
    await lap.ok('config', 'hooks.scheduled', hook);
  });
  afterEach(() => dispose());

  it('gets the exit code of each run, also of one that mails nothing, but of no other sync', async () => {
    assert.deepEqual(await cron(), { exit: 0, pings: 'scheduled 0', mail: '' });
    await lap.ok('sync');
    assert.equal(pings(), 'scheduled 0');
    fs.renameSync(desk.folder, file('away'));
    assert.equal((await cron()).pings, 'scheduled 15');
    assert.deepEqual(await cron(), { exit: 15, pings: 'scheduled 15', mail: '' });
  });

  it('hears of a run that fails before it opens the repository', async () => {
    for (const flags of [
      ['--variables', file('none.json')],
      ['--tolerate', 'long'],
    ]) {
      const { exit, pings } = await cron(lap.folder, ...flags);
      assert.notEqual(exit, 0);
      assert.equal(pings, `scheduled ${exit}`);
    }
    fs.writeFileSync(join(lap.folder, '.wn/format'), 'wn repository 99\n');
    const { exit, pings } = await cron();
    assert.deepEqual([exit === 0, pings], [false, `scheduled ${exit}`]);
  });

  it('hears nothing of a skipped or tolerated run', async () => {
    const release = await openDiskStorage(join(lap.folder, '.wn')).lock('schedule.lock');
    assert.deepEqual(await cron(), { exit: 0, pings: '', mail: '' });
    release?.();
    fs.renameSync(desk.folder, file('away'));
    assert.deepEqual(await cron(lap.folder, '--tolerate', '1d'), { exit: 0, pings: '', mail: '' });
  });

  it('may fail, which is mailed once, and changes no exit code', async () => {
    for (let round = 0; round < 2; round++) {
      fs.writeFileSync(file('down'), '');
      const { exit, mail } = await cron();
      assert.equal(exit, 0);
      assert.match(mail, /hooks\.scheduled failed: exit code 1/);
      assert.deepEqual(await cron(), { exit: 0, pings: 'scheduled 0', mail: '' });
      fs.rmSync(file('down'));
      assert.equal((await cron()).mail, '');
    }
  });

  it('isn’t called from a copy of the folder, whose run says so', async () => {
    copyFolder(lap.folder, file('copied'));
    fs.chmodSync(file('copied/.wn'), 0o700);
    const { pings, mail } = await cron(file('copied'));
    assert.equal(pings, '');
    assert.match(mail, /doesn’t use hooks\.scheduled/);
  });

  it('sees a failed run in wn status --check, until a run works or the user ends the schedule', async () => {
    for (const end of [() => cron(), () => lap.ok('schedule', '--remove')]) {
      await cron(lap.folder, '--variables', file('none.json'));
      const { exit, text } = await lap.run('status', '--check');
      assert.equal(exit, 4);
      assert.match(text, /the last scheduled sync failed.*wn schedule --remove/);
      lap.env['PATH'] = lap.root;
      await end();
      await lap.ok('status', '--check');
    }
  });
});
