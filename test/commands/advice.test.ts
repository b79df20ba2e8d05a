import assert from 'node:assert/strict';
import { splitWords } from '../../src/core/text/shellWords.js';
import { Machine, workspaceOfOne, type Json } from './machine.js';
import { needs } from '../support/needs.js';

const note = (fields: string): string => `---\n${fields}\n---\nText.\n`;

describe('wn stats --advice', function () {
  let desk: Machine;
  let lap: Machine;
  let dispose = (): void => undefined;
  afterEach(() => dispose());

  /** `desk` is the only voter. */
  async function start(files: Record<string, string>): Promise<void> {
    ({ desk, dispose } = await workspaceOfOne(files));
    const ticket = `${desk.root}/ticket`;
    await desk.ok('invite', '--act', 'write,strong', '--via', desk.folder, '--out', ticket);
    lap = new Machine(desk.root, 'lap');
    await lap.ok('join', ticket, lap.folder);
  }

  async function race(path: string, onDesk: string[], onLap: string[]): Promise<void> {
    await desk.ok('set', path, '--', ...onDesk);
    await lap.ok('set', path, '--', ...onLap);
    await lap.ok('sync');
  }

  const advice = async (): Promise<Json> => (await desk.ok('stats', '--advice')).advice;
  const declared = ({ fields }: Json): Json =>
    Object.fromEntries(fields.map(({ field, declare }: Json) => [field, declare]));

  /** Does what the printed text says. */
  async function follow(): Promise<void> {
    const text = await desk.text('stats', '--advice');
    const [schema = '', rest = ''] = text.split('commit and sync:\n\n')[1]!.split('\nValues from');
    desk.write('wn.yaml', schema);
    await desk.ok('commit', '-m', 'follow the advice');
    for (const line of rest.split('\n').filter((each) => each.startsWith('wn '))) {
      for (const command of line.split(' && ')) await desk.ok(...splitWords(command).slice(1));
    }
    await lap.ok('sync');
    const after = await advice();
    assert.deepEqual([after.fields, after.schema, after.conversions], [[], null, []]);
  }

  it('advises each type, and the same races then lose nothing', async () => {
    const task = note('votes: 10\nwho: [a, b]\nseen: 2026-01-01');
    await start({ 'tasks/1.md': task, 'tasks/2.md': task, 'tasks/deep/3.md': task });
    assert.match(await desk.text('stats', '--advice'), /^No advice: /);
    const onDesk = ['votes++', 'who=[b, c]', 'seen=2026-03-01'];
    const onLap = ['votes++', 'who=[a, b, d]', 'seen=2026-02-01'];
    await race('tasks/1.md', [...onDesk, 'owner=ann'], [...onLap, 'owner=ben']);
    const thin = await advice();
    assert.deepEqual([thin.schema, thin.unclear.length, thin.unclear[0].why], [null, 4, 'few']);

    await race('tasks/2.md', [...onDesk, 'owner=ann'], [...onLap, 'owner=ben']);
    const found = await advice();
    assert.deepEqual(declared(found), {
      owner: { strong: true },
      seen: { type: 'date', latest: true },
      votes: { type: 'counter' },
      who: { type: 'set' },
    });
    assert.deepEqual(found.fields[0].writes, { total: 4, offline: 2 });
    assert.deepEqual((await lap.ok('stats', '--advice')).advice, found);
    assert.ok(!desk.has('wn.yaml'));

    await follow();
    await race('tasks/deep/3.md', onDesk, onLap);
    assert.equal(lap.read('tasks/deep/3.md'), note('votes: 12\nwho: [b, c, d]\nseen: 2026-03-01'));
    assert.doesNotMatch(await lap.text('conflicts'), /3\.md/);
    await desk.ok('set', 'tasks/deep/3.md', 'owner=ann');
    assert.equal((await lap.run('set', 'tasks/deep/3.md', 'owner=ben')).failure?.code, 'conflict');
  });

  it('keeps the types and comments of wn.yaml, and odd names stay text', async function () {
    needs(this, 'names that Windows forbids');
    const [folder, field] = ['a [b]* {c}? #d', '-n: "x" #\u202e'];
    const paths = [`${folder}/1.md`, `${folder}/2.md`, 'top.md', 'other.MD'];
    const task = note('status: todo');
    await start({
      'wn.yaml':
        '\ufeff# Ours.\r\ntypes:\r\n  note:\r\n    match: t/*.md\r\n    fields:\r\n' +
        '      status: { transitions: { done: [] } } # final\r\n',
      't/1.md': task,
      't/2.md': task,
      ...Object.fromEntries(paths.map((path) => [path, 'Text.\n'])),
    });
    for (const path of paths) await race(path, [`${field}=ann`], [`${field}=ben`]);
    for (const path of ['t/1.md', 't/2.md']) {
      await race(path, ['status=doing'], ['status=doing']);
      await desk.ok('set', path, 'status=review');
      await race(path, ['status=done'], ['status=blocked']);
    }
    const { fields } = await advice();
    assert.deepEqual(
      fields.map(({ type, pattern, races }: Json) => [type, pattern, races]),
      [
        ['a-b-c-d', 'taken', 2],
        ['note', 'transition', 2],
        ['note-2', 'taken', 2],
      ],
    );
    await follow();
    assert.match(desk.read('wn.yaml'), /^# Ours\.\n[^]*done: \[\]\}, strong: true\} # final\n/);
    for (const path of paths) {
      assert.equal((await desk.ok('set', path, '--', `${field}=cy`)).level, 'strong');
    }
  });

  it('finds races in lists that an editor changed, and none where order matters', async () => {
    const lists = (who: string, steps: string): string => note(`who: [${who}]\nsteps: [${steps}]`);
    await start({ '1.md': lists('a', 'x, y, z'), '2.md': lists('a', 'x, y, z') });
    for (const path of ['1.md', '2.md']) {
      desk.write(path, lists('a, b', 'y, x, z'));
      lap.write(path, lists('a, c', 'x, z, y'));
    }
    await desk.ok('commit', '-m', 'edit');
    await lap.ok('sync', '-m', 'edit');
    assert.deepEqual(declared(await advice()), { who: { type: 'set' } });
    await follow();
    desk.write('1.md', desk.read('1.md').replace(/who: .*/, 'who: [b, c]'));
    lap.write('1.md', lap.read('1.md').replace(/who: .*/, 'who: [a, b, c, d]'));
    await desk.ok('commit', '-m', 'edit');
    await lap.ok('sync', '-m', 'edit');
    assert.match(lap.read('1.md'), /^who: \[b, c, d\]$/m);
  });

  it('gives none for agreement, titles, or a type that would refuse other files', async () => {
    await start({
      '1.md': note('title: One\nn: 1\nstatus: todo'),
      '2.md': note('title: Two\nn: 1\nstatus: todo'),
      '3.md': note('n: many'),
    });
    for (const path of ['1.md', '2.md']) {
      await race(path, ['title=A', 'n=2', 'status=done'], ['title=B', 'n=3', 'status=done']);
    }
    const { fields, unclear } = await advice();
    assert.deepEqual(fields, []);
    assert.deepEqual(
      unclear.map(({ field, why }: Json) => `${field} ${why}`),
      ['n values', 'title mixed'],
    );
  });

  it('names a strong field with many writes, until the group refuses one', async () => {
    const schema = 'types: { t: { match: a.md, fields: { owner: { strong: true } } } }\n';
    await start({ 'wn.yaml': schema, 'a.md': 'Text.\n' });
    for (let count = 0; count < 20; count++) await desk.ok('set', 'a.md', `owner=p${count}`);
    assert.deepEqual((await advice()).uncontested, [{ type: 't', field: 'owner', writes: 20 }]);
    assert.equal((await lap.run('set', 'a.md', 'owner=late')).failure?.code, 'conflict');
    assert.deepEqual((await advice()).uncontested, []);
  });
});
