/** The library that the package exports, used by the program of docs/reference/library.md and by this one. */
import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import type { OpenWorkspace, Workspace } from '../../src/library/api.js';
import { openWorkspace as openFromSource } from '../../src/library/openWorkspace.js';
import { WorkCopy } from '../../src/tree/commit/workCopy.js';
import { type Device, discard, PRODUCT_TEST_MS, scratch, twoDevices } from '../support/device.js';
import { needs } from '../support/needs.js';

const ROOT = join(import.meta.dirname, '../..');
const PAGE = readFileSync(join(ROOT, 'docs/reference/library.md'), 'utf8');
const [FIRST_PROGRAM = '', ...PROGRAMS] = PAGE.match(/(?<=```js\n)[^]*?(?=```)/g) ?? [];

describe('the library', function () {
  this.timeout(PRODUCT_TEST_MS);
  let folder: string;
  let a: Device;
  let b: Device;
  let workspace: Workspace;
  before(async () => {
    folder = scratch();
    [a, b] = await twoDevices(folder);
    mkdirSync(join(folder, 'node_modules/@wn-sync'), { recursive: true });
    symlinkSync(ROOT, join(folder, 'node_modules/@wn-sync/wn'), 'junction');
    const { openWorkspace } = createRequire(import.meta.url)(join(ROOT, 'dist/library.cjs')) as {
      openWorkspace: OpenWorkspace;
    };
    workspace = await openWorkspace(b.root, { env: { ...process.env, WN_HOME: b.home } });
  });
  after(async () => {
    await workspace.close();
    discard(folder);
  });

  it('runs the program of its page until Ctrl-C', async function () {
    needs(this, 'signals');
    writeFileSync(join(folder, 'program.mjs'), FIRST_PROGRAM);
    const env = { ...process.env, WN_HOME: a.home };
    const running = spawn(process.execPath, ['../program.mjs'], { cwd: a.root, env });
    let said = '';
    running.stdout.on('data', (bytes: Buffer) => {
      said += bytes.toString();
      // The program handles only the first signal, and a second one would kill it.
      if (said.includes('{ status') && !running.killed) running.kill('SIGINT');
    });
    const exit = await new Promise((resolve) => running.once('close', resolve));
    assert.match(said, /^committed \w+\n(.*\n)*hello\.md \{ status: 'todo' \}\n/);
    assert.equal(exit, 0);
  });

  it('runs the other programs of its page, which print what their comments say', () => {
    assert.notEqual(PROGRAMS.length, 0);
    const options = { cwd: a.root, env: { ...process.env, WN_HOME: a.home } };
    for (const program of PROGRAMS) {
      writeFileSync(join(folder, 'program.mjs'), program);
      const said = execFileSync(process.execPath, ['../program.mjs'], options).toString();
      assert.equal(said, program.match(/(?<=; \/\/ ).*\n/g)?.join(''));
    }
  });

  it('commits, syncs, reads and finds files', async () => {
    writeFileSync(join(b.root, 'plan.md'), '---\nstatus: doing\n---\nThe plan\n');
    assert.deepEqual(await workspace.status(), [{ path: 'plan.md', change: 'added' }]);
    const { commit, refused } = await workspace.commit({ message: 'plan', paths: ['plan.md'] });
    assert.deepEqual([typeof commit, refused], ['string', []]);
    assert.ok((await workspace.sync()).remotes.every(({ ok }) => ok));
    assert.equal(readFileSync(join(a.root, 'plan.md'), 'utf8').includes('The plan'), true);
    const { body, fields } = (await workspace.read('plan.md')) ?? {};
    assert.deepEqual([body, fields], ['The plan\n', { status: 'doing' }]);
    assert.equal(await workspace.read('nothing.md'), null);
    const found = await workspace.list('status=doing');
    assert.deepEqual(
      found.map(({ path }) => path),
      ['plan.md'],
    );
  });

  it('sets fields, and draws numbers through the group', async () => {
    const founder = await openFromSource(a.root, { env: { ...process.env, WN_HOME: a.home } });
    try {
      await founder.set('plan.md', ['build=41']);
      const { values } = await founder.set('plan.md', ['build++'], { strong: true });
      assert.deepEqual(values, { build: 42 });
      await assert.rejects(founder.set('plan.md', ['k=1'], { token: 5 }), { code: 'fenced' });
      await workspace.sync();
      assert.equal((await workspace.read('plan.md'))?.fields['build'], 42);
    } finally {
      await founder.close();
    }
  });

  it('finds files below a folder, as wn list does', async () => {
    b.write('my tasks/a.md', '---\nstatus: todo\n---\n');
    await workspace.commit();
    for (const query of ['my tasks/', 'my tasks/ status=todo', 'plan.md status=doing']) {
      assert.equal((await workspace.list(query)).length, 1, query);
    }
    assert.deepEqual(await workspace.list('my tasks/ status=doing'), []);
  });

  it('tells what another process does, while other calls go on', async () => {
    const stop = new AbortController();
    const seen: string[] = [];
    const watching = (async () => {
      for await (const { path, change } of workspace.watch({ signal: stop.signal })) {
        seen.push(`${path} ${change}`);
        stop.abort();
      }
    })();
    const commit = async (at: number): Promise<void> => {
      b.write('news.md', `${at}\n`);
      await b.json(['commit']);
    };
    // It tells what is done after it has begun.
    for (let at = 0; !stop.signal.aborted; at++) await commit(at);
    await watching;
    assert.match(seen[0] ?? '', /^news\.md (added|modified)$/);
    assert.deepEqual(await workspace.status(), []);
  });

  it('waits for a claim beside other calls, and hands in its work with the release', async () => {
    const c = a.in(join(folder, 'c'));
    a.write('lock.md', '0\n');
    await a.json(['commit']);
    await a.json(['clone', '.', c.root, '--as', 'c', '--act', 'write,strong']);
    await a.json(['claim', 'lock.md']);
    const other = await openFromSource(c.root, { env: { ...process.env, WN_HOME: c.home } });
    await assert.rejects(other.claim('lock.md', { waitMs: 50 }), { code: 'conflict' });
    const waiting = other.claim('lock.md', { waitMs: 60_000 });
    assert.deepEqual(await other.status(), []);
    a.write('lock.md', '1\n');
    await a.json(['commit']);
    await a.json(['release', 'lock.md']);
    const claim = await waiting;
    assert.equal(readFileSync(join(c.root, 'lock.md'), 'utf8'), '1\n');
    c.write('lock.md', '2\n');
    await other.commit();
    await claim.release();
    assert.equal(readFileSync(join(a.root, 'lock.md'), 'utf8'), '2\n');
    await a.json(['claim', 'lock.md']);
    const ended = assert.rejects(other.claim('lock.md', { waitMs: 60_000 }), {
      code: 'interrupted',
    });
    await other.close();
    await ended;
  });

  it('throws errors with a code', async () => {
    await assert.rejects(workspace.sync(['nowhere']), { code: 'not_found' });
    await assert.rejects(workspace.submitJob(['true']), { code: 'denied' });
  });

  it('tells each of several jobs why their commit failed, even by a bug', async () => {
    const own = await openFromSource(a.root, { env: { ...process.env, WN_HOME: a.home } });
    const { change } = WorkCopy.prototype;
    WorkCopy.prototype.change = () => Promise.reject(new TypeError('nothing is undefined'));
    try {
      const ended = await Promise.allSettled(['a', 'b'].map((word) => own.submitJob([word])));
      for (const one of ended) assert.match(String('reason' in one && one.reason), /TypeError/);
    } finally {
      WorkCopy.prototype.change = change;
      await own.close();
    }
  });
});
