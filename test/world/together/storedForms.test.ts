/**
 * One pair of edits, in each form in which a text is stored. Ann and Ben both change the entry "time".
 * Ann also changes "food", and Ben "room". Ben commits first, and Ben answers.
 *
 * A result reads time/food/room: A is Ann's value, B is Ben's, T was typed during the conflict, and 0 is
 * the old one.
 */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { REWRITTEN_LINES_MIN } from '../../../src/crdt/diff/rewrite.js';
import { ALL_ROUNDS } from '../../support/seed.js';
import { inWorld } from '../load.js';
import { invite } from '../purge/secrets.js';
import type { SimMachine, SimWorld } from '../world.js';

const FORMATS = {
  md: { head: '# Plan\n\n', line: (key, value) => `- The ${key} is ${value}.\n` },
  yaml: { head: '', line: (key, value) => `${key}: ${value}\n` },
  csv: { head: 'id,value\n', line: (key, value) => `${key},${value}\n` },
};

/** Another `filler` makes a rewrite. */
function plan(path: string, [time, food, room]: string, filler?: string): string {
  const { head, line } = FORMATS[path.split('.')[1]!];
  const entries = Object.entries({
    ...{ time: `time${time}`, day: 'monday', host: 'ann', food: `food${food}` },
    ...{ door: 'blue', floor: 'two', room: `room${room}`, end: 'here' },
  });
  for (let at = 0; filler && at < REWRITTEN_LINES_MIN; at++) entries.push([`k${at}`, filler]);
  return head + entries.map(([key, value]) => line(key, value)).join('');
}

const utf8 = (text: string) => Buffer.from(text);
const utf16 = (text: string) => Buffer.from(`\ufeff${text}`, 'utf16le');
const codePage = (text: string) => Buffer.from(text.replace('monday', 'pond\xecl\xed'), 'latin1');

interface Form {
  /** Ann's commits before Ben joins: values, filler and encoding. */
  readonly history: readonly (readonly [string, string?, typeof utf8?])[];
  readonly encode?: typeof utf8;
  readonly fillers?: { readonly ann: string; readonly ben: string };
  readonly strong?: 'released' | 'race';
}

const NEW = { ann: 'new', ben: 'new' };
const FORMS = {
  ordinary: { history: [['000']] },
  released: { history: [['000']], strong: 'released' },
  race: { history: [['000']], strong: 'race' },
  'was UTF-16': { history: [['000', undefined, utf16], ['000']] },
  'is UTF-16': { history: [['000', undefined, utf16]], encode: utf16 },
  'is in a code page': { history: [['000', undefined, codePage]], encode: codePage },
  'was whole': {
    history: [
      ['100', 'old'],
      ['100', 'new'],
      ['000', 'new'],
    ],
    fillers: NEW,
  },
  'is whole': {
    history: [
      ['100', 'old'],
      ['000', 'new'],
    ],
    fillers: NEW,
  },
  'Ann rewrites': { history: [['000', 'old']], fillers: { ann: 'new', ben: 'old' } },
} satisfies Record<string, Form>;

const commit = (machine: SimMachine, ...more: string[]) =>
  machine.ok('commit', '--allow-mass-change', '-m', 'edit', ...more);

/** `arrives`: whose edit is still uncommitted when the other's commit arrives. */
async function conflictIn(world: SimWorld, form: Form, paths: string[], arrives?: 'ann' | 'ben') {
  const { history, encode = utf8, fillers, strong } = form;
  const ann = world.machine('ann');
  await ann.ok('init', '--no-recovery-key');
  for (const [values, filler, encode = utf8] of history) {
    for (const path of paths) ann.write(path, encode(plan(path, values, filler)));
    await commit(ann, ...(strong ? ['--strong'] : []));
  }
  if (strong === 'released')
    for (const path of paths) await ann.ok('strong', 'release', path, 'body');
  const ben = await invite(ann, 'ben', '--via', ann.folder);
  for (const path of paths) {
    ben.write(path, encode(plan(path, 'B0B', fillers?.ben)));
    ann.write(path, encode(plan(path, 'AA0', fillers?.ann)));
  }
  if (strong === 'race') {
    await commit(ann, '--strong');
    await ben.run('commit', '--allow-mass-change', '-m', 'edit', '--strong');
  } else {
    const [first, second] = arrives === 'ben' ? [ann, ben] : [ben, ann];
    await commit(first);
    if (arrives) await ben.run('sync');
    await commit(second);
  }
  await ben.run('sync');
  return { ann, ben };
}

function textOf({ folder }: SimMachine, path: string): string {
  const bytes = fs.readFileSync(join(folder, path));
  return bytes[0] === 0xff ? bytes.toString('utf16le', 2) : bytes.toString('latin1');
}

const valuesIn = (text: string) => text.match(/(?<=time|food|room)[ABT0]/g)!.join('/');
const values = (machine: SimMachine, path: string) => valuesIn(textOf(machine, path));
const listed = async (machine: SimMachine, path: string) =>
  (await machine.ok('conflicts', path)).items;

function edit(
  machine: SimMachine,
  { encode = utf8 }: Form,
  path: string,
  from: RegExp,
  to: string,
) {
  machine.write(path, encode(textOf(machine, path).replace(from, to)));
}

describe('an answer to a conflict keeps the unrelated lines', () => {
  const WANTED = {
    mine: 'B/A/B',
    theirs: 'A/A/B',
    kept: /^[AB]\/A\/B$/,
    typed: 'T/A/B',
    other: 'B/A/B',
  };

  for (const [at, [name, form]] of Object.entries<Form>(FORMS).entries()) {
    // A YAML file that isn't Unicode is no text.
    const isText = (ending: string) => ending !== 'yaml' || form.encode !== codePage;
    const endings = Object.keys(FORMATS).filter(
      (ending, index, all) => isText(ending) && (ALL_ROUNDS || index === at % all.length),
    );
    it(`in the form "${name}"`, () =>
      inWorld(async (world) => {
        const paths = endings.flatMap((ending) =>
          Object.keys(WANTED).map((each) => `${each}.${ending}`),
        );
        const { ben } = await conflictIn(world, form, paths);
        const level = form.strong === 'race' ? ['--strong'] : [];
        const wrong: string[] = [];
        for (const path of paths) {
          const step = path.split('.')[0]!;
          let answer: string | null = step;
          if (step === 'typed' || step === 'other') {
            await listed(ben, path);
            if (step === 'typed') edit(ben, form, path, /time[AB]/, 'timeT');
            else edit(ben, form, path, /blue/, 'green');
            await ben.run('commit', '-m', step, path, ...level);
            const left = await listed(ben, path);
            answer =
              left.length === 0 ? null : left.every(({ isWaiting }) => isWaiting) ? 'lost' : 'mine';
          }
          if (answer !== null) await ben.ok('conflicts', path, '--resolve', answer);
          const text = textOf(ben, path);
          const isRight =
            new RegExp(WANTED[step]).test(valuesIn(text)) &&
            text.includes(step === 'other' ? 'green' : 'blue') &&
            !text.includes('old');
          if (!isRight) wrong.push(`${path}: ${valuesIn(text)}`);
        }
        assert.deepEqual(wrong, []);
      }));
  }
});

for (const name of ['is UTF-16', 'Ann rewrites'] as const) {
  describe(`a conflict of whole versions, in the form "${name}"`, () => {
    const form: Form = FORMS[name];
    const PATH = 'plan.csv';
    const withConflict = (test: (ann: SimMachine, ben: SimMachine) => Promise<void>, arrives?) =>
      inWorld(async (world) => {
        const { ann, ben } = await conflictIn(world, form, [PATH], arrives);
        await test(ann, ben);
      });

    async function assertAnswer(ann: SimMachine, ben: SimMachine, wanted: string) {
      await ben.ok('sync');
      for (const machine of [ann, ben]) {
        assert.equal(values(machine, PATH), wanted);
        assert.deepEqual(await listed(machine, PATH), []);
      }
      assert.equal(ann.read(PATH), ben.read(PATH));
    }

    for (const [who, answer, wanted] of [
      ['ben', 'theirs', 'A/A/B'],
      ['ben', 'ann', 'A/A/B'],
      ['ann', 'ben', 'B/A/B'],
    ]) {
      it(`keeps its authors through small edits by both (${who} answers ${answer})`, () =>
        withConflict(async (ann, ben) => {
          for (const [machine, from, to] of [
            [ann, /two/, 'three'],
            [ben, /blue/, 'green'],
            [ben, /here/, 'there'],
          ] as const) {
            edit(machine, form, PATH, from, to);
            await commit(machine);
            await ben.run('sync');
          }
          assert.equal((await listed(ben, PATH))[0].lost.length, 1);
          const machine = who === 'ann' ? ann : ben;
          // Only a person at a terminal can answer with a name.
          machine.interactive = true;
          await machine.ok('conflicts', PATH, '--resolve', answer!);
          await assertAnswer(ann, ben, wanted!);
          assert.match(textOf(ben, PATH), /green\n.*three\n.*\n.*there/);
        }));
    }

    for (const arrives of ['ann', 'ben']) {
      it(`has its base if ${arrives} commits after the other version has arrived`, () =>
        withConflict(async (ann, ben) => {
          await ben.ok('conflicts', PATH, '--resolve', 'mine');
          await assertAnswer(ann, ben, 'B/A/B');
        }, arrives));
    }

    it('is listed again after the undo of its answer', () =>
      withConflict(async (ann, ben) => {
        await ben.ok('conflicts', PATH, '--resolve', 'mine');
        await ben.ok('undo');
        assert.equal(values(ben, PATH), 'A/A/0');
        await ben.ok('conflicts', PATH, '--resolve', 'theirs');
        await assertAnswer(ann, ben, 'A/A/B');
      }));

    it('gives two files, as they were written, with "both"', () =>
      withConflict(async (ann, ben) => {
        await ben.ok('conflicts', PATH, '--resolve', 'both');
        assert.deepEqual(
          ben
            .files()
            .map((path) => values(ben, path))
            .sort(),
          ['A/A/0', 'B/0/B'],
        );
      }));
  });
}
