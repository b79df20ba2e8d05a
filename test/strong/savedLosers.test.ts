/** Cron commits Ben's edit, and then Ann makes the first strong commit of that file. */
import assert from 'node:assert/strict';
import { shareFolder } from '../world/folders/devices.js';
import { inWorld } from '../world/load.js';
import type { SimMachine, SimWorld } from '../world/world.js';

const ROTA = 'rota.txt';
const COMMIT = ['commit', '--strong', '-m', 'week', ROTA];
const GUARDED = [...COMMIT, 'set.md', '--expect', 'set.md#owner=nobody'];
const KEEP_MINE = ['conflicts', ROTA, '--resolve', 'mine', '--strong'];
const MERGED = 'mon: ben\ntue: -\nwed: ann\nthu: -\nfri: ben\n';

function book(who: SimMachine, name: string, ...days: string[]): void {
  for (const day of days)
    who.write(ROTA, who.read(ROTA).replace(new RegExp(`${day}: .*`), `${day}: ${name}`));
}

function afterRace(
  annHasSeen: boolean,
  test: (ann: SimMachine, ben: SimMachine, world: SimWorld) => Promise<void>,
  added = '',
) {
  return inWorld(async (world) => {
    const [ann, ben] = [world.machine('desk'), world.machine('ben')];
    ann.write(ROTA, 'mon: -\ntue: -\nwed: -\nthu: -\nfri: -\n');
    ann.write('set.md', '---\nowner: nobody\n---\nnotes\n');
    await shareFolder(world, 'anchor', [ben]);
    book(ben, 'ben', 'mon', 'fri');
    ben.write(ROTA, ben.read(ROTA) + added);
    await ben.ok('schedule', 'run', '--commit');
    if (annHasSeen) await ann.ok('sync');
    book(ann, 'ann', 'mon', 'wed');
    await ann.ok('commit', '--strong', ROTA);
    await test(ann, ben, world);
  });
}

describe('a loser whose edit cron has committed', () => {
  const further = (text: string): string => `top\n${text.replace('tue: -', 'tue: bo')}sun: ben\n`;
  for (const [annHasSeen, argv] of [
    [true, GUARDED],
    [true, COMMIT],
    [false, GUARDED],
    [false, COMMIT],
    [false, ['sync']],
  ] as const) {
    it(`keeps further edits after ${argv.join(' ')}, if the winner ${annHasSeen ? 'had' : 'lacked'} the first`, () =>
      afterRace(annHasSeen, async (ann, ben) => {
        ben.write(ROTA, further(ben.read(ROTA)));
        assert.equal((await ben.run(...argv)).exit, argv[0] === 'sync' ? 0 : 14);
        assert.match(JSON.stringify((await ben.ok('conflicts')).items), /mon: ann/);
        await ben.ok(...KEEP_MINE);
        await ann.ok('sync');
        assert.equal(ann.read(ROTA), further(MERGED));
        assert.deepEqual((await ann.ok('conflicts')).items, []);
      }));
  }

  for (const between of ['nothing', 'a strong commit']) {
    it(`keeps each of two choices, with ${between} between them`, () =>
      afterRace(false, async (ann, ben) => {
        book(ann, 'ann', 'fri');
        await ann.ok('commit', '--strong', ROTA);
        await ben.run('sync');
        await ben.ok('conflicts');
        const first = await ben.run('conflicts', ROTA, '--line', '1', '--resolve', 'mine');
        assert.match(first.notices, /now has your version at its open places/);
        const top = between === 'nothing' ? '' : 'top\n';
        if (top !== '') {
          await ann.ok('sync');
          ann.write(ROTA, top + ann.read(ROTA));
          await ann.ok('commit', '--strong', ROTA);
          await ben.run('sync');
        }
        const second = await ben.run('conflicts', ROTA, '--resolve', 'theirs');
        assert.doesNotMatch(second.notices, /hasn’t shown you/);
        await ben.ok(...COMMIT);
        await ann.ok('sync');
        assert.equal(ann.read(ROTA), top + MERGED.replace('fri: ben', 'fri: ann'));
        for (const who of [ann, ben]) assert.deepEqual((await who.ok('conflicts')).items, []);
      }));
  }

  it('is asked about a disputed line that he has edited again', () =>
    afterRace(false, async (_ann, ben) => {
      book(ben, 'bo', 'mon');
      assert.equal((await ben.run(...COMMIT)).exit, 14);
      await ben.ok(...KEEP_MINE);
      assert.equal(ben.read(ROTA), MERGED.replace('ben', 'bo'));
    }));

  for (const annHasSeen of [true, false]) {
    it(`may edit the line of a winner who ${annHasSeen ? 'had' : 'lacked'} his edit`, () =>
      afterRace(annHasSeen, async (_ann, ben) => {
        await ben.ok('sync');
        book(ben, 'ann and ben', 'mon');
        await ben.ok(...COMMIT);
        assert.equal(ben.read(ROTA), MERGED.replace('ben', 'ann and ben'));
      }));
  }

  for (const [name, change] of Object.entries({
    'adds to': (text: string) => `${text}sun: ben\n`,
    changes: (text: string) => text.replace('sat: ben', 'sat: bo'),
    deletes: (text: string) => text.replace('sat: ben\n', ''),
    'takes back': (text: string) => text.replace('fri: ben', 'fri: -'),
  })) {
    it(`gets his newest text if he ${name} a line that cron has committed`, () =>
      afterRace(
        false,
        async (_ann, ben) => {
          ben.write(ROTA, change(ben.read(ROTA)));
          assert.equal((await ben.run(...COMMIT)).exit, 14);
          await ben.ok(...KEEP_MINE);
          assert.equal(ben.read(ROTA), change(`${MERGED}sat: ben\n`));
        },
        'sat: ben\n',
      ));
  }

  it('is told the whole commit if he chooses offline', () =>
    afterRace(false, async (_ann, ben, world) => {
      await ben.run(...GUARDED);
      await world.machine('anchor').reboot();
      const { failure } = await ben.run(...KEEP_MINE);
      assert.equal(failure?.code, 'no_quorum');
      assert.match(failure.hint ?? '', /your choice is in the file.*week.*owner=nobody/);
    }));

  it('repeats the message and the other files', () =>
    afterRace(false, async (ann, ben) => {
      ben.write('set.md', `${ben.read('set.md')}more\n`);
      assert.equal((await ben.run(...GUARDED)).exit, 14);
      await ben.ok(...KEEP_MINE);
      await ann.ok('sync');
      assert.match(ann.read('set.md'), /more/);
      assert.match(JSON.stringify(await ben.ok('log', '-n', '1')), /week/);
    }));

  it('repeats the conditions, and names them after a second choice', () =>
    afterRace(false, async (ann, ben) => {
      assert.equal((await ben.run(...GUARDED)).exit, 14);
      await ann.ok('set', 'set.md', 'owner=ann', '--strong');
      const { exit, failure } = await ben.run(...KEEP_MINE);
      assert.equal(exit, 14);
      assert.match(failure?.hint ?? '', /^your choice is in the file.*committed; look at it/);
      assert.match((await ben.run(...KEEP_MINE)).failure?.hint ?? '', /week.*owner=nobody/);
      await ann.ok('sync');
      assert.match(ann.read(ROTA), /mon: ann/);
    }));

  for (const argv of [GUARDED, ['sync']]) {
    it(`is warned of a decision that came after ${argv[0]} and his look at the list`, () =>
      afterRace(false, async (ann, ben) => {
        await ben.run(...argv);
        await ben.ok('conflicts');
        book(ann, 'ann', 'fri');
        await ann.ok('commit', '--strong', ROTA);
        await ben.run('schedule', 'run', '--commit');
        const { notices } = await ben.run(...KEEP_MINE);
        assert.match(notices, /hasn’t shown you.*fri: ann/);
        assert.doesNotMatch(notices, /hasn’t shown you.*mon: ann/);
      }));
  }

  for (const [answer, effect, friday] of [
    ['theirs', 'drops your edit for', 'ann'],
    ['kept', 'drops your edit for', 'ann'],
    ['lost', 'replaces', 'ben'],
  ]) {
    it(`hears what the answer ${answer} does to a place that he hasn’t seen`, () =>
      afterRace(false, async (ann, ben) => {
        await ben.run('sync');
        await ben.ok('conflicts');
        book(ann, 'ann', 'fri');
        await ann.ok('commit', '--strong', ROTA);
        await ben.run('schedule', 'run', '--commit');
        const { notices } = await ben.run('conflicts', ROTA, '--resolve', answer);
        assert.match(notices, new RegExp(`your choice ${effect} a version .*fri: ann`));
        assert.doesNotMatch(notices, /mon: ann/);
        assert.match(ben.read(ROTA), new RegExp(`fri: ${friday}`));
        if (friday === 'ben') return;
        assert.match(notices, /: wn restore rota\.txt --saved/);
        // The edit returns to the file, but only a strong commit can take it.
        assert.equal((await ben.run('restore', ROTA, '--saved')).exit, 3);
        assert.match(ben.read(ROTA), /fri: ben/);
      }));
  }
});
