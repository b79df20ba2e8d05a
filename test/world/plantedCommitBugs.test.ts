/** With a bug planted in the making of ops, each way to commit still holds what is on disk, and says so. */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { loadWorld, type PlantedFault } from './load.js';
import type { SimMachine } from './world.js';

const NOTE = '---\nstatus: todo\n---\nFirst.\n\nSecond.\n\nThird.\n';
const EDITED = NOTE.replace('First', 'One').replace('Third', 'Three');
const LINES = Array.from({ length: 50_000 }, (_, at) => `line ${at} of the log of today\n`);
const REPORT = /a bug in wn nearly changed note\.md.*please report/s;

const inRecord = (pattern: string, replacement: string): PlantedFault => ({
  file: 'tree/commit/recordContent.ts',
  pattern,
  replacement,
});
const LOST_RUN = inRecord(': savedTextRuns;', ': (a, b) => savedTextRuns(a, b).slice(0, -1);');
const LOST_FIELD = inRecord('addEditOps(recording, changes);', '');
const LOST_LINE_ENDS = inRecord('if (eol !== base.form.eol)', 'if (false)');
const CUT_VALUE = inRecord(
  'from, version, read.docText)',
  'from, version, read.docText.slice(0, -1))',
);
const CUT_BYTES = inRecord(
  'setBody(recording, node, content.value as Value',
  'setBody(recording, node, content.value.slice(1)',
);
const LOST_TEXT = inRecord(
  'for (const op of made.ops)',
  'for (const op of path === "7.txt" ? [] : made.ops)',
);
const LOST_LAST_OP: PlantedFault = {
  file: 'repo/draft.ts',
  pattern: 'const ops = this.opsWithTimes();',
  replacement: 'const ops = this.ops.slice(0, -1);',
};
const SHARED_OPS: PlantedFault = {
  file: 'repo/draft.ts',
  pattern: /(?<=dropOps\(\): void \{[^}]*)this\.ops = \[\];/,
  replacement: 'this.ops.length = 0;',
};

async function withBug(fault: PlantedFault | undefined, test: (ann: SimMachine) => Promise<void>) {
  const world = (await loadWorld(fault))();
  try {
    const ann = world.machine('ann');
    ann.write('note.md', NOTE);
    await ann.ok('init', '--no-recovery-key');
    await ann.ok('commit');
    await test(ann);
  } finally {
    await world.dispose();
  }
}

/** A clone reads the logs anew. */
async function assertCommitted(ann: SimMachine, path: string, content: string): Promise<void> {
  const ben = ann.world.machine('ben');
  await ann.ok('clone', '.', ben.folder);
  assert.ok(ann.read(path) === content, 'the file has changed');
  assert.ok(ben.read(path) === content, 'the commit has other bytes');
  assert.deepEqual((await ann.ok('status')).changes, []);
  assert.equal((await ann.ok('conflicts')).total, 0);
}

describe('a commit with a planted bug', () => {
  const cases: Record<string, [PlantedFault, string, ...string[]]> = {
    'that loses an edit': [LOST_RUN, EDITED, 'commit'],
    'that loses an edit, with -q': [LOST_RUN, EDITED, 'commit', '-q'],
    'that loses a field': [LOST_FIELD, NOTE.replace('todo', 'done'), 'commit'],
    'that loses the line ends': [LOST_LINE_ENDS, NOTE.replaceAll('\n', '\r\n'), 'commit'],
    'in a large draft': [LOST_LAST_OP, LINES.join(''), 'commit'],
    'in a strong draft': [CUT_VALUE, EDITED, 'commit', '--strong'],
  };
  for (const [name, [fault, content, ...argv]] of Object.entries(cases)) {
    it(`${name} holds the file, and reports the bug`, () =>
      withBug(fault, async (ann) => {
        ann.write('note.md', content);
        const command = ann.start(...argv);
        await command.wait();
        assert.match(command.output, REPORT);
        await assertCommitted(ann, 'note.md', content);
      }));
  }

  it('holds an automatic save', () =>
    withBug(LOST_RUN, async (ann) => {
      const up = ann.start('up', '--foreground', '--listen', '127.0.0.1:5001');
      await ann.world.advance(5_000);
      ann.write('note.md', EDITED);
      await ann.world.advance(60_000);
      await up.stop();
      assert.match(await ann.text('status'), REPORT);
      await assertCommitted(ann, 'note.md', EDITED);
    }));

  it('holds an edit of a merged text, which goes on merging', () =>
    withBug(LOST_RUN, async (ann) => {
      const cem = ann.world.machine('cem');
      await ann.ok('clone', '.', cem.folder, '--as', 'cem', '--act', 'write');
      const merge = async (last: string): Promise<void> => {
        cem.write('note.md', `${cem.read('note.md')}\n${last}\n`);
        await cem.ok('sync', '-m', 'more');
      };
      await ann.ok('set', 'note.md', 'status=done');
      ann.write('note.md', ann.read('note.md').replace('Second', 'Two'));
      await ann.ok('commit');
      await merge('Fourth.');
      ann.write('note.md', ann.read('note.md').replace('First', 'One').replace('Third', 'Three'));
      assert.deepEqual((await ann.ok('commit')).mismatched, ['note.md']);
      await merge('Fifth.');
      const merged = '---\nstatus: done\n---\nOne.\n\nTwo.\n\nThree.\n\nFourth.\n\nFifth.\n';
      await assertCommitted(ann, 'note.md', merged);
    }));

  it('holds a new file among many', () =>
    withBug(LOST_TEXT, async (ann) => {
      const textOf = (at: number): string => `Line of file ${at}.\n`.repeat(200);
      for (let at = 0; at < 300; at++) ann.write(`${at}.txt`, textOf(at));
      assert.deepEqual((await ann.ok('commit')).mismatched, ['7.txt']);
      await assertCommitted(ann, '7.txt', textOf(7));
    }));

  it('leaves a file out that no way records rightly, and commits the others', () =>
    withBug(CUT_BYTES, async (ann) => {
      ann.write('photo.bin', '\0one');
      ann.write('note.md', EDITED);
      const command = ann.start('commit');
      assert.equal((await command.wait()).exit, 3);
      assert.match(command.output, /left out photo\.bin: a bug in wn would change it/);
      assert.equal(ann.read('photo.bin'), '\0one');
      ann.remove('photo.bin');
      await assertCommitted(ann, 'note.md', EDITED);
    }));

  it('that records a wrong base holds the next edit', () =>
    withBug(SHARED_OPS, async (ann) => {
      const save = (lines: readonly string[]) => {
        ann.write('log.txt', lines.join(''));
        fs.utimesSync(join(ann.folder, 'log.txt'), 4e9, 4e9);
        return ann.ok('commit');
      };
      await save(LINES.slice(0, 1_000));
      await save(LINES);
      assert.deepEqual((await save(LINES.slice(-100))).mismatched, ['log.txt']);
      assert.equal((await save(LINES.slice(-50))).mismatched, undefined);
      await assertCommitted(ann, 'log.txt', LINES.slice(-50).join(''));
    }));
});

describe('a commit without a bug', () => {
  it('reports none for front matter that is written in another form', () =>
    withBug(undefined, async (ann) => {
      const fields = '{ hours: { type: counter }, tags: { type: set } }';
      ann.write('wn.yaml', `types: { task: { match: "*.md", fields: ${fields} } }\n`);
      for (const front of [
        'tags: [b, a, b]\nhours: 2',
        'tags: []\nhours: 2.5',
        'tags: a\nhours:',
        'hours: "3"\nowner: ann',
        'owner: ann\nowner: ben',
        'owner: [cem\nhours: 7',
        'status: done',
      ]) {
        for (const path of ['note.md', `${front.length}-${front[0]}.md`])
          ann.write(path, `---\n${front}\n---\nBake.\n`);
        assert.equal((await ann.ok('commit')).mismatched, undefined, front);
      }
    }));
});
