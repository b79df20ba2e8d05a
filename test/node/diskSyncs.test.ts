/** Each way to write to the real disk has synced all that it changed by the time that it returns. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { createRequire, syncBuiltinESMExports } from 'node:module';
import { compileFunction } from 'node:vm';
import type { WorkDir } from '../../src/core/ports.js';
import { nodeDeflate } from '../../src/node/deflate.js';
import { copyFileDurably, PublishedLink } from '../../src/node/disk/publishedLink.js';
import { openDiskStorage, type NodeStorage } from '../../src/node/disk/storage.js';
import { loadOrCreateDeviceKey } from '../../src/node/home.js';
import { saveIndexFile } from '../../src/node/index/indexFiles.js';
import { openKeyValue } from '../../src/node/index/keyValue.js';
import { uploadScript } from '../../src/node/ssh/uploadScript.js';
import { FolderStorage } from '../../src/node/storage/folderStorage.js';
import { openWorkDir } from '../../src/node/workDir/workDir.js';
import { LogStore } from '../../src/repo/log/store.js';
import { OWN_COPY, unpack } from '../../src/standalone/unpack.js';
import { bytes } from '../conform/expect.js';
import { needs } from '../support/needs.js';
import { skip } from '../support/skip.js';
import { inFolderWithPowerCuts, PowerCut } from '../support/powerCut.js';

const NEW = bytes('new');
const isOfContent = (loss: string): boolean => loss.startsWith('content');

describe('a power cut', () => {
  const { at, put, lossesAfter, losesNothing } = inFolderWithPowerCuts();
  let root: string;
  beforeEach(() => {
    root = at('');
    put('a/old');
  });

  it('loses what nobody has synced', async () => {
    const losses = await lossesAfter(() => {
      fs.chmodSync(at('a/old'), 0o600);
      fs.writeFileSync(at('.wn-tmp-1'), 'new');
      fs.renameSync(at('.wn-tmp-1'), at('b'));
    });
    const torn = 'content of b, when it got its name';
    assert.deepEqual(losses, ['content of b', torn, 'mode of a/old', 'name b']);
  });

  const STORAGE: Record<string, (storage: NodeStorage) => Promise<unknown>> = {
    'appends to a file': (storage) => storage.append('a/old', NEW),
    'appends to new files': (storage) =>
      storage.appendAll(['a/new', 'b/c/new'].map((path) => ({ path, bytes: NEW }))),
    'appends to new files in a durable folder': (storage) =>
      storage.appendAll(
        ['a/1', 'a/2'].map((path) => ({ path, bytes: NEW, isFolderDurable: true })),
      ),
    'begins a log': async (storage) => {
      const [ws, dev, epoch] = ['a'.repeat(64), 'b'.repeat(64), 'c'.repeat(16)];
      const place = { ws, dev, epoch, seq: 0, prev: null, cap: null };
      const store = new LogStore(storage, nodeDeflate);
      (await store.begin(place, null)).add(NEW, place);
      await store.write();
    },
    'truncates a file': (storage) => storage.truncate('a/old', 1),
    'replaces a file': (storage) => storage.replace('a/old', NEW),
    'replaces a file in new folders': (storage) => storage.replace('b/c/new', NEW),
    'creates a file': (storage) => storage.create('b/c/new', NEW),
    'removes a file': (storage) => storage.remove('a/old'),
  };
  for (const [what, change] of Object.entries(STORAGE)) {
    it(`loses nothing after the repository ${what}`, async () => {
      const storage = openDiskStorage(root);
      await losesNothing(() => change(storage)).finally(() => storage.close());
    });
  }

  const writeAll = (dir: WorkDir, ...paths: readonly string[]) =>
    dir.writeAll(paths.map((path) => ({ path, over: dir.stat(path), content: () => [NEW] })));
  const WORK_DIR: Record<string, (dir: WorkDir) => unknown> = {
    'writes a file in new folders': (dir) => dir.write('b/c/new', NEW),
    'replaces a file': (dir) => dir.write('a/old', NEW),
    'saves a file that it replaces': (dir) => dir.write('a/old', NEW, { saveAs: 'b/c/old' }),
    'writes new files together': (dir) => writeAll(dir, 'a/1', 'a/2', 'b/1', 'b/2'),
    'replaces files together': (dir) => writeAll(dir, 'a/old', 'b/new'),
    'makes a file executable': (dir) => dir.setExecutable('a/old', true),
    'makes a file private': (dir) => dir.setPrivate('a/old', true),
    'makes a symlink': (dir) => dir.symlink('a/link', 'old'),
    'makes folders': (dir) => dir.makeFolder('b/c'),
    'makes folders before it writes files': (dir) => {
      dir.makeFolder('b', { syncsLater: true });
      return writeAll(dir, 'b/new');
    },
    'moves a file into a folder that it has just made': (dir) => {
      dir.makeFolder('b', { syncsLater: true });
      dir.rename('a/old', 'b/new');
    },
    'renames a file': (dir) => dir.rename('a/old', 'a/new'),
    'moves a file': (dir) => dir.rename('a/old', 'b/new'),
    'moves files together': (dir) => {
      dir.rename('a/old', 'b/new', { syncsLater: true });
      return dir.writeAll([]);
    },
    'removes a file': (dir) => dir.remove('a/old'),
    'removes files together': (dir) => dir.removeAll([{ path: 'a/old', over: dir.stat('a/old')! }]),
    'removes a folder': (dir) => (dir.remove('a/old'), dir.removeFolder('a')),
  };
  for (const [what, change] of Object.entries(WORK_DIR)) {
    it(`loses nothing after the working directory ${what}`, () => {
      fs.mkdirSync(at('saved'));
      return losesNothing(() => change(openWorkDir(root, { savedRoot: at('saved') })));
    });
  }

  it('loses no name that has left a staging folder', async function () {
    needs(this, 'Linux');
    const staging = openWorkDir(root).openStaging!();
    if (staging === null) skip(this, 'this disk or kernel has no reliable sync of a whole disk');
    await writeAll(staging.dir, 'b/new', 'new');
    // The model knows no sync of a whole disk, and takes all that is there now as durable.
    assert.equal(await staging.sync(), true);
    await losesNothing(() => staging.publish());
    assert.deepEqual(fs.readdirSync(root).sort(), ['a', 'b', 'new']);
  });

  it('loses no saved file on a disk without hard links', async () => {
    const { linkSync } = fs;
    fs.linkSync = () => assert.fail(Object.assign(new Error('no links'), { code: 'EPERM' }));
    const dir = openWorkDir(root, { savedRoot: root });
    try {
      await losesNothing(() => dir.remove('a/old', { saveAs: 'saved' }));
    } finally {
      fs.linkSync = linkSync;
      syncBuiltinESMExports();
    }
  });

  for (const what of ['replaces files together', 'removes files together']) {
    it(`loses no save that an editor made while the working directory ${what}`, async function () {
      needs(this, 'Linux');
      const [cut, editor] = [new PowerCut(root), fs.openSync(at('a/old'), 'r+')];
      const { ino } = fs.fstatSync(editor);
      cut.beforeSync = () => {
        if (fs.statSync(at('a/old'), { throwIfNoEntry: false })?.ino === ino) return;
        cut.beforeSync = () => undefined;
        fs.writeSync(editor, 'saved late');
        fs.fsyncSync(editor);
      };
      assert.deepEqual(await cut.lossesAfter(() => WORK_DIR[what]!(openWorkDir(root))), []);
      fs.closeSync(editor);
      assert.equal(fs.readFileSync(at('a/old'), 'utf8'), 'saved late');
    });
  }

  it('loses no step of a published state', async () => {
    const link = new PublishedLink(at('site/current'));
    await losesNothing(() => link.makeRoom());
    const cut = new PowerCut(root);
    const draft = link.draft('0123456789');
    draft.addFolder('docs', 'folder 777 ');
    draft.addFile('docs/index.html', 'file 666 1', [NEW]);
    assert.deepEqual(await cut.lossesAfter(() => draft.seal()), []);
    await losesNothing(() => link.switchTo(draft.name));
    const copied = new PowerCut(root);
    const next = link.draft('0123456789', true);
    next.addFolder('docs', 'folder 777 ');
    const listed = link.folder(draft.name).readList()!.get('docs/index.html')!;
    assert.ok(next.shareFile('docs/index.html', draft.path, listed));
    // The copy then stays in place of a hard link.
    fs.utimesSync(`${draft.path}/docs/index.html`, 1, 1);
    assert.deepEqual(await copied.lossesAfter(() => next.seal()), []);
    await losesNothing(() => link.withdraw());
    await losesNothing(() => copyFileDurably(at('a/old'), at('b/c/edited')));
  });

  it('leaves no unfinished published folder without its marker', async () => {
    const link = new PublishedLink(at('current'));
    await link.makeRoom();
    const losses = await lossesAfter(() => link.draft('0123456789'));
    assert.ok(!losses.includes('name current.states/000001-0123456789.new'), losses.join());
  });

  it('loses nothing in a folder that serves as a storage', async () => {
    const storage = new FolderStorage(root);
    await losesNothing(() => storage.put([['b/c/segment', NEW]]));
    await losesNothing(() => storage.put([['b/slot', NEW]], 'new'));
  });

  it('loses no new device key', () => losesNothing(() => loadOrCreateDeviceKey(at('home'))));

  it('leaves the copy of the index whole', async () => {
    const index = await openKeyValue(at('index'));
    index.write([[NEW, NEW]]);
    const losses = await lossesAfter(() => saveIndexFile(at('index'), at('copy'), () => true));
    await index.close();
    // The caller then writes the copy's label, which syncs the folder of both names.
    assert.deepEqual(losses, ['name copy', 'name index/index.mdb']);
  });

  it('leaves no torn file of the standalone program', async () => {
    const build = {
      folder: 'build',
      sha256: '',
      packedBytes: 0,
      secondStreamAt: 0,
      files: [['a', 3]],
    } as const;
    const contents = new Map(['a', OWN_COPY].map((path) => [path, Buffer.from(NEW)]));
    const losses = await lossesAfter(() => unpack(at('a/build'), build, contents));
    // Each start writes missing files again.
    assert.deepEqual(losses.filter(isOfContent), []);
  });

  it('leaves no torn file of an uploaded program', async () => {
    const fakes: Record<string, unknown> = {
      os: { homedir: () => root },
      child_process: { spawnSync: () => ({ status: 0 }) },
    };
    const require = (name: string): unknown => fakes[name] ?? createRequire(import.meta.url)(name);
    const install = compileFunction(uploadScript(NEW), ['require', 'console']);
    const losses = await lossesAfter(() => install(require, { log: () => undefined }));
    assert.ok(fs.existsSync(at('.wn-program/wn')));
    assert.deepEqual(losses.filter(isOfContent), []);
  });
});
