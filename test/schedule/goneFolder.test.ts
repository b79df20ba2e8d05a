/** A schedule whose workspace is renamed, deleted or left. Each test follows the printed command. */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { nextCronStartMs } from '../../src/app/schedule/crontab.js';
import { noteRunStart } from '../../src/app/schedule/failedRun.js';
import { findRepository } from '../../src/app/workspace/location.js';
import { splitWords } from '../../src/core/text/shellWords.js';
import { openDiskStorage } from '../../src/node/disk/storage.js';
import { workspaceOfTwo, type Answer, type Machine } from '../commands/machine.js';
import { needs } from '../support/needs.js';

describe('a schedule', () => {
  let desk: Machine;
  let lap: Machine;
  let dispose = (): void => undefined;

  const table = (): string => fs.readFileSync(join(lap.root, 'table'), 'utf8');
  const mockCrontab = (text: string): void =>
    fs.writeFileSync(join(lap.root, 'bin/crontab'), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
  const said = ({ text, notices, failure }: Answer): string =>
    [text, notices, failure?.message, failure?.hint].join('\n').trim();
  const follow = (text: string, command: RegExp): Promise<unknown> =>
    lap.ok(...splitWords(command.exec(text)?.[1] ?? assert.fail(text)));

  /** Runs the line of the crontab, without its pause. A run takes its variables into the process. */
  async function cron(): Promise<Answer> {
    const words = splitWords(/ (-C .*) --jitter /.exec(table())?.[1] ?? assert.fail(table()));
    const before = { ...process.env };
    return lap.run(...words).finally(() => Object.assign(process.env, before));
  }

  before(function () {
    needs(this, 'a POSIX shell');
  });
  beforeEach(async () => {
    ({ desk, lap, dispose } = await workspaceOfTwo({ 'a.md': 'One.\n' }));
    const [bin, file] = [join(lap.root, 'bin'), join(lap.root, 'table')];
    fs.mkdirSync(bin);
    fs.writeFileSync(file, '');
    mockCrontab(`[ "$1" = - ] && exec /bin/cat > '${file}'\nexec /bin/cat '${file}'`);
    Object.assign(lap.env, { PATH: bin, XDG_CONFIG_HOME: join(lap.root, 'config') });
    await lap.ok('remote', 'remove', 'origin');
    await lap.ok('schedule', '--using', 'cron', '--commit');
    await lap.ok('remote', 'add', 'origin', desk.folder);
  });
  afterEach(() => dispose());

  it('says so if it has no remote', async () => {
    await lap.ok('remote', 'remove', 'origin');
    const screen = await lap.onTerminal('schedule', '--using', 'cron', '--commit');
    assert.match(screen, /^It has no remote to sync with\. To add one: +wn remote add/m);
  });

  it('has a plain screen', async () => {
    lap.env['HOME'] = lap.root;
    assert.equal(
      (await lap.onTerminal('schedule', '--list')).replace(/\d\d:\d\d/, 'TIME'),
      'Cron commits and syncs ~/lap every 15 minutes, next at TIME.\nTo stop:  wn schedule --remove\n',
    );
    assert.equal(
      await lap.onTerminal('schedule', '--remove'),
      'Removed the schedule. Your files stay as they are.\n',
    );
  });

  it('names the new place of a renamed folder once, and syncs it after that command', async () => {
    const moved = join(lap.root, 'my notes');
    fs.renameSync(lap.folder, moved);
    const first = await cron();
    const second = await cron();
    assert.deepEqual([first.exit, second.exit, said(second)], [2, 2, '']);
    await follow(said(first), /to sync it there: wn ([^;]*)/);
    fs.writeFileSync(join(moved, 'b.md'), 'Two.\n');
    assert.equal((await cron()).exit, 0);
    assert.equal(desk.read('b.md'), 'Two.\n');
    assert.equal(table().trim().split('\n').length, 1);
  });

  describe('that has stopped', () => {
    const edit = (change: (line: string) => string): void =>
      fs.writeFileSync(join(lap.root, 'table'), change(table()));
    const stops: Record<string, readonly [stop: () => unknown, says: RegExp, check: number]> = {
      'its program is gone': [
        () => edit((line) => line.replace(process.execPath, '/gone/node')),
        /needs \/gone\/node/,
        4,
      ],
      'its line is a comment': [() => edit((line) => `# ${line}`), /cron doesn’t run/, 0],
      'its line was deleted': [() => edit(() => ''), /entry was deleted/, 0],
      'no run has started': [
        () => {
          const folder = join(lap.home, 'schedules');
          for (const name of fs.readdirSync(folder)) fs.utimesSync(join(folder, name), 1, 1);
        },
        /should sync every 15m, but doesn’t/,
        4,
      ],
      'its timer isn’t active': [
        async () => {
          const script = '#!/bin/sh\n[ "$3" != is-active ]\n';
          fs.writeFileSync(join(lap.root, 'bin/systemctl'), script, { mode: 0o755 });
          await lap.partly('schedule', '--using', 'systemd');
        },
        /systemd doesn’t run/,
        0,
      ],
    };
    for (const [why, [stop, says, check]] of Object.entries(stops))
      it(`shows in status, sync and doctor if ${why}`, async () => {
        assert.doesNotMatch(await lap.text('status'), /schedule|cron/);
        await stop();
        assert.match(await lap.onTerminal('sync'), says);
        assert.match(await lap.text('status'), says);
        assert.equal((await lap.run('status', '--check')).exit, check);
        assert.match((await lap.run('doctor')).text, says);
      });

    it('shows in status and the list while its runs fail', async () => {
      const key = join(lap.home, 'device_ed25519');
      const good = fs.readFileSync(key);
      fs.writeFileSync(key, 'damaged');
      lap.write('b.md', 'Two.\n');
      assert.notEqual((await cron()).exit, 0);
      fs.writeFileSync(key, good);
      await lap.ok('sync', '-m', 'by hand');
      const says = /the last scheduled sync failed .*key/;
      assert.match(await lap.text('status'), says);
      assert.equal((await lap.run('status', '--check')).exit, 4);
      assert.match(await lap.onTerminal('status'), /the last scheduled sync failed/);
      assert.match(said(await lap.run('schedule', '--list')), says);
      assert.equal((await cron()).exit, 0);
      assert.doesNotMatch(await lap.text('status'), /schedule/);
    });

    it('shows in status if a run has never ended', async () => {
      await lap.ok('sync');
      const location = findRepository(lap.folder, {});
      const release = await openDiskStorage(location.data).lock('schedule.lock');
      await noteRunStart(lap.context(), location);
      assert.doesNotMatch(await lap.text('status', '--check'), /schedule/);
      release?.();
      assert.equal((await lap.run('status', '--check')).exit, 4);
      assert.match(await lap.text('status'), /crashed or was killed/);
    });

    it('shows in the status of a renamed folder, whose command repairs it', async () => {
      const moved = join(lap.root, 'notes');
      fs.renameSync(lap.folder, moved);
      const status = await lap.text('-C', moved, 'status');
      const [, command = ''] = /not this folder; to repair that: wn (.*)/.exec(status) ?? [];
      // The hint has the same -C.
      await lap.ok('-C', moved, ...splitWords(command));
      assert.doesNotMatch(await lap.text('-C', moved, 'status'), /schedule/);
    });
  });

  for (const gone of ['.', '.wn']) {
    it(`can be stopped as its run says, after rm -r ${gone}`, async () => {
      lap.remove(gone);
      await follow(said(await cron()), /to stop the schedule: wn (.*)/);
      assert.equal(table(), '');
      assert.deepEqual(fs.readdirSync(join(lap.home, 'schedules')), []);
    });
  }

  it('is found from another folder after its own was deleted', async () => {
    lap.remove('.');
    const refused = await lap.run('schedule', '--remove');
    assert.equal(refused.failure?.code, 'no_repository');
    await follow(said(refused), /is gone: wn (.*)/);
    assert.equal(table(), '');
  });

  it('doesn’t sync a workspace above the folder in place of its own', async () => {
    lap.remove('.wn');
    await desk.ok('init', lap.root);
    assert.match(said(await cron()), /is no workspace any more/);
  });

  it('ends with wn leave, but not with its dry run', async () => {
    await lap.ok('leave', '--dry-run');
    assert.match(table(), /schedule run/);
    assert.match(said(await lap.run('leave')), /removed the schedule/);
    assert.equal(table(), '');
  });

  it('doesn’t keep a device from leaving if cron refuses', async () => {
    mockCrontab(`[ "$1" = - ] && exit 1\nexec /bin/cat '${join(lap.root, 'table')}'`);
    const left = await lap.run('leave');
    assert.equal(left.exit, 0);
    assert.match(left.notices, /the schedule still runs.*schedule --remove/);
  });
});

describe('the next start of cron', () => {
  const at = (day: number, hour: number, minute: number): number =>
    new Date(2026, 5, day, hour, minute).getTime();

  it('follows from the line’s times', () => {
    const next = (times: string): number | null => nextCronStartMs(`${times} wn`, at(1, 16, 47));
    assert.equal(next('* * * * *'), at(1, 16, 48));
    assert.equal(next('2-59/15 * * * *'), at(1, 17, 2));
    assert.equal(next('5 1-23/6 * * *'), at(1, 19, 5));
    assert.equal(next('47 16 * * *'), at(2, 16, 47));
    assert.equal(next('*/20 9-17 * * mon-fri'), at(1, 17, 0));
    assert.equal(next('0 8,12 15 * 2'), at(2, 8, 0));
    assert.equal(next('@daily'), at(2, 0, 0));
    for (const later of ['5 4 * * 1', '0 8 */2 * 2', '@reboot', '0~30 * * * *'])
      assert.equal(next(later), null, later);
  });
});
