/** Anchors pass on all that they get, show who lags, and keep what a removed anchor had. */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Json } from '../commands/machine.js';
import { inWorld } from './load.js';
import type { SimMachine, SimWorld } from './world.js';

const NAMES = ['anchor', 'anchor-2', 'anchor-3'];
const video = (version: string): Buffer =>
  createHash('shake256', { outputLength: 1_100_000 }).update(version).digest();

async function addAnchor(ann: SimMachine, name: string, ...flags: string[]) {
  const anchor = await ann.world.machine(name).serveAnchor();
  // People copy the comma that follows the printed address.
  await ann.ok('anchors', 'add', `${anchor.address},`, ...flags);
  return anchor;
}

async function setUp(world: SimWorld, count: number, ...flags: string[]) {
  const ann = world.machine('ann');
  ann.write('t.md', 'A task.\n');
  await ann.ok('init', '--no-recovery-key');
  await ann.ok('commit', '-m', 'import');
  const anchors = [];
  for (const name of NAMES.slice(0, count)) anchors.push(await addAnchor(ann, name, ...flags));
  await world.advance(3_000);
  return { ann, anchors };
}

/** Commits two versions, pushes them to the first anchor, and drops the old one. Returns its commit. */
async function leaveOldVersion(ann: SimMachine): Promise<string> {
  ann.write('video', video('old'));
  const { commit } = await ann.ok('commit', '--force', '-m', 'old');
  ann.write('video', video('new'));
  await ann.ok('commit', '-m', 'new');
  await ann.ok('push', 'anchor');
  assert.ok((await ann.ok('gc', '--old-versions', '0')).oldVersions.freed > 0);
  return commit;
}

async function assertRestores(ann: SimMachine, commit: string): Promise<void> {
  await ann.ok('restore', 'video', '--at', commit);
  assert.ok(readFileSync(join(ann.folder, 'video')).equals(video('old')));
}

async function lags(ann: SimMachine): Promise<Json[]> {
  return (await ann.ok('anchors', 'status')).members.map(({ lacks }: Json) => lacks);
}

function cutOffFirstAnchor({ network }: SimWorld): void {
  for (const name of NAMES.slice(1)) network.cut('anchor', name);
}

describe('anchors that follow each other', () => {
  it('pass on commits and old versions within two seconds', () =>
    inWorld(async (world) => {
      const { ann, anchors } = await setUp(world, 2);
      const commit = await leaveOldVersion(ann);
      await world.advance(2_000);
      await anchors[0]!.command.kill();
      await assertRestores(ann, commit);
    }));

  it('fill a new anchor with old versions that no device has', () =>
    inWorld(async (world) => {
      const { ann, anchors } = await setUp(world, 1);
      const commit = await leaveOldVersion(ann);
      await addAnchor(ann, 'anchor-2');
      await world.advance(2_000);
      await anchors[0]!.command.kill();
      await assertRestores(ann, commit);
    }));

  it('show who lags during a partition, and catch up after it', () =>
    inWorld(async (world) => {
      const { ann, anchors } = await setUp(world, 2);
      const metrics = (): Promise<string> => world.network.statusPage('anchor', '/metrics');
      cutOffFirstAnchor(world);
      await leaveOldVersion(ann);
      assert.deepEqual(await lags(ann), [undefined, { commits: 2, chunks: 0 }]);
      // With that remote, the push would fetch the old version and pass it on.
      await ann.ok('remote', 'remove', 'anchor');
      await ann.ok('push', 'anchor-2');
      assert.match(await ann.text('anchors', 'status'), /anchor-2.*lags: lacks \d+ chunks/);
      await world.advance(6_000);
      assert.match(await metrics(), /^wn_anchor_peer_lag_commits\{.*peer="z6Mk.*\} 2$/m);
      world.network.heal();
      await world.advance(5_000);
      assert.deepEqual(await lags(ann), [undefined, undefined]);
      assert.match(await metrics(), /^wn_anchor_peer_lag_commits\S* 0$/m);
      assert.match(anchors[0]!.command.stderr, /"peer_not_synced".*"peer_synced"/s);
    }));
});

describe('wn anchors remove of an anchor with last copies', () => {
  it('carries them to anchors that it can’t reach', () =>
    inWorld(async (world) => {
      const { ann, anchors } = await setUp(world, 3);
      cutOffFirstAnchor(world);
      const commit = await leaveOldVersion(ann);
      await world.advance(5_000);
      assert.equal((await ann.ok('anchors', 'remove', 'anchor')).warning, undefined);
      await anchors[0]!.command.kill();
      assert.deepEqual(await lags(ann), [undefined, undefined]);
      await assertRestores(ann, commit);
    }));

  it('fetches them if no anchor is left', () =>
    inWorld(async (world) => {
      const { ann, anchors } = await setUp(world, 1, '--keep-founder');
      const commit = await leaveOldVersion(ann);
      assert.equal((await ann.ok('anchors', 'remove', 'anchor')).warning, undefined);
      await anchors[0]!.command.kill();
      await assertRestores(ann, commit);
    }));

  it('warns if the anchor is away, with commands that save them', () =>
    inWorld(async (world) => {
      const { ann, anchors } = await setUp(world, 3);
      cutOffFirstAnchor(world);
      const commit = await leaveOldVersion(ann);
      await anchors[0]!.command.kill();
      await ann.ok('push', 'anchor-2');
      await world.advance(5_000);
      const { warning } = await ann.ok('anchors', 'remove', 'anchor');
      assert.match(warning, /may have the last copy of \d+ chunks/);
      const back = await world.machine('anchor').serveAnchor();
      for (const line of warning.split(/: wn | && wn /).slice(1)) await ann.ok(...line.split(' '));
      await back.command.kill();
      // The sync gave the large file to one anchor, which passes it on.
      await world.advance(2_000);
      assert.deepEqual(await lags(ann), [undefined, undefined]);
      await assertRestores(ann, commit);
    }));

  it('have their decisions passed on to a copy’s other remotes by one sync', () =>
    inWorld(async (world) => {
      const { ann } = await setUp(world, 1);
      const [server, ben, ticket] = [
        world.machine('server'),
        world.machine('ben'),
        join(world.root, 't'),
      ];
      await ann.ok('invite', '--act', 'write,strong', '--out', ticket);
      for (const machine of [server, ben]) await machine.ok('join', ticket, '.');
      await ann.ok('remote', 'add', 'server', server.folder);
      await ann.ok('sync');
      await ben.ok('set', 't.md', 'build++', '--strong');
      await ann.ok('sync');
      assert.match(server.read('t.md'), /^build: 1$/m);
    }));
});
