/** `wn fsck --repair` where the only remote is a device that answers over a line. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { startWn } from '../support/program.js';
import { seededRng } from '../sync/channels.js';
import { workspaceOfTwo, type Machine } from './machine.js';

const PHOTO = seededRng(3).bytes(50_000);

describe('a damaged copy whose remote is no folder here', function () {
  let desk: Machine;
  let lap: Machine;
  let dispose = (): void => undefined;
  let server: ReturnType<typeof startWn>;

  before(async () => {
    ({ desk, lap, dispose } = await workspaceOfTwo({ 'a.md': 'one\n' }));
    desk.write('photo.bin', PHOTO);
    await desk.ok('commit', '-m', 'photo');
    const line = ['-C', desk.folder, '--json', 'serve', '--listen', '127.0.0.1:0'];
    server = startWn(line, { env: { WN_HOME: desk.home }, timeoutMs: 60_000 });
    const [said] = (await once(createInterface({ input: server.stdout }), 'line')) as [string];
    const { address } = JSON.parse(said) as { address: string };
    await lap.ok('remote', 'remove', 'origin');
    await lap.ok('remote', 'add', 'desk', address);
    await lap.ok('pull');
  });
  after(() => {
    server.kill('SIGKILL');
    dispose();
  });

  /** Flips a byte in the middle of the largest file of a kind; `restore` undoes that. */
  function damage(folder: string, kind: RegExp): { readonly restore: () => void } {
    const all = fs.readdirSync(join(lap.folder, folder), { recursive: true, encoding: 'utf8' });
    const files = all
      .filter((name) => kind.test(name))
      .map((name) => join(lap.folder, folder, name));
    const [file] = files.sort((a, b) => fs.statSync(b).size - fs.statSync(a).size);
    assert(file !== undefined);
    const good = fs.readFileSync(file);
    const bad = Buffer.from(good);
    bad[bad.length >> 1] = ~(bad[bad.length >> 1] ?? 0) & 0xff;
    fs.writeFileSync(file, bad);
    return { restore: () => fs.writeFileSync(file, good) };
  }

  it('gets its commits from there', async () => {
    damage('.wn/logs', /\.segz?$/);
    assert.equal((await lap.run('fsck')).exit, 16);
    const { ok, mended, failed } = await lap.ok('fsck', '--repair');
    assert.deepEqual([ok, mended.length, failed], [true, 1, []]);
    assert.equal((await lap.ok('fsck', '--full')).ok, true);
  });

  it('gets chunks from there, by the command that is advised', async () => {
    damage('.wn/blobs', /[0-9a-f]{16}/);
    lap.write('photo.bin', 'no longer the committed content');
    const { exit, result } = await lap.run('fsck', '--full');
    assert.equal(exit, 16);
    const [, ...advised] = /wn fsck( --\w+)+/.exec(result.problems[0].remedy)![0].split(' ');
    const { ok, mended } = await lap.ok(...advised);
    assert.deepEqual([ok, mended.length], [true, 2]);
    assert.match(result.problems[1].what, /^photo.bin can’t be read in the version of /);
    assert.equal((await lap.ok('fsck', '--full')).ok, true);
  });

  it('drops the temporary copy that a killed repair of an earlier version has left', async () => {
    const left = join(lap.folder, '.wn/mending');
    fs.mkdirSync(join(left, 'logs'), { recursive: true });
    await lap.ok('gc');
    assert.equal(fs.existsSync(left), false);
  });

  it('names the remote that lacks the damaged decisions, too', async () => {
    const strong = join(lap.folder, '.wn/strong');
    fs.mkdirSync(strong, { mode: 0o700, recursive: true });
    fs.writeFileSync(join(strong, 'log'), Buffer.alloc(64, 7), { mode: 0o600 });
    const { exit, result } = await lap.run('fsck', '--repair');
    fs.rmSync(strong, { recursive: true });
    assert.equal(exit, 16);
    assert.match(result.problems[0].remedy, /wn sync/);
    assert.deepEqual(result.failed, [{ name: 'desk', message: 'it lacks the damaged data, too' }]);
  });

  it('is told which remotes could not help, and why', async () => {
    const ended = once(server, 'exit');
    server.kill('SIGKILL');
    await ended;
    await lap.ok('remote', 'add', 'usb', join(lap.root, 'gone'));
    await lap.ok('init', join(lap.root, 'other'));
    await lap.ok('remote', 'add', 'other', join(lap.root, 'other'));
    const { restore } = damage('.wn/logs', /\.segz?$/);
    const { exit, result, text } = await lap.run('fsck', '--repair');
    assert.equal(exit, 16);
    assert.deepEqual(
      result.failed.map(({ name }: { name: string }) => name),
      ['desk', 'usb', 'other'],
    );
    assert.match(text, /usb could not help: no workspace at .*gone/);
    assert.match(text, /other could not help: .* holds another workspace/);
    restore();
    assert.equal((await lap.ok('fsck', '--full')).ok, true);
  });
});
