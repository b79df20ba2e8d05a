import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { closeRepositorySession } from '../../src/app/workspace/context.js';
import { prepareCommand } from '../../src/cli/run.js';
import { sharedClock } from '../commands/clock.js';
import { workspaceOfTwo, type Machine } from '../commands/machine.js';

describe('what cron mails', () => {
  let desk: Machine;
  let lap: Machine;
  let dispose = (): void => undefined;
  beforeEach(async () => {
    ({ desk, lap, dispose } = await workspaceOfTwo({ 'a.md': 'One.\n' }));
    await lap.ok('sync');
  });
  afterEach(() => dispose());

  /** The exit code of a run, and all that it prints. */
  async function cron(...flags: string[]): Promise<readonly [number, string]> {
    const argv = ['-C', lap.folder, 'schedule', 'run', '--commit', '--quiet', ...flags];
    const { exit, text, failure, notices } = await lap.run(...argv);
    return [exit, text + notices + (failure?.message ?? '')];
  }
  const unplug = ({ folder }: Machine) => fs.renameSync(folder, `${folder}-away`);
  const plugIn = ({ folder }: Machine) => fs.renameSync(`${folder}-away`, folder);

  it('has a lasting failure once, and again when it returns', async () => {
    for (let round = 0; round < 2; round++) {
      unplug(desk);
      const [exit, mail] = await cron();
      assert.match(mail, /no workspace/);
      assert.deepEqual(await cron(), [exit, '']);
      assert.ok((await lap.run('schedule', 'run')).failure);
      plugIn(desk);
      assert.deepEqual(await cron(), [0, '']);
    }
  });

  it('has a failure that an earlier run didn’t get to print', async () => {
    unplug(desk);
    const context = lap.context();
    await (await prepareCommand(['schedule', 'run', '--quiet'], context)).command.run();
    await closeRepositorySession(context);
    assert.match((await cron())[1], /no workspace/);
    assert.equal((await cron())[1], '');
  });

  it('has no failure again whose numbers change, but has a further one', async () => {
    for (let n = 0; n < 14; n++) lap.write(`all/${n}.md`, `Note ${n}.\n`);
    await cron();
    for (let n = 0; n < 13; n++) lap.remove(`all/${n}.md`);
    assert.match((await cron())[1], /13 of 15 files/);
    lap.remove('all/13.md');
    assert.deepEqual(await cron(), [3, '']);
    await lap.ok('config', 'commit.newFileBytesMax', '10');
    lap.write('large.txt', 'more than ten bytes\n');
    assert.match((await cron())[1], /large\.txt/);
    lap.write('large.txt', 'many more than ten bytes\n');
    assert.deepEqual(await cron(), [3, '']);
  });

  it('has a failure when it is no longer tolerated', async () => {
    unplug(desk);
    assert.deepEqual(await cron('--tolerate', '1h'), [0, '']);
    sharedClock(lap).aheadMs = 2 * 3_600_000;
    assert.match((await cron('--tolerate', '1h'))[1], /no workspace/);
  });

  it('says once that the workspace is gone', async () => {
    fs.rmSync(`${lap.folder}/.wn`, { recursive: true });
    const [exit, mail] = await cron();
    assert.notEqual(mail, '');
    assert.deepEqual(await cron(), [exit, '']);
  });

  it('has a problem once that doesn’t fail the run yet', async () => {
    sharedClock(lap).aheadMs = 6 * 86_400_000;
    assert.match((await cron())[1], /may commit here until .*wn -C \S+ request/);
    assert.deepEqual(await cron(), [0, '']);
  });
});
