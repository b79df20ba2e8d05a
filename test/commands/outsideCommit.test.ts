/** What a commit leaves on this device, or can't pass on as it is, and who is told. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { needs } from '../support/needs.js';
import { skip } from '../support/skip.js';
import { sharedClock } from './clock.js';
import { type Json, type Machine, workspaceOfTwo } from './machine.js';
import { HOLDS } from '../../src/tree/paths/holds.js';

const pathsOf = (items: readonly { path: string }[] = []) => items.map(({ path }) => path).sort();

describe('outside of a commit', () => {
  let desk: Machine;
  let lap: Machine;
  const cleanUps: (() => unknown)[] = [];
  beforeEach(async () => {
    const made = await workspaceOfTwo({ 'deny.conf': 'deny 1;\ndeny 2;\n', 'old/a.md': 'a\n' });
    ({ desk, lap } = made);
    cleanUps.push(made.dispose);
  });
  afterEach(() =>
    cleanUps
      .splice(0)
      .reverse()
      .forEach((cleanUp) => cleanUp()),
  );

  function openOn(machine: Machine, path: string, text: string, flags = 'w') {
    let fd: number | null = fs.openSync(join(machine.folder, path), flags);
    const close = (rest = '') => {
      if (fd === null) return;
      fs.writeSync(fd, rest);
      fs.closeSync(fd);
      fd = null;
    };
    fs.writeSync(fd, text);
    cleanUps.push(close);
    return close;
  }

  describe('a name like a temporary file’s', () => {
    const NAMES = ['.sync', '.zshrc.CentOS', 'old/10-main.part', 'old/12345678.tmp'];
    const writeAll = () => {
      for (const name of [...NAMES, 'a.md~', '.a.md.swp', '.DS_Store'])
        desk.write(name === '.sync' ? '.sync/files.yml' : name, name);
    };

    it('is listed until one commit has named it, and syncs after its hint', async () => {
      writeAll();
      await desk.ok('commit', 'deny.conf');
      const { leftOut } = await desk.ok('status', '--check');
      assert.deepEqual(pathsOf(leftOut), NAMES);
      assert.deepEqual(pathsOf((await desk.ok('commit')).temporaryNames), NAMES);
      assert.equal((await desk.ok('commit')).temporaryNames, undefined);
      assert.equal((await desk.ok('status')).leftOut, undefined);
      for (const { repair } of leftOut) await desk.ok(...repair.split('wn ')[1].split(' '));
      await lap.ok('sync');
      assert.ok(NAMES.every((name) => lap.has(name)) && lap.has('.sync/files.yml'));
    });

    it('isn’t named if a rule ignores it', async () => {
      writeAll();
      desk.write('.wnignore', '*.part\n.sync/\n');
      const { temporaryNames } = await desk.ok('commit');
      assert.deepEqual(pathsOf(temporaryNames), ['.zshrc.CentOS', 'old/12345678.tmp']);
    });

    it('isn’t named while a program is writing the file', async function () {
      needs(this, 'Linux');
      openOn(desk, 'film.mp4.part', 'half');
      assert.equal((await desk.ok('commit')).temporaryNames, undefined);
    });
  });

  describe('a file that Git encrypts', () => {
    const git = (...args: string[]) =>
      execFileSync('git', args, { cwd: desk.root, stdio: 'ignore' });
    async function refusedOf(...paths: string[]) {
      for (const path of paths)
        desk.write(path, `password: ${/^(db|copy)/.test(path) ? 'tulip' : path}\n`);
      const listed = pathsOf((await desk.ok('status')).refused);
      assert.deepEqual(pathsOf((await desk.run('commit')).result.refused), listed);
      return listed;
    }

    it('stays out, unlike files with other filters, until it is forced', async () => {
      desk.write(
        '.gitattributes',
        '[attr]hidden filter=crypt -diff\r\n*.yml filter=git-crypt-ops\r\nopen.yml !filter\r\n' +
          'vault/** hidden\r\n*.psd filter=lfs\r\n*.ipynb filter=nbstripout\r\n*.png filter=image\r\n',
      );
      desk.write('sub/.gitattributes', '*.yml -filter\n');
      const others = ['open.yml', 'sub/b.yml', 'a.psd', 'a.ipynb', 'a.png'];
      assert.deepEqual(await refusedOf('a.yml', 'vault/in/x', ...others), ['a.yml', 'vault/in/x']);
      const { secrets } = await desk.ok('commit', 'a.yml', '--force');
      const looksLike = 'a secret that Git encrypts (filter=git-crypt-ops)';
      assert.deepEqual(secrets, [{ path: 'a.yml', looksLike }]);
    });

    it('is found by Git’s files outside of the workspace, and by a filter’s command', async function () {
      try {
        git('init');
      } catch {
        skip(this, 'needs git');
      }
      git('config', 'filter.mine.clean', 'openssl aes-256-cbc -nosalt');
      git('config', 'filter.tidy.clean', 'indent');
      const above = '/desk/above.yml filter=mine\n/b.yml filter=mine\n*.c filter=tidy\n';
      fs.writeFileSync(join(desk.root, '.gitattributes'), above);
      fs.mkdirSync(join(desk.root, '.git/info'), { recursive: true });
      fs.writeFileSync(join(desk.root, '.git/info/attributes'), 'info.yml filter=sops\n');
      desk.write('.gitattributes', 'info.yml -filter\n');
      const refused = await refusedOf('above.yml', 'info.yml', 'b.yml', 'a.c');
      assert.deepEqual(refused, ['above.yml', 'info.yml']);
    });

    it('is found by each form of rule that Git knows', async function () {
      try {
        git('init');
      } catch {
        skip(this, 'needs git');
      }
      git('config', 'core.ignoreCase', 'true');
      const macros = '[attr]hidden filter=git-crypt\n[attr]private hidden -diff\n';
      fs.writeFileSync(join(desk.root, '.gitattributes'), macros);
      desk.write('.gitattributes', '"caf\\303\\251.yml" hidden\nin/* private\n*.CFG hidden\n');
      const hidden = ['café.yml', 'in/-a b.yml', 'old/x.cfg'];
      assert.deepEqual(await refusedOf(...hidden, 'cafe.yml', 'old/x.yml'), hidden);
    });

    it('costs one start of Git for all folders', async function () {
      needs(this, 'Linux');
      try {
        git('init');
      } catch {
        skip(this, 'needs git');
      }
      const trace = join(desk.root, 'trace');
      desk.env['GIT_TRACE'] = trace;
      desk.write('fresh/.gitattributes', '*.yml filter=git-crypt\n');
      for (const folder of 'abcde') desk.write(`fresh/${folder}/db.yml`, `password: ${folder}\n`);
      const { refused } = await desk.ok('init', 'fresh', '--yes', '--no-recovery-key');
      assert.equal(refused.length, 5);
      assert.equal(fs.readFileSync(trace, 'utf8').match(/ git (check-attr|config) /g)?.length, 1);
    });

    it('stays out under another name, and so does its copy', async () => {
      desk.write('.gitattributes', 'db.yml filter=git-crypt\n');
      assert.deepEqual(await refusedOf('db.yml', 'db.bak'), ['db.bak', 'db.yml']);
      desk.rename('db.yml', 'prod.yml');
      desk.write('prod.yml', 'password: rose\n');
      desk.write('plain.yml', 'password: other\n');
      assert.deepEqual(await refusedOf('copy.yml'), ['copy.yml', 'db.bak', 'prod.yml']);
      await desk.ok('commit', '--force', 'copy.yml', 'db.bak', 'prod.yml');
      assert.deepEqual(await refusedOf(), []);
    });

    for (const mover of ['mv', 'wn mv'])
      it(`stays out from its first edit on, if ${mover} has put a committed file under the rule`, async () => {
        desk.write('.gitattributes', 'vault/*.conf filter=git-crypt\n');
        desk.write('vault/.keep', '');
        await desk.ok('commit');
        if (mover === 'mv') desk.rename('deny.conf', 'vault/deny.conf');
        else await desk.ok('mv', 'deny.conf', 'vault/deny.conf');
        assert.deepEqual(await refusedOf(), []);
        assert.deepEqual(await refusedOf('vault/deny.conf'), ['vault/deny.conf']);
      });

    it('is refused by wn new, like other secrets', async () => {
      desk.write('.gitattributes', 'vault/** filter=git-crypt\n');
      const failureOf = async (...argv) => (await desk.run('new', ...argv)).failure?.code;
      assert.equal(await failureOf('vault/db.yml', '--body', 'password: rose'), 'secret');
      assert.equal(await failureOf('.env'), 'secret');
      assert.equal(await failureOf('vault/more/'), undefined);
      assert.equal(await failureOf('plain.yml', '--body', 'port: 80'), undefined);
    });

    for (const mover of ['mv', 'wn mv', 'another device'])
      it(`stays out if ${mover} takes its folder away from the rule`, async () => {
        desk.write('.gitattributes', 'vault/**/*.yml filter=git-crypt\n');
        desk.write('vault/about.txt', 'Our passwords\n');
        await desk.ok('sync', '-m', 'vault');
        await lap.ok('sync');
        desk.write('vault/db.yml', 'password: rose\n');
        desk.write('vault/more/db.yml', 'password: lily\n');
        if (mover === 'mv') desk.rename('vault', 'open');
        else await (mover === 'wn mv' ? desk : lap).ok('mv', 'vault', 'open');
        await lap.ok('sync');
        await desk.run('pull');
        await desk.run('sync', '-m', 'later');
        await lap.ok('sync');
        const names = fs.readdirSync(lap.folder, { recursive: true }).join('\n');
        assert.match(names, /open.about\.txt/);
        assert.doesNotMatch(names, /db\.yml/);
        assert.equal(desk.read(`${mover === 'mv' ? 'open' : 'vault'}/db.yml`), 'password: rose\n');
        // A new ignore rule makes wn review the paths that it keeps back.
        desk.write('.wnignore', '*.log\n');
        assert.match(JSON.stringify(await desk.ok('status')), /db\.yml[^}]*looks like a secret/);
      });

    it('stays out if it was committed before, and goes on syncing once it is forced', async () => {
      desk.write('.gitattributes', '*.conf filter=git-crypt\n');
      desk.write('deny.conf', 'deny 3;\n');
      assert.deepEqual(pathsOf((await desk.partly('commit')).refused), ['deny.conf']);
      assert.deepEqual(pathsOf((await desk.ok('commit', 'deny.conf', '--force')).secrets), [
        'deny.conf',
      ]);
      desk.write('deny.conf', 'deny 4;\n');
      assert.equal((await desk.ok('commit')).secrets, undefined);
      await lap.ok('sync');
      assert.equal(lap.read('deny.conf'), 'deny 4;\n');
    });
  });

  it('an edit that waits is named by the path to which a pull has moved it', async () => {
    desk.write('logo.bin', '\0first');
    await desk.ok('sync', '-m', 'logo');
    await lap.ok('sync');
    await desk.ok('mv', 'logo.bin', 'former.bin');
    desk.write('former.bin', '\0second');
    desk.write('logo.bin', '\0other');
    await desk.ok('sync', '-m', 'new logo');
    lap.write('logo.bin', '\0mine');
    assert.deepEqual((await lap.run('pull')).result.waiting, ['former.bin']);
    assert.deepEqual([lap.read('former.bin'), lap.read('logo.bin')], ['\0mine', '\0other']);
  });

  it('an edit that a pull has moved doesn’t count as an older file that was copied in', async () => {
    await lap.ok('sync');
    lap.write('deny.conf', 'deny 7;\n');
    fs.utimesSync(join(lap.folder, 'deny.conf'), new Date(2020, 0), new Date(2020, 0));
    await desk.ok('mv', 'deny.conf', 'rules.conf');
    await desk.ok('sync');
    await lap.ok('pull');
    assert.equal((await lap.ok('commit')).reverted, undefined);
    assert.equal(lap.read('rules.conf'), 'deny 7;\n');
  });

  it('cron holds files of an old backup that would take back changes of another device', async () => {
    await lap.ok('sync');
    const backup = { 'deny.conf': lap.read('deny.conf'), 'old/a.md': lap.read('old/a.md') };
    desk.write('deny.conf', 'deny 3;\n');
    fs.rmSync(join(desk.folder, 'old/a.md'));
    await desk.ok('commit');
    await lap.ok('pull');
    for (const [path, text] of Object.entries(backup)) {
      lap.write(path, text);
      fs.utimesSync(join(lap.folder, path), new Date(2020, 0), new Date(2020, 0));
    }
    const { exit, result } = await lap.run('schedule', 'run', '--commit');
    assert.deepEqual([exit, pathsOf(result.refused)], [3, Object.keys(backup)]);
    assert.deepEqual([desk.files(), desk.read('deny.conf')], [['deny.conf'], 'deny 3;\n']);
    const [toDrop, toKeep] = result.refused.map(({ why }: Json) => String(why).match(/wn [^;]+/g));
    for (const hint of [toDrop[0], toKeep[0]]) await lap.ok(...hint.split(' ').slice(1));
    await lap.ok('schedule', 'run', '--commit');
    assert.deepEqual([lap.read('deny.conf'), desk.read('old/a.md')], ['deny 3;\n', 'a\n']);
  });

  describe('a file that a program is writing', () => {
    before(function () {
      needs(this, 'Linux');
    });
    const cron = () => lap.run('schedule', 'run', '--commit');

    it('waits for a later scheduled run if it is code or settings', async () => {
      const closes = ['deny.conf', 'new.json', 'run'].map((path) =>
        openOn(lap, path, path === 'run' ? '#!/bin/sh\n' : ''),
      );
      const others = ['app.log', 'access_log', 'nohup.out', 'notes.md', 'rows.csv', 'trace.dat'];
      for (const path of others) openOn(lap, path, '12:00 started, pid 7\n');
      const { exit, result } = await cron();
      assert.deepEqual([exit, result.refused], [0, []]);
      assert.deepEqual(desk.files(), [...others, 'deny.conf', 'old/a.md'].sort());
      assert.equal(desk.read('deny.conf'), 'deny 1;\ndeny 2;\n');
      for (const close of closes) close('end\n');
      await cron();
      assert.deepEqual([desk.read('deny.conf'), desk.read('new.json')], ['end\n', 'end\n']);
    });

    it('waits if it is an archive or a rewritten table, which is reported only after an hour', async () => {
      const rows = (count: number, word: string) => `id,state\n${`1,${word}\n`.repeat(count)}`;
      const zip = 'PK\x03\x04\0text';
      const whole = `${zip}PK\x05\x06${'\0'.repeat(18)}`;
      const before = { 'a.tgz': '\0whole', 'all.csv': rows(3, 'old'), 'half.xlsx': whole };
      for (const [path, text] of Object.entries({ ...before, 'grown.csv': rows(3, 'old') }))
        lap.write(path, text);
      await cron();
      openOn(lap, 'a.tgz', '\0half, and longer than before');
      openOn(lap, 'all.csv', rows(5, 'new'));
      openOn(lap, 'half.xlsx', zip.repeat(9));
      openOn(lap, 'begun.mp4', '');
      openOn(lap, 'grown.csv', '2,new\n', 'a');
      openOn(lap, 'saved.docx', whole);
      await cron();
      sharedClock(lap).aheadMs += HOLDS.open.silentMs;
      assert.equal((await cron()).exit, 0);
      for (const [path, text] of Object.entries(before)) assert.equal(desk.read(path), text);
      for (const path of ['grown.csv', 'saved.docx']) assert.equal(desk.read(path), lap.read(path));
      sharedClock(lap).aheadMs += HOLDS.being_written.silentMs;
      const { exit, result } = await cron();
      const waiting = [...Object.keys(before), 'begun.mp4'].sort();
      assert.deepEqual([exit, pathsOf(result.refused)], [3, waiting]);
    });

    it('stays at its place elsewhere if the script has moved the old version away', async () => {
      lap.rename('deny.conf', 'deny.old');
      openOn(lap, 'deny.conf', 'deny 3;\n');
      await cron();
      assert.equal(desk.read('deny.conf'), 'deny 1;\ndeny 2;\n');
    });

    it('isn’t deleted elsewhere if it is renamed meanwhile', async () => {
      const close = openOn(lap, 'deny.conf', 'deny 3;\n', 'a');
      lap.rename('deny.conf', 'block.conf');
      await cron();
      assert.deepEqual(desk.files(), ['deny.conf', 'old/a.md']);
      close();
      await cron();
      assert.deepEqual(desk.files(), ['block.conf', 'old/a.md']);
    });

    it('is reported if that lasts, and a typed commit takes it', async () => {
      openOn(lap, 'deny.conf', 'deny 3;\n');
      await cron();
      assert.equal((await lap.ok('status')).leftOut, undefined);
      sharedClock(lap).aheadMs += HOLDS.open.silentMs;
      const { exit, result } = await cron();
      assert.deepEqual([exit, pathsOf(result.refused)], [3, ['deny.conf']]);
      assert.match(
        await lap.text('status'),
        /deny\.conf: .*open for writing.*wn commit deny\.conf/,
      );
      await lap.ok('sync', '-m', 'as it is');
      assert.equal(desk.read('deny.conf'), 'deny 3;\n');
      assert.equal((await lap.ok('status', '--check')).leftOut, undefined);
    });
  });
});
