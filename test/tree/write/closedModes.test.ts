/** Modes such as 640 and 750, which keep other accounts out and let a group in. */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { utf8 } from '../../../src/core/bytes.js';
import { hashHex } from '../../../src/core/model/crypto.js';
import { workspaceOfTwo, type Json, type Machine } from '../../commands/machine.js';
import { needs } from '../../support/needs.js';
import { skip } from '../../support/skip.js';

const SHADOW = `root:$6$madeup$${'aB3'.repeat(28)}:20000:0:99999:7:::\n`;
const KEY = `-----BEGIN ${'PRIVATE'} KEY-----\n${'MIIEvQ7b'.repeat(8)}\n-----END PRIVATE KEY-----\n`;
const MAP_PAGE = `<script src="/maps?key=AIza${'Sy4k9Qw'.repeat(5)}"></script>\n`;

describe('a mode that keeps other accounts out', function () {
  let desk: Machine;
  let lap: Machine;
  let dispose = (): void => undefined;
  let umaskBefore: number;

  async function startUnder(umask: number): Promise<void> {
    dispose();
    process.umask(umask);
    ({ desk, lap, dispose } = await workspaceOfTwo({ 'a.conf': 'a\n', 'site/b.html': 'b\n' }));
  }

  before(function () {
    needs(this, 'file modes');
  });
  beforeEach(async () => {
    umaskBefore = process.umask(0o022);
    await startUnder(0o022);
  });
  afterEach(() => {
    process.umask(umaskBefore);
    dispose();
    dispose = () => undefined;
  });

  function setModes(on: Machine, wanted: Record<string, number>): void {
    for (const [path, mode] of Object.entries(wanted)) {
      if (!on.has(path)) on.write(path, `All about ${path}.\n`);
      fs.chmodSync(join(on.folder, path), mode);
    }
  }
  const modesIn = (folder: string, ...paths: string[]): string =>
    paths.map((path) => (fs.statSync(join(folder, path)).mode & 0o777).toString(8)).join(' ');
  const modes = (on: Machine, ...paths: string[]): string => modesIn(on.folder, ...paths);
  const changes = async (on: Machine): Promise<string[]> =>
    (await on.ok('status')).changes.map(({ path }: Json) => path);
  const isPrivate = async (path: string): Promise<boolean> =>
    (await desk.ok('show', path)).private === true;
  async function share(): Promise<void> {
    await desk.ok('commit');
    await lap.ok('sync');
  }

  it('makes a new file or folder private, also in a published folder', async () => {
    setModes(desk, { 'db.yml': 0o640, 'team.yml': 0o660, run: 0o750, 'keys/k': 0o644 });
    setModes(desk, { keys: 0o750 });
    await share();
    const live = join(desk.root, 'live');
    await desk.ok('config', 'publish.link', live);
    const paths = ['db.yml', 'team.yml', 'run', 'keys', 'a.conf'];
    assert.equal(modes(lap, ...paths), '600 600 700 700 644');
    assert.equal(modesIn(live, ...paths), '600 600 700 700 644');
    assert.equal(modes(desk, ...paths), '640 660 750 750 644');
    assert.deepEqual([await changes(desk), await changes(lap)], [[], []]);
  });

  it('makes a committed path private, says so, and the hint takes it back', async () => {
    setModes(desk, { 'a.conf': 0o640, site: 0o750 });
    assert.deepEqual(await changes(desk), ['a.conf', 'site']);
    const { privacyChanges } = await desk.ok('commit');
    assert.equal(privacyChanges[0].hint, 'chmod go+rX a.conf && wn commit a.conf');
    await lap.ok('sync');
    assert.equal(modes(lap, 'a.conf', 'site'), '600 700');
    setModes(desk, { 'a.conf': 0o644, site: 0o755 });
    await share();
    assert.equal(modes(lap, 'a.conf', 'site'), '644 755');
  });

  it('still counts after wn mv has moved the path', async () => {
    setModes(desk, { 'a.conf': 0o640, site: 0o750 });
    await desk.ok('mv', 'a.conf', 'b.conf');
    await desk.ok('mv', 'site', 'www');
    await share();
    assert.equal(modes(lap, 'b.conf', 'www'), '600 700');
  });

  it('stays when a bad edit is discarded, and comes back with a deleted file', async () => {
    setModes(desk, { 'a.conf': 0o640 });
    desk.write('a.conf', 'bad\n');
    await desk.ok('restore', 'a.conf');
    assert.equal(modes(desk, 'a.conf'), '640');
    await desk.ok('commit');
    fs.rmSync(join(desk.folder, 'a.conf'));
    await desk.ok('restore', 'a.conf');
    assert.deepEqual([modes(desk, 'a.conf'), await changes(desk)], ['640', []]);
  });

  it('goes with a restore if it is the only change', async () => {
    setModes(desk, { 'a.conf': 0o640, site: 0o750 });
    await desk.ok('restore', 'a.conf', 'site');
    assert.deepEqual([modes(desk, 'a.conf', 'site'), await changes(desk)], ['644 755', []]);
  });

  it('is no change in a copy that follows a tag', async () => {
    await desk.ok('tag', 'live');
    await lap.ok('sync');
    await lap.ok('config', 'receive.tag', 'live');
    setModes(lap, { 'a.conf': 0o640, site: 0o750 });
    assert.deepEqual(await changes(lap), []);
    desk.write('a.conf', 'edited\n');
    setModes(desk, { 'a.conf': 0o640 });
    await desk.ok('commit');
    await desk.ok('tag', '--force', 'live');
    await lap.ok('sync', '-m', 'cron');
    assert.deepEqual([lap.read('a.conf'), modes(lap, 'a.conf', 'site')], ['edited\n', '640 750']);
  });

  for (const step of ['nothing', 'an edit', 'a move']) {
    it(`stays on a server when the path becomes private, together with ${step}`, async () => {
      setModes(lap, { 'a.conf': 0o640, site: 0o750 });
      setModes(desk, { 'a.conf': 0o600, site: 0o700 });
      if (step === 'an edit') desk.write('a.conf', 'edited\n');
      const [file, folder] = step === 'a move' ? ['b.conf', 'www'] : ['a.conf', 'site'];
      desk.rename('a.conf', file);
      desk.rename('site', folder);
      await share();
      desk.write(file, 'edited again\n');
      await share();
      assert.equal(lap.read(file), 'edited again\n');
      assert.deepEqual([modes(lap, file, folder), await changes(lap)], ['640 750', []]);
    });
  }

  describe('that a umask explains', () => {
    it('is no change under the umask of the command', async () => {
      process.umask(0o027);
      desk.write('news/today.html', 'c\n');
      setModes(desk, { 'a.conf': 0o640, 'team.yml': 0o660 });
      await desk.ok('commit');
      process.umask(0o022);
      desk.write('news/today.html', 'd\n');
      desk.rename('news', 'old');
      await share();
      assert.equal(modes(lap, 'old', 'old/today.html', 'a.conf', 'team.yml'), '755 644 644 644');
    });

    it('is no change under the umask of the copy, whatever cron’s is', async () => {
      await startUnder(0o027);
      for (const cron of [0o022, 0o077]) {
        process.umask(0o027);
        desk.write(`${cron}/new.html`, `${cron}\n`);
        process.umask(cron);
        await desk.ok('commit');
        assert.deepEqual(
          [await isPrivate(`${cron}`), await isPrivate(`${cron}/new.html`)],
          [false, false],
        );
      }
    });

    it('follows the terminal in which the user last committed', async () => {
      for (const umask of [0o027, 0o022]) {
        process.umask(umask);
        desk.interactive = true;
        await desk.ok('commit');
        desk.interactive = false;
        process.umask(0o022);
        setModes(desk, { [`${umask}.yml`]: 0o640 });
        await desk.ok('commit');
        assert.equal(await isPrivate(`${umask}.yml`), umask === 0o022);
      }
    });

    it('is private at a terminal with another umask than the copy has stored', async () => {
      await startUnder(0o027);
      process.umask(0o022);
      setModes(desk, { 'db.yml': 0o640 });
      desk.write('a.conf', 'edited\n');
      desk.interactive = true;
      await desk.ok('commit');
      const bits = [await isPrivate('db.yml'), await isPrivate('a.conf'), await isPrivate('site')];
      assert.deepEqual(bits, [true, false, false]);
    });

    it('is no change if cron has written the path under its own umask', async () => {
      desk.write('news/today.html', 'c\n');
      await desk.ok('commit');
      process.umask(0o027);
      await lap.ok('sync');
      process.umask(0o022);
      lap.write('news/today.html', 'd\n');
      await lap.ok('sync', '-m', 'edit');
      assert.equal(modes(lap, 'news', 'news/today.html'), '750 640');
      assert.equal(modes(desk, 'news', 'news/today.html'), '755 644');
    });

    it('gives way to chmod 600, here and on other devices', async () => {
      await startUnder(0o027);
      setModes(desk, { 'a.conf': 0o600 });
      await share();
      assert.equal(modes(lap, 'a.conf'), '600');
    });

    it('is never 640 under a umask of 077', async () => {
      await startUnder(0o077);
      setModes(desk, { 'db.yml': 0o640 });
      await desk.ok('commit');
      assert.equal(await isPrivate('db.yml'), true);
    });
  });

  describe('of 000', () => {
    it('makes a new file private, and no committed one', async function () {
      if (process.geteuid?.() !== 0) skip(this, 'only root can read such a file');
      await startUnder(0o022);
      desk.write('hosts', '127.0.0.1 localhost\n');
      await desk.ok('commit');
      desk.write('gshadow', 'root:::\n');
      setModes(desk, { gshadow: 0o000, hosts: 0o000 });
      await desk.ok('commit', '--force', 'gshadow');
      await share();
      assert.deepEqual([modes(desk, 'gshadow'), modes(lap, 'gshadow')], ['0', '600']);
      assert.deepEqual([await isPrivate('hosts'), await changes(desk)], [false, []]);

      desk.remove('gshadow');
      await desk.ok('restore', 'gshadow');
      assert.deepEqual([modes(desk, 'gshadow'), await isPrivate('gshadow')], ['0', true]);
    });
  });

  describe('under a umask of 027', () => {
    beforeEach(() => startUnder(0o027));
    const privateAmong = async (...paths: string[]): Promise<string[]> => {
      const found: string[] = [];
      for (const path of paths) if (await isPrivate(path)) found.push(path);
      return found;
    };
    const listed = async (): Promise<Json[]> =>
      (await desk.ok('doctor')).findings.filter(({ kind }: Json) => kind === 'closed_mode');
    const DEPLOY = ['deploy', '../dist', '--to', 'www', '--build', '1', '--wait', '0'];
    async function refusal(...flags: string[]): Promise<string> {
      const { failure } = await desk.run(...DEPLOY, ...flags);
      assert.equal(failure?.code, 'invalid');
      return `${failure.message}\n${failure.hint}`;
    }

    it('makes an allowed secret private, but no page with a browser’s key', async () => {
      await desk.ok('config', 'commit.allowSecrets', '.');
      const secrets = { shadow: SHADOW, 'tls/web.pem': KEY, 'db.conf': 'password = hT4kq9Zw\n' };
      const files = { ...secrets, 'map.html': MAP_PAGE, hosts: '127.0.0.1 localhost\n' };
      for (const [path, text] of Object.entries(files)) desk.write(path, text);
      await desk.ok('commit');
      assert.deepEqual(await privateAmong(...Object.keys(files), 'tls'), Object.keys(secrets));
      assert.deepEqual([modes(desk, 'shadow'), await changes(desk)], ['640', []]);
    });

    it('makes a forced secret private, and its copy, and what Git encrypts', async () => {
      desk.write('web.pem', KEY);
      desk.write('.gitattributes', 'vault.txt filter=git-crypt\n');
      desk.write('vault.txt', 'plain words\n');
      await desk.ok('commit', '--force', 'web.pem', 'vault.txt', '.gitattributes');
      desk.write('copy.txt', `The old key:\n${KEY}`);
      desk.write('de.json', '{\n  "password": "hT4kq9Zw"\n}\n');
      await desk.ok('commit');
      const secrets = ['web.pem', 'vault.txt', 'copy.txt'];
      assert.deepEqual(await privateAmong(...secrets, 'de.json', '.gitattributes'), secrets);
    });

    it('stays on a secret through a restore, an edit and a move, until everybody may read', async () => {
      desk.write('web.pem', KEY);
      await desk.ok('commit', '--force', 'web.pem');
      for (const round of ['first', 'second']) {
        fs.rmSync(join(desk.folder, 'web.pem'));
        await desk.ok('restore', 'web.pem');
        assert.equal(modes(desk, 'web.pem'), '640', round);
        desk.write('web.pem', `${KEY}# ${round}\n`);
        await share();
      }
      lap.write('web.pem', `${KEY}# edited\n`);
      await lap.ok('sync', '-m', 'edit');
      lap.rename('web.pem', 'old.pem');
      await lap.ok('sync', '-m', 'move');
      assert.deepEqual([modes(desk, 'old.pem'), modes(lap, 'old.pem')], ['640', '600']);
      setModes(desk, { 'old.pem': 0o644 });
      await desk.ok('commit');
      assert.equal(await isPrivate('old.pem'), false);
    });

    it('makes no secret private without commit.privateBit', async () => {
      await desk.ok('config', 'commit.privateBit', 'false');
      desk.write('web.pem', KEY);
      await desk.ok('commit', '--force', 'web.pem');
      assert.equal(await isPrivate('web.pem'), false);
    });

    it('stops a build with an allowed secret until its mode is clear', async () => {
      desk.write('../dist/map.html', MAP_PAGE);
      desk.write('../dist/web.pem', KEY);
      assert.match(
        await refusal('--secret', 'web.pem'),
        /read them: \.\.\/dist\/web\.pem \(looks like a secret\)\n/,
      );
      setModes(desk, { '../dist/web.pem': 0o600 });
      await desk.ok(...DEPLOY, '--secret', 'web.pem');
      assert.deepEqual(await privateAmong('www/map.html', 'www/web.pem'), ['www/web.pem']);
    });

    it('stops a build at a terminal with another umask, and its hint opens no private file', async () => {
      for (const name of 'abcdef') desk.write(`../dist/${name}`, name);
      process.umask(0o022);
      desk.interactive = true;
      assert.match(await refusal(), /dist\/a \(a mode that [^]*chmod -R go\+rX \.\.\/dist$/m);
      setModes(desk, { '../dist/db.yml': 0o600 });
      assert.match(await refusal(), /chmod go\+rX( \.\.\/dist\/[a-f]){6}$/m);
      process.umask(0o027);
      await desk.ok(...DEPLOY);
    });

    describe('with another group', () => {
      const group =
        process.geteuid?.() === 0
          ? 4042
          : process.getgroups?.().find((each) => each !== process.getegid?.());
      before(function () {
        if (group === undefined) skip(this, 'needs a second group');
      });
      function setGroup(...paths: string[]): void {
        for (const path of paths) fs.chownSync(join(desk.folder, path), -1, group!);
      }

      it('makes a new file or folder private, unless everybody may read it', async () => {
        setModes(desk, { 'db.yml': 0o640, 'peers/one': 0o640, 'page.html': 0o644 });
        setGroup('db.yml', 'peers', 'page.html');
        await desk.ok('commit');
        const closed = ['db.yml', 'peers'];
        assert.deepEqual(await privateAmong(...closed, 'peers/one', 'page.html'), closed);
        assert.deepEqual([await changes(desk), await listed()], [[], []]);
      });

      it('is ordinary in a folder that gives new files that group', async () => {
        setGroup('site');
        setModes(desk, { site: 0o2750, 'site/news/a.html': 0o640, 'site/own.yml': 0o640 });
        fs.chownSync(join(desk.folder, 'site/own.yml'), -1, process.getegid!());
        await desk.ok('commit');
        const paths = ['site', 'site/news', 'site/news/a.html', 'site/own.yml'];
        assert.deepEqual(await privateAmong(...paths), ['site/own.yml']);
      });

      it('leaves a committed path open until the repair of wn doctor', async () => {
        await desk.ok('config', 'commit.allowSecrets', '.');
        setModes(desk, { 'page.html': 0o644, 'web.pem': 0o640 });
        await desk.ok('commit');
        setModes(desk, { 'page.html': 0o640 });
        setGroup('page.html', 'site');
        desk.write('page.html', 'edited\n');
        desk.write('web.pem', KEY);
        await desk.ok('commit');
        desk.rename('site', 'www');
        await desk.ok('commit');
        const paths = ['page.html', 'web.pem', 'www'];
        assert.deepEqual(await privateAmong(...paths), []);
        for (const { repair } of await listed())
          await desk.ok(...repair.split(': wn ')[1].split(' '));
        assert.deepEqual(await privateAmong(...paths, 'a.conf'), paths);
        assert.deepEqual([await changes(desk), await listed()], [[], []]);
      });
    });
  });

  describe('that 0.9.0 has committed', () => {
    /** That version records such a path as an open one, and its mode among the owners. */
    function closeAsOldVersion(): void {
      const closed = [
        ['file', 'a.conf', 0o640],
        ['folder', 'site', 0o750],
        ['file', 'site/b.html', 0o640],
      ] as const;
      const owners = closed.map(([kind, path, mode]) => {
        setModes(desk, { [path]: mode });
        const { uid, gid, ino } = fs.statSync(join(desk.folder, path));
        const key = hashHex('wn/owned-path/1', utf8(`${kind} ${path}`)).slice(0, 16);
        return [key, [uid, gid, mode, ino]];
      });
      desk.write('.wn/tree/owners.json', JSON.stringify(Object.fromEntries(owners)));
    }
    const forgetUmask = (): void => fs.rmSync(join(desk.folder, '.wn/umask'));
    const listed = async (): Promise<Json[]> =>
      (await desk.ok('doctor')).findings.filter(({ kind }: Json) => kind === 'closed_mode');

    for (const when of ['before', 'after']) {
      it(`${when} this version’s first run keeps its mode elsewhere, and wn doctor lists it`, async () => {
        closeAsOldVersion();
        if (when === 'before') forgetUmask();
        assert.deepEqual(await changes(desk), []);
        for (const text of ['one\n', 'two\n']) {
          desk.write('a.conf', text);
          await share();
        }
        assert.equal(modes(lap, 'a.conf', 'site', 'site/b.html'), '644 755 644');
        const findings = await listed();
        assert.deepEqual(
          findings.map(({ subject }) => subject),
          ['a.conf', 'site'],
        );
        const { warnings } = await desk.ok('doctor');
        for (const { repair } of findings) await desk.ok(...repair.split(': wn ')[1].split(' '));
        await lap.ok('sync');
        assert.deepEqual([modes(lap, 'a.conf', 'site'), await listed()], ['600 700', []]);
        assert.equal((await desk.ok('doctor')).warnings, warnings, 'they fail no --strict');
      });
    }

    it('doesn’t hide a chmod since its last commit', async () => {
      forgetUmask();
      fs.utimesSync(join(desk.folder, 'a.conf'), 1, 1);
      setModes(desk, { 'a.conf': 0o640 });
      await share();
      assert.equal(modes(lap, 'a.conf'), '600');
    });

    it('everywhere shows the copy’s umask to a first run by cron', async () => {
      await startUnder(0o027);
      forgetUmask();
      desk.write('new.html', 'c\n');
      process.umask(0o022);
      await desk.ok('commit');
      assert.deepEqual([await isPrivate('new.html'), await isPrivate('site')], [false, false]);
    });
  });
});
