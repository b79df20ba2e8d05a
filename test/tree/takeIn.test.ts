/** A folder with files joins a workspace: the results, and that a kill loses no file. */
import assert from 'node:assert/strict';
import { parseRights } from '../../src/caps/acts.js';
import {
  beginReconcilingFiles,
  endReconcilingFiles,
  type ReconciledFiles,
} from '../../src/tree/commit/adoptFiles.js';
import { ReplicaStore } from '../../src/sync/replicaStore.js';
import type { Device } from '../simulation/device.js';
import { Dead } from '../simulation/fuse.js';
import { World } from '../simulation/world.js';

type Files = Readonly<Record<string, string>>;

/** Ann has committed `versions`, one after the other. Bea has joined with `files` in her folder. */
async function joined(
  versions: readonly Files[],
  files: Files,
): Promise<readonly [ann: Device, bea: Device]> {
  const world = await World.begin(1, 1);
  const ann = world.first;
  const bea = await world.admit(ann, parseRights('write'));
  for (const [path, text] of Object.entries(files)) bea.files.save(path, text);
  for (const version of versions) {
    world.passTime();
    for (const [path, text] of Object.entries(version)) ann.files.save(path, text);
    await ann.work.commit({ message: null });
  }
  world.passTime();
  await beginReconcilingFiles(bea.ports.storage, 'bea');
  await world.exchange(new ReplicaStore(bea.replica), new ReplicaStore(ann.replica), bea.clock);
  return [ann, bea];
}

async function takenIn(
  versions: readonly Files[],
  files: Files,
): Promise<{
  readonly files: Files;
  readonly told: ReconciledFiles | null;
  readonly edited: readonly string[];
}> {
  const [, bea] = await joined(versions, files);
  await bea.work.updateFiles();
  const { changes } = await bea.work.status();
  const told = await endReconcilingFiles(bea.ports.storage);
  return { files: bea.files.all(), told, edited: changes.map(({ path }) => path) };
}

const NOTHING: ReconciledFiles = { equal: 0, merged: [], apart: [], newThere: 0 };

describe('tree/takeIn', () => {
  const merges: readonly [
    what: string,
    path: string,
    versions: readonly string[],
    mine: string,
    now: string,
  ][] = [
    [
      'keeps a line that only this folder has',
      'a.md',
      ['1\n2\n3\n'],
      '1\n2\nmine\n3\n',
      '1\n2\nmine\n3\n',
    ],
    ['keeps a line that this folder lacks', 'a.md', ['1\n2\n3\n'], '1\n3\n', '1\n2\n3\n'],
    [
      'has the lines of both in prose',
      'a.md',
      ['1\n2\n3\ntheirs\n'],
      'mine\n1\n2\n3\n',
      'mine\n1\n2\n3\ntheirs\n',
    ],
    [
      'brings an old copy up to date',
      'a.py',
      ['1\n2\n3\n', '1\ntwo\n3\n'],
      '1\n2\n3\n',
      '1\ntwo\n3\n',
    ],
    [
      'and keeps what was added to it',
      'a.md',
      ['1\n2\n3\n', '1\ntwo\n3\n'],
      '1\n2\n3\nmine\n',
      '1\ntwo\n3\nmine\n',
    ],
    ['does so with whole contents', 'a.lock', ['{"a":1}', '{"a":2}'], '{"a":1}', '{"a":2}'],
    ['takes line ends for no difference', 'a.md', ['1\n2\n'], '1\r\n2\r\n', '1\n2\n'],
    ['minds no missing last line end', 'a.md', ['1\n2'], '1\n2\n3', '1\n2\n3'],
  ];
  for (const [what, path, versions, mine, now] of merges) {
    it(what, async () => {
      const { files, told } = await takenIn(
        versions.map((text) => ({ [path]: text })),
        { [path]: mine },
      );
      assert.deepEqual(files, { [path]: now });
      assert.deepEqual(told, { ...NOTHING, merged: [path] });
    });
  }

  const differences: readonly [
    what: string,
    path: string,
    theirs: string,
    mine: string,
    kept: string,
  ][] = [
    ['lines that differ', 'a.md', 'Total: 250\n', 'Total: 375\n', 'a (bea).md'],
    ['lines that both added to code', 'a.py', '1\n2\n3\n', '0\n1\n2\n', 'a (bea).py'],
    [
      'a line that was moved',
      'a.md',
      '# Open\n- milk\n- tax\n# Done\n- car\n',
      '# Open\n- tax\n# Done\n- car\n- milk\n',
      'a (bea).md',
    ],
    ['whole contents', 'a.lock', '{"a":1}', '{"b":1}', 'a (bea).lock'],
    [
      'front matter that would have a key twice',
      'a.md',
      '---\na: 1\nb: 2\n---\n',
      '---\nb: 2\na: 1\n---\n',
      'a (bea).md',
    ],
    ['a file without an ending', 'Makefile', 'a\n', 'b\n', 'Makefile (bea)'],
    ['a file without a name before its ending', 'sub/.profile', 'a\n', 'b\n', 'sub/.profile (bea)'],
  ];
  for (const [what, path, theirs, mine, kept] of differences) {
    it(`keeps both: ${what}`, async () => {
      const { files, told, edited } = await takenIn([{ [path]: theirs }], { [path]: mine });
      assert.deepEqual(files, { [path]: theirs, [kept]: mine });
      assert.deepEqual(told, { ...NOTHING, apart: [{ path, kept }] });
      assert.deepEqual(edited, [kept]);
    });
  }

  it('sends nothing of a file that this folder ignores, and keeps its ignore rules', async () => {
    const theirs = {
      '.wnignore': '*.tmp\n',
      'a.yaml': 'a: 1\n',
      'sub/b.md': 'shared\n',
      'same.md': 's\n',
    };
    const mine = { 'a.yaml': 'a: secret\n', 'sub/b.md': 'shared\nsecret\n', 'same.md': 's\n' };
    const rules = 'a.yaml\nsub/\nsame.md\nown.md\n';
    const { files, told, edited } = await takenIn([theirs], {
      ...mine,
      '.wnignore': rules,
      'own.md': 'secret\n',
    });
    assert.deepEqual(edited, ['.wnignore']);
    assert.equal(files['.wnignore'], `*.tmp\n${rules}`);
    assert.deepEqual(told?.apart, [
      { path: 'a.yaml', kept: 'a (bea).yaml/a.yaml' },
      { path: 'sub/b.md', kept: 'sub/b (bea).md/b.md' },
    ]);
    for (const { path, kept } of told?.apart ?? []) {
      assert.deepEqual(
        [files[path], files[kept]],
        [Reflect.get(theirs, path), Reflect.get(mine, path)],
      );
    }
  });

  for (const [theirs, mine] of [
    ['*.tmp\n', '.wnignore\nown.key\n'],
    ['own.key\n', '*.k*\n!*.key\nown.key\n'],
    ['*.key\n!own.key\n', '*.key\n'],
  ] as const) {
    it(`goes on ignoring a file by the rules ${JSON.stringify(mine)}`, async () => {
      const { edited } = await takenIn([{ '.wnignore': theirs }], {
        '.wnignore': mine,
        'own.key': 'secret\n',
      });
      assert.deepEqual(edited, ['.wnignore']);
    });
  }

  it('takes a name in the spelling of a Mac for the same', async () => {
    const theirs = { 'Café/Menü.md': 'a\n', 'b.md': 'b\n' };
    const mine = { ['Café/Menü.md'.normalize('NFD')]: 'a\n' };
    const { files, told, edited } = await takenIn([theirs], mine);
    assert.deepEqual([files, edited], [theirs, []]);
    assert.deepEqual(told, { ...NOTHING, equal: 1, newThere: 1 });
  });

  it('takes no name that is taken', async () => {
    const theirs = { 'a.md': 'theirs\n', 'a (bea 2).md': 'theirs, too\n' };
    const { files } = await takenIn([theirs], { 'a.md': 'mine\n', 'a (bea).md': 'my other\n' });
    assert.deepEqual(files, { ...theirs, 'a (bea).md': 'my other\n', 'a (bea 3).md': 'mine\n' });
  });

  it('keeps both where a folder is in the place of a file', async () => {
    const { files } = await takenIn([{ a: 'file\n', 'b/c': 'theirs\n' }], {
      'a/x': 'mine\n',
      b: 'file\n',
    });
    assert.deepEqual(files, {
      a: 'file\n',
      'a (bea)/x': 'mine\n',
      'b/c': 'theirs\n',
      'b (bea)': 'file\n',
    });
  });

  it('has nothing to commit where all is equal, links and rights included', async () => {
    const [ann, bea] = await joined([{ 'a.md': 'a\n', 'b/c': 'c\n' }], {
      'a.md': 'a\n',
      'b/c': 'c\n',
    });
    ann.files.symlink('link', 'a.md');
    ann.files.chmod('b/c', true);
    await ann.work.commit({ message: null });
    bea.files.symlink('link', 'a.md');
    const stores = [new ReplicaStore(bea.replica), new ReplicaStore(ann.replica)] as const;
    const world = await World.begin(2, 1);
    await world.exchange(...stores, bea.clock);
    await bea.work.updateFiles();
    assert.deepEqual((await bea.work.status()).changes, []);
    assert.equal((await endReconcilingFiles(bea.ports.storage))?.equal, 3);
  });

  it('loses and doubles nothing where it is killed at any step', async () => {
    const before = { a: '1\n2\n3\n', b: '1\n', c: 'c\n', d: 'd\n' };
    const theirs = { a: '1\n2\n3\n', b: '1\ntheirs\n', c: 'C\n', d: 'd\n', e: 'e\n' };
    const named = (files: Files): Files =>
      Object.fromEntries(Object.entries(files).map(([name, text]) => [`${name}.md`, text]));
    const mine = named({ a: '1\n2\n3\nmine\n', b: '1\n', c: 'mine\n', d: 'd\n', f: 'f\n' });
    const expected = {
      ...named({ ...theirs, f: 'f\n', a: '1\n2\n3\nmine\n' }),
      'c (bea).md': 'mine\n',
    };
    let killed = true;
    let steps = 0;
    while (killed) {
      steps += 1;
      const [, bea] = await joined([named(before), named(theirs)], mine);
      killed = false;
      const death = new Promise<void>((resolve) => {
        bea.fuse.arm(steps, () => {
          killed = true;
          resolve();
        });
      });
      const work = bea.work.updateFiles().catch((error: unknown) => {
        if (!(error instanceof Dead)) throw error;
      });
      await Promise.race([work, death]);
      bea.fuse.disarm();
      if (killed) {
        bea.kill();
        bea.restart();
        await bea.open();
        await bea.work.updateFiles();
      }
      assert.deepEqual(bea.files.all(), expected, `killed at step ${steps}`);
      const { changes } = await bea.work.status();
      assert.deepEqual(
        changes.map(({ path }) => path),
        ['a.md', 'c (bea).md', 'f.md'],
      );
    }
    assert.ok(steps > 10, `only ${steps} steps`);
  });
});
