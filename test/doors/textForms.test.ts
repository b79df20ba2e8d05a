/** Each form of a text, in each view and with each answer. Ann and Ben dispute Monday and Thursday. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { nodeClock } from '../../src/node/clock.js';
import { shareFolder } from '../world/folders/devices.js';
import { inWorld } from '../world/load.js';
import type { SimMachine } from '../world/world.js';
import { DOORS } from './doors.js';

const DAYS = ['Monday', 'Tuesday', 'Wednesday', 'Thursday', 'Friday'];
const rota = (names: Record<string, string> = {}): string =>
  `# Rota\n\n${DAYS.map((day) => `- ${day}: ${names[day] ?? 'free'}\n`).join('')}`;
const ANNS = rota({ Monday: 'ann', Tuesday: 'ann', Thursday: 'ann' });
const BENS = rota({ Monday: 'ben', Thursday: 'ben', Friday: 'ben' });

/** Ann decides. Each answer returns once she has chosen at `line`, and gives the text of that place. */
const ANSWERS: Record<string, (at: Place) => Promise<readonly string[]>> = {
  mine: (at) => byWord(at, 'mine', ['ann']),
  theirs: (at) => byWord(at, 'theirs', ['ben']),
  kept: (at) => byWord(at, 'kept', [at.shown]),
  lost: (at) => byWord(at, 'lost', [at.other]),
  both: (at) => byWord(at, 'both', [at.other, at.shown]),
  value: (at) => byWord(at, `- ${at.day}: cy`, ['cy']),
  async edit({ who, path, day, level }) {
    who.write(path, who.read(path).replace(new RegExp(`${day}: \\w+`), `${day}: dan`));
    if (level.length === 0) await who.ok('commit', '-m', 'edit', path);
    return ['dan'];
  },
  async tick({ who, path, line, other }) {
    await who.run('schedule', 'run', '--commit');
    const box = new RegExp(`(## ${path}, line ${line}\\n[^]*?)\\[ \\] Take`);
    who.write('WN-CONFLICTS.md', who.read('WN-CONFLICTS.md').replace(box, '$1[x] Take'));
    await who.run('schedule', 'run', '--commit');
    return [other];
  },
  async board({ who, path, line }) {
    // The board waits in real time, but its commits must not be ahead of the simulated clocks.
    const clock = {
      wallMs: () => who.clock.wallMs(),
      monotonicMs: () => nodeClock.monotonicMs(),
      after: (ms: number, run: () => void) => nodeClock.after(ms, run),
    };
    const board = await DOORS.board(who, who.context({ clock }));
    try {
      const { id, conflict } = (await board.ask('GET', 'conflicts')).items.find(
        (each) => each.path === path && each.conflict.about.startsWith(`line ${line}`),
      );
      await board.ask('POST', `conflicts/${id}`, { key: conflict.key, keep: 'theirs' });
    } finally {
      await board.close();
    }
    return ['ben'];
  },
};
const PATHS = Object.keys(ANSWERS).map((name) => `${name}.md`);

interface Place {
  readonly who: SimMachine;
  readonly path: string;
  readonly day: string;
  readonly line: number;
  readonly shown: string;
  readonly other: string;
  readonly level: readonly string[];
}

async function byWord({ who, path, line, level }: Place, word: string, names: readonly string[]) {
  await who.ok('conflicts', path, '--line', `${line}`, '--resolve', word, ...level);
  return names;
}

async function commitAll(who: SimMachine, text: string | Buffer, ...level: string[]) {
  for (const path of PATHS) who.write(path, text);
  return who.run('commit', '-m', 'rota', ...level);
}

async function release(ann: SimMachine, ben: SimMachine): Promise<void> {
  await commitAll(ann, rota(), '--strong');
  for (const path of PATHS) await ann.ok('strong', 'release', path);
  await ben.ok('sync');
}

interface Form {
  /** Ends with the commits of both. */
  make(ann: SimMachine, ben: SimMachine): Promise<unknown>;
  /** The flag of Ann's choices. With it, only a command can close the conflict. */
  readonly level?: readonly string[];
  /** Set if her choices change only her file, and she commits them afterwards. */
  readonly isRace?: true;
}

const FORMS: Record<string, Form> = {
  ordinary: {
    async make(ann, ben) {
      await commitAll(ann, rota());
      await ben.ok('sync');
      await commitAll(ann, ANNS);
      await commitAll(ben, BENS);
    },
  },
  strong: {
    isRace: true,
    async make(ann, ben) {
      await commitAll(ann, rota(), '--strong');
      await ben.ok('sync');
      for (const path of PATHS) ann.write(path, ANNS);
      await commitAll(ben, BENS, '--strong');
      assert.equal((await ann.run('commit', '--strong')).exit, 14);
    },
  },
  'first strong commit': {
    level: ['--strong'],
    async make(ann, ben) {
      await commitAll(ann, rota());
      await ben.ok('sync');
      await commitAll(ann, ANNS, '--strong');
      await commitAll(ben, BENS);
    },
  },
  released: {
    async make(ann, ben) {
      await release(ann, ben);
      await commitAll(ann, ANNS);
      await commitAll(ben, BENS);
    },
  },
  'released, and pulled into an uncommitted edit': {
    async make(ann, ben) {
      await release(ann, ben);
      await commitAll(ann, ANNS);
      for (const path of PATHS) ben.write(path, BENS);
      await ben.run('pull');
      await ben.run('commit', '-m', 'rota');
    },
  },
};

function withPair(test: (ann: SimMachine, ben: SimMachine) => Promise<void>): Promise<void> {
  return inWorld(async (world) => {
    const [ann, ben] = [world.machine('desk'), world.machine('ben')];
    await shareFolder(world, 'folder', [ben]);
    await test(ann, ben);
  });
}

/** The days about which each view asks, each as the view labels the file's version. */
async function askedDays(who: SimMachine, path: string) {
  const terminal = { hasStdout: true, answers: [] };
  const screen = who.startWith({ cwd: who.folder, env: {}, terminal }, ['conflicts', path]);
  const labelled = (text: string, label: RegExp): string[] =>
    [...text.matchAll(label)].map(([, line]) => line!);
  const views = {
    screen: labelled((await screen.wait()).text, /In the file[^]*?> (- \w+: \w+)/g),
    pipe: labelled(await who.text('conflicts', path), /kept (- \w+: \w+)/g),
    json: (await who.ok('conflicts', path)).items.map(({ kept }) => kept.trim()),
  };
  for (const line of Object.values(views).flat()) assert.ok(who.read(path).includes(line), line);
  return Object.values(views).map((lines) => lines.map((line) => /\w+/.exec(line)![0]).join());
}

describe('the conflict of a text', () => {
  for (const [name, { make, level = [], isRace }] of Object.entries(FORMS)) {
    it(`is decided by places, and loses no undisputed edit: ${name}`, () =>
      withPair(async (ann, ben) => {
        await make(ann, ben);
        await ben.run('sync');
        await ann.run('status');
        for (const [answer, choose] of Object.entries(ANSWERS)) {
          if (level.length > 0 && ['edit', 'tick', 'board'].includes(answer)) continue;
          const path = `${answer}.md`;
          const chosen: Record<string, string> = { Tuesday: 'ann', Friday: 'ben' };
          for (const open of [['Monday', 'Thursday'], ['Thursday']]) {
            const day = open[0]!;
            assert.deepEqual(await askedDays(ann, path), Array(3).fill(open.join()), path);
            const { items } = await ann.ok('conflicts', path);
            const listed = ann.read(path) + JSON.stringify(items.at(-1).waiting ?? []);
            assert.match(listed, /Tuesday: ann/, path);
            assert.match(listed, /Friday: ben/, path);
            const [shown, other] = items[0].kept.includes('ann') ? ['ann', 'ben'] : ['ben', 'ann'];
            const at = { who: ann, path, day, line: items[0].place.line, shown, other };
            const names = await choose({
              ...at,
              level: isRace && answer === 'edit' ? [''] : level,
            });
            chosen[day] = names.join(`\n- ${day}: `);
          }
          if (isRace) await ann.ok('commit', '--strong', path);
          await ben.run('sync');
          assert.deepEqual([path, ann.read(path)], [path, rota(chosen)]);
          assert.equal((await ann.ok('conflicts', path)).total, 0, path);
          if (level.length === 0) assert.equal(ben.read(path), rota(chosen), path);
        }
      }));
  }

  it('keeps the choices in this copy until the last one', () =>
    withPair(async (ann, ben) => {
      await FORMS['released']!.make(ann, ben);
      await ben.run('sync');
      const first = await ann.ok('conflicts', 'mine.md', '--line', '3', '--resolve', 'lost');
      assert.deepEqual([first.commit, first.waitsForChoices], [null, ['mine.md']]);
      await ben.run('sync');
      assert.equal((await ben.ok('conflicts', 'mine.md')).total, 2);
      const { resolved } = await ann.ok(
        'conflicts',
        'kept.md',
        '--field',
        'body',
        '--resolve',
        'mine',
      );
      assert.equal(resolved, 2);
    }));

  for (const editor of ['ann', 'ben'] as const) {
    it(`stays open while ${editor} goes on editing other lines of a released text`, () =>
      withPair(async (ann, ben) => {
        await FORMS['released']!.make(ann, ben);
        await ben.run('sync');
        for (const [round, who] of [editor, editor, 'ann', 'ben'].entries()) {
          const machine = who === 'ann' ? ann : ben;
          machine.write('mine.md', `${machine.read('mine.md')}\nNote ${round}.\n`);
          await machine.ok('commit', '-m', 'note');
          await ben.run('sync');
        }
        await ann.ok('conflicts', 'mine.md', '--resolve', 'mine');
        const merged = rota({ Monday: 'ann', Tuesday: 'ann', Thursday: 'ann', Friday: 'ben' });
        assert.equal(
          ann.read('mine.md'),
          merged + [0, 1, 2, 3].map((n) => `\nNote ${n}.\n`).join(''),
        );
      }));
  }
});

describe('a note that one save turns binary', () => {
  const TASK = '---\nstatus: todo\n---\n# Task\n';
  const BINARY = Buffer.concat([Buffer.from(TASK), Buffer.from('More.\r\n', 'utf16le')]);
  const CHANGES: Record<string, (who: SimMachine, path: string) => Promise<unknown>> = {
    'a field': (who, path) => who.ok('set', path, 'status=done'),
    'a strong field': (who, path) => who.ok('set', path, 'status=done', '--strong'),
    'the text': (who, path) => (who.write(path, `${TASK}It is done.\n`), who.ok('commit', path)),
  };

  for (const form of ['ordinary', 'released'])
    for (const [what, change] of Object.entries(CHANGES))
      it(`is one choice against a change of ${what}: ${form}`, () =>
        withPair(async (ann, ben) => {
          const paths = ['mine.md', 'theirs.md'];
          for (const path of paths) ann.write(path, TASK);
          await ann.ok('commit', ...(form === 'released' ? ['--strong'] : []));
          for (const path of form === 'released' ? paths : [])
            await ann.ok('strong', 'release', path);
          await ben.ok('sync');
          for (const path of paths) await change(ann, path);
          for (const path of paths) ben.write(path, BINARY);
          await ben.ok('commit', '-m', 'more');
          await ben.run('sync');
          await ben.run('sync');
          const { items } = await ben.ok('conflicts');
          assert.deepEqual(
            items.map(({ kind }) => kind),
            ['body', 'body'],
          );
          for (const path of paths) {
            const { mine } = items.find((each) => each.path === path);
            const isOwn = mine?.size === BINARY.length;
            const keepsBinary = path === 'mine.md';
            await ben.ok('conflicts', path, '--resolve', keepsBinary === isOwn ? 'mine' : 'theirs');
          }
          await ben.ok('sync');
          assert.deepEqual(readFileSync(join(ann.folder, 'mine.md')), BINARY);
          assert.match(ann.read('theirs.md'), /done/);
          assert.equal((await ann.ok('conflicts')).total, 0);
        }));
});

describe('three versions of one sentence', () => {
  const ORDERS = ['desk ben cy', 'cy desk ben', 'ben cy desk'];
  const party = (sentence: string): string =>
    `# Party\n\nWe meet at noon.\n\n${sentence}\nThe end.\n`;

  for (const form of ['ordinary', 'released'])
    it(`each have their author: ${form}`, () =>
      inWorld(async (world) => {
        const [desk, ...others] = ['desk', 'ben', 'cy'].map((name) => world.machine(name));
        await shareFolder(world, 'folder', others);
        for (const [round, order] of ORDERS.entries()) {
          const path = `party${round}.md`;
          desk!.write(path, party('- Dana brings the cake.\n'));
          await desk!.ok('commit', ...(form === 'released' ? ['--strong'] : []));
          if (form === 'released') await desk!.ok('strong', 'release', path);
          for (const who of others) await who.run('sync');
          for (const name of order.split(' ')) {
            world.machine(name).write(path, party(`- ${name} brings the cake.\n`));
            await world.machine(name).ok('commit', '-m', 'cake');
            await world.advance(1_000);
          }
          for (const who of others) await who.run('sync');
          const { items } = await desk!.ok('conflicts', path);
          const versions = items.flatMap(({ kept, place, lost }) => [
            { ...place.keptBy, value: kept },
            ...lost,
          ]);
          assert.equal(new Set(versions.map(({ value }) => value)).size, 3);
          for (const { byName, value } of versions)
            assert.equal(value, `- ${byName} brings the cake.\n`);
        }
      }));
});
