/** Large files: what a storage and a new copy hold of them, and how old versions go and come back. */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { ChunksForFile } from '../../src/app/copies/chunksForFile.js';
import { closeRepositorySession } from '../../src/app/workspace/context.js';
import { openCurrentRepository } from '../../src/app/workspace/repository.js';
import { DOORS, type BoardDoor } from '../doors/doors.js';
import { noise } from '../support/noise.js';
import { Machine, workspaceOfOne, type Workspace } from './machine.js';

const MB = 1_000_000;
const version = (number: number): Buffer => noise(1.5 * MB, number);

function filesBelow(folder: string): string[] {
  const names = fs.existsSync(folder) ? fs.readdirSync(folder, { recursive: true }) : [];
  const paths = names.map((name) => join(folder, String(name)));
  return paths.filter((path) => fs.statSync(path).isFile()).sort();
}

const bytesBelow = (folder: string): number =>
  filesBelow(folder).reduce((sum, path) => sum + fs.statSync(path).size, 0);
const chunkBytes = ({ folder }: Machine): number => bytesBelow(join(folder, '.wn/blobs'));
const filmOf = ({ folder }: Machine): Buffer => fs.readFileSync(join(folder, 'film.mp4'));

describe('large files', () => {
  let desk: Machine;
  let dispose: Workspace['dispose'];
  let box: string;
  /** The commits of the film's versions. */
  let commits: string[];

  beforeEach(async () => {
    ({ desk, dispose } = await workspaceOfOne({ 'a.md': 'a\n' }));
    box = join(desk.root, 'box');
    commits = [];
    for (const number of [0, 1]) {
      desk.write('film.mp4', version(number));
      commits.push((await desk.ok('commit')).commit);
    }
  });
  afterEach(() => dispose());

  async function joined(via: string): Promise<Machine> {
    const ticket = join(desk.root, 'ticket');
    await desk.ok('invite', '--act', 'write', '--via', via, '--out', ticket);
    const lap = new Machine(desk.root, 'lap');
    await lap.ok('join', ticket, lap.folder);
    return lap;
  }

  /** Like a clone of version 0.9.0: it has skipped the old versions, and its only remote is `desk`. */
  async function reliesOnDesk(): Promise<Machine> {
    const former = `file:${box}-former`;
    await desk.ok('remote', 'add', 'former', former);
    await desk.ok('sync');
    const lap = await joined(former);
    await desk.ok('sync');
    await desk.ok('remote', 'remove', 'former');
    await lap.ok('remote', 'set-url', 'origin', desk.folder);
    await lap.ok('sync');
    return lap;
  }

  async function addStorage(): Promise<void> {
    await desk.ok('remote', 'add', 'box', `file:${box}`);
    await desk.ok('sync');
  }

  it('grow a storage by their change, whichever device makes it', async () => {
    await addStorage();
    const lap = await joined(`file:${box}`);
    const before = bytesBelow(box);
    for (const device of [desk, lap, desk]) {
      await device.ok('sync');
      fs.appendFileSync(join(device.folder, 'film.mp4'), 'one more frame');
      await device.ok('sync', '--commit');
    }
    assert(bytesBelow(box) - before < 0.8 * MB, `${bytesBelow(box) - before} bytes`);
    await lap.ok('sync');
    assert(filmOf(lap).equals(filmOf(desk)));
  });

  it('take only their change in a bundle for a device that has them', async () => {
    const lap = await reliesOnDesk();
    fs.appendFileSync(join(lap.folder, 'film.mp4'), 'one more frame');
    await lap.ok('commit');
    const file = join(desk.root, 'bundle');
    assert((await lap.ok('bundle', file, '--for', 'origin')).bytes < 0.3 * MB);
    await desk.ok('unbundle', file);
    assert(filmOf(desk).equals(filmOf(lap)));
    assert.match((await lap.run('remote', 'remove', 'origin')).notices, /lacks 1 old version/);
  });

  it('stay without their old versions in a copy that has skipped them, even after its index is rebuilt', async () => {
    const lap = await reliesOnDesk();
    await lap.ok('reindex');
    await lap.ok('sync');
    assert(filmOf(lap).equals(version(1)));
    assert(chunkBytes(lap) < 1.6 * MB);
    assert.equal((await lap.ok('fsck', '--full')).missing, undefined);
    await lap.ok('pull', '--old-versions');
    assert(chunkBytes(lap) > 3 * MB);
  });

  it('come back with an undo on the board, which answers while it fetches them', async () => {
    await addStorage();
    const lap = await joined(`file:${box}`);
    const { network } = lap.context();
    let answers = 0;
    const openStorage: typeof network.openStorage = (...given) => {
      const storage = network.openStorage(...given);
      const list = storage.list.bind(storage);
      storage.list = async (...folder) => {
        await board.ask('GET', 'workspace');
        answers += 1;
        return list(...folder);
      };
      return storage;
    };
    const board: BoardDoor = await DOORS.board(
      lap,
      lap.context({ network: { ...network, openStorage } }),
    );
    await board.ask('POST', `changes/${commits[1]}/undo`).finally(() => board.close());
    assert(answers > 0);
    assert(filmOf(lap).equals(version(0)));
  });

  async function whileDeskIsAway(work: () => Promise<void>): Promise<void> {
    fs.renameSync(desk.folder, `${desk.folder}-away`);
    await work();
    fs.renameSync(`${desk.folder}-away`, desk.folder);
  }

  /** Fails unless the copy that `command` makes can get the first version without `desk`. */
  function assertWhole(lap: Machine, ...command: string[]): Promise<void> {
    return whileDeskIsAway(async () => {
      const copy = join(desk.root, 'copy');
      await lap.ok(...command, copy);
      await lap.ok('restore', 'film.mp4', '--at', commits[0]!, '-C', copy);
      assert(fs.readFileSync(join(copy, 'film.mp4')).equals(version(0)));
    });
  }

  it('are all in the backup of a new copy, or the backup exits with 3', async () => {
    const lap = await reliesOnDesk();
    const file = join(desk.root, 'backup');
    await whileDeskIsAway(async () => {
      for (const command of ['backup', 'bundle']) {
        const { exit, result } = await lap.run(command, join(desk.root, command));
        assert.deepEqual([exit, result.oldVersionsLeftOut], [3, 1]);
      }
    });
    await lap.ok('backup', file);
    await assertWhole(lap, 'restore-backup', file);
  });

  for (const source of ['folder', 'storage']) {
    it(`stop coming from a ${source} when the backup can’t be written`, async () => {
      await addStorage();
      const lap = await (source === 'folder' ? reliesOnDesk() : joined(`file:${box}`));
      const context = lap.context();
      const chunks = new ChunksForFile(context, await openCurrentRepository(context)).notStored();
      assert.equal((await chunks.next()).done, false);
      await chunks.return(undefined);
      await closeRepositorySession(context);
      await lap.ok('sync');
      assert(chunkBytes(lap) < 1.6 * MB);
    });

    it(`come from a ${source} without its newer commits, which only a pull brings`, async () => {
      await addStorage();
      const lap = await (source === 'folder' ? reliesOnDesk() : joined(`file:${box}`));
      desk.write('a.md', 'half done\n');
      await desk.ok('commit', '--strong');
      desk.write('b.md', 'a draft\n');
      await desk.ok('sync', '--commit');
      const file = join(desk.root, 'backup');
      await lap.ok('backup', file);
      await assertWhole(lap, 'restore-backup', file);
      lap.write('c.md', 'a commit writes what has arrived\n');
      await lap.ok('commit');
      assert.deepEqual([lap.read('a.md'), lap.has('b.md')], ['a\n', false]);
      assert.equal((await lap.ok('sync')).note, undefined);
      assert.deepEqual([lap.read('a.md'), lap.read('b.md')], ['half done\n', 'a draft\n']);
    });
  }

  it('are all in a storage that a new copy seeds, or each sync exits with 3', async () => {
    const lap = await reliesOnDesk();
    await lap.ok('remote', 'add', 'box', `file:${box}`);
    await whileDeskIsAway(async () => {
      for (const command of ['push', 'sync']) {
        const { exit, failure } = await lap.run(command, 'box');
        assert.equal(exit, 3);
        assert.match(failure!.message, /^box lacks 1 old version.*origin: /);
      }
    });
    await lap.ok('push', 'box');
    await assertWhole(lap, 'clone', `file:${box}`);
  });

  it('fail only the first sync with a new remote if no remote has them', async () => {
    const lap = await reliesOnDesk();
    await lap.ok('remote', 'add', 'origin', `file:${box}`);
    assert.equal((await lap.run('sync')).exit, 3);
    await lap.ok('sync');
  });

  it('are not fetched for a new remote that has them', async () => {
    const lap = await reliesOnDesk();
    await addStorage();
    await lap.ok('remote', 'add', 'box', `file:${box}`);
    await lap.ok('sync');
    assert(chunkBytes(lap) < 1.6 * MB);
  });

  it('are read from a storage only where a version is needed', async () => {
    desk.remove('film.mp4');
    await desk.ok('commit');
    await addStorage();
    const large = filesBelow(box).filter((path) => fs.statSync(path).size > MB);
    const contents = large.map((path) => fs.readFileSync(path));
    // A reader that opened one of these would find it damaged.
    for (const path of large) fs.writeFileSync(path, Buffer.alloc(fs.statSync(path).size));
    const lap = await joined(`file:${box}`);
    assert.equal((await lap.ok('sync')).note, undefined);
    assert.equal(chunkBytes(lap), 0);
    for (const [at, path] of large.entries()) fs.writeFileSync(path, contents[at]!);
    await lap.ok('restore', 'film.mp4', '--at', commits[0]!);
    assert(filmOf(lap).equals(version(0)));
  });

  it('come back with their folder, wherever its deletion is undone', async () => {
    await desk.ok('mv', 'film.mp4', 'films/film.mp4');
    desk.remove('films');
    const { commit } = await desk.ok('commit');
    const lap = await reliesOnDesk();
    assert.equal(chunkBytes(lap), 0);
    await desk.ok('undo', commit);
    await lap.ok('pull');
    assert(fs.readFileSync(join(lap.folder, 'films/film.mp4')).equals(version(1)));
    await lap.ok('undo', commits[1]!);
    assert(fs.readFileSync(join(lap.folder, 'films/film.mp4')).equals(version(0)));
  });

  it('restore nothing while the remote with the version is out of reach', async () => {
    const lap = await reliesOnDesk();
    fs.renameSync(desk.folder, `${desk.folder}-away`);
    const { failure } = await lap.run('restore', 'film.mp4', '--at', commits[0]!);
    assert.equal(failure?.code, 'unreachable');
    assert(filmOf(lap).equals(version(1)));
  });

  /** The headers of the chunks take some bytes, too. */
  async function freesOneVersion(): Promise<void> {
    const { freed } = (await desk.ok('gc', '--old-versions', '0')).oldVersions;
    assert(freed >= 1.5 * MB && freed < 1.501 * MB, `${freed} bytes were freed`);
  }

  it('lose their old versions to wn gc only if a storage really has them', async () => {
    const lap = await joined(desk.folder);
    await lap.ok('pull', '--old-versions');
    assert.equal((await lap.run('gc', '--old-versions', '0')).exit, 3, 'a device doesn’t count');
    assert(chunkBytes(lap) > 3 * MB);

    await addStorage();
    assert.equal((await desk.ok('gc', '--old-versions', '30d')).oldVersions.freed, 0);
    const [segment = ''] = filesBelow(box).filter((path) => fs.statSync(path).size > MB);
    const content = fs.readFileSync(segment);
    fs.writeFileSync(segment, Buffer.alloc(content.byteLength));
    assert.equal((await desk.run('gc', '--old-versions', '0')).exit, 3, 'it is damaged there');
    fs.writeFileSync(segment, content);

    assert.match(await desk.text('stats'), /to free 1\.5 MB: wn gc --old-versions 0/);
    await freesOneVersion();
    await desk.ok('sync');
    assert(chunkBytes(desk) < 1.6 * MB);
    await desk.ok('fsck', '--full');
    await desk.ok('restore', 'film.mp4', '--at', commits[0]!);
    assert(filmOf(desk).equals(version(0)));
  });

  it('get the advice of wn gc only if that frees their space', async () => {
    const lap = await joined(desk.folder);
    await lap.ok('pull', '--old-versions');
    const besideDevice = await lap.text('stats');
    assert.match(besideDevice, /1\.5 MB of old versions stay, because this copy has no anchor/);
    assert.doesNotMatch(besideDevice, /wn gc/);

    await desk.ok('remote', 'add', 'box', `file:${box}`);
    assert.match(await desk.text('stats'), /to free 1\.5 MB: wn sync && wn gc --old-versions 0/);
    await desk.ok('sync');
    await freesOneVersion();
    assert.doesNotMatch(await desk.text('stats'), /wn gc/);
  });

  it('share the list of wn stats with small files whose history is long', async () => {
    for (let round = 0; round < 5; round++) {
      desk.write('index.json', JSON.stringify([noise(350_000, round).toString('hex')]));
      desk.write('icon.png', noise(50_000, round));
      await desk.ok('commit');
    }
    const { files } = (await desk.ok('stats')).otherFiles;
    assert.deepEqual(
      files.map(({ path, current }) => [path, current]),
      [
        ['index.json', 700_004],
        ['icon.png', 50_000],
      ],
    );
    assert.match(
      await desk.text('stats'),
      /^film\.mp4 +1\.5 MB +1\.5 MB\nindex\.json +700 KB +1\.2 MB\nicon\.png +50 KB +200 KB\nall together/m,
    );
  });

  it('keep the chunks that an old version shares with another file', async () => {
    desk.write('copy.mp4', version(0));
    await desk.ok('commit');
    await addStorage();
    assert.equal((await desk.ok('gc', '--old-versions', '0')).oldVersions.freed, 0);
  });

  it('are pulled, compared and restored in steps if they are long', async () => {
    const long = Buffer.alloc(17 * MB, 'frame');
    desk.write('film.mp4', long);
    const { commit } = await desk.ok('commit');
    const lap = await joined(desk.folder);
    assert(filmOf(lap).equals(long));
    fs.truncateSync(join(lap.folder, 'film.mp4'), 5 * MB);
    assert.equal((await lap.ok('diff')).files[0].binary.to.size, 5 * MB);
    await lap.ok('restore', 'film.mp4', '--at', commit);
    assert(filmOf(lap).equals(long));
  });

  it('keep an uncommitted edit when another device changes and moves them', async () => {
    desk.write('film.mp4', noise(4.5 * MB, 2));
    await desk.ok('commit');
    const lap = await joined(desk.folder);
    const mine = noise(4.5 * MB, 3);
    lap.write('film.mp4', mine);
    desk.write('film.mp4', version(4));
    await desk.ok('commit');
    await desk.ok('mv', 'film.mp4', 'cut.mp4');
    await lap.run('pull');
    assert(fs.readFileSync(join(lap.folder, 'cut.mp4')).equals(mine));
  });
});
