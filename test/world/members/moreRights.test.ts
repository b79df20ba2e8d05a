/** No way in gives more than its giver may, and a right beside a role ends with that role. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import type { Json } from '../../commands/machine.js';
import { inWorld } from '../load.js';
import type { SimMachine } from '../world.js';
import { listedAccess, SERVER, Team } from './team.js';

const DELEGATING = ['--act', 'write,strong,delegate'];

function withTeam(test: (team: Team, ann: SimMachine) => Promise<void>, hasMembers = true) {
  return () =>
    inWorld(async (world) => {
      const team = await Team.found(world);
      if (hasMembers) await team.ann.ok('member', 'init', '--yes');
      await test(team, team.ann);
    });
}

async function hire(team: Team, name: string, ...flags: string[]): Promise<SimMachine> {
  const machine = await team.admit(name, team.ann, 'member', 'add', name, ...flags);
  await team.ann.ok('sync');
  return machine;
}

async function assertDenied(by: SimMachine, why: RegExp, ...argv: string[]): Promise<void> {
  const { failure } = await by.run(...argv);
  assert.equal(failure?.code, 'denied', `wn ${argv.join(' ')}: ${failure?.message}`);
  assert.match(failure.message, why);
}

async function accessOf(team: Team, machine: SimMachine): Promise<string> {
  return listedAccess(await team.ann.ok('member', 'list'), await team.keyOf(machine));
}

describe('more rights', () => {
  it(
    'never make an admin or owner of a key that no person holds',
    withTeam(async (team, ann) => {
      const phone = await team.signIn('phone', ann);
      await ann.ok('clone', '.', team.world.machine('bot').folder, '--as', 'bot');
      await ann.ok('sync');
      const flags = ['--person', 'ann=ann,phone,bot,a1', '--yes'];
      const { members, unfit } = await ann.ok('member', 'init', ...flags);
      assert.deepEqual(unfit.toSorted(), ['a1', 'bot', 'phone']);
      assert.deepEqual(
        members.map(({ name, role, devices }: Json) => `${name} ${role} ${devices.length}`),
        ['ann owner 1', 'server writer 1', 'a1 reader 1'],
      );
      const [key, why] = [await team.keyOf(phone), /can’t get the rights of an admin/];
      await assertDenied(ann, why, 'member', 'invite', 'ann', '--key', key);
      await assertDenied(ann, why, 'member', 'add', 'cy', '--role', 'admin', '--key', key);
      await assertDenied(ann, why, 'cap', 'grant', key, '--act', 'write,admin');
      const board = ['board', '--at', 'https://a1', '--phone'];
      await assertDenied(ann, why, ...board, '--act', 'write,admin');
      await ann.ok('member', 'add', 'cy', '--key', key);
      await ann.ok('member', 'set', 'cy', '--role', 'admin');
      assert.equal(await accessOf(team, phone), 'none');
    }, false),
  );

  it(
    'come only from those who could change the role',
    withTeam(async (team, ann) => {
      const ben = await hire(team, 'ben', '--role', 'admin');
      const rita = await hire(team, 'rita', '--role', 'reader');
      const will = await hire(team, 'will', ...DELEGATING);
      await assertDenied(ben, /only owners/, 'invite', '--act', 'write,admin,delegate');
      await ann.ok('invite', '--act', 'write,admin,delegate');
      const { request, promotion } = await rita.ok('request');
      assert.equal(promotion, 'wn member set rita --role writer');
      await assertDenied(will, /role allows less/, 'cap', 'grant', request);
      await ann.ok('member', 'remove', 'rita');
      await will.ok('sync');
      await assertDenied(will, /was removed/, 'cap', 'grant', request, '--act', 'read');
      rita.emptyFolder();
      const { exit } = await rita.run('clone', SERVER, '.', '--grant');
      assert.deepEqual([exit, rita.has('plan.md')], [12, false]);
    }),
  );

  it(
    'show beside the role, and end when the same role is set again',
    withTeam(async (team, ann) => {
      const rita = await hire(team, 'rita', '--role', 'reader');
      const { warnings } = await ann.ok('cap', 'grant', (await rita.ok('request')).request);
      assert.match(warnings.join(), /more than the role of rita/);
      assert.match(await ann.text('member', 'list', 'rita'), /reader, and more[^]*rita: write/);
      await team.admit('rita', ann, 'invite');
      await ann.ok('member', 'set', 'rita', '--role', 'reader');
      assert.match(await ann.text('member', 'set', 'rita', '--role', 'reader'), /tickets stay/);
      // Ann's copy hears that Rita has used the ticket only in the command's own fetch.
      await rita.ok('sync');
      assert.equal((await ann.ok('member', 'set', 'rita', '--name', 'rita')).changed, false);
      assert.equal((await ann.ok('member', 'set', 'rita', '--role', 'reader')).changed, true);
      assert.deepEqual((await ann.ok('member', 'list')).otherRights, []);
      assert.equal((await ann.ok('member', 'set', 'rita', '--role', 'reader')).changed, false);

      await rita.ok('sync');
      await rita.ok('recover', '--key', join(team.world.root, 'ann.recovery'));
      await rita.ok('sync');
      await assertDenied(ann, /may not end/, 'member', 'set', 'rita', '--role', 'reader');
      const { beyondRole } = await ann.partly('member', 'set', 'rita', '--role', 'writer');
      assert.equal(beyondRole.length, 1);
    }),
  );

  it(
    'are the same in the list of devices and in that of members',
    withTeam(async (team, ann) => {
      ann.write('tasks/t.md', 'A task.\n');
      await ann.ok('commit');
      const key = await team.keyOf(await hire(team, 'rita', '--role', 'reader'));
      const termsOf = ({ act, path }: Json) =>
        `${act.includes('write') ? 'write' : 'read'} /${path}`;
      const listed = async () => {
        const [{ right, moreRights = [] }] = (await ann.ok('device', 'list', 'rita')).items;
        const { items, otherRights } = await ann.ok('member', 'list', 'rita');
        const ofDevice = [right, ...moreRights].map(termsOf);
        assert.deepEqual(ofDevice.toSorted(), [...items, ...otherRights].map(termsOf).sort());
        return ofDevice;
      };
      assert.deepEqual(await listed(), ['read /']);
      await ann.ok('cap', 'grant', key, '--act', 'write', '--path', 'tasks');
      assert.deepEqual(await listed(), ['read /', 'write /tasks']);
      assert.match(await ann.text('device', 'list'), /rita +read; write below tasks/);
      await ann.ok('member', 'set', 'rita', '--role', 'reader');
      await ann.ok('cap', 'grant', key, '--act', 'write', '--expires', '2d');
      assert.deepEqual(await listed(), ['write /', 'read /']);
      await ann.ok('member', 'set', 'rita', '--role', 'reader');
      assert.deepEqual(await listed(), ['read /']);
    }),
  );

  it(
    'are named when a device that has them joins a member',
    withTeam(async (team, ann) => {
      const key = await team.keyOf(await team.admit('pc', ann, 'invite'));
      await ann.ok('sync');
      const { warnings } = await ann.ok('member', 'add', 'rita', '--role', 'reader', '--key', key);
      assert.match(warnings.join(), /pc may do more than the role of rita/);
    }),
  );

  it(
    'end when their member leaves',
    withTeam(async (team, ann) => {
      const rita = await hire(team, 'rita', '--role', 'reader');
      await ann.ok('cap', 'grant', (await rita.ok('request')).request);
      await rita.ok('sync');
      await rita.ok('member', 'remove', 'rita');
      await ann.ok('sync');
      assert.equal(await accessOf(team, rita), 'none');
    }),
  );

  it(
    'go to a paired or invited device only if a person at a terminal says that it is her own',
    withTeam(async (team, ann) => {
      await ann.ok('config', 'discovery.internet', 'false');
      const unasked = await ann.run('pair');
      assert.equal(unasked.exit, 3);
      assert.match(unasked.failure!.hint!, /is yours: wn pair .*--own/);
      assert.match(await team.pair('lap', ann, [], 'y'), /your own \(ann, owner\)/);
      assert.match(await team.pair('colleague', ann, [], ''), /wn member add NAME/);
      assert.doesNotMatch(await team.pair('pad', ann, ['--own'], ''), /\[y\/N\]/);
      const invite = async (by: SimMachine, answer: string, file: string) => {
        const shell = { cwd: by.folder, env: {}, terminal: { hasStdout: true, answers: [answer] } };
        return (await by.startWith(shell, ['invite', '--out', file]).wait()).exit;
      };
      for (const [name, answer] of Object.entries({ desk: 'y', visitor: 'n' })) {
        const file = team.newFile();
        assert.equal(await invite(ann, answer, file), 0);
        await team.world.machine(name).ok('join', file, '.');
      }
      assert.equal(await invite(await hire(team, 'will'), 'n', team.newFile()), 12);
      const { items, otherRights } = await ann.ok('member', 'list', 'ann');
      const namesOf = (all: Json[]): string[] =>
        all.flatMap((one) => one.name ?? one.deviceName ?? []);
      assert.deepEqual(namesOf(items[0].devices), ['ann', 'lap', 'pad', 'desk']);
      assert.deepEqual(namesOf(otherRights), ['colleague', 'visitor']);
    }),
  );
});

describe('the hints after a right has ended', () => {
  it(
    'name void work from before the theft, and no secret that has ended',
    withTeam(async (team, ann) => {
      const ben = await hire(team, 'ben', '--role', 'admin');
      ben.write('honest.md', 'Honest.\n');
      await ben.ok('sync', '-m', 'honest');
      team.world.jump(2 * 3_600_000);
      ben.write('stolen.md', 'Damage.\n');
      await ben.ok('sync', '-m', 'damage');
      await ben.ok('member', 'add', 'malci', '--ci', '--out', team.newFile());
      const said = await ann.text('device', 'revoke', 'ben', '--since', '1h ago');
      assert.doesNotMatch(said, /has made the secret/);
      await ann.ok(.../wn (quarantine adopt .*)/.exec(said)![1]!.split(' '));
      assert.deepEqual([ann.has('honest.md'), ann.has('stolen.md')], [true, false]);
    }),
  );

  it(
    'call a ticket by the id that wn cap revoke takes',
    withTeam(async (team, ann) => {
      const will = await hire(team, 'will', ...DELEGATING);
      await will.ok('invite', '--out', team.newFile());
      await will.ok('sync');
      const said = await ann.text('member', 'set', 'will', '--role', 'reader', '--dry-run');
      const id = /would end: ticket (\w+)/.exec(said)![1]!;
      assert.match(await ann.text('member', 'list'), new RegExp(`ticket ${id}`));
      assert.match(await ann.text('cap', 'revoke', id), new RegExp(`ended: ticket ${id}`));
    }),
  );
});

describe('a copy on a server', () => {
  it(
    'is named as cut off when it is removed',
    withTeam(async (team, ann) => {
      team.host('nas');
      await ann.ok('clone', '.', 'nas:nas');
      const said = await ann.text('member', 'remove', 'nas');
      assert.doesNotMatch(said, /not yet sent/);
      await ann.ok(.../never learns of this.*wn (remote remove \w+)/.exec(said)![1]!.split(' '));
      await ann.ok('sync');
    }),
  );

  it(
    'outlasts the writer who has made it, if the remover syncs with it',
    withTeam(async (team, ann) => {
      const will = await hire(team, 'will', ...DELEGATING);
      const [nas, home] = [team.host('nas'), team.host('home')];
      assert.match((await will.ok('clone', '.', 'nas:nas')).note, /ends with this device’s/);
      await will.ok('clone', '.', 'home:home');
      await will.ok('sync');
      await ann.ok('remote', 'add', 'nas', 'nas:nas');
      assert.deepEqual((await ann.ok('member', 'remove', 'will', '--dry-run')).keptServers, [
        'nas',
      ]);
      assert.equal((await ann.ok('member', 'list', 'anchor')).total, 1);
      assert.match(await ann.text('member', 'remove', 'will'), /ended: home[^]*servers stay.*nas/);
      ann.write('later.md', 'Later.\n');
      await ann.ok('sync', '-m', 'later');
      assert.deepEqual([nas.has('later.md'), await accessOf(team, home)], [true, 'none']);
    }),
  );

  it(
    'ends with a stolen device that has made it since the theft',
    withTeam(async (team, ann) => {
      const ben = await hire(team, 'ben', '--role', 'admin');
      const [nas, den] = [team.host('nas'), team.host('den')];
      await ben.ok('clone', '.', 'nas:nas');
      await ben.ok('sync');
      team.world.jump(2 * 3_600_000);
      await ben.ok('clone', '.', 'den:den');
      await ann.ok('device', 'revoke', 'ben', '--since', '1h ago');
      assert.deepEqual([await accessOf(team, nas), await accessOf(team, den)], ['write', 'none']);
    }),
  );
});
