/**
 * Repositories written by earlier versions: each opens, shows the same, and can be used.
 * `record.ts` writes another.
 */
import assert from 'node:assert/strict';
import { chmodSync, cpSync, existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { join, relative } from 'node:path';
import { Device, discard, PRODUCT_TEST_MS, scratch } from '../support/device.js';
import { RELEASES } from '../support/release.js';
import { membersOf, type Expected } from './expected.js';

const ABI = import.meta.dirname;

function filesIn(folder: string): Record<string, Buffer> {
  const files = readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => relative(folder, join(entry.parentPath, entry.name)))
    .filter((path) => !path.startsWith('.wn'));
  return Object.fromEntries(files.map((path) => [path, readFileSync(join(folder, path))]));
}

const FOLDERS = readdirSync(ABI).filter((name) => statSync(join(ABI, name)).isDirectory());

describe('the recorded repositories', () => {
  it('include one of each release', () => {
    assert.deepEqual(
      RELEASES.filter((commit) => !FOLDERS.includes(commit)),
      [],
    );
  });
});

for (const version of FOLDERS) {
  describe(`a repository of ${version}`, function () {
    this.timeout(PRODUCT_TEST_MS);
    const top = scratch();
    const desk = new Device(join(top, 'desk'), 'desk');
    let expected: Expected;

    before(() => {
      expected = JSON.parse(readFileSync(join(ABI, version, 'expected.json'), 'utf8'));
      cpSync(join(ABI, version, 'workspace'), desk.root, { recursive: true });
      cpSync(join(ABI, version, 'repository'), join(desk.root, '.wn'), { recursive: true });
      cpSync(join(ABI, version, 'home'), desk.home, { recursive: true });
      // Git keeps only the executable bit of a mode.
      for (const folder of [desk.home, join(desk.root, '.wn')]) chmodSync(folder, 0o700);
      chmodSync(join(desk.home, 'device_ed25519'), 0o600);
      for (const path of expected.private ?? []) chmodSync(join(desk.root, path), 0o600);
    });
    after(() => discard(top));

    it('opens, and shows what it showed', async () => {
      const { result } = await desk.json(['fsck', '--full']);
      assert.equal(result?.['viewHash'], expected.viewHash);
      assert.equal(result?.['commits'], expected.commits);
      assert.equal((await desk.json(['conflicts'])).result?.['total'], expected.conflicts);
      assert.equal((await desk.json(['status'])).result?.['clean'], true);
    });

    it('yields the same files, jobs, tags and members in a new copy', async () => {
      const copy = desk.in(join(top, 'copy'));
      await desk.json(['clone', '.', copy.root]);
      assert.deepEqual(filesIn(copy.root), filesIn(join(ABI, version, 'workspace')));
      const jobs = (await copy.json(['job', 'list'])).result?.['items'] as Record<string, string>[];
      const states = Object.fromEntries(jobs.map(({ job, state }) => [job, state]));
      assert.deepEqual(states, expected.jobs ?? {});
      for (const [file, text] of Object.entries(expected.tagged ?? {}))
        assert.equal((await copy.run(['show', file, '--raw'])).stdout, text);
      for (const path of process.platform === 'win32' ? [] : (expected.private ?? []))
        assert.equal(statSync(join(copy.root, path)).mode & 0o077, 0);
      if (expected.members) assert.deepEqual(await membersOf(copy), expected.members);
    });

    it('takes new commits', async () => {
      await desk.json(['set', 'tasks/1.md', 'status=todo', 'labels+=v2']);
      const task = expected.task.replace('done', 'todo').replace('v1]', 'v1, v2]');
      assert.equal(readFileSync(join(desk.root, 'tasks/1.md'), 'utf8'), task);
      const { result } = await desk.json(['fsck', '--full']);
      assert.equal(result?.['commits'], expected.commits + 1);
    });

    if (existsSync(join(ABI, version, 'storage'))) {
      it('fetches from its storage', async () => {
        cpSync(join(ABI, version, 'storage'), join(top, 'storage'), { recursive: true });
        await desk.json(['remote', 'add', 'box', `file:${join(top, 'storage')}`]);
        await desk.json(['pull', 'box']);
        assert.equal(readFileSync(join(desk.root, 'stored.md'), 'utf8'), 'Only in the storage.\n');
      });
    }
  });
}
