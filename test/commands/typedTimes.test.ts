/** A time that a person types is local, unless it has a zone. */
import assert from 'node:assert/strict';
import { parseDate, withUtcZone } from '../../src/tree/fields/dates.js';
import { removeFolder, tempFolder } from '../conform/tempdir.js';
import { sharedClock } from './clock.js';
import { Machine } from './machine.js';

describe('a typed time', () => {
  const machineZone = process.env['TZ'];
  let desk: Machine;
  let lap: Machine;
  let dispose = (): void => undefined;

  const setClock = (iso: string): void => {
    sharedClock(desk).stoppedAtMs = Date.parse(iso);
  };
  const commitOnLap = async (iso: string, text: string): Promise<void> => {
    setClock(iso);
    lap.write('a.md', `${text}\n`);
    await lap.ok('sync', '-m', text);
    await desk.ok('commit');
  };

  /** In Tokyo, `honest` is from 09:00 on 20 November, `theft` from 11:00, and now it is 12:00. */
  async function theftInTokyo(): Promise<void> {
    process.env['TZ'] = 'Asia/Tokyo';
    const root = tempFolder();
    dispose = () => removeFolder(root);
    [desk, lap] = [new Machine(root, 'desk'), new Machine(root, 'lap')];
    setClock('2018-11-19T00:00Z');
    desk.write('a.md', 'first\n');
    await desk.ok('init');
    await desk.ok('commit');
    await desk.ok('invite', '--act', 'write', '--via', desk.folder, '--out', `${root}/ticket`);
    await lap.ok('join', `${root}/ticket`, lap.folder);
    await commitOnLap('2018-11-20T00:00Z', 'honest');
    await commitOnLap('2018-11-20T02:00Z', 'theft');
    setClock('2018-11-20T03:00Z');
  }

  afterEach(() => {
    dispose();
    if (machineZone === undefined) delete process.env['TZ'];
    else process.env['TZ'] = machineZone;
  });

  it('is local in each spelling, unless it has a zone', async () => {
    await theftInTokyo();
    for (const [at, text] of [
      ['2018-11-20', 'first'],
      ['2018-11-20 10:00', 'honest'],
      ['2018-11-20T10:59:59', 'honest'],
      ['2018-11-20 11:00', 'theft'],
      ['20.11.2018 10:00', 'honest'],
      ['Nov 20, 2018 10am', 'honest'],
      ['Tue Nov 20 10:00:00 2018', 'honest'],
      ['HEAD@{2018-11-20 10:00}', 'honest'],
      ['2018-11-20 01:00Z', 'honest'],
      ['2018-11-20 02:00 UTC', 'theft'],
      ['2018-11-19 17:00-08:00', 'honest'],
    ] as const) {
      const { result, notices } = await desk.run('show', 'a.md', '--at', at, '--json');
      assert.deepEqual([at, result.body, notices], [at, `${text}\n`, '']);
    }
    const { items } = await desk.ok('log', 'a.md', '--since', '2018-11-20 10:00');
    assert.deepEqual(
      items.map(({ msg }) => msg),
      ['theft'],
    );
  });

  it('lets a revocation void the thief’s commit', async () => {
    await theftInTokyo();
    await desk.ok('device', 'revoke', 'lap', '--since', '2018-11-20 10:00');
    assert.equal(desk.read('a.md'), 'honest\n');
  });

  it('is refused by --since if it is in the future', async () => {
    await theftInTokyo();
    for (const words of [
      ['device', 'revoke', 'lap'],
      ['undo', '--author', 'lap'],
      ['log'],
      ['watch', '--once'],
      ['audit', 'a.md'],
    ]) {
      for (const since of ['2018-11-20 12:05', '2018-11-20 10:00Z', '13:00', 'tomorrow']) {
        const { exit, failure } = await desk.run(...words, '--since', since);
        assert.equal(exit, 2, `${words[0]} --since ${since}`);
        assert.match(failure.message, /in the future/);
        assert.doesNotMatch(failure.hint ?? '', /nothing was changed.*nothing was changed/);
      }
    }
    for (const since of ['@', 'HEAD', 'now', '12:00', '2018-11-20 12:01'])
      assert.deepEqual((await desk.ok('log', '--since', since)).items, []);
    await commitOnLap('2018-11-20T04:00Z', 'still allowed');
    assert.equal(desk.read('a.md'), 'still allowed\n');
  });

  it('leaves the dates in fields, queries and scripts in UTC', async () => {
    await theftInTokyo();
    await desk.ok('new', 'call.md', '--set', 'at=2018-11-20 10:00');
    for (const query of ['at="2018-11-20 10:00Z"', 'at="2018-11-20 10:00"'])
      assert.equal((await desk.ok('list', query)).items.length, 1, query);
    for (const text of ['2018-11-20', '2018-11-20 10:00', '2018-11-20 10:00+02:00'])
      assert.equal(parseDate(withUtcZone(text), 'local'), parseDate(text));
  });

  it('has the offset of its own day, and is the earlier one if it comes twice', () => {
    process.env['TZ'] = 'Europe/Berlin';
    for (const [text, iso] of [
      ['2026-01-15 10:00', '2026-01-15T09:00Z'],
      ['2026-07-15 10:00', '2026-07-15T08:00Z'],
      ['2026-03-29 02:30', '2026-03-29T01:30Z'],
      ['2026-03-29 03:00', '2026-03-29T01:00Z'],
      ['2026-10-25 02:30', '2026-10-25T00:30Z'],
      ['2026-10-25 03:00', '2026-10-25T02:00Z'],
    ] as const)
      assert.equal(parseDate(text, 'local'), Date.parse(iso), text);
    assert.equal(parseDate('2026-02-30 10:00', 'local'), null);
  });

  it('gives an audit the whole local day, also one of 25 hours', async () => {
    await theftInTokyo();
    process.env['TZ'] = 'Europe/Berlin';
    const { since, until } = await desk.ok('audit', 'a.md', '--at', '2018-10-28');
    assert.deepEqual([since, until], ['2018-10-27T22:00:00.000Z', '2018-10-28T22:59:59.999Z']);
  });
});
