/** Each row of the table of notices, in each way to commit and exchange. */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { NOTICES, type NoticeField } from '../../src/app/findings/noticeTable.js';
import { closeRepositorySession } from '../../src/app/workspace/context.js';
import { printCommandOutcome } from '../../src/cli/present.js';
import { prepareCommand } from '../../src/cli/run.js';
import { WnError } from '../../src/core/errors.js';
import { openDiskStorage } from '../../src/node/disk/storage.js';
import { withHeads } from '../../src/tree/snapshot/entry.js';
import { TreeState } from '../../src/tree/snapshot/state.js';
import { memorySink } from '../cli/memory.js';
import { workspaceOfOne } from '../commands/machine.js';
import { needs } from '../support/needs.js';
import { inWorld } from '../world/load.js';
import type { SimMachine, SimWorld } from '../world/world.js';
import { printText } from '../../src/core/phrase.js';
import type { SkippedPath } from '../../src/tree/paths/names.js';

const NOTE = 'First.\n\nSecond.\n\nThird.\n';
const KEY = '-----BEGIN OPENSSH PRIVATE KEY-----\nb3BlbnNzaC1rZXktdjEAAAAABG5vbmU\n';
const PARAGRAPH = `${NOTE}\nA paragraph of the other device.\n`;
const TASK = '---\nstatus: todo\n---\nBake.\n';
const CONFS = ['private', 'unsynced', 'clash', 'deleted', 'revoked', 'conflict', 'purged'];
const FILES = {
  ...Object.fromEntries(CONFS.map((name) => [`${name}.conf`, `${name} = 80\n`])),
  ...{
    'late.md': NOTE,
    'stale.md': NOTE,
    'reverted.md': NOTE,
    'invalid.md': TASK,
    'claimed.md': TASK,
  },
  'report.odt': 'one',
  'photo.bin': createHash('shake256', { outputLength: 400_000 }).digest(),
  '.gitignore': 'draft.txt\nkept.txt\n*.off\n',
  'renamed.txt': 'A text that is renamed.\n',
  'wn.yaml':
    'types:\n  task: { match: invalid.md, fields: { status: { values: [todo, done] } } }\n',
};

type Step = (ann: SimMachine, ben: SimMachine) => Promise<unknown> | void;

/** Each has files of its own, so that one world serves all. Ann commits after each step. */
interface Trigger {
  /** Ben pulls after this step. */
  readonly earlier?: Step;
  /** After this step, Ben's next commit and exchange give the notice. */
  readonly now?: Step;
  /** The notice. */
  readonly says: RegExp;
  /** Its line in `wn status`, if that has other words. */
  readonly listed?: RegExp;
  /** What the ways say that hold the file instead. */
  readonly held?: RegExp;
}

function editOnBoth(path: string): Step {
  return (ann, ben) => [ann, ben].forEach((each) => each.write(path, `by = ${each.name}\n`));
}

/** A row of the table without a trigger doesn't compile. No automatic commit gives `fromPending` or `secrets`. */
const TRIGGERS: Record<Exclude<NoticeField, 'fromPending' | 'secrets'>, Trigger> = {
  late: {
    earlier(ann, ben) {
      ben.write('.late.md.swp', '');
      ann.write('late.md', PARAGRAPH);
    },
    now: (_, ben) => ben.write('late.md', NOTE.replace('First.', 'First, edited.')),
    says: /late\.md was saved without changes/,
    held: /left out late\.md: lacks changes/,
  },
  staleSaves: {
    earlier: (ann) => ann.write('stale.md', PARAGRAPH),
    now: (_, ben) =>
      ben.write('stale.md', `${NOTE}\nOne more. And another. A third. And the last of four.\n`),
    says: /stale\.md was saved without changes of another device/,
  },
  reverted: {
    earlier: (ann) => ann.write('reverted.md', PARAGRAPH),
    now(_, ben) {
      ben.write('reverted.md', NOTE);
      fs.utimesSync(join(ben.folder, 'reverted.md'), new Date(2020, 0), new Date(2020, 0));
    },
    says: /takes back changes of another device: reverted\.md/,
    held: /left out reverted\.md: is from an older copy/,
  },
  mismatched: {
    async now(_, ben) {
      // Records the empty text as the version on disk.
      const storage = openDiskStorage(join(ben.folder, '.wn'));
      const state = await TreeState.load(storage, () => true);
      const entry = state.entries.get('bug.conf')!;
      const put = [{ ...entry, base: withHeads(entry.base!, []) }];
      await storage.appendAll([state.record({ put, removed: [] }, null)]);
      storage.close();
      ben.write('bug.conf', 'port = 81\n');
    },
    earlier(_, ben) {
      ben.write('bug.conf', 'port = 80\n');
      return ben.ok('commit', 'bug.conf', '-q');
    },
    says: /a bug in wn nearly changed bug\.conf/,
  },
  refused: { now: (_, ben) => ben.write('id_rsa', KEY), says: /id_rsa: looks like/ },
  ignored: { says: /draft\.txt: .*\.gitignore/ },
  keptOut: {
    now: (_, ben) => ben.rename('renamed.txt', 'renamed.off'),
    says: /renamed\.txt: .*renamed\.off/,
  },
  keptBack: {
    earlier: (_, ben) => ben.write('kept.txt', 'mine\n'),
    now: (ann) => ann.write('.gitignore', 'draft.txt\n*.off\n'),
    says: /kept\.txt: its ignore rule is gone/,
  },
  privacyChanges: {
    now(_, ben) {
      ben.write('private.conf', 'port = 81\n');
      fs.chmodSync(join(ben.folder, 'private.conf'), 0o600);
    },
    says: /private\.conf has become private/,
  },
  temporaryNames: {
    now: (_, ben) => ben.write('.zshrc.CentOS', 'set -o vi\n'),
    says: /\.zshrc\.CentOS: has a name that programs use/,
  },
  packages: {
    earlier(_, ben) {
      ben.write('app/node_modules/pad/index.js', 'pad();\n');
      return ben.ok('commit', '-q', 'app/node_modules');
    },
    says: /committed app\/node_modules, which holds installed packages/,
  },
  windowsNames: {
    now: (_, ben) => ben.write('at 10:30.md', 'Coffee.\n'),
    says: /Windows can’t write at 10:30\.md/,
  },
  unwritten: {
    now(ann, ben) {
      ann.write('report.odt', 'two');
      ben.write('.~lock.report.odt#', 'ben');
      fs.utimesSync(join(ben.folder, '.~lock.report.odt#'), new Date(), new Date());
    },
    says: /report\.odt can’t be updated yet/,
    listed: /report\.odt: received changes wait/,
  },
  unsynced: {
    now: (ann) => ann.write('.wnignore', 'unsynced.conf\n'),
    says: /unsynced\.conf no longer syncs/,
  },
  invalid: {
    now: (_, ben) => ben.write('invalid.md', TASK.replace('todo', 'finished')),
    says: /invalid\.md: .*finished/,
  },
  clashing: {
    earlier: editOnBoth('clash.conf'),
    says: /(same place of|new conflicts in).* clash\.conf/,
    listed: /conflicts open/,
  },
  overridden: {
    now(ann, ben) {
      ann.write('deleted.conf', 'port = 81\n');
      ben.remove('deleted.conf');
    },
    says: /deleted\.conf stays: ann changed it while you deleted it/,
  },
  takenOut: {
    async earlier(ann) {
      const eve = ann.world.machine('eve');
      await ann.ok('clone', '.', eve.folder, '--as', 'eve', '--act', 'write');
      eve.write('revoked.conf', 'port = 666\n');
      await eve.ok('sync', '-m', 'port');
    },
    async now(ann) {
      const first = (await ann.ok('log', 'revoked.conf')).items.at(-1);
      await ann.ok('device', 'revoke', 'eve', '--since', first.commit);
    },
    says: /a revocation has taken work by eve out of your files: revoked\.conf/,
  },
  claimed: {
    async now(ann, ben) {
      await ann.ok('claim', 'claimed.md', '--for', '1h');
      ben.write('claimed.md', `${TASK}More.\n`);
    },
    says: /you changed claimed\.md, which ann has claimed/,
  },
  conflicted: {
    now: editOnBoth('conflict.conf'),
    says: /new conflicts? in.* conflict\.conf/,
    listed: /conflicts open/,
  },
  purged: {
    now(ann, ben) {
      ben.write('purged.conf', 'port = 82\n');
      return ann.ok('purge', 'purged.conf', '--keep', '--yes');
    },
    says: /another device has purged/,
  },
  healed: {
    now(_, ben) {
      const blobs = fs.readdirSync(join(ben.folder, '.wn/blobs'), { recursive: true });
      const files = blobs.map((name) => join(ben.folder, '.wn/blobs', String(name)));
      const file = files.sort((a, b) => fs.statSync(b).size - fs.statSync(a).size)[0]!;
      const bytes = fs.readFileSync(file);
      bytes[bytes.length >> 1]! ^= 1;
      fs.writeFileSync(file, bytes);
      return ben.run('fsck');
    },
    says: /healed damage in this copy/,
  },
};

/** Only a commit that names an ignored path has a notice of it. */
const PATHS = ['.', 'draft.txt'];

/** Commits and exchanges. Returns the text that the user got, and the results that a program got. */
type Way = (ben: SimMachine) => Promise<Given>;

interface Given {
  readonly text: string;
  readonly results?: readonly object[];
}

async function commands(ben: SimMachine, ...lines: readonly (readonly string[])[]): Promise<Given> {
  let text = '';
  const results = [];
  for (const argv of lines) {
    const command = ben.start(...argv);
    await command.wait();
    text += command.output;
    if (argv.includes('--json')) results.push(JSON.parse(command.stdout).result);
  }
  return { text, results };
}

async function forAWhile(ben: SimMachine, ...argv: readonly string[]): Promise<Given> {
  const command = ben.start(...argv);
  await ben.world.advance(5_000);
  await command.stop();
  return { text: command.output };
}

const WAYS = {
  commit: (ben) => commands(ben, ['commit', ...PATHS], ['sync']),
  'sync -m': (ben) => commands(ben, ['sync', '-m', 'work']),
  '--json': (ben) => commands(ben, ['commit', ...PATHS, '--json'], ['sync', '--json']),
  'the library': async (ben) => {
    const { answer, warnings } = await ben.inLibrary(async (workspace) => [
      await workspace.commit({ paths: PATHS }),
      await workspace.sync(),
    ]);
    return { text: warnings.join('\n'), results: answer };
  },
  '-q': (ben) => commands(ben, ['sync', '-q', '-m', 'work']),
  'a schedule': (ben) => commands(ben, ['schedule', 'run', '--commit', '--quiet']),
  '--follow': (ben) => forAWhile(ben, 'sync', '--follow', '--commit'),
  'wn up': (ben) => forAWhile(ben, 'up', '--foreground', '--listen', '127.0.0.1:5001'),
} satisfies Record<string, Way>;

async function startPair(world: SimWorld) {
  const [ann, ben] = [world.machine('ann'), world.machine('ben')];
  for (const [path, content] of Object.entries(FILES)) ann.write(path, content);
  await ann.ok('init', '--no-recovery-key');
  await ann.ok('commit', '-m', 'import');
  const { address } = await ann.serve('serve', '--listen', 'ann:5000');
  await ann.ok('invite', '--act', 'write', '--via', address, '--out', join(world.root, 'ticket'));
  await ben.ok('join', join(world.root, 'ticket'), '.');
  ben.write('draft.txt', 'draft\n');
  return [ann, ben] as const;
}

/** Provokes the notices, and returns what the way, `wn status` and the next sync have said. */
async function provoke(world: SimWorld, way: Way, triggers: readonly Trigger[]) {
  const [ann, ben] = await startPair(world);
  for (const step of ['earlier', 'now'] as const) {
    for (const trigger of triggers) await trigger[step]?.(ann, ben);
    await ann.ok('commit');
    if (step === 'earlier') await ben.run('pull', '-q');
  }
  const given = await way(ben);
  const status = await ben.text('status', ...PATHS);
  const { text: next } = await commands(ben, ['sync']);
  return { ...given, status, next, lastStatus: await ben.text('status') };
}

/** These get a world of their own, so that the other notices come with exit code 0. */
const APART = ['late', 'staleSaves', 'reverted', 'refused', 'unwritten', 'purged', 'healed'];
const TYPED = ['commit', 'sync -m', '--json', 'the library', '-q'];
const HOLDING_WAYS: Record<string, readonly string[]> = {
  late: TYPED,
  reverted: ['a schedule', '--follow', 'wn up'],
};
const GROUPS = [false, true].map((isApart) =>
  Object.entries(TRIGGERS).filter(([field]) => APART.includes(field) === isApart),
);

for (const [name, way] of Object.entries<Way>(WAYS))
  for (const group of GROUPS) {
    describe(`with ${name}, the notice`, () => {
      let seen: Awaited<ReturnType<typeof provoke>>;
      before(async function () {
        needs(this, 'file modes');
        seen = await inWorld((world) =>
          provoke(
            world,
            way,
            group.map(([, trigger]) => trigger),
          ),
        );
      });

      for (const [field, { says, listed = says, held }] of group) {
        it(`${field} is given, or listed by the next wn status`, () => {
          const { text, results = [], status, next } = seen;
          if (held !== undefined && HOLDING_WAYS[field]!.includes(name))
            return assert.match(`${text}${results.flatMap(leftOutLines).join()}`, held);
          const { quiet, record } = NOTICES[field as NoticeField];
          const isGiven = says.test(text) || results.some((result) => hasNotice(result, field));
          assert.ok(isGiven || listed.test(status), `it said:\n${text}\nand status:\n${status}`);
          if (name === 'commit' || (name === 'sync -m' && field !== 'ignored'))
            assert.match(text, says);
          if (name === '-q' && field !== 'clashing')
            assert.equal(isGiven, quiet !== undefined, text);
          const isLogged = name === 'wn up' || (name === '--follow' && field === 'keptBack');
          // The log of a background process may be unread, so a command may repeat its lines.
          if (record !== undefined && !(isGiven && isLogged))
            assert.equal(says.test(next), !isGiven, `it said:\n${text}\nand then:\n${next}`);
        });
      }

      it('leaves wn status once it was told', () =>
        assert.doesNotMatch(seen.lastStatus, /to clear this notice|has become private/));

      if (name === '-q')
        it('comes without counts', () =>
          assert.doesNotMatch(seen.text, /\d+ (sent|files? written)/));
    });
  }

describe('a notice', () => {
  it('has commands that work in the current folder', () =>
    inWorld(async (world) => {
      const ann = world.machine('ann');
      ann.write('ops/site.conf', 'port = 80\n');
      await ann.ok('init', '--no-recovery-key');
      await ann.ok('commit');
      ann.write('ops/id_rsa', KEY);
      const { text } = await ann.run('-C', 'ops', 'commit');
      const [, hint = ''] = /left out ops\/id_rsa: .*; wn (.* --force)/.exec(text) ?? [];
      assert.match(await ann.text(...hint.split(' ')), /committed ops\/id_rsa/);
    }));

  it('of another quiet command that commits is listed, too', () =>
    inWorld(async (world) => {
      const [ann, ben] = await startPair(world);
      await ann.ok('claim', 'claimed.md', '--for', '1h');
      await ben.ok('pull');
      assert.equal(await ben.text('set', '-q', 'claimed.md', 'status=done'), '');
      assert.match(await ben.text('status'), TRIGGERS.claimed.says);
      await ann.ok('release', 'claimed.md');
      await ben.ok('pull', '-q');
      assert.doesNotMatch(await ben.text('status'), TRIGGERS.claimed.says);
    }));

  it('stays untold if its line can’t be written, or only one value is printed', async () => {
    const { desk, dispose } = await workspaceOfOne({ 'unsynced.conf': 'port = 80\n' });
    try {
      desk.write('.wnignore', 'unsynced.conf\n');
      const full = memorySink({ write: () => Promise.reject(new WnError('disk_full', 'full')) });
      for (const stdout of [full, memorySink({ isClosed: true })]) {
        const context = desk.context({ stdout });
        const { command } = await prepareCommand(['commit'], context);
        const ending = await command.run();
        await closeRepositorySession(context);
        await printCommandOutcome(context, ending, () => command.text(ending)).catch(String);
      }
      await desk.ok('commit', '--get', 'ops');
      for (const command of ['status', 'status', 'commit'])
        assert.match(await desk.text(command), TRIGGERS.unsynced.says);
      assert.doesNotMatch(await desk.text('status'), TRIGGERS.unsynced.says);
    } finally {
      dispose();
    }
  });
});

function leftOutLines({ refused = [] }: { refused?: readonly SkippedPath[] }): string[] {
  return refused.map(({ path, why }) => `left out ${path}: ${printText(why)}`);
}

function hasNotice(result: object, field: string): boolean {
  return Object.entries(result).some(([name, value]) => name === field && value.length !== 0);
}
