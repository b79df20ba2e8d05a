/**
 * One pair of edits, in each form in which a text is stored. Ann and Ben both change the entry "time".
 * Ann also changes "food", and Ben "room". Ben commits first, and Ben answers.
 *
 * A result reads time/food/room: A is Ann's value, B is Ben's, T was typed during the conflict, and 0 is
 * the old one.
 */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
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

describe('an edit of a version that a colleague only lists', () => {
  const PATH = 'plan.csv';
  const EDITED_FORMS: Record<string, Form> = {
    'is UTF-16': FORMS['is UTF-16'],
    'is in a code page': FORMS['is in a code page'],
    released: FORMS.released,
    'Ann rewrites': FORMS['Ann rewrites'],
    'Ann rewrites a whole version': {
      history: FORMS['is whole'].history,
      fillers: { ann: 'newest', ben: 'new' },
    },
  };
  const EDITS = {
    door: [/blue/, 'green'],
    floor: [/two/, 'three'],
    end: [/here/, 'there'],
    host: [/host,ann/, 'host,eve'],
    row: [/k5,.*/, 'k5,typed'],
    export: [/(?<=^k(?!1,)\d+,).*/gm, 'again'],
  } as const;

  /**
   * Ben's version has reached Ann and Carl, and Ann's has reached nobody. In a step, somebody syncs, edits an
   * entry and commits, or gives an answer.
   */
  async function play(world: SimWorld, form: Form, steps: string) {
    const { history, encode = utf8, fillers, strong } = form;
    const ann = world.machine('ann');
    await ann.ok('init', '--no-recovery-key');
    for (const [values, filler, encode = utf8] of history) {
      ann.write(PATH, encode(plan(PATH, values, filler)));
      await commit(ann, ...(strong ? ['--strong'] : []));
    }
    if (strong) await ann.ok('strong', 'release', PATH, 'body');
    const hub = join(world.root, 'hub');
    await ann.ok('clone', '.', hub);
    await ann.ok('remote', 'add', 'origin', hub);
    const people: Record<string, SimMachine> = { ann };
    for (const name of steps.includes('carl') ? ['ben', 'carl'] : ['ben'])
      people[name] = await invite(ann, name, '--via', 'origin');
    const { ben, carl } = people;
    ben!.write(PATH, encode(plan(PATH, 'B0B', fillers?.ben)));
    await commit(ben!);
    await ben!.ok('sync');
    await carl?.ok('sync');
    ann.write(PATH, encode(plan(PATH, 'AA0', fillers?.ann)));
    await commit(ann);
    await ann.run('sync');
    const words: string[] = [];
    for (const step of steps.split(', ')) {
      const [who, ...actions] = step.split(' ');
      const machine = people[who!]!;
      for (const action of actions) {
        if (['sync', 'push', 'pull'].includes(action)) await machine.run(action);
        else if (action === 'cron') await machine.run('schedule', 'run', '--commit');
        else if (action === 'commit') await commit(machine);
        else if (action in EDITS) {
          edit(machine, form, PATH, EDITS[action][0], EDITS[action][1]);
          words.push(EDITS[action][1]);
        } else await machine.ok('conflicts', PATH, '--resolve', action);
      }
    }
    const all = Object.values(people);
    const syncAll = async () => {
      for (const machine of [...all, ...all.slice(0, -1)]) await machine.run('sync');
    };
    await syncAll();
    const assertDecided = async (wanted: string) => {
      for (const machine of all) {
        const text = textOf(machine, PATH);
        assert.equal(valuesIn(text), wanted);
        assert.deepEqual(
          words.filter((word) => !text.includes(word)),
          [],
        );
        assert.ok(!fillers || text.includes(`k1,${fillers.ann}\n`));
        assert.deepEqual(await listed(machine, PATH), []);
      }
    };
    return { people, syncAll, assertDecided };
  }

  const STORIES = [
    'ann door commit sync, ben end commit sync',
    'ben end commit, ann door commit sync',
    'ann door cron, ben end cron',
    'ben end commit sync',
    'ann door commit floor commit sync, ben end commit host commit sync',
    'ann door commit, ben end commit sync, ann sync floor commit sync',
    'ann door commit sync, ben end commit sync, carl host commit sync',
    'carl host commit, ben end commit sync, carl sync, ann door commit sync',
    'carl sync host commit sync, ann door commit sync, ben end commit sync',
  ];
  const ANSWERED = [
    'ben sync, ann door commit sync, ben mine sync',
    'ann theirs sync, ben end commit sync',
  ];
  const ANSWERED_EXPORTS = [
    'ann door commit sync, ben row commit sync, ann sync theirs',
    'ann door commit sync, ben row commit sync, ben mine',
    'ann door commit export commit sync, ben end commit sync, ben mine',
    'ann export cron, ben row cron, ben mine',
    'ann door commit push, ben row commit push, ann pull, ben pull, ann floor commit sync, ben sync mine',
    'ann door commit push, ben row commit push, ann pull, ben pull mine, ann floor commit',
  ];
  const ANSWERS = [
    ['ben', 'mine', 'B/A/B'],
    ['ann', 'mine', 'A/A/B'],
    ['ann', 'theirs', 'B/A/B'],
  ] as const;

  for (const [at, [name, form]] of Object.entries(EDITED_FORMS).entries()) {
    for (const [index, steps] of STORIES.entries()) {
      if (!ALL_ROUNDS && index !== 2 * at) continue;
      const [who, answer, wanted] = ANSWERS[(at + index) % ANSWERS.length]!;
      it(`keeps the conflict in the form "${name}": ${steps}, ${who} ${answer}`, () =>
        inWorld(async (world) => {
          const { people, syncAll, assertDecided } = await play(world, form, steps);
          const items = await listed(people.ann!, PATH);
          // A released text lists each rival by itself.
          if (form.strong) assert.notDeepEqual(items, []);
          else
            assert.deepEqual(
              items.map(({ lost }) => lost.length),
              [steps.includes('carl host') ? 2 : 1],
            );
          await people[who]!.ok('conflicts', PATH, '--resolve', answer);
          await syncAll();
          await assertDecided(wanted);
        }));
    }

    const answered = [...ANSWERED, ...(form.fillers ? ANSWERED_EXPORTS : [])];
    const usual = name === 'Ann rewrites' ? [ANSWERED[0]!, ANSWERED_EXPORTS[0]!] : [];
    for (const steps of ALL_ROUNDS ? answered : usual) {
      it(`keeps all edits and the answer in the form "${name}": ${steps}`, () =>
        inWorld(async (world) => (await play(world, form, steps)).assertDecided('B/A/B')));
    }
  }
});

it('a notebook with a new plot is still the same document', () =>
  inWorld(async (world) => {
    const notebook = (text: string, code: string) => {
      const plot = createHash('shake256', { outputLength: 20_000 }).update(code).digest('base64');
      const outputs = [{ output_type: 'display_data', data: { 'image/png': plot } }];
      const cells = [
        { cell_type: 'markdown', id: 'text', source: [text] },
        { cell_type: 'code', id: 'plot', outputs, source: [code] },
      ];
      return `${JSON.stringify({ cells, nbformat: 4 }, null, 1)}\n`;
    };
    const ann = world.machine('ann');
    await ann.ok('init', '--no-recovery-key');
    ann.write('sales.ipynb', notebook('Draft', 'plot(0)'));
    await commit(ann);
    const ben = await invite(ann, 'ben', '--via', ann.folder);
    ann.write('sales.ipynb', notebook('Draft', 'plot(1)'));
    ben.write('sales.ipynb', notebook('Final', 'plot(0)'));
    for (const machine of [ann, ben]) await commit(machine);
    await ben.ok('sync');
    assert.equal(ben.read('sales.ipynb'), notebook('Final', 'plot(1)'));
    assert.deepEqual(await listed(ben, 'sales.ipynb'), []);
  }));
