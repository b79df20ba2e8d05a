/** `wn conflicts --mergetool`, with real Git and shell lines as tools. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { workspaceOfTwo, type Answer, type Machine } from '../../commands/machine.js';

const NAME = 'a $(touch x).conf';
const conf = (port: number, user: string): string =>
  `listen ${port};\nroot /srv;\nindex a.html;\ngzip off;\nuser ${user};\n`;

describe('a merge tool', function () {
  let desk: Machine;
  let lap: Machine;
  let dispose = (): void => undefined;
  afterEach(() => dispose());

  /** Each file has three versions: the first, that of `desk`, and the later one of `lap`. */
  async function clash(files: Record<string, readonly (string | Uint8Array)[]>): Promise<void> {
    ({ desk, lap, dispose } = await workspaceOfTwo({}));
    for (const [at, machine] of [desk, desk, lap].entries()) {
      for (const [path, versions] of Object.entries(files)) machine.write(path, versions[at]!);
      await machine.ok('commit');
      if (at !== 1) await lap.ok('sync');
    }
    Object.assign(lap.env, {
      PATH: process.env['PATH'],
      GIT_CONFIG_GLOBAL: join(lap.root, 'gitconfig'),
      GIT_CONFIG_NOSYSTEM: '1',
      SEEN: join(lap.root, 'seen-'),
    });
  }

  function setGit(key: string, value: string): void {
    execFileSync('git', ['config', '--file', join(lap.root, 'gitconfig'), key, value]);
  }

  function resolveWith(line: string, ...path: string[]): Promise<Answer> {
    const look = 'for v in BASE LOCAL REMOTE MERGED; do eval cp "\\$$v" "$SEEN$v"; done';
    setGit('mergetool.t.cmd', `${look}; ${line}`);
    return lap.run('conflicts', ...path, '--tool', 't');
  }

  const seen = (name: string): string => fs.readFileSync(join(lap.root, `seen-${name}`), 'utf8');
  const conflicts = async (machine = lap): Promise<number> => (await machine.ok('conflicts')).total;

  it('gets whole versions with all that merged, and its result reaches every device', async () => {
    await clash({ [NAME]: [conf(80, 'www'), conf(81, 'nginx'), conf(82, 'www')] });
    fs.chmodSync(join(lap.folder, NAME), 0o600);
    const { exit, result } = await resolveWith('sed s/82/83/ $LOCAL > $MERGED', NAME);
    assert.deepEqual([exit, result.resolved, result.remaining], [0, 1, 0]);
    const versions = [conf(80, 'www'), conf(82, 'nginx'), conf(81, 'nginx')];
    assert.deepEqual(['BASE', 'LOCAL', 'REMOTE'].map(seen), versions);
    const marked = '<<<<<<< mine\nlisten 82;\n=======\nlisten 81;\n>>>>>>> theirs\nroot';
    assert.ok(seen('MERGED').startsWith(marked), seen('MERGED'));
    await lap.ok('sync');
    assert.deepEqual([desk.read(NAME), await conflicts(desk)], [conf(83, 'nginx'), 0]);
    assert.deepEqual(fs.readdirSync(lap.folder).sort(), ['.wn', NAME]);
    assert.equal(fs.statSync(join(lap.folder, NAME)).mode & 0o777, 0o600);
  });

  it('gets all that merged of a text in UTF-16, with markers in that encoding', async () => {
    const wide = (text: string) => Buffer.from(`\ufeff${text}`, 'utf16le');
    const texts = [conf(80, 'www'), conf(81, 'nginx'), conf(82, 'www')];
    await clash({ [NAME]: texts.map(wide) });
    assert.equal((await resolveWith('touch $MERGED', NAME)).exit, 1);
    const seenWide = (name: string) =>
      fs.readFileSync(join(lap.root, `seen-${name}`), 'utf16le').slice(1);
    const versions = [conf(80, 'www'), conf(82, 'nginx'), conf(81, 'nginx')];
    assert.deepEqual(['BASE', 'LOCAL', 'REMOTE'].map(seenWide), versions);
    assert.match(seenWide('MERGED'), /^<<<<<<< mine\nlisten 82;/);
    assert.equal((await resolveWith('cp $LOCAL $MERGED', NAME)).exit, 0);
    assert.deepEqual(fs.readFileSync(join(lap.folder, NAME)), wide(conf(82, 'nginx')));
    assert.equal(await conflicts(), 0);
  });

  it('decides a lost race, and leaves the result to the strong commit', async () => {
    await clash({ 'other.txt': ['a\n', 'a\n', 'a\n'] });
    desk.write(NAME, conf(80, 'www'));
    await desk.ok('commit', '--strong');
    await desk.ok('cap', 'grant', (await lap.ok('id')).device, '--act', 'write,strong');
    await lap.ok('sync');
    desk.write(NAME, conf(81, 'nginx'));
    await desk.ok('commit', '--strong');
    lap.write(NAME, conf(82, 'www'));
    assert.equal((await lap.run('commit', '--strong')).exit, 14);
    const { exit, result } = await resolveWith('sed s/82/83/ $LOCAL > $MERGED');
    assert.deepEqual([exit, result.resolved, result.remaining, result.toCommit], [0, 1, 0, [NAME]]);
    const versions = [conf(80, 'www'), conf(82, 'nginx'), conf(81, 'nginx')];
    assert.deepEqual(['BASE', 'LOCAL', 'REMOTE'].map(seen), versions);
    assert.equal(desk.read(NAME), conf(81, 'nginx'));
    await lap.ok('commit', '--strong');
    assert.equal(desk.read(NAME), conf(83, 'nginx'));
  });

  for (const [side, at] of [
    ['LOCAL', 2],
    ['REMOTE', 1],
  ] as const) {
    it(`of merge.tool settles texts, fields and whole files with ${side}`, async () => {
      const note = (word: string): string => `---\r\nstatus: ${word}\r\n---\r\nBake ${word}.\r\n`;
      const files = { 'a.md': ['a', 'b', 'c'].map(note), 'b.bin': ['\0a', '\0b', '\0c'] };
      await clash(files);
      setGit('merge.tool', 'one');
      setGit('mergetool.one.cmd', `cp "$${side}" "$MERGED"`);
      assert.equal((await lap.ok('conflicts', '--mergetool')).resolved, 3);
      for (const [path, versions] of Object.entries(files))
        assert.equal(lap.read(path), versions[at]);
      assert.deepEqual([await conflicts(), (await lap.ok('status')).changes], [0, []]);
    });
  }

  it('changes nothing if it fails, saves nothing or leaves markers', async () => {
    await clash({ [NAME]: [conf(80, 'www'), conf(81, 'www'), conf(82, 'www')] });
    const log = await lap.text('log');
    for (const [line, why] of [
      ['exit 1', /^t ended with 1$/],
      ['true', /^t saved nothing$/],
      ['cp $REMOTE $MERGED; exit 1', /^t ended with 1; what you saved is in (.*)/],
      ['echo >> $MERGED', /^conflict markers are left; what you saved is in (.*)/],
    ] as const) {
      const { exit, result } = await resolveWith(line);
      assert.equal(exit, 1);
      assert.match(result.unresolved[0].why, why);
      const [, kept] = why.exec(result.unresolved[0].why)!;
      if (kept === undefined) continue;
      assert.equal(fs.statSync(dirname(kept)).mode & 0o777, 0o700);
      assert.match(fs.readFileSync(kept, 'utf8'), /listen 81/);
      fs.rmSync(dirname(kept), { recursive: true });
    }
    assert.deepEqual([lap.read(NAME), await lap.text('log')], [conf(82, 'www'), log]);
    assert.equal((await lap.run('conflicts', '--mergetool')).failure?.code, 'usage');
    assert.equal((await lap.run('conflicts', '--tool', 'none')).failure?.code, 'usage');
    setGit('mergetool.t.trustExitCode', 'false');
    assert.equal((await resolveWith('cp $REMOTE $MERGED; exit 1')).exit, 0);
    assert.equal(lap.read(NAME), conf(81, 'www'));
  });

  it('never replaces an edit from before it opened, or from meanwhile', async () => {
    await clash({ 'a.conf': [conf(80, 'www'), conf(81, 'www'), conf(82, 'www')] });
    const { result } = await resolveWith('cp $REMOTE $MERGED; echo "# more" >> a.conf');
    const [, kept] = /has changed while t was open; .* in (.*)/.exec(result.unresolved[0].why)!;
    fs.rmSync(dirname(kept!), { recursive: true });
    const again = await resolveWith('cp $REMOTE $MERGED');
    await lap.ok(.../first run: wn (.*)/.exec(again.result.unresolved[0].why)![1]!.split(' '));
    assert.equal((await resolveWith('cp $REMOTE $MERGED')).exit, 0);
    assert.equal(lap.read('a.conf'), `${conf(81, 'www')}# more\n`);
  });
});
