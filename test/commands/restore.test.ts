import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { Machine, workspaceOfOne, workspaceOfTwo, type Json } from './machine.js';
import { needs } from '../support/needs.js';

const NOTE = '---\nstatus: todo\n---\nOne.\n\nTwo.\n';
const FILES = { 'note.md': NOTE, 'drafts/a.md': 'a\n', 'drafts/b.md': 'b\n' };

describe('wn restore', function () {
  let desk: Machine;
  let then: string;
  let dispose = (): void => undefined;

  beforeEach(async () => {
    ({ desk, dispose } = await workspaceOfOne(FILES));
    then = (await desk.ok('log', '--limit', '1')).items[0].commit;
  });
  afterEach(() => dispose());

  it('brings back text and fields, and keeps what was not committed', async () => {
    desk.write('note.md', '---\nstatus: done\nby: me\n---\nOne.\n');
    await desk.ok('commit');
    desk.write('note.md', 'Not committed.\n');
    const { level, refused } = await desk.ok('restore', 'note.md', '--at', then);
    assert.deepEqual([level, refused, desk.read('note.md')], ['local', [], NOTE]);
    assert.deepEqual((await desk.ok('show', 'note.md')).fields, { status: 'todo' });
    assert.equal((await desk.ok('status')).clean, true);
    await desk.ok('restore', 'note.md', '--saved');
    assert.equal(desk.read('note.md'), 'Not committed.\n');
  });

  it('brings deleted files back with their history, and leaves newer ones', async () => {
    const { id } = await desk.ok('show', 'drafts/a.md');
    await desk.ok('rm', 'drafts');
    desk.write('drafts/new.md', 'new\n');
    await desk.ok('restore', 'drafts', '--at', then);
    const read = ['a', 'b', 'new'].map((name) => desk.read(`drafts/${name}.md`));
    assert.deepEqual(read, ['a\n', 'b\n', 'new\n']);
    assert.equal((await desk.ok('show', 'drafts/a.md')).id, id);
  });

  it('brings back what another file has replaced since', async () => {
    await desk.ok('mv', 'note.md', 'old.md');
    desk.write('note.md', 'Another.\n');
    await desk.ok('commit');
    await desk.ok('restore', 'note.md', '--at', then);
    assert.deepEqual([desk.read('note.md'), desk.read('old.md')], [NOTE, NOTE]);
  });

  /** Files beside those of `folder` that no commit takes without `--force`. */
  async function doubtful(folder: string): Promise<readonly string[]> {
    await desk.ok('config', 'commit.newFileBytesMax', '100');
    const paths = ['.env', 'id_ed25519', 'large.bin'].map((name) => `${folder}${name}`);
    for (const path of paths) desk.write(path, `${path}\n`.padEnd(101, '.'));
    return paths;
  }

  for (const [top, folder] of [
    ['drafts', 'drafts/'],
    ['.', 'drafts/'],
    ['.', ''],
  ] as const) {
    it(`of ${top} commits no secret, and nothing large, that is new in ./${folder}`, async () => {
      desk.write('drafts/a.md', 'changed\n');
      await desk.ok('commit');
      const paths = await doubtful(folder);
      for (const at of [then, '@']) {
        desk.write('drafts/b.md', `not committed, before ${at}\n`);
        const { exit, result } = await desk.run('restore', top, '--at', at);
        const refused = result.refused.map(({ path }: { path: string }) => path);
        assert.deepEqual([exit, refused.toSorted()], [3, paths]);
        for (const path of paths) {
          assert.equal((await desk.run('show', path)).failure?.code, 'not_found');
          assert.ok(desk.has(path));
        }
      }
      const { items } = await desk.ok('log', '--limit', '0');
      for (const { commit } of items) {
        const shown = JSON.stringify(await desk.ok('show', commit));
        assert.ok(!/\.env|id_ed25519|large/.test(shown), shown);
      }
    });
  }

  for (const [what, change] of [
    ['deleted', (machine: Machine) => machine.remove('photo.bin')],
    ['replaced', (machine: Machine) => machine.write('photo.bin', 'mine')],
  ] as const) {
    it(`of what was ${what} changes nothing while its content is damaged, and works afterwards`, async () => {
      const photo = randomBytes(300_000);
      desk.write('photo.bin', photo);
      await desk.ok('commit');
      const blobs = join(desk.folder, '.wn/blobs');
      const files = fs.readdirSync(blobs, { recursive: true, encoding: 'utf8' });
      const file = files
        .map((name) => join(blobs, name))
        .find((name) => fs.statSync(name).isFile());
      assert.ok(file !== undefined);
      const whole = fs.readFileSync(file);
      change(desk);
      const { total } = await desk.ok('log');
      fs.writeFileSync(file, Buffer.from(whole).fill(0, 100_000, 100_100));
      const { failure } = await desk.run('restore', 'photo.bin', '--at', '@');
      assert.equal(failure?.code, 'damage');
      assert.equal((await desk.ok('log')).total, total);
      fs.writeFileSync(file, whole);
      await desk.ok('restore', 'photo.bin', '--at', '@');
      assert.deepEqual(fs.readFileSync(join(desk.folder, 'photo.bin')), photo);
      assert.equal((await desk.ok('status')).clean, true);
    });
  }

  it('takes what it restored, whatever it looks like', async () => {
    desk.write('drafts/.env', 'A=1\n');
    await desk.ok('commit', '--force', 'drafts/.env');
    const { commit } = (await desk.ok('log', '--limit', '1')).items[0];
    await desk.ok('rm', 'drafts/.env');
    await desk.ok('restore', 'drafts', '--at', commit);
    assert.equal((await desk.ok('show', 'drafts/.env')).body, 'A=1\n');
  });

  it('does nothing where a file that no commit takes would be lost', async function () {
    needs(this, 'symlinks');
    await desk.ok('mv', 'note.md', 'old.md');
    await desk.ok('mv', 'drafts/a.md', 'a.md');
    desk.write('.wnignore', 'note.md\n');
    await desk.ok('commit');
    const places = ['note.md', 'drafts/a.md'] as const;
    const put = {
      file: (path: string) => desk.write(path, 'only here\n'),
      link: (path: string) => fs.symlinkSync('/only/here', join(desk.folder, path)),
    };
    for (const [path, what] of [
      [places[0], 'file'],
      [places[0], 'link'],
      [places[1], 'link'],
    ] as const) {
      put[what](path);
      desk.write('drafts/b.md', 'changed\n');
      for (const top of [path, '.']) {
        const { exit, failure } = await desk.run('restore', top, '--at', then);
        assert.deepEqual([exit, failure?.code], [1, 'exists'], `${what} at ${path}`);
        assert.match(failure?.message ?? '', new RegExp(`^${path} can’t be committed: `));
        assert.match(failure?.hint ?? '', /nothing was restored.* move it away/);
      }
      const file = join(desk.folder, path);
      if (what === 'file') assert.equal(desk.read(path), 'only here\n');
      else assert.equal(fs.readlinkSync(file), '/only/here');
      assert.equal(desk.read('drafts/b.md'), 'changed\n');
      fs.rmSync(file);
    }
    desk.write('note.md', NOTE);
    await desk.ok('restore', '.', '--at', then);
    assert.deepEqual([desk.read('note.md'), desk.read('drafts/a.md')], [NOTE, 'a\n']);
  });

  it('does nothing where a folder has become a repository of its own, and was edited', async () => {
    desk.write('drafts/.git/config', '');
    desk.write('drafts/a.md', 'only here\n');
    for (const top of ['drafts', 'drafts/a.md', '.']) {
      const { exit, failure } = await desk.run('restore', top, '--at', then);
      assert.deepEqual([exit, failure?.code], [1, 'exists'], top);
      assert.match(failure?.message ?? '', /^drafts(\/a\.md)? can’t be committed: /);
      assert.equal(desk.read('drafts/a.md'), 'only here\n');
    }
  });

  it('does nothing where a folder stands in a file’s place now, or a file in a folder’s', async () => {
    await desk.ok('rm', 'drafts/b.md');
    await desk.ok('rm', 'note.md');
    desk.write('drafts/a.md', 'changed\n');
    desk.write('note.md/inside.md', 'inside\n');
    const { total } = await desk.ok('log');
    const there = await desk.run('restore', '.', '--at', then);
    assert.deepEqual([there.exit, there.failure?.code], [1, 'exists']);
    assert.match(there.failure?.message ?? '', /^note\.md is a folder now/);
    assert.match(there.failure?.hint ?? '', /nothing was changed; move it away/);
    assert.deepEqual([desk.has('drafts/b.md'), desk.read('drafts/a.md')], [false, 'changed\n']);
    assert.equal((await desk.ok('log')).total, total);
    desk.remove('drafts');
    desk.write('drafts', 'a file\n');
    for (const path of ['drafts', 'drafts/a.md']) {
      const { exit, failure } = await desk.run('restore', path, '--at', then);
      assert.deepEqual([exit, failure?.code], [1, 'exists']);
      assert.match(failure?.message ?? '', /^drafts is no folder now/);
    }
    assert.equal(desk.read('drafts'), 'a file\n');
  });

  it('is one commit, whatever was deleted and changed, which an undo takes back', async function () {
    needs(this, 'symlinks', 'file modes');
    desk.write('drafts/deep/c.md', '---\ns: 1\n---\nc\n');
    desk.write('drafts/deep/run.sh', 'run\n');
    fs.chmodSync(join(desk.folder, 'drafts/deep/run.sh'), 0o755);
    desk.write('drafts/data.bin', 'a\0b');
    fs.symlinkSync('a.md', join(desk.folder, 'drafts/link'));
    const { commit } = await desk.ok('commit');
    const ids = async (): Promise<readonly string[]> => {
      const paths = ['a.md', 'data.bin', 'link', 'deep', 'deep/c.md', 'deep/run.sh'];
      const shown = await Promise.all(paths.map((path) => desk.ok('show', `drafts/${path}`)));
      return shown.map(({ id }) => id);
    };
    const before = await ids();
    desk.write('drafts/deep/c.md', '---\ns: 2\n---\nlater\n');
    desk.write('drafts/data.bin', 'later\0');
    desk.write('drafts/b.md', 'later\n');
    fs.chmodSync(join(desk.folder, 'drafts/deep/run.sh'), 0o644);
    await desk.ok('commit');
    for (const path of ['a.md', 'data.bin', 'link', 'deep']) await desk.ok('rm', `drafts/${path}`);
    desk.write('.wnignore', 'data.bin\n');
    await desk.ok('commit');
    const { total } = await desk.ok('log');
    await desk.ok('restore', 'drafts', '--at', commit);
    assert.equal((await desk.ok('log')).total, total + 1);
    const read = ['a.md', 'b.md', 'data.bin', 'deep/c.md'].map((path) =>
      desk.read(`drafts/${path}`),
    );
    assert.deepEqual(read, ['a\n', 'b\n', 'a\0b', '---\ns: 1\n---\nc\n']);
    assert.deepEqual(await ids(), before, 'their history goes on');
    assert.deepEqual((await desk.ok('diff', '--from', commit, 'drafts')).files, []);
    assert.equal((await desk.ok('status')).clean, true);
    await desk.ok('undo');
    assert.deepEqual(fs.readdirSync(join(desk.folder, 'drafts')), ['b.md']);
    assert.equal(desk.read('drafts/b.md'), 'later\n');
    assert.equal((await desk.ok('status')).clean, true);
  });

  it('is undone before the delete that it answered, and that before the edit', async () => {
    desk.write('drafts/a.md', '---\ns: 1\n---\nlater\n');
    desk.write('drafts/b.md', 'later\0');
    await desk.ok('commit');
    await desk.ok('rm', 'drafts');
    await desk.ok('restore', 'drafts', '--at', then);
    await desk.ok('undo');
    assert.equal(desk.has('drafts'), false);
    await desk.ok('redo');
    assert.deepEqual([desk.read('drafts/a.md'), desk.read('drafts/b.md')], ['a\n', 'b\n']);
    await desk.ok('undo');
    await desk.ok('undo');
    assert.equal(desk.read('drafts/a.md'), '---\ns: 1\n---\nlater\n');
    assert.equal(desk.read('drafts/b.md'), 'later\0');
    await desk.ok('undo');
    assert.deepEqual([desk.read('drafts/a.md'), desk.read('drafts/b.md')], ['a\n', 'b\n']);
  });

  it('tells who may only read that the files are changed, and that it isn’t committed', async () => {
    const ticket = join(desk.root, 'ticket');
    await desk.ok('invite', '--act', 'read', '--via', desk.folder, '--out', ticket);
    await desk.ok('rm', 'drafts');
    const lap = new Machine(desk.root, 'lap');
    await lap.ok('join', ticket, lap.folder);
    const { failure } = await lap.run('restore', 'drafts', '--at', then);
    assert.equal(failure?.code, 'denied');
    assert.match(
      failure.hint ?? '',
      /^the files are as they were then, but that isn’t committed; ask/,
    );
    assert.equal(lap.read('drafts/a.md'), 'a\n');
    await desk.ok('invite', '--act', 'write', '--via', desk.folder, '--out', `${ticket}-2`);
    await lap.ok('join', `${ticket}-2`);
    await lap.ok('sync', '--commit');
    assert.equal(desk.read('drafts/a.md'), 'a\n');
  });

  it('drops all edits of a reader, and leaves a new file out', async () => {
    const ticket = join(desk.root, 'ticket');
    await desk.ok('invite', '--act', 'read', '--via', desk.folder, '--out', ticket);
    const lap = new Machine(desk.root, 'lap');
    await lap.ok('join', ticket, lap.folder);
    lap.write('note.md', 'stray\n');
    lap.write('new.md', 'mine\n');
    const { exit, result } = await lap.run('restore', '.', '--at', '@');
    assert.deepEqual([exit, result?.refused.map(({ path }: Json) => path)], [0, []]);
    assert.deepEqual([lap.read('note.md'), lap.read('new.md')], [NOTE, 'mine\n']);
  });

  it('changes nothing where there was nothing, or no time is given', async () => {
    const before = await desk.ok('log');
    desk.write('later.md', 'later\n');
    const nothing = await desk.run('restore', 'later.md', '--at', then);
    assert.deepEqual([nothing.exit, nothing.failure?.code], [1, 'not_found']);
    assert.equal((await desk.run('restore', 'note.md')).exit, 0);
    assert.equal((await desk.run('restore', 'note.md', '--saved')).failure?.code, 'not_found');
    assert.deepEqual(await desk.ok('log'), before);
  });
});

describe('wn restore of one file in a deleted folder', () => {
  const CHANGES: Readonly<Record<string, (lap: Machine) => unknown>> = {
    'edited the file': (lap) => lap.write('drafts/a.md', 'a\nmore\n'),
    'moved the folder': (lap) => lap.ok('mv', 'drafts', 'final'),
  };
  for (const [what, change] of Object.entries(CHANGES)) {
    it(`brings back that file alone, though somebody has ${what}`, async () => {
      const { desk, lap, dispose } = await workspaceOfTwo(FILES);
      try {
        const then = (await desk.ok('log', 'drafts/a.md')).items[0].commit;
        desk.remove('drafts');
        await change(lap);
        await lap.ok('sync', '--commit');
        await desk.ok('restore', 'drafts/a.md', '--at', then);
        assert.deepEqual(fs.readdirSync(join(desk.folder, 'drafts')), ['a.md']);
        const { changes } = await desk.ok('status');
        assert.deepEqual(changes, [{ path: 'drafts/b.md', change: 'deleted' }]);
        await lap.ok('sync');
        assert.deepEqual([desk.read('drafts/a.md'), lap.read('drafts/a.md')], ['a\n', 'a\n']);
      } finally {
        dispose();
      }
    });
  }
});

describe('wn restore --saved', () => {
  it('brings back what a pull merged into', async () => {
    const { desk, lap, dispose } = await workspaceOfTwo(FILES);
    try {
      await desk.ok('set', 'note.md', 'status=done');
      const edited = NOTE.replace('Two.', 'Two, edited.');
      lap.write('note.md', edited);
      await lap.ok('pull');
      assert.equal(lap.read('note.md'), edited.replace('todo', 'done'));
      lap.remove('note.md');
      lap.write('note.md/.env', 'A=1\n');
      assert.equal((await lap.run('restore', 'note.md', '--saved')).failure?.code, 'exists');
      assert.equal((await lap.run('show', 'note.md/.env')).failure?.code, 'not_found');
      lap.remove('note.md');
      await lap.ok('restore', 'note.md', '--saved');
      assert.equal(lap.read('note.md'), edited);
    } finally {
      dispose();
    }
  });

  it('keeps an edit beyond this device’s rights, which no commit takes', async () => {
    const { desk, dispose } = await workspaceOfOne(FILES);
    try {
      const ticket = join(desk.root, 'ticket');
      await desk.ok('invite', '--path', 'drafts', '--via', desk.folder, '--out', ticket);
      const lap = new Machine(desk.root, 'lap');
      await lap.ok('join', ticket, lap.folder);
      const edited = NOTE.replace('Two.', 'Two, edited.');
      lap.write('note.md', edited);
      await desk.ok('set', 'note.md', 'status=done');
      await lap.ok('pull');
      lap.write('note.md', 'only here\n');
      for (const text of [edited, 'only here\n']) {
        assert.equal((await lap.run('restore', 'note.md', '--saved')).exit, 3);
        assert.equal(lap.read('note.md'), text);
      }
    } finally {
      dispose();
    }
  });
});
