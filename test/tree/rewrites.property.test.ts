/** Three devices rewrite and edit one large table. Each cell that a save writes has a marker of its own. */
import assert from 'node:assert/strict';
import { isRewrite, REWRITTEN_LINES_MIN } from '../../src/crdt/diff/rewrite.js';
import { decodeBlobRef } from '../../src/repo/blobs/api.js';
import { listConflicts, type Conflict } from '../../src/tree/conflicts/conflicts.js';
import { settle } from '../simulation/agreement.js';
import type { Device } from '../simulation/device.js';
import { World } from '../simulation/world.js';
import { firstSeeds } from '../support/seed.js';

const PATH = 'stock.csv';
const ROWS = REWRITTEN_LINES_MIN + 100;
const CHANGED_ROWS = [1, 1, 1, 5, REWRITTEN_LINES_MIN - 1, REWRITTEN_LINES_MIN, ROWS, ROWS];
const MARKER = /m\d+r\d+x/g;

function lostIn({ replica }: Device, conflict: Conflict): string[] {
  if (conflict.kind === 'text')
    return [conflict.place, ...(conflict.waiting ?? [])].map(({ clash }) => clash.lost);
  assert.equal(conflict.kind, 'body');
  return conflict.field.losers.map(({ value }) => {
    if (typeof value === 'string') return value;
    const ref = value instanceof Uint8Array ? null : decodeBlobRef(value as never);
    return Buffer.from((ref && replica.view.blob(ref)) ?? (value as Uint8Array)).toString();
  });
}

/** The markers in the file and in its conflicts. */
function markersOn(device: Device): Set<string> {
  const listed = listConflicts(device.replica).flatMap((conflict) => lostIn(device, conflict));
  return new Set([device.files.text(PATH)!, ...listed].flatMap((text) => text.match(MARKER) ?? []));
}

describe('tree/text/rewrites', function () {
  const lines = (count: number, word: string) =>
    Array.from({ length: count }, (_, at) => `${word} ${at}\n`).join('');
  const [few, many] = [REWRITTEN_LINES_MIN - 1, REWRITTEN_LINES_MIN];

  it('are only saves that replace many lines, and a good part of all', () => {
    const kept = lines(3 * many, 'kept');
    assert.ok(isRewrite(lines(many, 'old'), lines(many, 'new')));
    assert.ok(isRewrite(kept + lines(many, 'old'), `moved\n${kept}${lines(many, 'new')}`));
    assert.ok(!isRewrite(lines(few, 'old'), lines(few, 'new')));
    assert.ok(
      !isRewrite(`more\n${kept}${lines(many, 'old')}`, `more\n${kept}${lines(many, 'new')}`),
    );
    assert.ok(!isRewrite(lines(many, 'old'), lines(many, 'old') + kept));
    assert.ok(!isRewrite(lines(many, 'old') + kept, kept));
  });

  it('that go on during a conflict with a small edit make its listing no more than linear', async () => {
    const world = await World.begin(1, 2);
    const [ann, ben] = world.devices;
    const save = async (device: Device, text: string) => {
      world.passTime();
      device.files.save(PATH, text);
      await device.work.commit({ message: 'export' });
    };
    for (const day of ['sunday', 'monday']) await save(ann, lines(many, day));
    await settle(world);
    await save(ann, lines(many, 'tuesday'));
    await save(ben, lines(many, 'monday').replace('monday 5\n', 'corrected\n'));
    await world.sync(ben, ann);
    const readsAfter = async (days: readonly string[]): Promise<number> => {
      for (const day of days) await save(ben, lines(many, day));
      const { groups } = ben.replica.fold;
      const [read, counted] = [groups.op.bind(groups), { reads: 0 }];
      groups.op = (...args) => (counted.reads++, read(...args));
      const conflicts = listConflicts(ben.replica);
      groups.op = read;
      assert.match(lostIn(ben, conflicts[0]).join(), /corrected/);
      return counted.reads;
    };
    const early = await readsAfter([...'abcde']);
    const late = await readsAfter([...'fghijklmnopqrst']);
    assert.ok(late < 4 * early, `${early} reads after 5 saves, ${late} after 20`);
  });

  for (const seed of firstSeeds([12, 13, 14, 1, 2, 3, 4, 5, 6, 7, 8])) {
    it(`and small edits converge, and lose no version (seed ${seed})`, async () => {
      const world = await World.begin(seed, 3);
      const { random } = world;
      const first = Array.from({ length: ROWS }, (_, row) => `${row},m0r${row}x\n`);
      world.first.files.save(PATH, `id,value\n${first.join('')}`);
      await settle(world);
      const wanted = new Set<string>();
      const forms = new Set<string>();
      for (let step = 1; step <= 8; step++) {
        world.passTime();
        const device = random.pick(world.devices);
        const count = step === 1 ? ROWS : step === 2 ? 1 : random.pick(CHANGED_ROWS);
        const start = random.int(0, ROWS - count);
        const isChanged = (row: number) => row >= start && row < start + count;
        // Whoever changes a row replaces what the file showed, but no whole version in conflict.
        const shown = new Set(device.files.text(PATH)!.match(MARKER));
        const isAtChange = (marker: string) => isChanged(Number(/r(\d+)/.exec(marker)![1]));
        for (const marker of shown) if (isAtChange(marker)) wanted.delete(marker);
        // Very many conflicting rows are one place.
        for (const conflict of listConflicts(device.replica)) {
          const isAtPlace =
            conflict.kind === 'text' && conflict.place.shown.match(MARKER)?.some(isAtChange);
          const lost = isAtPlace ? lostIn(device, conflict).join('').match(MARKER) : null;
          for (const marker of lost ?? []) if (!shown.has(marker)) wanted.delete(marker);
        }
        const text = device.files.text(PATH)!.replace(/^(\d+),.*$/gm, (line, row: string) => {
          if (!isChanged(Number(row))) return line;
          wanted.add(`m${step}r${row}x`);
          return `${row},m${step}r${row}x`;
        });
        device.files.save(PATH, text);
        const other = random.pick(world.devices.filter((each) => each !== device));
        // Changes may arrive between a save and its commit.
        const isOvertaken = step > 2 && random.chance(0.3);
        if (isOvertaken) await world.sync(device, other);
        await device.work.commit({ message: `step ${step}` });
        if (!isOvertaken) assert.equal(device.files.text(PATH), text);
        const { view } = device.replica;
        forms.add(view.content(view.entry(PATH)!.node).kind);
        if (random.bool()) await world.sync(device, other);
      }
      await settle(world);
      assert.deepEqual([...forms].sort(), ['blob', 'text']);
      for (const device of world.devices) {
        assert.equal(device.files.text(PATH), world.first.files.text(PATH));
        const markers = markersOn(device);
        const lost = [...wanted].filter((marker) => !markers.has(marker));
        assert.deepEqual(lost.slice(0, 5), [], `${device.name} lacks ${lost.length}`);
      }
    });
  }
});
