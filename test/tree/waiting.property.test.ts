/** Three authors change files for programs at random. No conflict leaves half of a change, or loses one. */
import assert from 'node:assert/strict';
import { conflictResult } from '../../src/app/results/conflict.js';
import { isWaitingChange } from '../../src/crdt/text/clashes.js';
import { listConflicts } from '../../src/tree/conflicts/conflicts.js';
import { resolveConflicts, type ResolveRequest } from '../../src/tree/conflicts/resolve.js';
import { redo, undo } from '../../src/tree/history/undo.js';
import { Seeded } from '../sim/random.js';
import { checkFromScratch, settle } from '../simulation/agreement.js';
import type { Device } from '../simulation/device.js';
import { World } from '../simulation/world.js';
import { firstSeeds } from '../support/seed.js';
import { varyThresholds } from '../support/thresholds.js';

interface Format {
  readonly path: string;
  readonly line: (key: string, value: string) => string;
  readonly frame?: (lines: string) => string;
}

const FORMATS: readonly Format[] = [
  { path: 'run.sh', line: (key, value) => `${key}=${value}\n` },
  { path: 'app.yml', line: (key, value) => `${key}: ${value}\n` },
  { path: 'open.conf', line: (key, value) => `${key} ${value};\n`, frame: (all) => all.trimEnd() },
  {
    path: 'app.json',
    line: (key, value) => `"${key}": "${value}",\n`,
    frame: (all) => `{\n${all}"z": 0\n}\n`,
  },
  {
    path: 'line.json',
    line: (key, value) => `"${key}":"${value}",`,
    frame: (all) => `{${all}"z":0}\n`,
  },
];
const STEPS = 16;

/** Each change writes a word that occurs nowhere else. */
function wordsIn(text: string): readonly string[] {
  return text.match(/w\d+x/g) ?? [];
}

class Authors {
  /** The words that no author has overwritten. */
  readonly alive = new Set<string>();
  readonly saved = new Set<string>();
  readonly lastTexts = new Map<Device, string>();
  private count = 0;

  constructor(private readonly random: Seeded) {}

  edit(device: Device, { path, line }: Format): void {
    const { files } = device;
    let text = files.text(path)!;
    for (let left = this.random.int(1, 2); left > 0; left--) {
      const key = `k${this.random.int(0, 11)}k`;
      const word = `w${(this.count += 1)}x`;
      const [, old] = new RegExp(`${key}\\W+(\\w+)`).exec(text)!;
      const at = text.indexOf(key) - (path.endsWith('.json') ? 1 : 0);
      if (this.random.chance(0.25))
        text = text.slice(0, at) + line(`n${this.count}`, word) + text.slice(at);
      else {
        text = text.slice(0, at) + text.slice(at).replace(old!, word);
        this.alive.delete(old!);
      }
      this.alive.add(word);
    }
    this.saved.add(text);
    this.lastTexts.set(device, text);
    files.overwrite(path, text);
  }

  /** Returns the words that are in a conflict. */
  check({ files, replica }: Device, path: string, isComplete: boolean): ReadonlySet<string> {
    const text = files.text(path)!;
    const items = listConflicts(replica, [path]).map((each) => conflictResult(replica, each));
    if (items.length > 0) assert.ok(this.saved.has(text), `nobody wrote this ${path}:\n${text}`);
    const listed = new Set(wordsIn(text + JSON.stringify(items)));
    for (const word of isComplete ? this.alive : [])
      assert.ok(listed.has(word), `${path} has lost ${word}`);
    const conflicts = items.filter(({ isWaiting }) => !isWaiting);
    return new Set(wordsIn(JSON.stringify(conflicts.map(({ kept, lost }) => [kept, lost]))));
  }
}

describe('files for programs, changed at random', () => {
  varyThresholds();

  for (const seed of firstSeeds([1, 2, 3, 4, 5, 6])) {
    it(`are one author’s version while in conflict, and get all other changes afterwards (seed ${seed})`, async () => {
      const random = new Seeded(seed);
      const world = await World.begin(seed, 2 + (seed % 2));
      const files = FORMATS.map((format) => ({ format, authors: new Authors(random) }));
      for (const { path, line, frame = String } of FORMATS) {
        const lines = Array.from({ length: 12 }, (_, at) => line(`k${at}k`, 'old'));
        world.first.files.save(path, frame(lines.join('')));
      }
      await settle(world);
      for (let step = 0; step < STEPS; step++) {
        world.passTime();
        const [device, other] = [random.pick(world.devices), random.pick(world.devices)];
        if (device !== other && random.chance(0.6)) await world.sync(device, other);
        for (const { format, authors } of files) {
          await device.work.updateFiles();
          const contested = authors.check(device, format.path, false);
          // An edit decides a conflict, and so may drop its other version.
          const conflicts = listConflicts(device.replica, [format.path]).flatMap((each) =>
            each.kind === 'text' && each.place.clash.waiting === undefined
              ? each.place.clash.lost
              : [],
          );
          for (const word of wordsIn(conflicts.join()))
            if (contested.has(word)) authors.alive.delete(word);
          if (random.chance(0.6)) authors.edit(device, format);
        }
        await device.work.commit({ message: null });
      }
      await settle(world);
      const contested = files.map(({ format, authors }) =>
        authors.check(world.first, format.path, true),
      );
      for (const { replica } of world.devices)
        assert.deepEqual(listConflicts(replica), listConflicts(world.first.replica));
      await checkFromScratch(world.first);
      const { work } = random.pick(world.devices);
      const decide = (take: 'mine' | 'theirs' | 'lost', matches: ResolveRequest['matches']) =>
        listConflicts(work.replica).some(matches) &&
        resolveConflicts(work, { path: '', matches, choice: { take } }, work);
      // For a change that only waits, `mine` or `theirs` would drop it.
      await decide('lost', (each) => each.kind === 'text' && isWaitingChange(each.place.clash));
      await decide(random.pick(['mine', 'theirs', 'lost'] as const), () => true);
      await settle(world);
      assert.deepEqual(listConflicts(world.first.replica), []);
      for (const [at, { format, authors }] of files.entries()) {
        const text = world.first.files.text(format.path)!;
        for (const word of authors.alive)
          assert.ok(
            text.includes(word) || contested[at]!.has(word),
            `${format.path} lacks ${word}`,
          );
        if (format.path.endsWith('.json')) JSON.parse(text);
      }
    });
  }
});

describe('files in which three authors have made conflicts', () => {
  varyThresholds();

  const NOTE: Format = { path: 'note.md', line: (key, value) => `- ${key}: ${value}.\n` };

  function stateOf({ files, replica }: Device, path: string) {
    const items = listConflicts(replica, [path]).map((each) => conflictResult(replica, each));
    return { text: files.text(path)!, items };
  }

  for (const seed of firstSeeds([1, 2])) {
    for (const format of [...FORMATS, NOTE]) {
      const { path, line, frame = String } = format;
      it(`keep them through an undo and a restore of ${path} (seed ${seed})`, async () => {
        const random = new Seeded(seed * 100 + path.length);
        const [world, authors] = [await World.begin(seed, 3), new Authors(random)];
        const start = frame(Array.from({ length: 12 }, (_, at) => line(`k${at}k`, 'old')).join(''));
        world.first.files.save(path, start);
        await settle(world);
        while (stateOf(world.first, path).items.length === 0) {
          for (const device of world.devices) {
            world.passTime();
            for (let left = random.int(1, 3); left > 0; left--) authors.edit(device, format);
            await device.work.commit({ message: null });
          }
          await settle(world);
        }
        const device = random.pick(world.devices);
        const { work } = device;
        const open = stateOf(device, path);
        const choice = { take: random.pick(['mine', 'theirs', 'kept', 'lost'] as const) };
        await resolveConflicts(work, { path, matches: () => true, choice }, work);
        const decided = stateOf(device, path);
        await undo(work, null);
        assert.deepEqual(stateOf(device, path), open, 'the undo of a decision');
        await redo(work);
        assert.deepEqual(stateOf(device, path), decided, 'its redo');
        await undo(work, null);
        await settle(world);
        await checkFromScratch(world.first);

        const hidden = wordsIn(JSON.stringify(open.items)).filter((w) => !open.text.includes(w));
        const assertHas = (words: readonly string[], after: string): void => {
          const now = JSON.stringify(stateOf(device, path));
          for (const word of words) assert.ok(now.includes(word), `${after} has lost ${word}`);
        };
        device.files.overwrite(path, start);
        await work.commit({ message: null, restored: { paths: new Set([path]), deleted: [] } });
        assertHas(hidden, 'the restore');
        await undo(work, null);
        assertHas(hidden, 'the undo of the restore');
        const { undone } = await undo(work, null);
        const own = wordsIn(authors.lastTexts.get(device)!);
        assertHas(
          hidden.filter((word) => !own.includes(word)),
          `the undo of ${undone}`,
        );
      });
    }
  }
});
