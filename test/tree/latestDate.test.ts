/** Dates of the last change, which editors stamp at each save on several devices at once. */
import assert from 'node:assert/strict';
import { conflictFieldName } from '../../src/app/results/conflict.js';
import { hasConflictOrSharedName, listConflicts } from '../../src/tree/conflicts/conflicts.js';
import { isModifiedTimeField } from '../../src/tree/fields/latestDate.js';
import { undo } from '../../src/tree/history/undo.js';
import { settle } from '../simulation/agreement.js';
import type { Device } from '../simulation/device.js';
import { World } from '../simulation/world.js';

const FILE = 'n.md';

/** A note with these fields, and a body that each device edits in another place. */
function note(fields: Readonly<Record<string, string>>): string {
  const lines = Object.entries(fields).map(([key, value]) => `${key}: ${value}\n`);
  return `---\n${lines.join('')}---\none\n\ntwo\n\nthree\n`;
}

async function commit(world: World, { work }: Device): Promise<void> {
  world.passTime();
  await work.commit({ message: null });
  world.passTime();
}

function field({ files }: Device, key: string): string | undefined {
  return new RegExp(`^${key}: (.*)$`, 'm').exec(files.text(FILE) ?? '')?.[1];
}

function conflicts({ replica }: Device): readonly (string | null)[] {
  return listConflicts(replica).map(conflictFieldName);
}

describe('tree/latestDate', function () {
  let world: World;
  let ann: Device;
  let bea: Device;

  async function begin(text: string, schema = ''): Promise<void> {
    world = await World.begin(1, 2);
    [ann, bea] = [world.device(0), world.device(1)];
    ann.files.save(FILE, text);
    if (schema !== '') ann.files.save('wn.yaml', schema);
    await commit(world, ann);
    await world.sync(bea, ann);
    world.passTime();
  }

  async function write(device: Device, key: string, value: string): Promise<void> {
    const before = device.files.text(FILE) ?? '';
    device.files.overwrite(
      FILE,
      before.replace(new RegExp(`^${key}: .*$`, 'm'), `${key}: ${value}`),
    );
    await commit(world, device);
  }

  /**
   * Lets the devices write one after the other. Returns the value that shows, and the conflicts.
   */
  async function both(key: string, first: string, second: string): Promise<unknown> {
    await write(ann, key, first);
    // Their clocks differ.
    for (const { clock } of world.devices) clock.jump(90_000);
    await write(bea, key, second);
    await world.sync(bea, ann);
    world.passTime();
    assert.equal(field(ann, key), field(bea, key));
    assert.deepEqual(conflicts(ann), conflicts(bea));
    return [field(ann, key), ...conflicts(ann)];
  }

  const START = { created: '2026-01-01', modified: '2026-01-01T10:00', due: '2026-06-01' };
  const [EARLY, LATE] = ['2026-12-22T10:00', '2026-12-22T11:30'];

  it('shows the later date of two, whoever wrote last, and lists no conflict', async () => {
    await begin(note(START));
    assert.deepEqual(await both('modified', LATE, EARLY), [LATE]);
    for (const { replica } of [ann, bea]) {
      const entry = replica.view.entry(FILE);
      assert(entry !== null && !hasConflictOrSharedName(replica, entry));
    }
    await begin(note(START));
    assert.deepEqual(await both('modified', EARLY, LATE), [LATE]);
  });

  it('compares them in whatever spelling they are', async () => {
    await begin(note({ modified: '2026-12-22 09:00:00 +0100' }));
    const written = '2026-12-22 11:30:00 +0100';
    assert.deepEqual(await both('modified', '"2026-12-22T10:31:00Z"', written), [
      '"2026-12-22T10:31:00Z"',
    ]);
    await begin(note({ 'date modified': 'Tuesday, December 22nd 2026, 9:00:00 am' }));
    const later = 'Tuesday, December 22nd 2026, 1:05:00 pm';
    assert.deepEqual(
      await both('date modified', later, 'Tuesday, December 22nd 2026, 12:50:00 pm'),
      [later],
    );
    await begin(note({ updated: '1766400000000' }));
    assert.deepEqual(await both('updated', '1766400900000', '1766400600000'), ['1766400900000']);
  });

  const plain = '---\nmodified: 2026-01-01T10:00\ntags: [a]\n---\none\n\ntwo\n\nthree\n';
  for (const [what, text] of [
    ['CRLF', plain.replaceAll('\n', '\r\n')],
    ['a byte order mark', `\ufeff${plain}`],
    ['spaces behind the fences', plain.replaceAll('---\n', '---  \n')],
    ['empty lines and other quotes', plain.replace(/: (.*)\n/, ': "$1"\n\n')],
    ['a list in lines', plain.replace('[a]', '\n- a')],
  ] as const) {
    it(`merges a note with ${what} like any other`, async () => {
      await begin(text);
      for (const [device, time, edits] of [
        [ann, LATE, ['one', 'one ann', 'b']],
        [bea, EARLY, ['three', 'three bea', 'c']],
      ] as const) {
        const [from, to, tag] = edits;
        const edited = text
          .replace('2026-01-01T10:00', time)
          .replace(from, to)
          .replace('[a]', `[a, ${tag}]`)
          .replace('- a\n', `- a\n- ${tag}\n`);
        device.files.overwrite(FILE, edited);
        await commit(world, device);
      }
      await world.sync(bea, ann);
      const merged = text
        .replace('2026-01-01T10:00', LATE)
        .replace('one', 'one ann')
        .replace('three', 'three bea')
        .replace('[a]', '[a, b, c]')
        .replace('- a\n', '- a\n- b\n- c\n');
      for (const device of [ann, bea]) {
        assert.deepEqual([device.files.text(FILE), conflicts(device)], [merged, []]);
      }
    });
  }

  it('keeps a conflict of dates that people choose', async () => {
    await begin(note(START));
    assert.deepEqual(await both('due', '2026-12-22', '2026-07-01'), ['2026-07-01', 'due']);
  });

  it('keeps a conflict with a date that was set back, and with what is no date', async () => {
    await begin(note(START));
    assert.deepEqual(await both('modified', LATE, '2025-01-01'), ['2025-01-01', 'modified']);
    await begin(note(START));
    assert.deepEqual(await both('modified', LATE, 'yesterday'), ['yesterday', 'modified']);
  });

  it('lets each save after that replace what shows', async () => {
    await begin(note(START));
    await both('modified', LATE, EARLY);
    for (const [device, time] of [
      [bea, '2026-12-22T12:00'],
      [ann, '2026-12-22T12:30'],
    ] as const) {
      await write(device, 'modified', time);
      await world.sync(bea, ann);
      assert.deepEqual([field(ann, 'modified'), field(bea, 'modified')], [time, time]);
    }
    assert.equal(ann.replica.view.record(ann.replica.view.entry(FILE)?.node ?? '').conflict, false);
  });

  it('settles a save that was not committed when the other one came', async () => {
    await begin(note(START));
    await write(bea, 'modified', LATE);
    ann.files.overwrite(FILE, note({ ...START, modified: EARLY }).replace('one', 'one a'));
    await world.sync(bea, ann);
    await commit(world, ann);
    await world.sync(bea, ann);
    for (const device of [ann, bea]) {
      assert.deepEqual([field(device, 'modified'), ...conflicts(device)], [LATE]);
      assert.match(device.files.text(FILE) ?? '', /one a/);
    }
  });

  it('takes back a save whose date shows, and one whose date does not', async () => {
    for (const device of [0, 1]) {
      await begin(note(START));
      await both('modified', LATE, EARLY);
      const { replica, work } = world.device(device);
      await undo(work, null);
      await world.sync(bea, ann);
      const left = device === 0 ? EARLY : LATE;
      for (const each of [ann, bea]) {
        assert.deepEqual([field(each, 'modified'), ...conflicts(each)], [left], replica.device);
      }
    }
  });

  const schema = (fields: string): string =>
    `types:\n  note:\n    match: "*.md"\n    fields: { ${fields} }\n`;

  it('is declared for other fields in wn.yaml, and taken from these', async () => {
    await begin(
      note({ ...START, last_contact: '2026-01-01' }),
      schema('last_contact: {type: date, latest: true}, modified: {type: date, latest: false}'),
    );
    assert.deepEqual(await both('last_contact', '2026-12-22', '2026-07-01'), ['2026-12-22']);
    assert.deepEqual(await both('modified', LATE, EARLY), [EARLY, 'modified']);
  });

  it('follows a wn.yaml that is written later, on every device', async () => {
    await begin(note(START));
    await both('due', '2026-12-22', '2026-07-01');
    ann.files.save('wn.yaml', schema('due: {type: date, latest: true}'));
    await commit(world, ann);
    assert.deepEqual([field(ann, 'due'), ...conflicts(ann)], ['2026-12-22']);
    await world.sync(bea, ann);
    assert.deepEqual([field(bea, 'due'), ...conflicts(bea)], ['2026-12-22']);
    bea.files.rm('wn.yaml');
    await commit(world, bea);
    await world.sync(bea, ann);
    for (const device of [ann, bea]) {
      assert.deepEqual([field(device, 'due'), ...conflicts(device)], ['2026-07-01', 'due']);
    }
  });

  for (const seed of [1, 2, 3, 4]) {
    it(`comes to the last time of all, in any order of syncing (seed ${seed})`, async () => {
      world = await World.begin(seed, 3);
      const { devices, random, first } = world;
      first.files.save(FILE, note({ modified: '2026-01-01T00:00:00' }));
      await commit(world, first);
      await settle(world);
      let minute = 0;
      for (let step = 0; step < 40; step++) {
        const device = random.pick(devices);
        if (random.bool()) {
          minute += random.int(1, 9);
          const time = new Date(Date.UTC(2026, 11, 22, 0, minute)).toISOString().slice(0, 19);
          await write(device, 'modified', time);
        } else {
          await world.sync(device, random.pick(devices.filter((other) => other !== device)));
        }
      }
      await settle(world);
      const last = new Date(Date.UTC(2026, 11, 22, 0, minute)).toISOString().slice(0, 19);
      for (const device of devices) {
        assert.deepEqual([field(device, 'modified'), ...conflicts(device)], [last], device.name);
      }
    });
  }

  for (const name of [
    ...['modified', 'updated', 'lastmod', 'last_modified_at', 'date modified', 'updatedAt'],
    ...['Last-Modified', 'last_update', 'modified_date', 'dateModified', 'mtime', 'modDatetime'],
  ]) {
    it(`takes ${name} for the time of the last change`, () => assert(isModifiedTimeField(name)));
  }
  for (const name of ['date', 'due', 'created', 'published', 'lastday', 'update', 'next_update']) {
    it(`takes ${name} for something else`, () => assert(!isModifiedTimeField(name)));
  }
});
