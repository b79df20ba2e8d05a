import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { splitAtChangedWords } from '../../src/crdt/diff/changedWords.js';
import { skip } from '../support/skip.js';
import { workspaceOfTwo, type Json, type Machine } from './machine.js';

const NOTE = '---\nstatus: todo\n---\nOne is red. Two is blue.\n\nThree.\n\nFour.\n';

describe('the changes in the history', function () {
  let desk: Machine;
  let lap: Machine;
  let dispose = (): void => undefined;

  beforeEach(async () => {
    ({ desk, lap, dispose } = await workspaceOfTwo({ 'a.md': NOTE }));
  });
  afterEach(() => dispose());

  async function edit(who: Machine, from: string, to: string, message: string): Promise<string> {
    who.write('a.md', who.read('a.md').replaceAll(from, to));
    return (await who.ok('commit', '-m', message)).commit;
  }
  const log = async (who: Machine, ...argv: string[]): Promise<Json[]> =>
    (await who.ok('log', '--json', ...argv)).items;
  const messages = async (who: Machine, ...argv: string[]): Promise<string[]> =>
    (await log(who, ...argv)).map(({ msg }) => msg);
  const blamed = async (...argv: string[]): Promise<string[]> =>
    (await desk.ok('blame', ...argv)).lines
      .filter(({ text }: Json) => /\w/.test(text))
      .map(({ subject, deviceName }: Json) => `${deviceName} ${subject}`);

  it('credits no merge, rename or change of line ends', async () => {
    const early = await edit(desk, 'red', 'green', 'green');
    await edit(lap, 'blue', 'black', 'black');
    await edit(lap, 'Three', '3', 'three');
    await edit(desk, 'todo', 'done', 'done');
    await lap.ok('sync');
    await edit(desk, 'Four.', 'Four.\nFive.', 'five');
    await edit(desk, '\n', '\r\n', 'crlf');
    await edit(desk, 'Five.\r\n', 'Five.', 'no last line end');
    await edit(desk, '3.\r\n', '3.\n', 'mixed');
    await desk.ok('mv', 'a.md', 'b.md');
    assert.deepEqual(await blamed('b.md'), [
      'desk done',
      'lap black',
      'lap three',
      'desk import',
      'desk five',
    ]);
    for (const name of ['a.md', 'b.md'])
      assert.deepEqual(await blamed(name, '--at', early, '-L', '4,6'), [
        'desk green',
        'desk import',
      ]);
  });

  it('names the very save that changed a line or a text', async () => {
    const saves: string[] = [];
    for (let n = 0; n < 6; n++) saves.push(await edit(desk, 'Four', `😀 ${n}\nFour`, 'autosave'));
    const broken = await edit(desk, '😀 2', '😀 x2', 'autosave');
    const { lines } = await desk.ok('blame', 'a.md', '-L', '8,+6');
    assert.deepEqual(
      lines.map(({ commit }: Json) => commit),
      saves.with(2, broken),
    );
    assert.deepEqual(
      (await log(desk, '-S', '😀 2')).map(({ commit, matches }) => [commit, matches[0].change]),
      [
        [broken, 'removed'],
        [saves[2], 'added'],
      ],
    );
    assert.match(await desk.text('show', broken, '--stat'), /7 autosaves[^]*a\.md {2}\+6 {2}-0/);
    assert.match(await desk.text('show', broken, '--stat', '--each'), /a\.md {2}\+1 {2}-1/);
  });

  it('shows and credits strong commits', async () => {
    await desk.ok('set', 'a.md', 'status=doing', '--strong', '-m', 'take');
    await edit(desk, 'Three', '3', 'three');
    await desk.ok('set', 'a.md', 'status=todo', '--strong', '-m', 'give up');
    assert.deepEqual(await blamed('a.md'), [
      'desk give up',
      'desk import',
      'desk three',
      'desk import',
    ]);
    assert.equal((await desk.ok('blame', 'a.md')).fields[0].subject, 'give up');
    assert.deepEqual(await messages(desk, '-S', 'DOING', '-i'), ['give up', 'take']);
    const [last, three] = await log(desk, '-p');
    assert.deepEqual(last.files[0].fields, [{ field: 'status', from: 'doing', to: 'todo' }]);
    assert.deepEqual(three.files[0].fields, []);
    const until = await desk.ok('log', '--until', three.commit);
    assert.deepEqual([until.items[0].msg, until.total], ['three', until.items.length]);
    await lap.ok('sync');
    assert.deepEqual(await messages(lap, '--last-sync'), ['give up', 'three', 'take']);
  });

  it('gives the lines that the view of each commit has, also across checkpoints', async () => {
    for (let n = 0; n < 40; n++) {
      const place = ['Three', 'Four', 'One'][n % 3]!;
      await edit(n % 5 < 2 ? lap : desk, place, `Line ${n}.\n\n${place}`, `${n}`);
      if (n % 7 === 6 || n === 39) await lap.ok('sync');
    }
    const { lines } = await desk.ok('blame', 'a.md');
    const added = lines.filter(({ text }: Json) => text.startsWith('Line'));
    assert.equal(added.length, 40);
    for (const { text, subject } of added) assert.equal(text, `Line ${subject}.`);
    for (const { commit, msg, files } of await log(desk, '-p', '--grep', '^\\d+$')) {
      const [{ newStart, lines: shown }] = files[0].hunks as [
        { newStart: number; lines: string[] },
      ];
      assert.deepEqual(
        shown.filter((line) => /^[-+]./.test(line)),
        [`+Line ${msg}.`],
      );
      const { body } = await desk.ok('show', 'a.md', '--at', commit);
      const then = `---\nstatus: todo\n---\n${body}`.split('\n').splice(newStart - 1, shown.length);
      assert.deepEqual(
        shown.map((line) => line.slice(1)),
        then,
      );
    }
  });

  it('leaves out void commits and purged files', async () => {
    await edit(lap, 'Three', 'Stolen', 'theft');
    const { commit } = await desk.ok('set', 'a.md', 'status=done');
    await lap.ok('sync');
    await edit(desk, 'Four', '4', 'four');
    await desk.ok('device', 'revoke', 'lap', '--since', commit);
    assert.deepEqual((await blamed('a.md')).slice(2), ['desk import', 'desk four']);
    assert.deepEqual(await messages(desk, '-S', 'Stolen'), []);
    await desk.ok('purge', 'a.md', '--yes');
    assert.deepEqual(await messages(desk, '-S', 'Three'), []);
    assert.doesNotMatch(JSON.stringify(await log(desk, '-p')), /Three|todo/);
  });

  it('writes patches from which Git makes the same files', async function () {
    if (spawnSync('git', ['--version']).status !== 0) skip(this, 'needs git');
    const files = { 'd/ä b.txt': '\ufeffa\r\nb\r\n', 'd/empty': '', 'd/e/x': 'a\r\n\u001b[1mb\nc' };
    const steps = [
      () => Object.entries(files).forEach(([path, text]) => desk.write(path, text)),
      () => desk.write('d/ä b.txt', 'a\nb\n'),
      () => fs.renameSync(join(desk.folder, 'd'), join(desk.folder, 'new d')),
      () => desk.write('a.md', NOTE.replace('todo', 'done')),
      () => desk.remove('new d'),
    ];
    const filesIn = (folder: string): string[][] =>
      fs
        .readdirSync(folder, { recursive: true, encoding: 'utf8' })
        .filter((path) => !path.startsWith('.wn') && fs.statSync(join(folder, path)).isFile())
        .sort()
        .map((path) => [path, fs.readFileSync(join(folder, path), 'utf8')]);
    for (const step of steps) {
      step();
      const { commit } = await desk.ok('commit');
      assert.ok(!(await desk.text('show', commit)).includes('\u001b'));
      const input = await desk.text('show', commit, '--exact');
      execFileSync('git', ['-c', 'core.autocrlf=false', 'apply'], {
        input,
        cwd: lap.folder,
        stdio: 'pipe',
      });
      assert.deepEqual(filesIn(lap.folder), filesIn(desk.folder));
    }
  });
});

describe('the changed words of a hunk', () => {
  it('are marked, unless a whole line is new', () => {
    const hunk = [
      '-Ben brings two red lamps at six',
      '+Ann brings two red lamps by noon',
      '+Cake',
      ' x',
      '-abc',
      '+xyz',
    ];
    assert.deepEqual(splitAtChangedWords(hunk), [
      ['', 'Ben', ' brings two red lamps ', 'at six'],
      ['', 'Ann', ' brings two red lamps ', 'by noon'],
      ['Cake'],
      ['x'],
      ['abc'],
      ['xyz'],
    ]);
  });
});
