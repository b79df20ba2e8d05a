/** A server's copy under another user, in a new container, and as the sender sees it. */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { SYSTEM } from '../../src/node/system/current.js';
import { workspaceOfTwo, type Machine } from '../commands/machine.js';
import { needs } from '../support/needs.js';
import { skip } from '../support/skip.js';

describe('a server’s copy', function () {
  const { geteuid } = process;
  const { id: machineId } = SYSTEM.machine;
  let desk: Machine;
  let web: Machine;
  let dispose: () => void;
  let link: string;

  before(function () {
    needs(this, 'a POSIX shell', 'symlinks', 'file modes');
  });
  beforeEach(async () => {
    ({ desk, lap: web, dispose } = await workspaceOfTwo({ 'a.md': 'one\n' }));
    link = join(desk.root, 'live');
    for (const { env } of [desk, web]) env['PATH'] = process.env['PATH']!;
    await web.ok('config', 'publish.link', link);
    await desk.ok('remote', 'add', 'web', web.folder);
  });
  afterEach(() => {
    process.geteuid = geteuid!;
    Object.assign(SYSTEM.machine, { id: machineId });
    dispose();
  });

  const published = (): string => fs.readFileSync(join(link, 'a.md'), 'utf8');
  const moveTo = (machine: string) => Object.assign(SYSTEM.machine, { id: () => machine });

  async function release(text: string): Promise<void> {
    desk.write('a.md', text);
    await desk.ok('commit');
  }

  describe('in a new container', () => {
    it('goes on publishing, also with settings of an earlier version', async () => {
      const config = () => JSON.parse(web.read('.wn/config'));
      const { commandsDeviceMark, ...earlier } = config();
      web.write('.wn/config', JSON.stringify(earlier));
      await web.ok('sync');
      assert.equal(config().commandsDeviceMark, commandsDeviceMark);
      for (const pod of ['pod-1', 'pod-2']) {
        await release(`${pod}\n`);
        moveTo(pod);
        await web.ok('sync');
        await web.ok('config', 'hooks.timeout', '10');
        assert.equal(published(), `${pod}\n`);
      }
    });

    it('is off for another user, even if the copy names a home with the key that has set it', async () => {
      await release('two\n');
      moveTo('another machine');
      const { notices } = await desk.run('sync', '-q');
      assert.match(notices, /at web, publish\.link or hooks\.arrived is off/);
      assert.deepEqual([web.read('a.md'), published()], ['two\n', 'one\n']);
    });
  });

  it('tells the sender of a refused state on standard error, and fails only if asked to', async () => {
    await web.ok('config', 'hooks.check', '! grep broken a.md');
    await release('broken\n');
    for (const words of ['sync', 'sync -q', 'push -q', 'sync --json']) {
      const { exit, notices } = await desk.run(...words.split(' '));
      assert.equal(exit, 0);
      assert.match(notices, /^wn: at web, the new state wasn’t published; .*\n$/, words);
    }
    const { exit, failure, notices } = await desk.run('push', '-q', '--fail-on-undelivered');
    assert.deepEqual([exit, notices], [4, '']);
    assert.match(failure!.message, /at web, the new state wasn’t published/);
    await release('two\n');
    const passed = await desk.run('push', '-q', '--fail-on-undelivered');
    assert.deepEqual([passed.exit, passed.notices, published()], [0, '', 'two\n']);
  });

  it('reports on the state that has just arrived, if it is called through the network', async () => {
    await web.ok('config', 'hooks.check', '! grep broken a.md');
    const server = await web.serve('serve', '--listen', '127.0.0.1:0');
    try {
      await desk.ok('remote', 'add', 'web', server.address);
      for (const [text, exit] of Object.entries({ broken: 4, corrected: 0, 'broken again': 4 })) {
        await release(text);
        assert.equal((await desk.run('push', '--fail-on-undelivered')).exit, exit, text);
      }
    } finally {
      await server.stop();
    }
  });

  describe('under the superuser', () => {
    const OWNER = 12_345;
    const paths = (folder: string): string[] => [
      folder,
      ...fs.readdirSync(folder, { recursive: true, encoding: 'utf8' }).map((p) => join(folder, p)),
    ];
    const snapshot = (): string[] =>
      [web.folder, web.home].flatMap(paths).map((path) => {
        const stat = fs.lstatSync(path);
        return stat.isFile() ? `${path} ${stat.ino} ${stat.size} ${stat.mtimeMs}` : path;
      });

    function becomeSuperuser(): void {
      if (geteuid!() !== 0) process.geteuid = () => 0;
      else for (const path of [web.folder, web.home].flatMap(paths)) fs.lchownSync(path, OWNER, 0);
    }

    const READING = ['status', 'log', 'diff', 'list', 'show a.md', 'config', 'conflicts'];
    const WRITING = [
      ...['sync', 'pull', 'push', 'sync --dry-run', 'schedule run -q', 'commit', 'set a.md k=1'],
      ...['config hooks.timeout 5', 'remote add x ../x', 'reindex', 'gc', 'rm a.md'],
    ];

    for (const hasIndex of [true, false]) {
      it(`can be read ${hasIndex ? 'with' : 'without'} its index, and stays as it is`, async () => {
        await release('two\n');
        web.write('b.md', 'new\n');
        if (!hasIndex) web.remove('.wn/index');
        becomeSuperuser();
        const before = snapshot();
        for (const line of [...READING, ...WRITING]) {
          const { failure } = await web.run(...line.split(' '));
          assert.equal(failure?.code, READING.includes(line) ? undefined : 'unsafe_mode', line);
          assert.deepEqual(snapshot(), before, line);
        }
      });
    }

    it('stays as it is when it serves as a remote, and so does its owner’s home', async function () {
      if (geteuid!() !== 0) skip(this, 'only the superuser can give a folder away');
      await release('two\n');
      becomeSuperuser();
      const before = snapshot();
      assert.notEqual((await desk.run('push')).exit, 0);
      await desk.ok('pull');
      for (const line of ['down', 'config up.bytesPerSecondMax 1MB'])
        assert.equal((await web.run(...line.split(' '))).failure?.code, 'unsafe_mode', line);
      assert.deepEqual(snapshot(), before);
    });
  });
});
