/** Whoever commits a likely secret hears of it, and a person at a terminal is asked first. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { workspaceOfOne, type Machine } from '../commands/machine.js';
import { inWorld } from '../world/load.js';
import type { SimMachine, SimWorld } from '../world/world.js';
import { DOORS } from './doors.js';

const TOKEN = `ghp_${'a'.repeat(36)}`;
const TASK = '---\nstatus: todo\n---\nBake.\n';
const FILES = { 'a.md': TASK, 'db.yml': 'port: 80\n', 'etc/plain.conf': 'port = 80\n' };
const RULES = 'db.yml filter=git-crypt\nvault/** filter=git-crypt\n';
const WARNING = /committed .*, which looks like .*; to erase it, see: wn purge --help/;
const warningsIn = (text: string): number => text.split('which looks like').length - 1;

/** Ann has committed `db.yml` before Git began to encrypt it. */
async function setUp(world: SimWorld, decider?: 'an anchor' | 'a storage') {
  const ann = world.machine('ann');
  for (const [path, text] of Object.entries(FILES)) ann.write(path, text);
  await ann.ok('init', '--no-recovery-key');
  await ann.ok('commit');
  ann.write('.gitattributes', RULES);
  await ann.ok('commit');
  if (decider === 'an anchor')
    await ann.ok('anchors', 'add', (await world.machine('a1').serveAnchor()).address);
  else await ann.ok('remote', 'add', 'origin', 's3://notes/wn?endpoint=https://storage');
  if (decider === 'a storage') await ann.ok('anchors', 'add', 'origin');
  const ticket = join(world.root, 'ticket');
  if (decider) await ann.ok('invite', '--act', 'write,strong', '--out', ticket);
  await ann.ok('sync');
  return { ann, ticket };
}

async function typed(machine: SimMachine, answer: string, argv: readonly string[]) {
  const terminal = { hasStdout: true, answers: [answer] };
  const command = machine.startWith({ cwd: machine.folder, env: {}, terminal }, argv);
  return { ...(await command.wait()), output: command.output };
}

const editSecret = (ann: Machine): void => ann.write('db.yml', 'password: rose\n');
const newest = async (ann: Machine): Promise<string> => (await ann.ok('log')).items[0].commit;

describe('a likely secret', () => {
  const LINES = [
    ['new', 'ci.md', '--body', TOKEN],
    ['new', 'ci.md', '--set', `token=${TOKEN}`, '--strong'],
    ['new', '--task', `Rotate ${TOKEN}`],
    ['mv', 'etc', 'vault'],
    ['mv', 'etc/plain.conf', '.env'],
    ['mv', 'etc/plain.conf', 'vault/.env'],
    ['commit', '-m', 'db'],
    ['commit', '-m', 'db', '--strong'],
    ['commit', '-m', 'db', '--allow-mass-change'],
    ['sync', '-m', 'db'],
    ['close', 'a.md'],
  ];
  for (const argv of LINES) {
    const line = `wn ${argv.join(' ').replace(TOKEN, 'TOKEN')}`;
    it(`needs a yes at a terminal: ${line}`, () =>
      inWorld(async (world) => {
        const { ann } = await setUp(world);
        editSecret(ann);
        const before = await newest(ann);
        const refused = await typed(ann, '', argv);
        assert.match(refused.output, /looks\s+like[^]*anyway\? \[y\/N\][^]*nothing was committed/);
        assert.deepEqual([refused.exit, await newest(ann)], [1, before]);
        assert.equal((await typed(ann, 'y', argv)).exit, 0);
        assert.notEqual(await newest(ann), before);
      }));

    it(`is committed without a terminal, and named once: ${line} -q`, () =>
      inWorld(async (world) => {
        const { ann } = await setUp(world);
        editSecret(ann);
        const { exit, notices } = await ann.run(...argv, '-q');
        assert.match(notices, WARNING);
        assert.deepEqual([exit, warningsIn(notices + (await ann.text('status')))], [0, 1]);
      }));
  }

  it('raises no question with --force, after the hint, or for a command that fails', () =>
    inWorld(async (world) => {
      const { ann } = await setUp(world);
      editSecret(ann);
      assert.doesNotMatch((await typed(ann, '', ['new', 'db.yml'])).output, /anyway/);
      assert.match((await typed(ann, '', ['sync', '-m', 'db'])).output, /add it to \.wnignore/);
      ann.write('.wnignore', 'db.yml\n');
      assert.equal((await typed(ann, '', ['sync', '-m', 'db'])).exit, 0);
      assert.equal((await ann.ok('show', 'db.yml')).body, FILES['db.yml']);
      assert.equal((await typed(ann, '', ['commit', 'db.yml', '-m', 'db', '--force'])).exit, 0);
    }));

  it('is named by wn claim --commit', () =>
    inWorld(async (world) => {
      const { ann } = await setUp(world);
      const command = ann.start('claim', 'a.md', '-q', '--commit', '--', 'sleep', '5');
      await world.advance(2_000);
      editSecret(ann);
      assert.match((await command.wait()).notices, WARNING);
    }));

  it('is named in the output of a job', () =>
    inWorld(async (world) => {
      const { ann } = await setUp(world);
      const key = `-----BEGIN RSA PRIVATE KEY-----\n${'A'.repeat(64)}`;
      ann.write(
        'keys.js',
        `export default async (job, { key }) => {
          await job.set('ci.md', { key });
          await job.write('db.yml', 'password: rose');
        };`,
      );
      await ann.ok('job', 'submit', '--name', 'keys', 'keys.js', '--input', `key=${key}`);
      const worker = ann.start('worker');
      await world.until(() => /succeeded|failed/.test(worker.output));
      assert.match(worker.output, /succeeded/);
      const output = await ann.text('job', 'logs', 'keys');
      assert.match(output, /wn: committed ci\.md, which looks like a private key/);
      assert.match(output, /wn: committed db\.yml, which looks like a secret that Git/);
    }));

  for (const decider of ['an anchor', 'a storage'] as const)
    it(`is named on standard error with --ticket, if ${decider} decides`, () =>
      inWorld(async (world) => {
        const { ann, ticket } = await setUp(world, decider);
        const job = world.machine('job');
        const line = (...argv: string[]) => ['new', ...argv, '--body', TOKEN, '--ticket', ticket];
        for (const argv of [['1.md'], ['2.md', '-q'], ['3.md', '--strong'], ['--task', 'Four']]) {
          const { exit, notices, text, result } = await job.run(...line(...argv));
          assert.match(notices, WARNING);
          assert.deepEqual([exit, warningsIn(notices + text)], [0, 1]);
          const path = result.path ?? argv[0];
          assert.deepEqual(result.secrets, [{ path, looksLike: 'a GitHub token' }]);
        }
        assert.doesNotMatch((await job.run(...line('1.md'))).notices, WARNING);
        assert.equal((await typed(job, '', line('no.md'))).exit, 1);
        assert.equal((await typed(job, 'y', line('yes.md'))).exit, 0);
        await ann.ok('sync');
        assert.deepEqual([ann.has('no.md'), ann.has('yes.md')], [false, true]);
      }));

  describe('is named in the answer', () => {
    let desk: Machine;
    let dispose: () => void;
    beforeEach(async () => ({ desk, dispose } = await workspaceOfOne(FILES)));
    afterEach(() => dispose());

    it('to a browser, also if it repeats its request', async () => {
      // The person at the server's terminal isn't the one who has added the card.
      const board = await DOORS.board(desk, desk.context({ interactive: true }));
      try {
        const card = { title: `Rotate ${TOKEN}`, once: 'key' };
        for (let tries = 0; tries < 2; tries++)
          assert.match((await board.ask('POST', 'cards', card)).warnings[0], WARNING);
        assert.equal((await board.ask('POST', 'cards', { title: 'Bake' })).warnings, undefined);
      } finally {
        await board.close();
      }
    });

    it('to an agent', async () => {
      const mcp = await DOORS.mcp(desk);
      try {
        assert.match((await mcp.call('add', { title: 'CI', body: TOKEN })).warnings[0], WARNING);
        desk.write('.gitattributes', RULES);
        editSecret(desk);
        assert.match((await mcp.call('finish', { task: 'a.md' })).warnings[0], WARNING);
      } finally {
        await mcp.close();
      }
    });
  });
});
