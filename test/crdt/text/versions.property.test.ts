/**
 * Several devices edit one text separately and sync in any order. In the end they must have the
 * same text and the same clashes, and no word may be invented or lost. MERGE_RUNS=5000 runs more
 * histories, and MERGE_SEED=7 runs a single one.
 */
import assert from 'node:assert/strict';
import { MERGE_RULES } from '../../../src/core/model/op.js';
import { diffToTextRuns } from '../../../src/crdt/diff/diff.js';
import { TextDocument } from '../../../src/crdt/text/document.js';
import { sameTextOpId, type TextOpId, type TextOp } from '../../../src/crdt/text/op.js';
import { Seeded } from '../../sim/random.js';
import { varyThresholds } from '../../support/thresholds.js';

const RUNS = Number(process.env['MERGE_RUNS'] ?? 150);
const NAMES = ['notes.md', 'notes.md', 'main.ts', 'settings.ini', 'settings.json', 'stock.csv'];

const START = `# Plan

We meet on Monday. Bring your notes. Room two is upstairs.

- [ ] buy milk and bread
- [ ] call Ann about summer
  - after holidays
- [ ] paint an old fence

## Costs

| what | who | cost |
| --- | --- | --- |
| colour | Eva | 20 |
| brush | Ben | 5 |

Total = 100
`;

const START_CSV = 'what , who , cost\npaint , Ann , 20\nbrush , Ben , 5\n"a , b" , Cem , 7\n';

const START_JSON = JSON.stringify(
  { name: 'shop', ports: [80, 443], mail: { from: 'ann', copies: ['bob', 'cem'] }, debug: false },
  null,
  2,
);

/** A saved change: the text that its author saw, and the text that he saved. */
interface Save {
  readonly head: TextOpId;
  readonly before: string;
  readonly after: string;
  /** Text listed as lost in a clash, before and after the change. */
  readonly lostBefore: string;
  readonly lostAfter: string;
  readonly past: ReadonlySet<Save>;
}

class Device {
  readonly document: TextDocument;
  readonly ops: TextOp[] = [];
  readonly saves = new Set<Save>();

  constructor(
    readonly log: string,
    name: string,
  ) {
    this.document = TextDocument.open({ name });
  }

  add(op: TextOp): void {
    if (this.ops.some((known) => sameTextOpId(known, op))) return;
    this.ops.push(op);
    assert.deepEqual(this.document.add(op), { ok: true });
  }

  get lost(): string {
    return this.document
      .clashes()
      .map(({ lost }) => lost)
      .join(' ');
  }

  save(text: string, time: bigint): void {
    const [before, lostBefore] = [this.document.text(), this.lost];
    if (text === before) return;
    let base = this.document.heads();
    const { settling, runs } = this.document.edited(base, diffToTextRuns(before, text));
    for (const [at, part] of [settling, runs].entries()) {
      if (part.length === 0) continue;
      const head = { log: this.log, seq: Number(time), index: at };
      this.add({
        ...head,
        base,
        runs: part,
        live: true,
        time: time + BigInt(at),
        rules: at === 1 ? MERGE_RULES.structure : MERGE_RULES.characters,
      });
      base = [head];
    }
    assert.equal(this.document.text(), text, 'what was saved shows');
    const past = new Set(this.saves);
    const after = { before, after: text, lostBefore, lostAfter: this.lost };
    this.saves.add({ head: base[0]!, ...after, past });
  }

  take(other: Device): void {
    for (const op of other.ops) this.add(op);
    for (const save of other.saves) this.saves.add(save);
  }
}

const wordsOf = (text: string): string[] => text.match(/[\p{L}\p{N}_]+/gu) ?? [];

/** A typical user's edit, with a word that occurs in no other edit. */
function edited(text: string, word: string, random: Seeded): string {
  const lines = text.split('\n');
  const at = random.int(0, lines.length - 1);
  const line = lines[at]!;
  switch (random.int(0, 8 - 1)) {
    case 0:
      lines.splice(
        at,
        0,
        random.int(0, 2 - 1) === 0
          ? `- [ ] ${word}a ${word}b ${word}c`
          : `${word}a ${word}b. ${word}c!`,
      );
      break;
    case 1:
      lines.splice(at, 1);
      break;
    case 2: {
      const [moved = ''] = lines.splice(at, 1);
      lines.splice(random.int(0, lines.length + 1 - 1), 0, moved);
      break;
    }
    case 3:
      lines[at] = line.includes('[ ]') ? line.replace('[ ]', '[x]') : line.replace('[x]', '[ ]');
      break;
    case 4:
      return text.replaceAll('\n\n', '\n\n\n');
    default: {
      const words = line.split(' ');
      words[random.int(0, words.length - 1)] = word;
      lines[at] = words.join(' ');
    }
  }
  return lines.join('\n');
}

/** Adds, changes or removes a setting at any depth. */
function editedJson(text: string, word: string, random: Seeded): string {
  const root = JSON.parse(text) as Record<string, unknown>;
  let at: Record<string, unknown> | unknown[] = root;
  for (;;) {
    const inner = Object.values(at).filter((value) => typeof value === 'object' && value !== null);
    if (inner.length === 0 || random.chance(0.4)) break;
    at = random.pick(inner) as Record<string, unknown>;
  }
  const keys = Object.keys(at);
  const key = keys.length > 0 && random.chance(0.6) ? random.pick(keys) : null;
  if (Array.isArray(at)) {
    if (key === null) at.push(word);
    else at.splice(Number(key), 1, ...(random.bool() ? [word] : []));
  } else if (key === null) at[word] = { [`${word}a`]: [] };
  else if (random.bool()) at[key] = word;
  else Reflect.deleteProperty(at, key);
  return JSON.stringify(root, null, random.chance(0.1) ? 4 : 2);
}

function play(seed: number): void {
  const random = new Seeded(seed);
  const name = NAMES[random.int(0, NAMES.length - 1)]!;
  const count = 2 + random.int(0, 4 - 1);
  const devices = Array.from({ length: count }, (_, i) => new Device(String(i).repeat(32), name));
  let time = 1n;
  const isJson = name.endsWith('.json');
  devices[0]!.save(isJson ? START_JSON : name.endsWith('.csv') ? START_CSV : START, time++);
  for (const device of devices) device.take(devices[0]!);
  const steps = 4 + random.int(0, 14 - 1);
  for (let step = 0; step < steps; step += 1) {
    const device = devices[random.int(0, count - 1)]!;
    time += 2n;
    if (random.int(0, 3 - 1) > 0) {
      const edit = isJson ? editedJson : edited;
      device.save(edit(device.document.text(), `w${seed}x${step}`, random), time);
    } else {
      const other = devices[random.int(0, count - 1)]!;
      device.take(other);
      if (random.int(0, 2 - 1) === 0) other.take(device);
    }
  }
  for (const device of devices) devices[0]!.take(device);
  for (const device of devices) device.take(devices[0]!);
  check(devices);
  if (isJson) JSON.parse(devices[0]!.document.text());
}

function check(devices: readonly Device[]): void {
  const [first, ...others] = devices as [Device, ...Device[]];
  const text = first.document.text();
  for (const { document } of others) {
    assert.equal(document.text(), text, 'all show the same');
    assert.deepEqual(document.clashes(), first.document.clashes(), 'and tell the same');
  }
  const saves = [...first.saves];
  const written = new Set(saves.flatMap(({ after }) => wordsOf(after)));
  const invented = wordsOf(text).filter((word) => !written.has(word));
  assert.deepEqual(invented, [], `words that nobody wrote in ${JSON.stringify(text)}`);
  const there = new Set(wordsOf(`${text} ${first.lost}`));
  for (const save of saves) {
    const seen = new Set(wordsOf(`${save.before} ${save.lostBefore}`));
    // Several authors may check the same box, each with an x.
    const fresh = wordsOf(save.after).filter((word) => word !== 'x' && !seen.has(word));
    const gone = fresh.filter(
      (word) => !there.has(word) && !saves.some((other) => removes(other, save, word)),
    );
    assert.deepEqual(gone, [], `new words gone untold from ${JSON.stringify(text)}`);
  }
}

/** Checks whether an author who had seen `save` removed the word or decided against it. */
function removes(other: Save, save: Save, word: string): boolean {
  if (!other.past.has(save)) return false;
  const had = wordsOf(`${other.before} ${other.lostBefore}`).includes(word);
  return had && !wordsOf(`${other.after} ${other.lostAfter}`).includes(word);
}

describe('a text that several devices edit', function () {
  this.timeout(600_000);
  varyThresholds();

  it('shows the same everywhere, with no word invented or lost', () => {
    const only = Number(process.env['MERGE_SEED'] ?? 0);
    for (let seed = only || 1; seed <= (only || RUNS); seed += 1) {
      try {
        play(seed);
      } catch (error) {
        throw new Error(`seed ${seed}: ${(error as Error).message}`, { cause: error });
      }
    }
  });
});
