/** The checks of `wn doctor` that the scenarios can't reach: schedules, other versions, full disks. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { join } from 'node:path';
import { DiskWatch } from '../../src/app/servers/diskWatch.js';
import { ServerLog } from '../../src/app/servers/log.js';
import { WnError } from '../../src/core/errors.js';
import { VERSION } from '../../src/core/version.js';
import { memorySink } from '../cli/memory.js';
import { SimClock } from '../sim/clock.js';
import { needs } from '../support/needs.js';
import { sharedClock } from './clock.js';
import { Machine, workspaceOfOne, type Json } from './machine.js';

describe('wn doctor', () => {
  let desk: Machine;
  let dispose = (): void => undefined;

  beforeEach(async () => {
    ({ desk, dispose } = await workspaceOfOne({ 'a.md': 'one\n' }));
  });
  afterEach(() => dispose());

  async function findingOf(wanted: string): Promise<Json> {
    const { result } = await desk.run('doctor');
    return result.findings.find(({ check }: Json) => check === wanted);
  }

  describe('with a schedule', () => {
    const table = (): string => join(desk.root, 'table');

    beforeEach(async function () {
      needs(this, 'a POSIX shell');
      desk.env['PATH'] = desk.root;
      const text = `#!/bin/sh\n[ "$1" = - ] && exec /bin/cat > '${table()}'\nexec /bin/cat '${table()}'\n`;
      fs.writeFileSync(table(), '');
      fs.writeFileSync(join(desk.root, 'crontab'), text, { mode: 0o755 });
      await desk.ok('schedule', '--using', 'cron', '--every', '5m', '--commit', '--tolerate', '2h');
    });

    for (const [what, from, to, message] of [
      ['folder', / -C \S+/, ' -C /old', /syncs \/old, not this folder/],
      ['program', / \S+ -C /, ' /old/wn -C ', /needs \/old\/wn, which is gone/],
    ] as const) {
      it(`names the command that restores it after its ${what} has moved`, async () => {
        const line = fs.readFileSync(table(), 'utf8');
        fs.writeFileSync(table(), line.replace(from, to));
        const finding = await findingOf('schedule');
        assert.match(finding.message, message);
        await desk.ok(...finding.repair.split(' ').slice(1));
        assert.equal(fs.readFileSync(table(), 'utf8'), line);
        await desk.ok('doctor');
      });
    }

    it('notices that cron doesn’t run it', async () => {
      sharedClock(desk).aheadMs = 20 * 60_000;
      assert.match((await findingOf('schedule')).message, /should sync every 5m, but doesn’t/);
      await desk.ok('schedule', 'run');
      await desk.ok('doctor');
    });
  });

  it('says which side to update, until the device calls with this version', async () => {
    const [lap, ticket] = [new Machine(desk.root, 'lap'), join(desk.root, 'ticket')];
    const whileServing = async (work: (address: string) => Promise<void>): Promise<void> => {
      const server = await desk.serve('serve', '--listen', '127.0.0.1:0');
      await work(server.address).finally(server.stop);
    };
    await whileServing(async (address) => {
      await desk.ok('invite', '--via', address, '--out', ticket);
      await lap.ok('join', ticket, lap.folder);
      await lap.ok('sync');
    });
    const folder = join(desk.folder, '.wn/remotes/programs');
    for (const [version, repair] of [
      ['100.0.0', /on this machine/],
      ['0.0.9', /at lap/],
    ] as const) {
      fs.writeFileSync(join(folder, fs.readdirSync(folder)[0]!), version);
      assert.match((await findingOf('versions')).repair, repair);
      assert.ok((await desk.text('device', 'list')).includes(`runs wn ${version}`));
    }
    assert.match((await findingOf('versions')).repair, /see wn help update/);
    assert.match(await desk.text('help', 'update'), /npm install -g/);
    await whileServing(async (address) => {
      await lap.ok('remote', 'add', 'again', address);
      await lap.ok('sync', 'again');
    });
    assert.equal((await findingOf('versions')).message, `wn ${VERSION} here and at lap`);
  });
});

describe('the disk of an anchor', () => {
  it('is full without room or after a failed write, and each change is logged once', async () => {
    const [clock, stderr] = [new SimClock(), memorySink()];
    let freeBytes = 0;
    const disk = new DiskWatch('root', clock, new ServerLog({ clock, stderr }), () => freeBytes);
    assert.deepEqual([disk.check(), disk.check()], [true, true]);
    freeBytes = 5e6;
    disk.noteError(new WnError('denied', 'no right'));
    assert.equal(disk.check(), false);
    for (const end of [() => clock.advance(60_000), async () => void (freeBytes *= 2)]) {
      disk.noteError(new WnError('disk_full', 'over the quota'));
      assert.equal(disk.check(), true);
      await end();
      assert.equal(disk.check(), false);
    }
    assert.equal(stderr.text.match(/disk_\w+/g)?.join(''), 'disk_fulldisk_has_room'.repeat(3));
  });
});
