import assert from 'node:assert/strict';
import { join } from 'node:path';
import { sharedClock } from '../commands/clock.js';
import { Machine, workspaceOfOne, type Json } from '../commands/machine.js';

const DAY_MS = 86_400_000;

describe('wn audit PATH', function () {
  let desk: Machine;
  let dispose = (): void => undefined;
  let midnightMs: number;

  const day = (number: number): string =>
    new Date(midnightMs + number * DAY_MS).toISOString().slice(0, 10);
  const goTo = (days: number): void =>
    void (sharedClock(desk).stoppedAtMs = midnightMs + days * DAY_MS);
  const audit = (path: string, number: number, ...more: string[]): Promise<Json> =>
    desk.ok('audit', path, '--at', day(number), ...more);
  const names = ({ items }: Json): readonly string[] =>
    items
      .filter(({ right }: Json) => right.kind === 'device')
      .map(({ right }: Json) => right.deviceName)
      .sort();

  async function hire(name: string, ...flags: string[]): Promise<Machine> {
    const [machine, ticket] = [new Machine(desk.root, name), join(desk.root, `${name}.ticket`)];
    await desk.ok('invite', '--via', desk.folder, '--out', ticket, ...flags);
    await machine.ok('join', ticket, machine.folder);
    await machine.ok('device', 'rename', name);
    await machine.ok('sync');
    return machine;
  }

  before(async () => {
    ({ desk, dispose } = await workspaceOfOne({ 'sales/plan.md': 'a\n', 'tech/x.md': 'x\n' }));
    midnightMs = Math.ceil(Date.now() / DAY_MS) * DAY_MS;
    goTo(1.25);
    const sam = await hire('sam', '--path', 'sales', '--expires', '0');
    await hire('tom', '--path', 'tech', '--expires', '30h');
    await hire('rita', '--act', 'read', '--expires', '0');
    goTo(2.25);
    await sam.ok('set', 'sales/plan.md', 'a=1');
    await sam.ok('sync');
    goTo(3.25);
    await desk.ok('mv', 'sales/plan.md', 'tech/plan.md');
    goTo(4.25);
    await sam.ok('sync');
    await sam.ok('set', 'tech/plan.md', 'a=2');
    await sam.ok('sync');
    goTo(5.5);
    await desk.ok('device', 'revoke', 'sam', '--since', day(4));
    goTo(6.25);
    await desk.ok('rm', 'tech/plan.md');
    await desk.ok('new', 'tech/new.md');
    goTo(8);
  });
  after(() => dispose());

  it('lists rights from their grant on, with open tickets and the recovery key', async () => {
    assert.deepEqual(names(await audit('sales/plan.md', 0)), ['desk']);
    const first = await audit('sales/plan.md', 1);
    assert.deepEqual([names(first), first.devices, first.tickets], [['desk', 'sam'], 2, 1]);
    const [sam] = (await audit('sales/plan.md', 1, '--author', 'sam')).items;
    assert.equal(sam.from, `${day(1)}T06:00:00.000Z`);
  });

  it('puts those first who did write, and follows a path that has moved', async () => {
    const { items, found, otherPath } = await audit('sales/plan.md', 2);
    assert.deepEqual([items[0].right.deviceName, items[0].commits], ['sam', 1]);
    assert.deepEqual([found, otherPath], ['there', 'tech/plan.md']);
    const later = await audit('tech/plan.md', 2);
    assert.deepEqual(
      [later.found, later.otherPath, names(later)],
      ['elsewhere', 'sales/plan.md', ['desk', 'sam']],
    );
  });

  it('goes by the folder of creation, also for what is in a folder', async () => {
    assert.deepEqual(names(await audit('tech/plan.md', 4)), ['desk', 'sam']);
    assert.deepEqual(names(await audit('tech', 2)), ['desk', 'tom']);
    assert.equal((await audit('tech', 4, '--author', 'sam')).items[0].onlyIn, 'sales');
  });

  it('says when a right expired or was revoked, and what the revocation voids', async () => {
    const [tom] = (await audit('tech/x.md', 2, '--author', 'tom')).items;
    assert.deepEqual([tom.ended, tom.until], ['expired', `${day(2)}T12:00:00.000Z`]);
    assert.deepEqual(names(await audit('tech/x.md', 3)), ['desk']);
    const [voided] = (await audit('tech/plan.md', 4, '--author', 'sam')).items;
    assert.deepEqual([voided.commits, voided.voidAfter], [0, `${day(2)}T06:00:00.000Z`]);
    const text = await desk.text('audit', 'tech/plan.md', '--at', day(5));
    assert.match(text, new RegExp(`sam +write, delete; revoked ${day(5)} 12:00Z`));
    assert.deepEqual(names(await audit('tech/plan.md', 6)), ['desk']);
  });

  it('says who could create what wasn’t there, and refuses what has no answer', async () => {
    const early = await audit('tech/new.md', 2);
    assert.deepEqual([early.found, names(early)], ['nothing', ['desk', 'tom']]);
    assert.equal((await desk.run('audit', 'never.md')).failure?.code, 'not_found');
    assert.equal((await desk.run('audit', 'tech', '--at', day(20))).failure?.code, 'usage');
    assert.equal((await desk.run('audit', '--at', day(20))).failure?.code, 'usage');
  });

  it('knows the roles of a member who never committed', async () => {
    const [ben, invitation] = [new Machine(desk.root, 'ben'), join(desk.root, 'invitation')];
    await desk.ok('member', 'init', '--name', 'ann', '--yes');
    await desk.ok(
      'member',
      'add',
      'Ben',
      '--role',
      'reader',
      '--via',
      desk.folder,
      '--out',
      invitation,
    );
    await ben.ok('join', invitation, ben.folder);
    goTo(9.5);
    await desk.ok('member', 'set', 'Ben', '--role', 'writer');
    goTo(11.5);
    await desk.ok('member', 'remove', 'Ben');
    goTo(13);
    const terms = [];
    for (const number of [8, 9, 10, 11, 12]) {
      const { items } = await audit('tech/x.md', number, '--author', 'Ben');
      terms.push(
        items.map(({ from, until }: Json) =>
          [from, until].map((time) => time?.slice(11, 16) ?? '').join('-'),
        ),
      );
    }
    assert.deepEqual(terms, [[], ['12:00-'], ['-'], ['-12:00'], []]);
  });
});
