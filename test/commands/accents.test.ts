/** A typed name means the stored one whose accents have another form. */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { describeAll } from '../../src/main/bundle.js';
import { DOORS } from '../doors/doors.js';
import { Machine, workspaceOfOne, workspaceOfTwo } from './machine.js';

const [NFC, NFD] = ['Geh\u00e4lter-\u00f6', 'Geha\u0308lter-o\u0308'];
const MIXED = 'Geh\u00e4lter-o\u0308';
const TASK = '---\nstatus: todo\n---\nPay Ann.\n';

/** `TYPED` is the folder as typed. The result or text must have the second part, with `STORED` in it. */
const LINES = [
  ['status TYPED', 'STORED/edited.md'],
  ['diff TYPED/edited.md', 'STORED/edited.md'],
  ['diff TYPED/*.md', 'STORED/edited.md'],
  ['diff :/TYPED/edited.md', 'STORED/edited.md'],
  ['diff Geh?lter-[\u00f6]', 'STORED/edited.md'],
  ['add TYPED/fresh.md', '"exit":0'],
  ['commit TYPED/fresh.md TYPED/edited.md', 'STORED/fresh.md'],
  ['log --stat TYPED/t.md', 'STORED/t.md'],
  ['log --stat TYPED/gone.md', 'STORED/gone.md'],
  ['show TYPED/t.md', 'Pay Ann'],
  ['show HEAD:TYPED/t.md', 'Pay Ann'],
  ['show ROOT/TYPED/t.md', 'Pay Ann'],
  ['-C TYPED show t.md', 'Pay Ann'],
  ['blame TYPED/t.md', 'Pay Ann'],
  ['audit TYPED', 'STORED'],
  ['list TYPED/', 'STORED/t.md'],
  ['list path=TYPED/t.md', 'STORED/t.md'],
  ['list --deleted TYPED', 'STORED/gone.md'],
  ['ready TYPED', 'STORED/t.md'],
  ['conflicts TYPED', '"exit":0'],
  ['new TYPED/sub/new.md', 'STORED/sub/new.md'],
  ['set TYPED/t.md size=1 --strong', '"exit":0'],
  ['set TYPED/t.md size=2 --strong --expect TYPED/t.md#size=1', '"exit":0'],
  ['strong list TYPED', 'STORED/t.md'],
  ['strong release TYPED/t.md size', '"exit":0'],
  ['claim TYPED/t.md', 'STORED/t.md'],
  ['renew TYPED/t.md', 'STORED/t.md'],
  ['note TYPED/t.md paid', 'STORED/t.md'],
  ['release TYPED/t.md', 'STORED/t.md'],
  ['close TYPED/t.md', 'STORED/t.md'],
  ['mv top.md TYPED/', 'STORED/top.md'],
  ['mv TYPED/top.md TYPED/moved.md', 'STORED/moved.md'],
  ['rm TYPED/moved.md', '"ops":1'],
  ['restore TYPED/gone.md', 'STORED/gone.md'],
  ['rm Geh?lter-?/gone.md', '"ops":1'],
  ['restore old/TYPED/*.md', 'old/STORED/a.md'],
  ['job submit TYPED/job.js', '"exit":0'],
  ['import github ROOT/../issues.json --into TYPED', 'STORED/'],
  ['invite --act read --path TYPED --via ROOT --out ROOT/../ticket', '"exit":0'],
  ['cap list', 'STORED'],
  ['purge TYPED/edited.md --yes', 'STORED/edited.md'],
];

/** These have a path in the workspace too, but wait, start a program or need a second device. */
const NOT_RUN = ['board', 'cap grant', 'clone', 'difftool', 'import beads'].concat([
  'member add',
  'member set',
  'pair',
  'serve',
]);

describe('accents in another form', () => {
  let dispose = (): void => undefined;
  afterEach(() => dispose());
  const one = async (files: Record<string, string>) => ({ dispose } = await workspaceOfOne(files));
  const two = async (files: Record<string, string>) => ({ dispose } = await workspaceOfTwo(files));
  const committed = async (machine: Machine): Promise<string[]> =>
    (await machine.ok('list')).items.map(({ path }) => path);

  it('are tried for each command that takes a path', async () => {
    const untried = (await describeAll())
      .filter(({ args, flags }) =>
        [...args, ...flags].some(({ name }) => ['path', 'into', 'task'].includes(name)),
      )
      .map(({ id }) => id)
      .filter((id) => !LINES.some(([line]) => line.startsWith(`${id} `)));
    assert.deepEqual(untried.sort(), NOT_RUN);
  });

  for (const [form, typed, stored] of [
    ['separate', NFC, NFD],
    ['composed', NFD, NFC],
    ['mixed', NFC, MIXED],
  ]) {
    describe(`stored ${form}`, () => {
      it('count in the paths of commands', async () => {
        const { desk } = await one({
          'top.md': 'top\n',
          [`old/${stored}/a.md`]: 'old\n',
          [`${stored}/t.md`]: TASK,
          [`${stored}/edited.md`]: 'one\n',
          [`${stored}/gone.md`]: 'gone\n',
          [`${stored}/job.js`]: 'export default async () => 1;\n',
        });
        await desk.ok('rm', '-r', `${stored}/gone.md`, 'old');
        desk.write(`${stored}/edited.md`, 'two\n');
        desk.write(`${stored}/fresh.md`, 'fresh\n');
        desk.write('../issues.json', '[{"number":1,"title":"a","state":"OPEN","body":""}]');
        for (const [line, wanted] of LINES) {
          const argv = line
            .split(' ')
            .map((word) => word.replace('TYPED', typed).replace('ROOT', desk.folder));
          const { exit, result, text, failure } = await desk.run(...argv);
          assert.equal(exit, 0, `${line}: ${failure?.message}`);
          // Without --json, some commands write their output as it comes.
          const json = /^(?:log|show|diff|blame) /.test(line)
            ? await desk.forScript(...argv)
            : result;
          const said = /^(?:add|commit|new|mv|restore) /.test(line)
            ? JSON.stringify({ exit, paths: await committed(desk) })
            : JSON.stringify({ exit, json, text });
          assert(said.includes(wanted.replace('STORED', stored)), `${line}: ${said}`);
          assert(!fs.readdirSync(desk.folder).includes(typed), `${line} has made a second folder`);
        }
      });

      for (const door of ['library', 'mcp']) {
        it(`count in the paths of the ${door}`, async () => {
          const { desk } = await one({ [`${stored}/t.md`]: TASK });
          const open = await DOORS[door](desk);
          try {
            assert.deepEqual(await open.search(`${typed}/`), [`${stored}/t.md`]);
            await open.claim(`${typed}/t.md`);
            await open.setStatus(`${typed}/t.md`, 'review');
          } finally {
            await open.close();
          }
          assert.match(desk.read(`${stored}/t.md`), /status: review/);
        });
      }

      for (const file of ['.wnignore', '.gitignore', '.stignore']) {
        it(`count in ${file}`, async () => {
          const rules = [`/a/${typed}`, '/b/Geh?lter-?', '/c/Geh[\u00e4]*', '/d/*', `/e/${typed}`];
          const back = `!/d/${typed}`;
          const lines = file === '.stignore' ? [back, ...rules] : [...rules, back];
          const paths = [...'abcd'].map((top) => `${top}/${stored}/x.md`);
          const upper = `e/${stored.toUpperCase()}/x.md`;
          const { desk } = await one({ [file]: `${lines.join('\n')}\n` });
          for (const path of [...paths, upper]) desk.write(path, 'x\n');
          const isCaseBlind = desk.has('A');
          await desk.ok('commit');
          const wanted = [paths[3], ...(isCaseBlind ? [] : [upper])];
          assert.deepEqual(
            (await committed(desk)).filter((path) => path !== file),
            wanted,
          );
          const [{ why }] = (await desk.ok('status', `a/${typed}`)).ignored;
          assert(why.includes(`rule /a/${typed} in ${file}, line`), why);
        });
      }

      it('count in wn.yaml, also for the folder of a new task', async () => {
        const fields = '    fields:\n      status: { values: [todo, done] }\n';
        const { desk } = await one({
          'wn.yaml': `types:\n  pay:\n    match: ${typed}/*.md\n${fields}`,
          [`${stored}/t.md`]: TASK,
        });
        assert.equal(
          (await desk.run('set', `${stored}/t.md`, 'status=odd')).failure?.code,
          'invalid',
        );
        await desk.ok('new', '--task', 'Ben');
        assert.deepEqual(desk.files(), [`${stored}/ben.md`, `${stored}/t.md`, 'wn.yaml']);
      });

      it('count in receive.without, also for a folder that comes later', async () => {
        const { desk, lap } = await two({ [`${stored}/a.md`]: 'a\n' });
        await lap.ok('config', 'receive.without', `${typed},later/${typed}`);
        desk.write(`later/${stored}/b.md`, 'b\n');
        await desk.ok('commit');
        await lap.ok('sync');
        assert.deepEqual(lap.files(), []);
      });
    });
  }

  it('find a rare form among many names', async () => {
    const many = Array.from({ length: 200 }, (_, at) => [`\u00e9${at}.md`, `${at}\n`]);
    const { desk } = await one(Object.fromEntries([...many, [`${MIXED}.md`, 'rare\n']]));
    const open = await DOORS.library(desk);
    for (let round = 0; round < 6; round++) await open.setStatus(`${NFC}.md`, `s${round}`);
    await open.close();
    assert.match(desk.read(`${MIXED}.md`), /status: s5/);
  });

  it('leave an exact name to its own file, even after its deletion', async () => {
    const { desk } = await one({ [`${NFC}.md`]: 'one\n', [`${NFD}.md`]: 'two\n' });
    if (desk.files().length < 2) return;
    assert.equal((await desk.ok('show', `${NFC}.md`)).body, 'one\n');
    assert.equal((await desk.ok('show', `${NFD}.md`)).body, 'two\n');
    await desk.ok('rm', `${NFC}.md`);
    assert.equal((await desk.run('rm', `${NFC}.md`)).failure?.code, 'not_found');
    await desk.ok('restore', `${NFC}.md`);
    assert.equal(desk.read(`${NFC}.md`) + desk.read(`${NFD}.md`), 'one\ntwo\n');
  });

  it('leave a pattern in its exact folder', async () => {
    const { desk } = await one({ [`${NFC}/a.md`]: 'one\n', [`${NFD}/b.md`]: 'two\n' });
    if (fs.readdirSync(join(desk.folder, NFC)).length > 1) return;
    await desk.ok('rm', `${NFC}/*.md`);
    assert.deepEqual(desk.files(), [`${NFD}/b.md`]);
  });

  it('find the file that has replaced a deleted one, and that one at its revision', async () => {
    const { desk } = await one({ [`${NFC}.md`]: 'one\n' });
    await desk.ok('rm', `${NFC}.md`);
    desk.write(`${NFD}.md`, 'something else\n');
    await desk.ok('commit');
    assert.equal((await desk.ok('show', `${NFC}.md`)).body, 'something else\n');
    for (const name of [NFC, NFD])
      assert.equal((await desk.forScript('show', `@~2:${name}.md`)).body, 'one\n');
  });

  it('can be changed by a move', async () => {
    const { desk } = await one({ [`${NFD}/a.md`]: 'one\n' });
    await desk.ok('mv', NFC, NFC);
    assert.deepEqual(await committed(desk), [`${NFC}/a.md`]);
  });

  describe('after an upgrade', () => {
    /** Leaves the record as a version that compared characters has stored it for these rules. */
    function seenByEarlierVersion(machine: Machine, rules: string): void {
      machine.write('.wnignore', rules);
      const record = JSON.parse(machine.read('.wn/tree/private'));
      const { byKey: _, ...known } = { ...record.rules, texts: [['.wnignore', rules]] };
      machine.write('.wn/tree/private', JSON.stringify({ ...record, rules: known }));
    }

    it('name a committed file that stops syncing, once', async () => {
      const { desk } = await one({ '.wnignore': 'x\n', [`${NFD}/a.md`]: 'one\n', 'b.md': 'b\n' });
      seenByEarlierVersion(desk, `${NFC}/\n`);
      assert.deepEqual((await desk.ok('commit', 'b.md')).unsynced, [`${NFD}/a.md`]);
      assert.equal((await desk.ok('commit', 'b.md')).unsynced, undefined);
    });

    it('name it in a copy that has only received files', async () => {
      const path = `${NFD}/a.md`;
      const { desk } = await one({ [path]: 'one\n' });
      desk.write('.wnignore', `${NFC}/\n`);
      await desk.ok('commit');
      const [ticket, lap] = [join(desk.root, 'ticket'), new Machine(desk.root, 'lap')];
      await desk.ok('invite', '--act', 'read', '--via', desk.folder, '--out', ticket);
      await lap.ok('join', ticket, lap.folder);
      desk.write(path, 'two\n');
      await desk.ok('commit', path);
      assert.deepEqual((await lap.ok('pull')).unsynced, [path]);
      assert.equal(lap.read(path), 'one\n');
    });

    it('leave a folder on disk that receive.without has missed, until it is set again', async () => {
      const { lap } = await two({ [`${NFD}/a.md`]: 'one\n' });
      const config = JSON.parse(lap.read('.wn/config'));
      const settings = { ...config.settings, 'receive.without': NFC };
      const omittedFolders = [{ path: NFC, node: null }];
      lap.write('.wn/config', JSON.stringify({ ...config, settings, omittedFolders }));
      await lap.ok('sync');
      assert.deepEqual(lap.files(), [`${NFD}/a.md`]);
      await lap.ok('config', 'receive.without', NFC);
      assert.deepEqual(lap.files(), []);
    });

    it('keep back what a rule newly lets in, until the user names it', async () => {
      const [old, fresh] = [`p/${NFD}.md`, `p/${NFD}.txt`];
      const { desk, lap } = await two({ '.wnignore': 'x\n', [old]: 'one\n' });
      desk.write(old, 'two\n');
      await desk.ok('commit');
      await lap.ok('commit');
      seenByEarlierVersion(lap, `p/*\n!p/${NFC}.*\n`);
      lap.write(fresh, 'private\n');
      const { keptBack } = await lap.ok('pull');
      assert.deepEqual(
        keptBack.map(({ path }) => path),
        [old, fresh],
      );
      await lap.ok('commit');
      assert.equal(lap.read(old), 'one\n');
      assert(!(await committed(lap)).includes(fresh));
      await lap.ok('commit', '--force', old, fresh);
      await lap.ok('sync');
      assert.equal(lap.read(old) + desk.read(fresh), 'two\nprivate\n');
    });
  });
});
