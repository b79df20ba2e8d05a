/** A member who lacks a right is sent to an admin. A ticket would give a right beside the role. */
import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { inWorld } from '../load.js';
import type { SimMachine, SimWorld } from '../world.js';

async function assertSentToAdmin(
  by: SimMachine,
  line: string,
  way = /wn member set ben/,
): Promise<void> {
  const { failure } = await by.run(...line.split(' '));
  assert.equal(failure?.code, 'denied', `wn ${line}: ${failure?.message}`);
  assert.doesNotMatch(failure.hint!, /wn invite/, `wn ${line}`);
  assert.match(failure.hint!, way, `wn ${line}`);
}

describe('the hint of a member’s refusal', () => {
  for (const decider of ['an anchor', 'a storage']) {
    it(`names a way that works, if ${decider} decides`, () =>
      inWorld(async (world) => {
        const [ann, ben] = [world.machine('ann'), world.machine('ben')];
        const invitation = `${world.root}/invitation`;
        for (const path of ['t.md', 'docs/t.md']) ann.write(path, '---\nn: 0\n---\n');
        await ann.ok('init', '--no-recovery-key');
        await ann.ok('commit');
        await ann.ok('tag', 'start');
        if (decider === 'an anchor') {
          await ann.ok('anchors', 'add', (await world.machine('a1').serveAnchor()).address);
        } else {
          await ann.ok('remote', 'add', 'bucket', 's3://tasks/team?endpoint=https://storage');
          await ann.ok('anchors', 'add', 'bucket');
        }
        await ann.ok('set', 't.md', 'n=1', '--strong');
        await ann.ok('member', 'init', '--yes');
        await ann.ok('member', 'add', 'ben', '--path', 'docs', '--out', invitation);
        await ann.ok('sync');
        await ben.ok('join', invitation, '.');
        for (const line of ['claim t.md', 'set t.md n++ --strong', 'invite --path docs'])
          await assertSentToAdmin(ben, line);

        // Ben's device hasn't heard of this yet, so only the other side can refuse.
        await ann.ok('member', 'set', 'ben', '--path', '.', '--act', 'write');
        await ann.ok('sync');
        await assertSentToAdmin(ben, 'claim docs/t.md');
        await ben.ok('sync');
        for (const line of ['claim t.md', 'restore t.md --at start --strong'])
          await assertSentToAdmin(ben, line);

        await ann.ok('member', 'set', 'ben', '--act', 'write,strong,delegate');
        await ann.ok('sync');
        await ben.ok('sync');
        await ben.ok('claim', 't.md');
        await ben.ok('invite', '--out', `${world.root}/ticket`);
      }));
  }
});

/** Ann has members and an anchor. SSH reaches the server. */
async function team(world: SimWorld): Promise<SimMachine> {
  const ann = world.machine('ann');
  world.network.sshHosts.set('server', world.machine('server'));
  ann.write('t.md', '---\nn: 0\n---\n');
  await ann.ok('init', '--no-recovery-key');
  await ann.ok('commit');
  await ann.ok('anchors', 'add', (await world.machine('a1').serveAnchor()).address);
  await ann.ok('member', 'init', '--yes');
  return ann;
}

describe('the hint of a refusal in a workspace with members', () => {
  it('leads a CI system to a new secret, with or without a copy', () =>
    inWorld(async (world) => {
      const [ann, job, copy] = [await team(world), world.machine('job'), world.machine('copy')];
      const [first, second] = [`${world.root}/first`, `${world.root}/second`];
      await ann.ok('member', 'add', 'deploy', '--ci', '--act', 'write', '--out', first);
      await copy.ok('join', first, '.', '--as', 'build');
      const lines = ['set t.md n++ --strong', 'tag v1'];
      for (const line of lines) {
        await assertSentToAdmin(job, `${line} --ticket ${first}`, /set NAME --act .*invite NAME/);
        await assertSentToAdmin(
          copy,
          line,
          /set deploy.*invite deploy.*wn join FILE DIR --as NAME/,
        );
      }
      await ann.ok('member', 'set', 'deploy', '--act', 'write,strong,execute');
      await ann.ok('member', 'invite', 'deploy', '--out', second);
      for (const line of lines) await job.ok(...line.split(' '), '--ticket', second);
      copy.emptyFolder();
      await copy.ok('join', second, '.', '--as', 'build');
      await copy.ok('claim', 't.md');
    }));

  it('names a wn member set that gives a person the missing right, as it is printed', () =>
    inWorld(async (world) => {
      const ann = await team(world);
      ann.write('docs/t.md', 'Text.\n');
      await ann.ok('commit');
      const cases = [
        { terms: [], line: 'tag v1', flags: '--act write,strong,execute' },
        { terms: ['--path', 'docs'], line: 'tag v2', flags: '--act write,strong,execute --path .' },
        { terms: ['--path', 'docs'], line: 'set t.md n=1', flags: '--path .' },
        { terms: ['--role', 'reader'], line: 'set t.md n=2', flags: '--role writer' },
        { terms: ['--expires', '1h'], line: 'set t.md n=3', flags: '--expires 90d' },
        { terms: [], line: 'invite', flags: '--act write,delegate,strong' },
      ];
      for (const [at, { terms, line, flags }] of cases.entries()) {
        const [one, invitation] = [world.machine(`p${at}`), `${world.root}/invitation${at}`];
        await ann.ok('member', 'add', one.name, ...terms, '--out', invitation);
        await one.ok('join', invitation, '.');
        if (terms[0] === '--expires') await world.advance(3_600_000);
        const { failure } = await one.run(...line.split(' '));
        const [, command = ''] = /\(wn (member set [^)]*)\)/.exec(failure?.hint ?? '') ?? [];
        assert.equal(command, `member set ${one.name} ${flags}`, failure?.hint);
        await ann.ok(...command.split(' '));
        await ann.ok('sync');
        await one.ok('sync');
        await one.ok(...line.split(' '));
      }
    }));

  it('leads a device that has only a ticket to an invitation', () =>
    inWorld(async (world) => {
      const [ann, ben] = [await team(world), world.machine('ben')];
      const [ticket, invitation] = [`${world.root}/ticket`, `${world.root}/invitation`];
      await ann.ok('invite', '--act', 'write', '--out', ticket);
      await ben.ok('join', ticket, '.');
      for (const line of ['claim t.md', 'invite'])
        await assertSentToAdmin(ben, line, /wn member add NAME.*wn join FILE/);
      await ann.ok('member', 'add', 'ben', '--out', invitation);
      await ben.ok('join', invitation);
      await ben.ok('claim', 't.md');
    }));

  it('leads a server’s copy to another role, and after its removal to an invitation', () =>
    inWorld(async (world) => {
      const [ann, server] = [await team(world), world.machine('server')];
      const invitation = `${world.root}/invitation`;
      await ann.ok('clone', '.', 'server:server');
      await ann.ok('member', 'set', 'server', '--act', 'write');
      await ann.ok('sync');
      await assertSentToAdmin(server, 'claim t.md', /wn member set server --act write,strong\);/);
      await ann.ok('member', 'set', 'server', '--act', 'write,strong');
      await ann.ok('sync');
      await server.ok('set', 't.md', 'n++', '--strong');

      await ann.ok('member', 'remove', 'server');
      await assertSentToAdmin(server, 'claim t.md', /wn member/);
      await ann.ok('member', 'add', 'server', '--out', invitation);
      await server.ok('join', invitation);
      await server.ok('claim', 't.md');
    }));

  it('leads a new installation to an invitation', () =>
    inWorld(async (world) => {
      const [ann, ben] = [await team(world), world.machine('ben')];
      const [first, second] = [`${world.root}/first`, `${world.root}/second`];
      await ann.ok('member', 'add', 'ben', '--out', first);
      await ben.ok('join', first, '.');
      rmSync(ben.home, { recursive: true });
      ben.write('a.md', 'Text.\n');
      await assertSentToAdmin(ben, 'commit', /wn member invite NAME.*wn join FILE/);
      await ann.ok('member', 'invite', 'ben', '--out', second);
      await ben.ok('join', second, '.');
      await ben.ok('sync');
    }));
});
