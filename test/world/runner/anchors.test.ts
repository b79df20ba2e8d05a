/** Jobs without a copy at anchors: what they cost, and what they do if an anchor fails or lies. */
import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { decodeRequest, encodeRequest } from '../../../src/consensus/strong/request.js';
import type { Request } from '../../../src/consensus/strong/types.js';
import type { Json } from '../../commands/machine.js';
import { inWorld } from '../load.js';
import { setUp } from './places.js';
import { tap } from './tap.js';

const DRAW = ['set', 'counters.md', 'build++', '--strong'];

const withRequest = (plan: Json, change: (request: Request) => Partial<Request>): Json => {
  const request = decodeRequest(plan.draft);
  return { ...plan, draft: encodeRequest({ ...request, ...change(request) }) };
};

describe('a job without a copy, at anchors', () => {
  it('moves few bytes whatever the workspace holds, and adds no log for each job', () =>
    inWorld(async (world) => {
      const wire = tap(world);
      const { desk, ok, draw } = await setUp(world, 1);
      const build = async (): Promise<number> => {
        wire.bytes = 0;
        const number = await draw();
        await ok('claim', 'deploy.md', '--', 'true');
        assert.equal((await ok('new', `builds/${number}.txt`, '--body', 'id')).notices, '');
        return wire.bytes;
      };
      await build();
      const early = await build();
      for (let number = 0; number < 200; number++) desk.write(`notes/${number}.md`, `${number}\n`);
      const large = Array.from({ length: 400_000 }, (_, at) => `\0${at}`).join('');
      desk.write('large.bin', large);
      await desk.ok('commit', 'large.bin', '--force', '-m', 'large');
      await desk.ok('sync', '-m', 'more');
      for (let count = 0; count < 4; count++) await build();
      const late = await build();
      assert(early < 30_000 && late < early + 1_000, `${early} bytes, later ${late}`);
      assert((await ok('show', 'large.bin', '--raw')).text === large);
      const long = 'a line of a long report\n'.repeat(30_000);
      await ok('new', 'report.txt', '--body', long);
      await desk.ok('sync');
      await desk.ok('fsck');
      assert(desk.read('report.txt') === long);
      const logs = readdirSync(join(desk.folder, '.wn/logs'), {
        recursive: true,
        encoding: 'utf8',
      });
      const depth = (path: string): number => path.split(/[\\/]/).length;
      assert.equal(logs.filter((path) => depth(path) === 2).length, 3, 'desk, anchor and ci');
    }));

  it('says when it needs a copy, and keeps its ticket out of errors', () =>
    inWorld(async (world) => {
      const { desk, job, ok, run } = await setUp(world, 1);
      assert.match((await ok('set', 'deploy.md', 'note=plain')).notices, /temporary copy/);
      await desk.ok('sync');
      assert.match(desk.read('deploy.md'), /note: plain/);
      for (const argv of [
        ['list'],
        ['claim', '--next', 'ready'],
        ['show', '.', '--at', '2h ago'],
      ]) {
        const { exit, failure } = await run(...argv);
        assert.deepEqual([exit, failure?.hint?.includes('wn join')], [2, true]);
      }
      const secret = job.env['WN_TICKET']!.trim();
      for (const argv of [[secret], ['a.md', secret]])
        assert.match((await run('show', ...argv)).failure!.message, /wn-ticket-1\.…( |$)/);
      const { exit, failure } = await run(...DRAW, '--get', 'values.built');
      assert.deepEqual([exit, failure?.hint], [3, 'it has: values.build']);
      assert.equal(
        (await job.run('show', '--ticket', 'env:UNSET')).failure?.code,
        'invalid_ticket',
      );
    }));

  it('draws each number once while answers get lost and anchors are killed', () =>
    inWorld(async (world) => {
      const wire = tap(world);
      const { desk, anchors, start, ok, draw } = await setUp(world, 3);
      let losses = 3;
      wire.change = (call, answer) => (call === 'submit' && losses-- > 0 ? null : answer);
      assert.deepEqual([await draw(), await draw(), losses], [1, 2, -2]);
      wire.change = null;
      const holder = start('claim', 'deploy.md', '--for', '30s', '--', 'sleep', '100');
      const numbers = [];
      for (const { command } of anchors) {
        const jobs = [1, 2, 3].map(() => start(...DRAW, '--get', 'values.build'));
        await world.advance(15);
        await command.kill();
        await ok('new', `builds/${command.machine.name}.txt`);
        for (const job of jobs) numbers.push(Number((await job.wait()).text || job.output));
        await command.machine.serveAnchor();
        await world.advance(10_000);
      }
      assert.deepEqual(
        numbers.sort((a, b) => a - b),
        [3, 4, 5, 6, 7, 8, 9, 10, 11],
      );
      assert.equal((await holder.wait()).exit, 0, holder.output);
      await desk.ok('sync');
      assert.equal(readdirSync(join(desk.folder, 'builds')).length, 4);
    }));

  it('releases its claim if it is stopped, and stops its command in time if it is cut off', () =>
    inWorld(async (world) => {
      const { desk, start, run } = await setUp(world, 1);
      const stopped = start('claim', 'deploy.md', '--for', '1h', '--', 'sleep', '600');
      await world.until(() => world.kernel.children.length === 1);
      const waiter = start('claim', 'deploy.md', '--wait', '1h', '--', 'true');
      await world.advance(3_000);
      assert.deepEqual([(await waiter.stop()).exit, (await stopped.stop()).exit], [130, 130]);
      const holder = start('claim', 'deploy.md', '--for', '20s', '--', 'sleep', '600');
      await world.until(() => world.kernel.children.length === 2);
      world.network.cut('job', 'a1');
      await desk.ok('claim', 'deploy.md', '--wait', '5m', '--', 'true');
      assert.equal((await holder.wait()).failure?.code, 'fenced');
      const [, first, second] = world.kernel.children;
      assert(first!.signal === 'SIGTERM' && first!.endMs! < second!.startMs);
      assert.deepEqual([(await run('show')).exit, (await run(...DRAW)).exit], [15, 13]);
    }));

  it('finds the anchors that came after its ticket, and doesn’t ask a former one once it is revoked', () =>
    inWorld(async (world) => {
      const { desk, anchors, cap, run, draw } = await setUp(world, 1);
      const later = await world.machine('later').serveAnchor();
      await desk.ok('anchors', 'add', later.address);
      await desk.ok('anchors', 'remove', anchors[0]!.address);
      assert.equal(await draw(), 1);
      world.network.cut('a1', 'later');
      world.network.cut('a1', 'desk');
      await desk.ok('cap', 'revoke', cap, '--with-invited');
      await desk.run('sync');
      assert.equal((await run('show', 'deploy.md')).exit, 12);
    }));

  it('finds an anchor that has replaced another at its address, but trusts no stranger there', () =>
    inWorld(async (world) => {
      const { desk, anchors, invite, run, draw } = await setUp(world, 2);
      const { command, address } = anchors[0]!;
      await invite('--act', 'write,strong', '--via', desk.remotes[0]!.name);
      await desk.ok('anchors', 'remove', address);
      await command.stop();
      command.machine.emptyFolder();
      const successor = await command.machine.serveAnchor();
      assert.notEqual((await run('show')).exit, 0);
      await desk.ok('anchors', 'add', successor.address);
      assert.equal(await draw(), 1);
    }));

  it('signs nothing else than it has asked for, and believes only the voters', () =>
    inWorld(async (world) => {
      const wire = tap(world);
      const { desk, run, draw } = await setUp(world, 1);
      let old: Json;
      wire.change = (call, answer) => (call === 'submit' ? (old = answer) : answer);
      await draw();
      const claim = ['claim', 'deploy.md', '--', 'true'];
      const withAction = (change: object) => (request: Request) => ({
        actions: [{ ...request.actions[0]!, ...change }],
      });
      const withDelete = ({ actions }: Json) => ({
        actions: [...actions, { action: 'delete', node: actions[0].node ?? actions[0].nodes[0] }],
      });
      for (const [argv, lie] of [
        [DRAW, withAction({ path: ['other'] })],
        [DRAW, withDelete],
        [claim, withAction({ leaseMs: 1_000 })],
        [claim, withDelete],
      ] as const) {
        wire.calls = [];
        wire.change = (_, answer) => (answer.draft ? withRequest(answer, lie) : answer);
        assert.match((await run(...argv)).failure!.message, /planned something else/);
        assert(!wire.calls.includes('submit'));
      }
      // The anchor counts from an old number once.
      let lies = 1;
      wire.change = (call, answer) =>
        call === 'planFields' && lies-- > 0
          ? withRequest(
              { ...answer, before: [{ ...answer.before[0], value: 0 }] },
              withAction({ value: 1 }),
            )
          : answer;
      assert.equal(await draw(), 2);
      wire.change = (_, answer) =>
        answer.draft ? withRequest(answer, withAction({ value: 77 })) : answer;
      wire.calls = [];
      assert.deepEqual([await draw(), wire.calls.includes('submit')], [3, false]);
      const forged = (receipt: string): string =>
        receipt.slice(0, -40) + [...receipt.slice(-40)].reverse().join('');
      for (const replace of [() => old, (it: Json) => ({ ...it, receipt: forged(it.receipt) })]) {
        wire.change = (call, answer) => (call === 'submit' ? replace(answer) : answer);
        const { failure, text } = await run(...DRAW, '--timeout', '1s');
        assert.deepEqual([failure?.code, text], ['unknown_outcome', '']);
      }
      await desk.ok('sync');
      assert.match(desk.read('counters.md'), /build: 5/);
    }));

  it('has the group accept no other move of a tag than its own', () =>
    inWorld(async (world) => {
      const wire = tap(world);
      const { invite, run } = await setUp(world, 1);
      await invite('--act', 'write,strong,execute');
      for (const lie of [
        () => ({ expects: [] }),
        ({ actions }: Json) => ({ actions: [{ ...actions[0], value: new Uint8Array(16) }] }),
      ]) {
        wire.change = (call, draft) =>
          call === 'planDecision' ? withRequest({ draft }, lie).draft : draft;
        const { failure } = await run('tag', 'live', '--strong');
        assert.match(failure!.message, /planned something else/);
      }
      assert(!wire.calls.includes('submit'));
    }));

  it('goes on with other anchors if one has a full disk', () =>
    inWorld(async (world) => {
      const { anchors, ok, draw } = await setUp(world, 3);
      anchors[0]!.command.process.setDiskFault('write ENOSPC');
      await ok('new', 'builds/1.txt');
      assert.equal(await draw(), 1);
    }));

  it('is served by wn serve, too', () =>
    inWorld(async (world) => {
      const { desk, ok, draw } = await setUp(world, 'serve');
      assert.equal(await draw(), 1);
      await ok('claim', 'deploy.md', '--', 'true');
      assert.equal((await ok('new', 'builds/1.txt', '--body', 'id')).notices, '');
      assert.equal(desk.read('builds/1.txt'), 'id\n');
      await world.advance(1_000);
      assert.match(desk.read('counters.md'), /build: 1/);
    }));
});
