/** The device that made the workspace decides claims at first. Others replace it, or go on without it. */
import assert from 'node:assert/strict';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { openDiskStorage } from '../../src/node/disk/storage.js';
import { removeFolder } from '../conform/tempdir.js';
import { expectFollowed } from './followHints.js';
import { Machine, workspaceOfOne, type Server } from './machine.js';
import { recoverable } from './recoverable.js';

const HERE = '127.0.0.1:0';

describe('a founder that decides', function () {
  let root: string;
  let desk: Machine;
  let lap: Machine;
  let anchor: Server | null = null;

  beforeEach(async () => {
    ({ root, desk, lap } = await recoverable('write,strong,admin,vote,delegate'));
    await lap.ok('sync');
  });
  afterEach(async () => {
    await anchor?.stop();
    anchor = null;
    removeFolder(root);
  });

  /** Returns the command by which an anchor votes. */
  async function adding(): Promise<readonly string[]> {
    mkdirSync(join(root, 'anchor'), { mode: 0o700 });
    anchor = await desk.serve('anchor', '--root', '../anchor', '--listen', HERE, '--http', HERE);
    return ['anchors', 'add', anchor.address];
  }
  const voters = async (): Promise<number> => (await lap.ok('anchors', 'status')).members.length;

  it('is replaced by an anchor that another device adds', async () => {
    const { voters: count, founderLeft } = await lap.ok(...(await adding()));
    assert.deepEqual([count, founderLeft], [1, true]);
    await lap.ok('claim', 'tasks/1.md');
  });

  it('votes beside an anchor that another device adds, until it retires', async () => {
    const { voters: count, founderLeft } = await lap.ok(...(await adding()), '--keep-founder');
    assert.deepEqual([count, founderLeft], [2, false]);
    await lap.ok('claim', 'tasks/1.md');
    await desk.ok('device', 'retire', '--force');
    assert.equal(await voters(), 1);
    await lap.ok('claim', 'tasks/2.md');
  });

  it('goes on deciding if it can’t retire now', async () => {
    const unlock = await openDiskStorage(join(desk.folder, '.wn')).lock('lock');
    const { failure } = await desk.run('device', 'retire', '--force', '--lock-timeout', '100ms');
    unlock?.();
    assert.equal(failure?.code, 'busy');
    await desk.ok('claim', 'tasks/1.md');
  });

  for (const [how, first] of [
    ['that has decided already', 'claim tasks/2.md'],
    ['that has decided nothing yet', 'status'],
  ] as const) {
    it(`decides nothing more once it has retired, and another device goes on: one ${how}`, async () => {
      await expectFollowed(lap, [[first]]);
      await desk.ok('device', 'retire', '--force');
      await expectFollowed(lap, [
        ['sync'],
        [
          'claim tasks/1.md --timeout 1s',
          'no_quorum',
          /let this device decide: wn anchors recover/,
          'anchors recover --key ../key --timeout 1s',
        ],
        ['claim tasks/1.md'],
      ]);
      const { failure } = await desk.run('claim', 'tasks/3.md', '--timeout', '1s');
      assert.equal(failure?.code, 'denied');
      assert.equal(await voters(), 1);
    });
  }
});

describe('a founder that leaves before any strong commit', function () {
  it('leaves in a script, with a warning', async () => {
    const { desk, dispose } = await workspaceOfOne({ 'a.md': 'a\n' });
    try {
      const terms = ['--act', 'write,delegate,admin', '--via', desk.folder];
      await desk.ok('invite', ...terms, '--out', '../ticket');
      const heir = new Machine(desk.root, 'heir');
      await heir.ok('join', 'ticket', heir.folder);
      const { exit, notices } = await desk.run('leave');
      assert.equal(exit, 0);
      assert.match(notices, /no voter is left.*nobody can claim/);
    } finally {
      dispose();
    }
  });

  it('is told all steps, after which another device can do everything', async () => {
    const { desk, dispose } = await workspaceOfOne({ 'a.md': 'a\n' });
    mkdirSync(join(desk.root, 'anchor'), { mode: 0o700 });
    const anchor = await desk.serve(
      'anchor',
      '--root',
      '../anchor',
      '--listen',
      HERE,
      '--http',
      HERE,
    );
    try {
      const hint = (await desk.run('leave')).failure?.hint ?? '';
      assert.match(hint, /wn invite .*wn join TICKET.*wn anchors add ADDRESS.*--force/);
      const words = /wn (invite [^)]*)/.exec(hint)?.[1]?.split(' ') ?? [];
      await desk.ok(...words, '--via', desk.folder, '--out', '../ticket');
      const heir = new Machine(desk.root, 'heir');
      await heir.ok('join', 'ticket', heir.folder);
      desk.interactive = true;
      await expectFollowed(desk, [
        [
          'leave',
          'invalid',
          /wn anchors add ADDRESS.*--force.*no recovery key/,
          `anchors add ${anchor.address}`,
        ],
        ['leave'],
      ]);
      await heir.ok('sync');
      await heir.ok('claim', 'a.md');
      await heir.ok('invite', '--act', 'write,strong,execute,vote,purge', '--out', '../next');
      assert.equal((await heir.ok('status')).mayCommitUntil, null);
    } finally {
      await anchor.stop();
      dispose();
    }
  });
});
