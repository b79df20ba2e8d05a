/**
 * Disks that are full, broken, read-only or somebody else's, and programs that change a file at the
 * same time. The system's calls fail as they would there. Hints lead to a disk that works.
 */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import { expectFollowed, type Row } from '../commands/followHints.js';
import { workspaceOfOne, workspaceOfTwo, type Machine } from '../commands/machine.js';
import { needs } from '../support/needs.js';
import { applyOnlyWriterSetting } from '../../src/node/deviceSettings.js';
import { declareOnlyWriter } from '../../src/node/disk/networkDrives.js';
import { SYSTEM } from '../../src/node/system/current.js';
import { copyFolder } from '../conform/tempdir.js';

const mentions = (path: unknown, part: string): boolean =>
  String(path).replaceAll('\\', '/').includes(part);

type Calls = Record<string, (...given: readonly unknown[]) => unknown>;

const system = fs as unknown as Calls;
const whole: Calls = Object.fromEntries(
  Object.entries(system).filter(([name]) => name.endsWith('Sync')),
);
const { geteuid } = process;
const machine = { ...SYSTEM.machine };

/** Replaces functions of `node:fs`, for the program, too. */
function replace(calls: Calls): void {
  Object.assign(system, calls);
  syncBuiltinESMExports();
}

const heal = (): void => replace(whole);

/** A call fails with `code` if its path has `part` in it. Without `part`, all of them fail. */
const failing =
  (name: string, code: string, part = '', flags: (value: unknown) => boolean = () => true) =>
  (): void => {
    const call = whole[name]!;
    const broken = (path: unknown, ...more: readonly unknown[]): unknown => {
      if (part !== '' && !(mentions(path, part) && flags(more[0]))) return call(path, ...more);
      throw Object.assign(new Error(code), { code });
    };
    replace({ [name]: broken });
  };

const { O_DIRECTORY, O_RDWR, O_WRONLY } = fs.constants;
const writes = (flags: unknown): boolean =>
  typeof flags === 'number' ? (flags & (O_WRONLY | O_RDWR)) !== 0 : flags !== 'r';
const ofFolder = (flags: unknown): boolean => (Number(flags) & O_DIRECTORY) !== 0;

/** The disk of a folder has this type, as statfs(2) tells it. */
const typed = (part: string, type: number) => (): void => {
  const { statfsSync } = whole;
  const told = (path: unknown): unknown => (mentions(path, part) ? { type } : statfsSync!(path));
  replace({ statfsSync: told });
};
const [NFS, FAT] = [0x6969, 0x4d44];

const FOLDER_SYNC: readonly Row[] = [
  failing('openSync', 'EIO', '.wn', ofFolder),
  [
    'set a.md k=5',
    'failed',
    /check the disk, then run `wn fsck`/,
    () => {
      heal();
      return 'fsck';
    },
  ],
];

const BROKEN: readonly Row[] = [
  failing('writeSync', 'ENOSPC'),
  ['set a.md k=1', 'disk_full', /free space and run the command again/, heal],
  failing('openSync', 'EACCES', '.wn/logs', writes),
  ['set a.md k=2', 'unreadable', /see its owner and mode with `ls -ld`/, heal],
  failing('openSync', 'EMFILE', '.wn/logs', writes),
  ['set a.md k=3', 'failed', /raise the limit \(`ulimit -n`\) and run the command again/, heal],
  failing('openSync', 'EIO', '.wn/logs'),
  [
    'set a.md k=4',
    'unreadable',
    /check the disk; `wn fsck` shows what is damaged/,
    () => {
      heal();
      return 'fsck';
    },
  ],
  ...(SYSTEM.files.syncsFolders ? FOLDER_SYNC : []),
  ['set a.md k=6'],
];

const READ_ONLY: readonly Row[] = [
  failing('openSync', 'EROFS', '/desk/', writes),
  [
    'set a.md k=1',
    'read_only',
    /copy the whole folder to a disk that takes writes and work there/,
    ({ folder, root }) => {
      copyFolder(folder, join(root, 'copied'));
      return '-C ../copied set a.md k=1';
    },
  ],
  ['set a.md k=1', 'read_only', /mount it for writing/, heal],
  failing('openSync', 'EROFS', '.wn/index', writes),
  ['set a.md k=2', 'read_only', /mount it for writing/, heal],
];

const NETWORK: readonly Row[] = [
  typed('/desk', NFS),
  [
    'set a.md k=1',
    'busy',
    /write in a copy on a disk of this machine \(wn clone\)/,
    async (desk) => {
      await desk.ok('clone', '.', '../local');
      return '-C ../local set a.md k=1';
    },
  ],
  [
    'set a.md k=1',
    'busy',
    /take changes along as files: wn bundle, wn unbundle/,
    async (desk) => {
      await desk.ok('-C', '../local', 'bundle', '../changes');
      // On the machine that has the disk.
      heal();
      return 'unbundle ../changes';
    },
  ],
];

/** The program applies the setting when it starts, which the machines here leave out. */
const ONLY_WRITER: readonly Row[] = [
  (desk) => applyOnlyWriterSetting({ WN_HOME: desk.home }),
  typed('/desk', NFS),
  ['set a.md k=1', 'config disk.onlyWriter \\S+', 'again'],
  // Another machine with the same home folder.
  () => Object.assign(SYSTEM.machine, { id: () => 'another' }),
  [
    'set a.md k=2',
    'busy',
    /WN_ONLY_WRITER=1/,
    () => applyOnlyWriterSetting({ WN_ONLY_WRITER: '1' }),
  ],
];

const isRoot = geteuid?.() === 0;
const OTHER = 12_345;

/** Another user owns the repository's data. The superuser may read it, others may not. */
const owned = (by: 'superuser' | 'user') => (desk: Machine) => {
  const data = join(desk.folder, '.wn');
  if (isRoot && by === 'superuser') fs.chownSync(data, OTHER, OTHER);
  else process.geteuid = () => (by === 'superuser' ? 0 : OTHER);
};
const ownAgain = (desk: Machine): void => {
  process.geteuid = geteuid!;
  if (isRoot) fs.chownSync(join(desk.folder, '.wn'), 0, 0);
};

const OTHERS: readonly Row[] = [
  owned('user'),
  ['status', 'unsafe_mode', /run the command as its owner, or take it over: sudo chown/, ownAgain],
  owned('superuser'),
  ['set a.md k=1', 'unsafe_mode', /run the command as its owner: sudo -u '#\d+'/, ownAgain],
  typed('/stick', FAT),
  ({ env, root }) => (env['WN_HOME'] = join(root, 'stick')),
  [
    'id',
    'unsafe_mode',
    /set WN_HOME to a folder there/,
    ({ env, root }) => void (env['WN_HOME'] = join(root, 'home-on-disk')),
  ],
];

/** Runs `meanwhile` once, before or after the program calls a function of `node:fs` with such a path. */
const during =
  (name: string, part: string, meanwhile: (desk: Machine) => void, when = 'before') =>
  (desk: Machine): void => {
    const call = whole[name]!;
    replace({
      [name]: (...given) => {
        if (!given.some((path) => mentions(path, part))) return call(...given);
        heal();
        if (when === 'before') meanwhile(desk);
        const result = call(...given);
        if (when === 'after') meanwhile(desk);
        return result;
      },
    });
  };

const MEANWHILE: readonly Row[] = [
  (desk) => desk.write('notes/b.md', 'one\n'),
  ({ folder }) => fs.symlinkSync('b.md', join(folder, 'notes/link')),
  ['commit'],
  (desk) => desk.write('notes/b.md', 'two\n'),
  ({ folder }) => fs.unlinkSync(join(folder, 'notes/link')),
  ['commit'],
  during('symlinkSync', 'notes/link', (desk) => desk.remove('notes/link'), 'after'),
  ['restore notes/link --at @~1', 'busy', /run the command again/, heal],
  during('openSync', 'notes/.wn-tmp', (desk) => desk.write('notes/b.md', 'three\n')),
  ['restore notes/b.md --at @~2', 'busy', /run the command again/, heal],
  during('openSync', 'notes/.wn-tmp', ({ folder }) => {
    fs.renameSync(join(folder, 'notes'), join(folder, 'moved'));
    fs.mkdirSync(join(folder, 'notes'));
  }),
  ['restore notes/b.md --at @~1', 'busy', /run the command again/, heal],
  (desk) => assert.equal(desk.read('notes/b.md'), 'two\n'),
  ['restore notes/b.md --saved'],
  (desk) => assert.equal(desk.read('notes/b.md'), 'three\n'),
];

describe('a hint on a disk', function () {
  afterEach(() => {
    heal();
    process.geteuid = geteuid!;
    Object.assign(SYSTEM.machine, machine);
    declareOnlyWriter(() => []);
  });
  for (const [subject, rows] of Object.entries({
    'that works': BROKEN,
    'that takes writes': READ_ONLY,
    'of this machine': NETWORK,
    'that no other machine writes': ONLY_WRITER,
    'of one’s own': OTHERS,
    'once other programs are done': MEANWHILE,
  })) {
    it(`leads to one ${subject}`, async function () {
      if ([NETWORK, ONLY_WRITER, OTHERS].includes(rows)) needs(this, 'Linux');
      if (rows === MEANWHILE) needs(this, 'symlinks');
      const { desk, dispose } = await workspaceOfOne({ 'a.md': '---\nk: 0\n---\nBody.\n' });
      try {
        await expectFollowed(desk, rows);
      } finally {
        heal();
        dispose();
      }
    });
  }

  it('leads to one that another device has', async () => {
    const { desk, lap, dispose } = await workspaceOfTwo({ 'a.md': 'one\n' });
    const server = await desk.serve('serve', '--listen', '127.0.0.1:0');
    try {
      await expectFollowed(lap, [
        [`remote add served ${server.address}`],
        ['set a.md k=1'],
        failing('openSync', 'ENOSPC', '/desk/.wn/logs', writes),
        ['sync served', 'unreachable', /free space there and sync again/, heal],
      ]);
      assert.match(desk.read('a.md'), /^k: 1$/m);
    } finally {
      heal();
      await server.stop();
      dispose();
    }
  });
});
