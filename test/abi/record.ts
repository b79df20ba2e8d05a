/**
 * Writes a folder for `abi.test.ts`, with each feature that the program has, and records what that
 * program shows. Never record a folder again to make a test pass.
 *
 *   node --import ./scripts/typescript.mjs test/abi/record.ts FOLDER          with the built program of this checkout
 *   node --import ./scripts/typescript.mjs test/abi/record.ts FOLDER COMMIT   with that of an earlier commit
 */
import assert from 'node:assert/strict';
import {
  chmodSync,
  cpSync,
  existsSync,
  mkdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { Device, discard, scratch } from '../support/device.js';
import { buildRelease } from '../support/release.js';
import { membersOf, type Expected } from './expected.js';

const [out = '', commit] = process.argv.slice(2);
assert.ok(out !== '' && !existsSync(out), 'name a new folder, such as test/abi/VERSION');
const top = scratch();
const ofCheckout = new Device(join(top, 'desk'), 'desk');
const desk =
  commit === undefined
    ? ofCheckout
    : ofCheckout.startedBy(buildRelease(commit, join(process.env['RELEASES'] ?? top, commit)));
const laptop = desk.in(join(top, 'laptop'));
const storage = join(top, 'storage');

const SCHEMA = `types:
  task:
    match: tasks/*.md
    fields:
      labels: {type: set}
      votes: {type: counter}
`;

async function begin(): Promise<void> {
  desk.write('wn.yaml', SCHEMA);
  desk.write('tasks/1.md', '---\nstatus: todo\nlabels: [ci]\nvotes: 0\n---\n# Grüße, 世界 🎉\n');
  desk.write('tasks/2.md', '---\nstatus: todo\n---\nTwo.\n');
  desk.write('tasks/3.md', '---\nstatus: todo\n---\nThree.\n');
  desk.write('notes.md', 'We meet on Monday. Bring a cake.\n\nThe room is small.\n');
  desk.write('data.json', '{\n  "a": 1,\n  "b": [1]\n}\n');
  desk.write('gone.md', 'Soon deleted.\n');
  desk.write('steps.js', "export default (job) => job.run(['echo', 'a step']);\n");
  await desk.json(['init', '--no-recovery-key']);
  await desk.json(['commit', '-m', 'import']);
  await desk.json(['clone', '.', laptop.root, '--as', 'laptop', '--act', 'write,strong']);
}

/** Concurrent edits: some merge by sentences and by values, one clashes, and one meets a delete. */
async function merge(): Promise<void> {
  desk.write('notes.md', 'We meet on Friday. Bring a cake.\n\nThe room is large.\n');
  desk.write('data.json', '{\n  "a": 2,\n  "b": [1]\n}\n');
  await desk.json(['commit', '-m', 'desk']);
  await desk.json(['rm', 'gone.md']);
  await desk.json(['set', 'tasks/1.md', 'status=done', 'labels+=v1', 'votes++']);
  laptop.write('notes.md', 'We meet on Monday. Bring two cakes.\n\nThe room is cold.\n');
  laptop.write('data.json', '{\n  "a": 1,\n  "b": [1, 2]\n}\n');
  laptop.write('gone.md', 'Still needed.\n');
  await laptop.json(['set', 'tasks/1.md', 'labels+=ops', 'votes++']);
  await laptop.json(['sync', '-m', 'laptop']);
  desk.write('data.json', '{\n  "a": 3,\n  "b": [1, 2]\n}\n');
  await desk.json(['commit', '-m', 'after the merge']);
}

/** A finished claim, strong writes, a strong create, and a claim that stays in force. */
async function decide(): Promise<void> {
  const token = ['--token', String((await laptop.json(['claim', 'tasks/2.md'])).result?.['token'])];
  await laptop.json(['set', 'tasks/2.md', 'status=doing', 'votes++', 'labels+=a', ...token]);
  laptop.write('tasks/2.md', `${readFileSync(join(laptop.root, 'tasks/2.md'), 'utf8')}Done.\n`);
  await laptop.json(['commit', '-m', 'under a claim', ...token]);
  await laptop.json(['release', 'tasks/2.md']);
  await laptop.json(['sync']);
  await desk.json(['set', 'tasks/2.md', 'votes++']);
  await desk.json(['set', 'tasks/3.md', 'status=doing', '--strong', '-m', 'strongly']);
  await desk.json(['new', 'tasks/4.md', '--strong']);
  await laptop.json(['set', 'tasks/3.md', 'status=done']);
  await laptop.json(['sync']);
  await desk.json(['claim', 'tasks/3.md']);
}

async function runJobs(): Promise<void> {
  const work = async () =>
    assert.equal((await desk.run(['worker', '--once', '--name', 'desk'])).status, 0);
  await desk.json(['job', 'submit', '--name', 'command', '--', 'echo', 'hello']);
  await work();
  // Early programs have no scripts.
  if ((await desk.run(['job', 'submit', 'steps.js', '--name', 'script'])).status !== 0) return;
  await work();
}

async function hasCommand(name: string): Promise<boolean> {
  return (await desk.run(['help', name])).stdout.startsWith(`wn ${name} - `);
}

/** Format 3. */
async function purge(): Promise<void> {
  if (!(await hasCommand('purge'))) return;
  desk.write('leak.md', '---\npin: 1234\n---\nA secret.\n');
  await desk.json(['commit', '-m', 'a mistake']);
  await desk.json(['purge', 'leak.md', '--yes']);
}

/** Format 4. */
async function addMembers(): Promise<string[] | undefined> {
  if (!(await hasCommand('member init'))) return undefined;
  await laptop.json(['sync']);
  await desk.json(['member', 'init', '--yes', '--name', 'ann']);
  await desk.json([
    'member',
    'add',
    'ben',
    '--role',
    'reader',
    '--via',
    desk.root,
    '--out',
    join(top, 'for-ben'),
  ]);
  return membersOf(desk);
}

/** Private files came with the same release as tags. */
async function tag(): Promise<Pick<Expected, 'tagged' | 'private'>> {
  if (!(await hasCommand('tag'))) return {};
  desk.write('own.conf', 'Only its owner may read this.\n');
  chmodSync(join(desk.root, 'own.conf'), 0o600);
  desk.write('site.conf', 'port 80\n');
  await desk.json(['commit', '-m', 'the site']);
  await desk.json(['tag', 'live', '@']);
  desk.write('site.conf', 'port 443\n');
  await desk.json(['commit', '-m', 'with TLS']);
  await desk.json(['tag', '--force', '--strong', 'live', '@']);
  desk.write('site.conf', 'port 8443\n');
  await desk.json(['commit', '-m', 'not released']);
  const tagged = { 'live:site.conf': 'port 443\n', 'live@{1}:site.conf': 'port 80\n' };
  for (const [file, text] of Object.entries(tagged))
    assert.equal((await desk.run(['show', file, '--raw'])).stdout, text);
  return { tagged, private: ['own.conf'] };
}

/** Leaves a commit in a storage that the desk hasn't fetched. False if the program has no storages. */
async function fillStorage(): Promise<boolean> {
  await laptop.json(['sync']);
  if (!(await desk.run(['remote', 'add', '--help'])).stdout.includes('s3://')) return false;
  for (const device of [desk, laptop]) {
    await device.json(['remote', 'add', 'box', `file:${storage}`]);
    await device.json(['sync', 'box']);
  }
  laptop.write('stored.md', 'Only in the storage.\n');
  await laptop.json(['sync', 'box', '-m', 'stored']);
  await desk.json(['remote', 'remove', 'box']);
  return true;
}

async function save(hasStorage: boolean, more: Partial<Expected>): Promise<void> {
  const { result } = await desk.json(['fsck', '--full']);
  const jobs = (await desk.json(['job', 'list'])).result?.['items'] as Record<string, unknown>[];
  const expected = {
    viewHash: result?.['viewHash'],
    commits: result?.['commits'],
    task: readFileSync(join(desk.root, 'tasks/1.md'), 'utf8'),
    conflicts: (await desk.json(['conflicts'])).result?.['total'],
    jobs: Object.fromEntries(jobs.map(({ job, state }) => [job, state])),
    ...more,
  };
  mkdirSync(out, { recursive: true });
  writeFileSync(join(out, 'expected.json'), `${JSON.stringify(expected, null, 2)}\n`);
  cpSync(join(desk.root, '.wn'), join(out, 'repository'), { recursive: true });
  cpSync(desk.root, join(out, 'workspace'), { recursive: true });
  for (const name of ['device.json', 'device_ed25519']) {
    cpSync(join(desk.home, name), join(out, 'home', name));
  }
  if (hasStorage) cpSync(storage, join(out, 'storage'), { recursive: true });
  // Those belong to the machine that ran the program.
  for (const name of [
    'workspace/.wn',
    'repository/index',
    'repository/home',
    'repository/.gitignore',
  ]) {
    rmSync(join(out, name), { recursive: true, force: true });
  }
}

try {
  await begin();
  await merge();
  await decide();
  await runJobs();
  await purge();
  const members = await addMembers();
  const more = { ...(await tag()), ...(members && { members }) };
  await save(await fillStorage(), more);
} finally {
  discard(top);
}
