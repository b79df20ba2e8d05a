/** Modes that only one copy has. `test/scenarios/files/private-files.txt` has the private bit itself. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import { mock } from 'node:test';
import { FILES_PER_BATCH } from '../../../src/tree/write/batches.js';
import { workspaceOfTwo, type Json, type Machine } from '../../commands/machine.js';
import { needs } from '../../support/needs.js';

describe('the private bit', function () {
  let desk: Machine;
  let lap: Machine;
  let dispose = (): void => undefined;

  beforeEach(async function () {
    needs(this, 'file modes');
    ({ desk, lap, dispose } = await workspaceOfTwo({ 'a.conf': 'a\n', 'b.bin': '\0' }));
  });
  afterEach(() => dispose());

  const chmod = (on: Machine, path: string, mode: number): void =>
    fs.chmodSync(join(on.folder, path), mode);
  const modes = (on: Machine, ...paths: string[]): string =>
    paths.map((path) => (fs.statSync(join(on.folder, path)).mode & 0o777).toString(8)).join(' ');
  const changes = async (on: Machine): Promise<string[]> =>
    (await on.ok('status')).changes.map(({ path }: Json) => path);

  it('isn’t set by the umask of a device that receives files, unless the user names them', async () => {
    desk.write('site/index.html', 'a\n');
    await desk.ok('commit');
    const umask = process.umask(0o077);
    await lap.ok('sync').finally(() => process.umask(umask));
    assert.deepEqual([modes(lap, 'site', 'site/index.html'), await changes(lap)], ['700 600', []]);
    lap.write('site/index.html', 'b\n');
    fs.renameSync(join(lap.folder, 'site'), join(lap.folder, 'www'));
    await lap.ok('sync', '-m', 'edit');
    assert.equal((await desk.ok('show', 'www/index.html')).private, undefined);
    assert.equal((await desk.ok('show', 'www')).private, undefined);
    await lap.ok('commit', '--force', 'www', 'www/index.html');
    await lap.ok('sync');
    assert.equal(modes(desk, 'www', 'www/index.html'), '700 600');
    assert.equal((await desk.ok('show', 'www')).private, true);
  });

  for (const command of ['commit', 'commit --strong', 'sync -m x', 'schedule run --commit -q']) {
    it(`is reported once by wn ${command} when a stored file gets it`, async () => {
      const on = command.startsWith('commit') ? desk : lap;
      for (const path of ['a.conf', 'new.conf']) {
        fs.writeFileSync(join(on.folder, 'tmp'), `${path} is new\n`, { mode: 0o600 });
        fs.renameSync(join(on.folder, 'tmp'), join(on.folder, path));
      }
      const { text, result } = await on.run(...command.split(' '));
      const back = command.includes('--strong') ? 'commit --strong a.conf' : 'commit a.conf';
      const hint = `chmod go+rX a.conf && wn ${back}`;
      assert.deepEqual(result.privacyChanges, [{ path: 'a.conf', isPrivate: true, hint }]);
      assert.ok(text.includes('a.conf has become private') && text.includes(hint), text);
      assert.equal((await on.ok('commit')).privacyChanges, undefined);
      chmod(on, 'a.conf', 0o644);
      await on.ok(...back.split(' '));
      await lap.ok('sync');
      assert.deepEqual([modes(desk, 'a.conf'), modes(lap, 'a.conf')], ['644', '644']);
    });
  }

  it('closes a folder that both devices have made, and opens it again', async () => {
    for (const on of [desk, lap]) on.write(`.ssh/${on.name}`, 'a\n');
    chmod(lap, '.ssh', 0o700);
    await desk.ok('commit');
    await lap.ok('sync', '-m', 'keys');
    assert.deepEqual([modes(desk, '.ssh'), modes(lap, '.ssh')], ['700', '700']);
    chmod(desk, '.ssh', 0o755);
    await desk.ok('commit');
    await lap.ok('sync');
    for (const on of [desk, lap]) {
      assert.equal((await on.ok('show', '.ssh')).private, undefined);
      assert.deepEqual([modes(on, '.ssh') === '700', await changes(on)], [false, []]);
    }
  });

  it('goes to the second file of a conflict, and with a strong commit', async () => {
    for (const on of [desk, lap]) on.write('b.bin', `\0${on.name}`);
    chmod(desk, 'b.bin', 0o600);
    await desk.ok('commit');
    await lap.ok('sync', '-m', 'edit');
    await lap.ok('conflicts', 'b.bin', '--resolve', 'both');
    await lap.ok('sync');
    assert.equal(modes(desk, 'b.bin', 'b (desk).bin'), '600 600');
    desk.write('keys/k', 'a\n');
    for (const path of ['keys/k', 'a.conf']) chmod(desk, path, 0o600);
    chmod(desk, 'keys', 0o700);
    await desk.ok('commit', '--strong');
    await lap.ok('sync');
    assert.equal(modes(lap, 'keys', 'keys/k', 'a.conf'), '700 600 600');
    assert.deepEqual([await changes(desk), await changes(lap)], [[], []]);
  });

  it('stays with its file or folder through a swap, and doesn’t pass to the next of that name', async () => {
    for (const name of ['one', 'two', 'site']) desk.write(`${name}/a.md`, `All about ${name}.\n`);
    for (const path of ['one', 'site']) chmod(desk, path, 0o700);
    chmod(desk, 'a.conf', 0o600);
    await desk.ok('commit');
    await lap.ok('sync');
    for (const [from, to] of [
      ['one', 'aside'],
      ['two', 'one'],
      ['aside', 'two'],
      ['site', 'old-site'],
      ['a.conf', 'b.conf'],
    ] as const)
      desk.rename(from, to);
    for (const path of ['site/new.md', 'a.conf']) desk.write(path, `The new ${path}.\n`);
    assert.equal((await desk.ok('commit')).privacyChanges, undefined);
    await lap.ok('sync');
    const paths = ['one', 'two', 'site', 'old-site', 'a.conf', 'b.conf'];
    assert.equal(modes(lap, ...paths), modes(desk, ...paths));
    assert.equal(modes(lap, 'two', 'old-site', 'b.conf'), '700 700 600');
    assert.deepEqual(await changes(lap), []);
  });

  /** As for a folder of another account, or for a setgid folder under systemd's `RestrictSUIDSGID`. */
  async function whileFoldersStayOpen(work: () => Promise<void>): Promise<void> {
    const { fchmodSync } = fs;
    mock.method(fs, 'fchmodSync', (fd: number, mode: number) => {
      if (fs.fstatSync(fd).isDirectory() && (mode & 0o077) === 0)
        throw Object.assign(new Error('refused'), { code: 'EPERM', errno: -1, syscall: 'fchmod' });
      fchmodSync(fd, mode);
    });
    syncBuiltinESMExports();
    await work().finally(() => (mock.restoreAll(), syncBuiltinESMExports()));
  }

  for (const [how, folder, others] of [
    ['in its place', 'hr', 0],
    ['in its place, with several batches', 'hr', FILES_PER_BATCH],
    ['at the path that it moves to', 'staff', 0],
  ] as const) {
    it(`keeps changes out of a folder that can’t be closed ${how}`, async () => {
      for (const name of ['old.md', 'sub/deep.md']) desk.write(`hr/${name}`, `${name}\n`);
      await desk.ok('commit');
      await lap.ok('sync');
      fs.mkdirSync(join(lap.folder, folder), { recursive: true });
      if (folder !== 'hr') await desk.ok('mv', 'hr', folder);
      await desk.ok('mv', 'b.bin', `${folder}/b.bin`);
      chmod(desk, folder, 0o700);
      const secrets = ['new.md', 'new/deep.md', 'old.md', 'sub/deep.md'].map(
        (name) => `${folder}/${name}`,
      );
      for (const path of secrets) desk.write(path, 'salaries\n');
      for (let n = 0; n < others; n++) desk.write(`all/${n}.md`, `${n}\n`);
      desk.write('a.conf', 'b\n');
      await desk.ok('commit');
      const arrived = (): string[] =>
        secrets.filter((path) => lap.has(path) && lap.read(path) === 'salaries\n');

      await whileFoldersStayOpen(async () => {
        for (const run of ['first', 'second']) {
          const { exit, text } = await lap.run('sync');
          assert.deepEqual([exit, arrived(), lap.read('a.conf')], [3, [], 'b\n'], run);
          assert.match(text, /private folder that can’t be closed/);
          assert.ok(!lap.has(`${folder}/b.bin`));
          assert.deepEqual(await changes(lap), []);
        }
      });
      await lap.ok('sync');
      assert.deepEqual([modes(lap, folder), arrived(), await changes(lap)], ['700', secrets, []]);
      assert.equal(lap.read(`${folder}/b.bin`), '\0');
    });
  }

  it('is reported if a save by renaming takes it away', async () => {
    chmod(desk, 'a.conf', 0o600);
    await desk.ok('commit');
    desk.replace('a.conf', 'b\n');
    chmod(desk, 'a.conf', 0o644);
    assert.deepEqual((await desk.ok('commit')).privacyChanges, [
      { path: 'a.conf', isPrivate: false, hint: 'chmod go-rwx a.conf && wn commit a.conf' },
    ]);
  });

  it('doesn’t change when the record of the files is lost', async () => {
    chmod(desk, 'b.bin', 0o600);
    await desk.ok('commit');
    await lap.ok('sync');
    chmod(lap, 'a.conf', 0o600);
    fs.rmSync(join(lap.folder, '.wn/tree'), { recursive: true });
    assert.equal((await lap.ok('commit')).commit, null);
    assert.equal(modes(lap, 'a.conf', 'b.bin'), '600 600');
    chmod(lap, 'b.bin', 0o644);
    assert.deepEqual(await changes(lap), ['b.bin']);
    chmod(desk, 'a.conf', 0);
    assert.deepEqual(await changes(desk), []);
  });
});
