/**
 * Revoking rights when more has gone wrong: a thief's clock, and the thief's agents, removals,
 * claims and strong commits.
 */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { removeFolder } from '../conform/tempdir.js';
import { Machine, workspaceOfTwo, type Json } from './machine.js';
import { recoverable } from './recoverable.js';
import { sharedClock } from './clock.js';

const HOUR_MS = 3_600_000;

describe('ending rights further', function () {
  let desk: Machine;
  let lap: Machine;
  let dispose = (): void => undefined;

  beforeEach(async () => {
    ({ desk, lap, dispose } = await workspaceOfTwo({ 'a.md': 'a\n', 'b.md': 'b\n' }));
    await lap.ok('set', 'a.md', 'k=1');
    await lap.ok('sync');
  });
  afterEach(() => dispose());

  async function letIn(name: string, by: Machine, ...more: readonly string[]): Promise<Machine> {
    const ticket = join(desk.root, `for ${name}`);
    await by.ok('invite', '--via', by.folder, '--out', ticket, ...more);
    const other = new Machine(desk.root, name);
    await other.ok('join', ticket, other.folder);
    await other.ok('set', 'a.md', `${name}=1`);
    await other.ok('sync');
    return other;
  }

  async function mayStill(name: string): Promise<boolean> {
    const { items } = await desk.ok('device', 'list');
    return items.find((item: Json) => item.name === name)?.right.valid;
  }

  async function refusal(machine: Machine, ...line: readonly string[]): Promise<string> {
    const { failure } = await machine.run(...line);
    return `${failure?.code ?? 'none'}: ${failure?.message ?? ''}; ${failure?.hint ?? ''}`;
  }

  it('what was revoked can be revoked further, unless nothing would change', async () => {
    const bob = await letIn('bob', desk, '--act', 'write,delegate');
    const { commit } = (await desk.ok('log')).items[0];
    await bob.ok('set', 'b.md', 'evil=1');
    await letIn('a1', bob);
    await bob.ok('sync');
    assert.match(await desk.text('device', 'revoke', 'bob'), /a1.*\n.*--with-invited/);
    assert.match(await refusal(desk, 'device', 'revoke', 'bob'), /^invalid: .*nothing to revoke/);
    assert.equal((await desk.ok('show', 'b.md')).fields.evil, 1);

    await desk.ok('device', 'revoke', 'bob', '--with-invited');
    assert.equal(await mayStill('a1'), false);
    const { quarantined } = await desk.ok('device', 'revoke', 'bob', '--since', commit);
    assert.ok(quarantined > 0);
    assert.equal((await desk.ok('show', 'b.md')).fields.evil, undefined);
    assert.match(await refusal(desk, 'device', 'revoke', 'bob', '--since', commit), /^invalid/);
  });

  it('a time is what those who stay had seen by then, whatever clock a thief has', async () => {
    await desk.ok('set', 'b.md', 'seen=1');
    const theft = new Date(Date.now() + HOUR_MS).toISOString();
    sharedClock(desk).aheadMs = HOUR_MS / 2;
    await lap.ok('set', 'b.md', 'evil=1');
    sharedClock(desk).aheadMs = 2 * HOUR_MS;
    await lap.ok('sync');
    assert.equal((await desk.ok('show', 'b.md')).fields.evil, 1);
    await desk.ok('device', 'revoke', 'lap', '--since', theft);
    const { fields } = await desk.ok('show', 'b.md');
    assert.deepEqual([fields.evil, fields.seen], [undefined, 1]);
    assert.equal((await desk.ok('show', 'a.md')).fields.k, 1);
  });

  it('a time keeps what had arrived by then, also where nobody else has committed since', async () => {
    sharedClock(desk).aheadMs = HOUR_MS;
    await lap.ok('set', 'b.md', 'honest=1');
    await lap.ok('sync');
    const theft = new Date(Date.now() + 2 * HOUR_MS).toISOString();
    sharedClock(desk).aheadMs = 3 * HOUR_MS;
    await lap.ok('set', 'b.md', 'evil=1');
    await lap.ok('sync');
    await desk.ok('device', 'revoke', 'lap', '--since', theft);
    const { fields } = await desk.ok('show', 'b.md');
    assert.deepEqual([fields.evil, fields.honest], [undefined, 1]);
  });

  it('strong commits that stay are listed, and so is what it has claimed', async () => {
    const agent = await letIn('agent', desk, '--act', 'write,strong');
    const { commit } = (await desk.ok('log')).items[0];
    sharedClock(desk).aheadMs = HOUR_MS;
    await agent.ok('set', 'b.md', 'status=hacked', '--strong');
    const { token } = await agent.ok('claim', 'a.md');
    const { text, result } = await desk.run('device', 'revoke', 'agent', '--since', commit);
    assert.deepEqual(result.strong[0].paths, ['b.md']);
    assert.deepEqual(result.claims, [{ path: 'a.md', token }]);
    const id = result.strong[0].commit.slice(0, 10);
    assert.match(text, new RegExp(`b\\.md.*wn undo ${id}`));
    assert.match(await refusal(desk, 'undo', id), /wn set b\.md/);
    assert.match(text, new RegExp(`wn release --token ${token}`));
    await desk.ok('release', '--token', String(token));
  });

  it('who leaves gives up what he has claimed', async () => {
    const agent = await letIn('agent', desk, '--act', 'write,strong');
    await agent.ok('claim', 'a.md');
    await agent.ok('leave');
    await desk.ok('claim', 'a.md');
  });

  it('leaving again once all have heard says so', async () => {
    await lap.ok('leave');
    assert.match(await lap.text('leave'), /^all remotes know already/);
  });

  it('the last administrator is told how to leave all the same', async () => {
    assert.match(await refusal(desk, 'leave'), /--force/);
    await desk.ok('leave', '--force');
    assert.match(await refusal(desk, 'set', 'a.md', 'k=2'), /^denied/);
  });

  it('who may not end a right is told who may', async () => {
    await letIn('phone', desk);
    await lap.ok('sync');
    assert.match(await refusal(lap, 'device', 'revoke', 'phone'), /^denied: .*phone.*; .*desk/);
  });

  it('a name means whoever still has a right', async () => {
    const first = await letIn('ci', desk);
    await first.ok('leave');
    const second = new Machine(join(desk.root, 'home-ci'), 'ci');
    await second.ok('join', join(desk.root, 'ticket'), second.folder);
    await second.ok('set', 'a.md', 'again=1');
    await second.ok('sync');
    assert.equal(await refusal(desk, 'device', 'revoke', 'ci'), 'none: ; ');
    assert.match(
      await refusal(desk, 'device', 'revoke', 'ci'),
      /\(revoked\), did:key:.*\(revoked\)/,
    );
  });

  it('no device takes the name of another, or of the recovery key', async () => {
    assert.match(await refusal(lap, 'device', 'rename', 'recovery key'), /^invalid/);
    assert.match(await refusal(lap, 'device', 'rename', 'desk'), /^exists/);
    await letIn('recovery key', desk);
    const { items } = await desk.ok('cap', 'list');
    const names = items.filter(({ kind }: Json) => kind === 'device');
    assert.ok(names.every(({ deviceName }: Json) => deviceName !== 'recovery key'));
  });

  it('without remotes nobody is sent to wn sync', async () => {
    assert.doesNotMatch(await desk.text('device', 'revoke', 'lap'), /wn sync/);
  });

  it('a spared device’s capability is good, link by link', async () => {
    const bob = await letIn('bob', desk, '--act', 'write,delegate');
    const ci = await letIn('ci', bob);
    await bob.ok('sync');
    await desk.ok('device', 'revoke', 'bob');
    await ci.ok('remote', 'add', 'desk', desk.folder);
    await ci.ok('sync', 'desk');
    assert.doesNotMatch(await ci.text('cap', 'verify'), /void/);
  });

  it('wn status tells a device that its right has ended, also with nothing to commit', async () => {
    await desk.ok('device', 'revoke', 'lap');
    await desk.ok('bundle', join(desk.root, 'bundle'));
    await lap.ok('unbundle', join(desk.root, 'bundle'));
    assert.equal((await lap.ok('status')).mayCommit, false);
    assert.match(await lap.text('status'), /can’t commit here any more/);
  });

  it('wn status says when a right is about to end', async () => {
    assert.doesNotMatch(await lap.text('status'), /may commit here until/);
    sharedClock(desk).aheadMs = 6 * 24 * HOUR_MS;
    assert.match(await lap.text('status'), /may commit here until .* wn request/);
    assert.doesNotMatch(await desk.text('status'), /may commit here until/);
  });

  it('a restored backup says that those revoked since are back', async () => {
    const backup = join(desk.root, 'backup');
    await desk.ok('backup', backup);
    const again = join(desk.root, 'again');
    assert.match(
      await desk.text('restore-backup', backup, again),
      /revoked since.*wn -C \S+ device list/,
    );
  });
});

describe('an administrator who turned on the others', function () {
  it('is ended from before that on, and whom he had thrown out is back', async () => {
    const { root, desk, lap, key } = await recoverable('write,delegate,admin');
    try {
      const ticket = join(root, 'ticket-bob');
      await desk.ok('invite', '--via', desk.folder, '--out', ticket);
      const bob = new Machine(root, 'bob');
      await bob.ok('join', ticket, bob.folder);
      await bob.ok('set', 'tasks/1.md', 'k=1');
      await bob.ok('sync');
      await lap.ok('sync');
      await lap.ok('set', 'tasks/1.md', 'k=2');
      const { commit } = (await lap.ok('log')).items[0];
      await desk.ok('device', 'revoke', 'bob');
      await lap.ok('sync');
      await lap.ok('recover', '--key', key);
      const whoStays = async (...more: readonly string[]): Promise<readonly string[]> => {
        const { kept } = await lap.ok('device', 'revoke', 'desk', ...more);
        return kept.map(({ deviceName }: Json) => deviceName).sort();
      };
      // By default, everything that the desk did stands, bob's revocation included.
      assert.deepEqual(await whoStays(), ['lap']);
      assert.deepEqual(await whoStays('--since', commit), ['bob', 'lap']);
      await bob.ok('remote', 'add', 'lap', lap.folder);
      await bob.ok('sync', 'lap');
    } finally {
      removeFolder(root);
    }
  });
});

describe('the device that decides claims', function () {
  it('isn’t ended unasked, and wn recover says the name of the one that it gives rights', async () => {
    const { root, desk, lap, key } = await recoverable('write,strong');
    try {
      await lap.ok('claim', 'tasks/1.md');
      await lap.ok('device', 'rename', 'phone');
      assert.equal((await lap.ok('recover', '--key', key)).name, 'phone');
      const { failure } = await lap.run('device', 'revoke', 'desk');
      assert.deepEqual(
        [failure?.code, /wn anchors add/.test(failure?.hint ?? '')],
        ['invalid', true],
      );
      await lap.ok('device', 'revoke', 'desk', '--force');
      assert.equal((await desk.run('device', 'list')).exit, 0);
    } finally {
      removeFolder(root);
    }
  });
});

describe('who was let in again', function () {
  for (const ending of ['revoke', 'leave'] as const) {
    for (const way of ['grant', 'ticket'] as const) {
      it(`syncs from the copy that it has, after ${ending} and a new ${way}`, async () => {
        const { desk, dispose } = await workspaceOfTwo({ 'a.md': 'a\n' });
        try {
          // Wider and longer than the right that it gets then.
          const tickets = ['1', '2'].map((name) => join(desk.root, `ticket-${name}`));
          const [first = '', second = ''] = tickets;
          const wide = ['--act', 'write,delegate', '--expires', '0'];
          await desk.ok('invite', ...wide, '--via', desk.folder, '--out', first);
          const ann = new Machine(desk.root, 'ann');
          await ann.ok('join', first, ann.folder);
          await ann.ok('set', 'a.md', 'k=1');
          await ann.ok('sync');
          if (ending === 'leave') await ann.ok('leave');
          else await desk.ok('device', 'revoke', 'ann');
          if (way === 'grant') {
            const { request } = await ann.ok('request');
            assert.equal((await desk.ok('cap', 'grant', request)).next, 'wn sync');
          } else {
            await desk.ok('invite', '--via', desk.folder, '--out', second);
            await ann.ok('join', second, ann.folder);
          }
          await ann.ok('sync');
          await ann.ok('set', 'a.md', 'k=2');
          await ann.ok('sync');
          assert.equal((await desk.ok('show', 'a.md')).fields.k, 2);
        } finally {
          dispose();
        }
      });
    }
  }
});
