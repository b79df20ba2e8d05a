/** Revoking rights by commands: the changes that stay, the changes that go, and the messages. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { Machine, workspaceOfTwo, type Json } from './machine.js';

describe('ending rights', function () {
  let desk: Machine;
  let lap: Machine;
  let dispose = (): void => undefined;

  beforeEach(async () => {
    ({ desk, lap, dispose } = await workspaceOfTwo({ 'a.md': 'a\n' }));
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

  async function rightOf(machine: Machine, name: string): Promise<Json> {
    const { items } = await machine.ok('device', 'list');
    return items.find((item: Json) => item.name === name)?.right;
  }

  it('what a revoked device had sent stays; the rest counts nowhere, and nobody lets it in', async () => {
    await lap.ok('new', 'late.md');
    const { revoked } = await desk.ok('device', 'revoke', 'lap');
    assert.deepEqual(revoked.map(({ kind }: Json) => kind).sort(), ['device', 'ticket']);
    assert.equal((await rightOf(desk, 'lap')).valid, false);
    assert.equal((await desk.ok('show', 'a.md')).fields.k, 1);
    assert.equal((await lap.run('sync')).failure?.code, 'denied');
    await lap.ok('bundle', join(desk.root, 'bundle'));
    await desk.ok('unbundle', join(desk.root, 'bundle'));
    assert.equal((await desk.run('show', 'late.md')).failure?.code, 'not_found');
  });

  it('it can’t come back with the ticket that it joined with, and does with a new one', async () => {
    await desk.ok('device', 'revoke', 'lap');
    await lap.run('join', join(desk.root, 'ticket'), lap.folder);
    assert.equal((await lap.run('sync')).failure?.code, 'denied');
    const ticket = join(desk.root, 'new');
    await desk.ok('invite', '--via', desk.folder, '--out', ticket);
    await lap.ok('join', ticket, lap.folder);
    await lap.ok('sync');
    await lap.ok('set', 'a.md', 'k=2');
    await lap.ok('sync');
    assert.equal((await desk.ok('show', 'a.md')).fields.k, 2);
  });

  it('nobody who hasn’t heard of it gets its requests past the group', async () => {
    const agent = await letIn('agent', desk, '--act', 'write,strong');
    const bob = await letIn('bob', desk);
    await agent.ok('remote', 'add', 'bob', bob.folder);
    await agent.ok('remote', 'remove', 'origin');
    const { token } = await agent.ok('claim', 'a.md');
    await agent.ok('release', '--token', String(token));
    await desk.ok('device', 'revoke', 'agent');
    assert.equal((await agent.run('claim', 'a.md')).failure?.code, 'denied');
    await desk.ok('claim', 'a.md');
  });

  it('who was let in by it stays, or goes with --with-invited', async () => {
    const bob = await letIn('bob', desk, '--act', 'write,delegate');
    const ci = await letIn('ci', bob);
    await bob.ok('sync');
    const { kept } = await desk.ok('device', 'revoke', 'bob');
    assert.deepEqual(
      kept.map(({ deviceName }: Json) => deviceName),
      ['ci'],
    );
    await ci.ok('remote', 'add', 'desk', desk.folder);
    await ci.ok('set', 'a.md', 'late=1');
    await ci.ok('sync', 'desk');
    assert.equal((await desk.ok('show', 'a.md')).fields.late, 1);
    const joining = await new Machine(desk.root, 'eve').run('join', join(desk.root, 'for ci'));
    assert.notEqual(joining.failure, undefined);
  });

  it('with --with-invited they go, too', async () => {
    const bob = await letIn('bob', desk, '--act', 'write,delegate');
    await letIn('ci', bob);
    await bob.ok('sync');
    const { kept } = await desk.ok('device', 'revoke', 'bob', '--with-invited');
    assert.deepEqual(kept, []);
    assert.equal((await rightOf(desk, 'ci')).valid, false);
    assert.equal((await rightOf(desk, 'lap')).valid, true);
  });

  it('a ticket ends by its capability, and who joined with it stays', async () => {
    const { items } = await desk.ok('cap', 'list');
    const ticket = items.find(({ kind }: Json) => kind === 'ticket');
    await desk.ok('cap', 'revoke', ticket.cap);
    assert.equal((await rightOf(desk, 'lap')).valid, true);
    const eve = new Machine(desk.root, 'eve');
    const joined = await eve.run('join', join(desk.root, 'ticket'), eve.folder);
    assert.notEqual(joined.failure, undefined);
    await lap.ok('set', 'a.md', 'k=3');
    await lap.ok('sync');
    assert.equal((await desk.ok('show', 'a.md')).fields.k, 3);
    assert.equal((await desk.run('cap', 'revoke', ticket.cap)).failure?.code, 'invalid');
  });

  it('nobody ends the rights of those above him, nor the last administrator’s unasked', async () => {
    assert.equal((await lap.run('device', 'revoke', 'desk', '--force')).failure?.code, 'denied');
    assert.equal((await desk.run('device', 'retire')).failure?.code, 'invalid');
    assert.equal((await desk.run('device', 'revoke', 'nobody')).failure?.code, 'not_found');
    assert.equal((await rightOf(desk, 'desk')).valid, true);
  });

  it('a device gives up its own, not while something is uncommitted', async () => {
    lap.write('a.md', 'edited\n');
    assert.equal((await lap.run('device', 'retire')).failure?.code, 'invalid');
    await lap.ok('commit');
    await lap.ok('device', 'retire');
    assert.equal((await lap.run('set', 'a.md', 'k=4')).failure?.code, 'denied');
    lap.write('b.md', 'late\n');
    assert.match(await lap.text('status'), /can’t commit here any more/);
    await lap.ok('push');
    assert.equal((await rightOf(desk, 'lap')).valid, false);
    assert.match(desk.read('a.md'), /edited/);
  });

  it('so does one that has never committed', async () => {
    const eve = new Machine(desk.root, 'eve');
    await eve.ok('join', join(desk.root, 'ticket'), eve.folder);
    await eve.ok('leave');
    assert.equal((await eve.run('set', 'a.md', 'k=4')).failure?.code, 'denied');
    assert.equal((await rightOf(desk, 'eve')).valid, false);
  });

  it('wn leave tells the remotes, and can be run again where one was away', async () => {
    await lap.ok('remote', 'add', 'away', join(desk.root, 'nowhere'));
    assert.equal((await lap.run('leave')).exit, 3);
    assert.equal((await rightOf(desk, 'lap')).valid, false);
    await lap.ok('remote', 'remove', 'away');
    await lap.run('leave');
    assert.ok(lap.has('a.md'));
  });
});
