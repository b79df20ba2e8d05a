/** What an operator must act on shows in an anchor's metrics, and fails `wn anchors status --check`. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '../../support/program.js';
import { countOn, threeAnchors } from '../group/counting.js';
import { inWorld } from '../load.js';
import type { SimMachine } from '../world.js';
import { copyFolder } from '../../conform/tempdir.js';

const RULES = fs.readFileSync(join(ROOT, 'deploy/prometheus/alerts.yaml'), 'utf8');
const KINDS = [...RULES.matchAll(/kind="(\w+)"/g)].map(([, kind]) => kind!);

/** The kinds that an anchor's metrics alert on. Fails if one of the rules' kinds has no series. */
async function alertsAt({ world, name }: SimMachine): Promise<readonly string[]> {
  const page = await world.network.statusPage(name, '/metrics');
  return KINDS.filter((kind) => {
    const series = new RegExp(`^wn_anchor_findings{.*kind="${kind}"} (\\d+)$`, 'm').exec(page);
    assert.ok(series !== null, `${name} has no series for ${kind}`);
    return series[1] !== '0';
  }).sort();
}

async function checkAt(machine: SimMachine): Promise<readonly string[]> {
  const { exit, result } = await machine.run('anchors', 'status', '--check');
  assert.equal(exit, result.findings.length === 0 ? 0 : 4);
  return [...new Set<string>(result.findings.map(({ kind }: { kind: string }) => kind))].sort();
}

function moveToNewDisk({ folder }: SimMachine): void {
  fs.renameSync(join(folder, 'root'), join(folder, 'old'));
  copyFolder(join(folder, 'old'), join(folder, 'root'));
}

describe('alerts', () => {
  it('name an anchor without a vote, and a group without a majority, until the repair', () =>
    inWorld(async (world) => {
      const { ann, draw, machines, addressOf, start, kill } = await threeAnchors(world);
      const [a1, a2, a3] = machines as [SimMachine, SimMachine, SimMachine];
      await draw();
      assert.deepEqual([await alertsAt(a1), await checkAt(ann)], [[], []]);
      const page = await world.network.statusPage('a1', '/metrics');
      for (const name of RULES.match(/\bwn_\w+/g)!)
        assert.match(page, new RegExp(`^# TYPE ${name} `, 'm'));

      await kill(a1);
      moveToNewDisk(a1);
      await start(a1);
      await world.advance(4_000);
      assert.deepEqual([await alertsAt(a1), await alertsAt(a2)], [['cannot_vote'], []]);
      assert.deepEqual(await checkAt(ann), ['cannot_vote']);
      await ann.ok('anchors', 'status');

      await kill(a3);
      await world.advance(4_000);
      assert.deepEqual(await alertsAt(a2), ['no_majority']);
      assert.deepEqual(await checkAt(ann), ['cannot_vote', 'no_majority']);

      await start(a3);
      await ann.ok('anchors', 'remove', addressOf(a1));
      await ann.ok('anchors', 'add', addressOf(a1));
      assert.deepEqual([await alertsAt(a1), await alertsAt(a2), await checkAt(ann)], [[], [], []]);
    }));

  it('name decisions that a recovery has made void', () =>
    inWorld(async (world) => {
      const [ann, ben, a1] = [world.machine('ann'), world.machine('ben'), world.machine('a1')];
      const [draw, anchor] = [await countOn(ann), await a1.serveAnchor()];
      assert.deepEqual(await alertsAt(a1), []);
      await ann.ok('anchors', 'add', anchor.address);
      await draw();
      await ann.ok('invite', '--act', 'write,strong', '--out', join(world.root, 'ticket'));
      await ann.ok('sync');
      await ben.ok('join', join(world.root, 'ticket'), ben.folder);
      await ben.ok('set', 't.md', 'owner=ben', '--strong');
      await anchor.command.kill();
      await ann.ok('anchors', 'recover', '--skip', '0');
      await a1.serveAnchor();
      await ann.ok('anchors', 'add', anchor.address);
      await world.advance(4_000);
      await ben.run('sync');
      assert.deepEqual(await alertsAt(a1), ['void_decisions']);
      assert.deepEqual(await checkAt(ben), ['void_decisions']);
      assert.match(await ben.text('status'), /void/);
    }));

  it('name a ticket that CI has only drawn numbers with, until a job uses a new one', () =>
    inWorld(async (world) => {
      const [ann, ci, a1] = [world.machine('ann'), world.machine('ci'), world.machine('a1')];
      await countOn(ann);
      await ann.ok('anchors', 'add', (await a1.serveAnchor()).address);
      const invite = async (name: string, expires: string) => {
        const file = join(world.root, name);
        await ann.ok('invite', '--act', 'write,strong', '--expires', expires, '--out', file);
        await ann.ok('sync');
        return () => ci.ok('set', 't.md', 'n++', '--strong', '--ticket', file);
      };
      const [other, short] = [await invite('other', '9d'), await invite('short', '1d')];
      await invite('unused', '1d');
      for (const job of [other, short, other]) await job();
      assert.deepEqual([await alertsAt(a1), await checkAt(ann)], [[], []]);

      for (const { clock } of [ann, ci, a1]) clock.jump(2 * 86_400_000);
      await other();
      assert.deepEqual(await alertsAt(a1), ['ticket_expired']);
      assert.deepEqual(await checkAt(ann), ['ticket_expired']);
      const { text } = await ann.run('doctor');
      assert.equal(text.match(/a ticket that runners use expired/g)?.length, 1, text);

      await ann.ok('cap', 'revoke', /wn cap revoke (\w+)/.exec(text)![1]!);
      await ann.ok('sync');
      assert.deepEqual([await alertsAt(a1), await checkAt(ann)], [[], []]);

      for (const { clock } of [ann, ci, a1]) clock.jump(8 * 86_400_000);
      assert.deepEqual(await alertsAt(a1), ['ticket_expired']);
      const renewed = await invite('renewed', '90d');
      await renewed();
      await ann.ok('sync');
      assert.deepEqual([await alertsAt(a1), await checkAt(ann)], [[], []]);
    }));

  it('name the secret of a CI member beside that of another, and each hint leads to a new one', () =>
    inWorld(async (world) => {
      const [ann, ci, a1] = [world.machine('ann'), world.machine('ci'), world.machine('a1')];
      await countOn(ann);
      await ann.ok('anchors', 'add', (await a1.serveAnchor()).address);
      await ann.ok('member', 'init', '--yes');
      const fileOf = (name: string) => join(world.root, name);
      const job = (name: string) => ci.run('set', 't.md', `by=${name}`, '--ticket', fileOf(name));
      for (const [name, expires] of [
        ['deploy', '1d'],
        ['docs', '60d'],
      ] as const) {
        await ann.ok('member', 'add', name, '--ci', '--expires', expires, '--out', fileOf(name));
        assert.equal((await job(name)).exit, 0);
      }
      await ann.ok('sync');
      for (const { clock } of [ann, ci, a1]) clock.jump(2 * 86_400_000);
      assert.deepEqual(
        [await alertsAt(a1), await checkAt(ann)],
        [['ticket_expired'], ['ticket_expired']],
      );
      assert.match((await job('deploy')).failure!.hint!, /wn member set NAME --expires 90d/);

      const invite = ['member', 'invite', 'deploy', '--out', fileOf('new')];
      const { failure } = await ann.run(...invite);
      assert.equal(failure?.code, 'expired');
      assert.ok(!fs.existsSync(fileOf('new')));
      await ann.ok(.../wn (member set [^;]*)/.exec(failure.hint!)![1]!.split(' '));
      assert.match((await ann.run('doctor')).text, /an admin runs: wn member invite deploy/);
      await ann.ok(...invite);
      assert.equal((await job('new')).exit, 0);
      await ann.ok('sync');
      assert.deepEqual([await alertsAt(a1), await checkAt(ann)], [[], []]);
    }));

  it('name the expired ticket of an anchor, until it has a new one', () =>
    inWorld(async (world) => {
      const [ann, a1] = [world.machine('ann'), world.machine('a1')];
      await countOn(ann);
      const { address } = await a1.serveAnchor();
      const allow = async (file: string) => {
        await ann.ok('invite', '--act', 'read', '--expires', '1d', '--out', file);
        await a1.ok('anchor', 'allow', file, '--root', 'root');
      };
      await allow(join(world.root, 'first'));
      await ann.ok('remote', 'add', 'anchor', address);
      for (let round = 0; round < 2; round++) await ann.ok('sync');
      assert.deepEqual([await alertsAt(a1), await checkAt(ann)], [[], []]);

      for (const { clock } of [ann, a1]) clock.jump(2 * 86_400_000);
      assert.deepEqual(await alertsAt(a1), ['ticket_expired']);
      assert.deepEqual(await checkAt(ann), ['ticket_expired']);

      await allow(join(world.root, 'second'));
      await ann.ok('sync');
      assert.deepEqual([await alertsAt(a1), await checkAt(ann)], [[], []]);
    }));
});
