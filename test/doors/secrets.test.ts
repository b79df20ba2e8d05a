/** A token takes each way into the history, and none of them leads to a second device. */
import assert from 'node:assert/strict';
import { chmodSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { workspaceOfOne, type Answer, type Machine } from '../commands/machine.js';
import { inWorld } from '../world/load.js';
import type { SimMachine, SimWorld } from '../world/world.js';
import { DOORS } from './doors.js';

const BODY = 'a1B2'.repeat(9);
const TOKEN = `ghp_${BODY}`;
const OTHER = `ghp_${'c3D4'.repeat(9)}`;
const THIRD = `ghp_${'e5F6'.repeat(9)}`;
const FILES = {
  'a.md': '---\nstatus: todo\n---\nBake.\n',
  'ci.yml': 'name: build\nsteps: [lint, test, pack]\ntoken: none\n',
  'db.yml': 'port: 80\n',
  '.env.example': 'PASSWORD=changeme\n',
};
const WITH_TOKEN = FILES['ci.yml'].replace('none', TOKEN);

type Decider = 'an anchor' | 'a storage';

/** Ann has committed `db.yml` before Git began to encrypt it. Ben has a second device. */
async function setUp(world: SimWorld, decider: Decider = 'an anchor') {
  const [ann, ben] = [world.machine('ann'), world.machine('ben')];
  for (const [path, text] of Object.entries(FILES)) ann.write(path, text);
  await ann.ok('init', '--no-recovery-key');
  await ann.ok('commit');
  ann.write('.gitattributes', 'db.yml filter=git-crypt\n');
  await ann.ok('commit');
  if (decider === 'an anchor')
    await ann.ok('anchors', 'add', (await world.machine('a1').serveAnchor()).address);
  else await ann.ok('remote', 'add', 'origin', 's3://notes/wn?endpoint=https://storage');
  if (decider === 'a storage') await ann.ok('anchors', 'add', 'origin');
  const ticket = join(world.root, 'ticket');
  await ann.ok('invite', '--act', 'write,strong', '--out', ticket);
  await ann.ok('sync');
  await ben.ok('join', ticket, '.');
  /** Whether Ben has the token after a sync: in a file, or anywhere in his history. */
  const hasArrived = async (): Promise<boolean> => {
    await ann.run('push');
    await ben.ok('sync');
    return hasToken(ben);
  };
  return { ann, ben, ticket, hasArrived };
}

function hasToken({ folder }: Machine): boolean {
  return readdirSync(folder, { recursive: true, withFileTypes: true }).some(
    (entry) => entry.isFile() && readFileSync(join(entry.parentPath, entry.name)).includes(BODY),
  );
}

async function typed(machine: SimMachine, answers: string[], argv: readonly string[]) {
  const terminal = { hasStdout: true, answers };
  const command = machine.startWith({ cwd: machine.folder, env: {}, terminal }, argv);
  return { ...(await command.wait()), output: command.output };
}

const paste = (ann: Machine): void => ann.write('ci.yml', WITH_TOKEN);
const leftOut = ({ result }: Answer): string[] =>
  result.refused.map(({ path }: { path: string }) => path);

interface Way {
  /** What happens on disk first. */
  readonly edit?: (ann: Machine) => void;
  readonly argv: readonly string[];
  /** The file that `wn commit PATH --force` lets in. Without one, `--force` is added to the line. */
  readonly file?: string;
}

const WAYS: Record<string, Way> = {
  'a new file': {
    edit: (ann) => ann.write('n.md', TOKEN),
    argv: ['commit', '-m', 'x'],
    file: 'n.md',
  },
  'an edit': { edit: paste, argv: ['commit', '-m', 'x'], file: 'ci.yml' },
  'the end of a text of 5 MB': {
    edit: (ann) => ann.write('ci.yml', `${'# A comment.\n'.repeat(400_000)}${TOKEN}\n`),
    argv: ['commit', '-m', 'x'],
    file: 'ci.yml',
  },
  'an edit in UTF-16': {
    edit: (ann) =>
      ann.write(
        'ci.yml',
        Buffer.concat([Buffer.from(`\ufeff${WITH_TOKEN}`, 'utf16le'), Buffer.from(` ${BODY}`)]),
      ),
    argv: ['commit', '-m', 'x'],
    file: 'ci.yml',
  },
  'a rename with an edit': {
    edit: (ann) => (paste(ann), ann.rename('ci.yml', 'build.yml')),
    argv: ['commit', '-m', 'x'],
    file: 'build.yml',
  },
  'a file that takes a renamed one’s path': {
    edit: (ann) => (ann.rename('ci.yml', 'ci.old'), ann.write('ci.yml', TOKEN)),
    argv: ['commit', '-m', 'x'],
    file: 'ci.yml',
  },
  'a file that Git encrypts': {
    edit: (ann) => ann.write('db.yml', `password: ${BODY}\n`),
    argv: ['commit', '-m', 'x'],
    file: 'db.yml',
  },
  'a private settings file': {
    edit(ann) {
      ann.write('debian.cnf', `[client]\npassword = ${BODY}\n`);
      chmodSync(join(ann.folder, 'debian.cnf'), 0o600);
    },
    argv: ['commit', '-m', 'x'],
    file: 'debian.cnf',
  },
  'a bare --force': { edit: paste, argv: ['commit', '-m', 'x', '--force'], file: 'ci.yml' },
  '--force with a folder': {
    edit: paste,
    argv: ['commit', '.', '-m', 'x', '--force'],
    file: 'ci.yml',
  },
  '--force with a pattern': {
    edit: paste,
    argv: ['commit', '*.yml', '-m', 'x', '--force'],
    file: 'ci.yml',
  },
  'a strong commit': { edit: paste, argv: ['commit', '-m', 'x', '--strong'], file: 'ci.yml' },
  'wn sync -m': { edit: paste, argv: ['sync', '-m', 'x'], file: 'ci.yml' },
  cron: { edit: paste, argv: ['schedule', 'run', '--commit', '-q'], file: 'ci.yml' },
  'the work of wn close': { edit: paste, argv: ['close', 'a.md'], file: 'ci.yml' },
  'wn set': { argv: ['set', 'a.md', `token=${TOKEN}`] },
  'wn set with a list': { argv: ['set', 'a.md', `tokens+=${TOKEN}`] },
  'wn set --strong': { argv: ['set', 'a.md', `token=${TOKEN}`, '--strong'] },
  'wn new --body': { argv: ['new', 'n.md', '--body', TOKEN] },
  'wn new --strong': { argv: ['new', 'n.md', '--set', `token=${TOKEN}`, '--strong'] },
  'wn new --task': { argv: ['new', '--task', `Rotate ${TOKEN}`] },
  'wn new with a name': { argv: ['new', 'prod.env', '--body', `DB_PASSWORD=${BODY}`] },
  'wn mv': { argv: ['mv', 'ci.yml', `${TOKEN}.yml`] },
  'wn note': { argv: ['note', 'a.md', `Use ${TOKEN}`] },
  'wn close -m': { argv: ['close', 'a.md', '-m', `Used ${TOKEN}`] },
  'a job’s --env': { argv: ['job', 'submit', '--env', `T=${TOKEN}`, '--', 'true'] },
  'a job’s command': { argv: ['job', 'submit', '--', 'echo', TOKEN] },
};

/** One way for each place in the code that asks. */
const AT_A_TERMINAL =
  /^(?:a new file|an edit|a bare --force|a job’s --env|.*wn (?:sync -m|close|close -m|set|new --body|mv|note))$/;

describe('a token', () => {
  for (const [way, { edit, argv, file }] of Object.entries(WAYS)) {
    it(`stays here, until the user names it with --force: ${way}`, () =>
      inWorld(async (world) => {
        const { ann, hasArrived } = await setUp(world);
        edit?.(ann);
        const { exit, text, notices, failure } = await ann.run(...argv);
        const said = [text, notices, failure?.message, failure?.hint].join('\n');
        assert.match(said, /looks like[^]*--force/);
        assert.ok(!said.includes(BODY), said);
        assert.deepEqual([exit, await hasArrived()], [3, false]);
        const forced = argv.toSpliced(argv[0] === 'job' ? 2 : 1, 0, '--force');
        await ann.ok(...(file === undefined ? forced : ['commit', file, '--force']));
        assert.equal(await hasArrived(), true);
      }));

    if (AT_A_TERMINAL.test(way))
      it(`needs a yes at a terminal: ${way}`, () =>
        inWorld(async (world) => {
          const { ann, hasArrived } = await setUp(world);
          edit?.(ann);
          const refused = await typed(ann, [''], argv);
          assert.match(refused.output, /looks\s+like[^]*anyway\? \[y\/N\]/);
          assert.deepEqual([refused.exit, await hasArrived()], [3, false]);
          assert.equal((await typed(ann, ['y'], argv)).exit, 0);
          assert.equal(await hasArrived(), true);
        }));
  }

  for (const decider of ['an anchor', 'a storage'] as const)
    for (const argv of [
      ['new', 'n.md', '--body', TOKEN],
      ['new', 'n.md', '--set', `token=${TOKEN}`, '--strong'],
      ['new', '--task', `Rotate ${TOKEN}`],
      ['set', 'a.md', `token=${TOKEN}`],
      ['set', 'a.md', `token=${TOKEN}`, '--strong'],
    ])
      it(`stays on a CI job’s machine, if ${decider} decides: ${argv.join(' ').replace(BODY, '')}`, () =>
        inWorld(async (world) => {
          const { ticket, hasArrived } = await setUp(world, decider);
          const run = (...more: string[]) => world.machine('job').run(...more, '--ticket', ticket);
          const { exit, failure } = await run(...argv);
          assert.deepEqual([exit, failure?.code, await hasArrived()], [3, 'secret', false]);
          assert.deepEqual([(await run(...argv, '--force')).exit, await hasArrived()], [0, true]);
          if (argv[0] !== 'set') return;
          assert.equal((await run(...argv.map((word) => word.replace('token=', 'old=')))).exit, 0);
          // Each job is another device, so the earlier job's consent doesn't count.
          assert.equal((await run(...argv.map((word) => word.replace(TOKEN, OTHER)))).exit, 3);
        }));

  it('stays here under wn up, until the user answers its question', () =>
    inWorld(async (world) => {
      const { ann, ben, hasArrived } = await setUp(world);
      await ann.serve('up', '--foreground', '--listen', '127.0.0.1:5000');
      paste(ann);
      ann.write('b.md', 'Other work goes on.\n');
      await world.advance(120_000);
      assert.deepEqual([await hasArrived(), ben.has('b.md')], [false, true]);
      ann.write('WN-CONFLICTS.md', ann.read('WN-CONFLICTS.md').replace(/\[ \](?= Share)/, '[x]'));
      await world.advance(120_000);
      assert.equal(await hasArrived(), true);
    }));

  it('stays here under a claim, except in the private file that the claim names', () =>
    inWorld(async (world) => {
      const { ann, hasArrived } = await setUp(world);
      const claimAndPaste = async (path: string) => {
        const command = ann.start('claim', path, '-q', '--commit', '--', 'sleep', '5');
        await world.advance(2_000);
        paste(ann);
        return [(await command.wait()).exit, await hasArrived()];
      };
      assert.deepEqual(await claimAndPaste('ci.yml'), [3, false]);
      ann.write('ci.yml', FILES['ci.yml']);
      await ann.ok('release', 'ci.yml');
      chmodSync(join(ann.folder, 'ci.yml'), 0o600);
      await ann.ok('commit');
      assert.deepEqual(await claimAndPaste('a.md'), [3, false]);
      ann.write('ci.yml', FILES['ci.yml']);
      assert.deepEqual(await claimAndPaste('ci.yml'), [0, true]);
    }));

  for (const discard of [
    ['rm', 'ci.yml', '--force'],
    ['restore', 'ci.yml', '--at', 'HEAD'],
  ])
    it(`stays here if wn ${discard[0]} discards it, and if that draft comes back`, () =>
      inWorld(async (world) => {
        const { ann, hasArrived } = await setUp(world);
        paste(ann);
        await ann.ok(...discard);
        assert.deepEqual(leftOut(await ann.run('restore', 'ci.yml', '--saved')), ['ci.yml']);
        assert.deepEqual([ann.read('ci.yml'), await hasArrived()], [WITH_TOKEN, false]);
      }));

  it('is masked in a message', () =>
    inWorld(async (world) => {
      const { ann, ben, ticket, hasArrived } = await setUp(world);
      await ann.ok('set', 'a.md', 'n=1', '-m', `with ${TOKEN}`);
      await ann.ok('set', 'a.md', 'm=1', '--strong', '-m', `with ${TOKEN}`);
      await ann.ok('tag', 'live', '-m', `with ${TOKEN}`);
      await world.machine('job').ok('new', 'n.md', '-m', `with ${TOKEN}`, '--ticket', ticket);
      assert.equal(await hasArrived(), false);
      assert.match(await ben.text('log'), /with \[masked\]/);
    }));

  it('is masked in a job’s log, steps and result, and a script can’t write or read one', () =>
    inWorld(async (world) => {
      const { ann, hasArrived } = await setUp(world);
      ann.write('.wnignore', 'local.txt\n');
      ann.write('local.txt', TOKEN);
      ann.write(
        'keys.js',
        `export default async (job) => {
          const token = 'ghp_' + 'a1B2'.repeat(9);
          job.log('got', token);
          const steps = [() => job.set('a.md', { token }), () => job.set('n.md', { token }),
            () => job.write('ci.yml', token), () => job.read('local.txt')];
          for (const step of steps) await step().catch(({ message }) => job.log(message));
          await job.sleep('1m');
          return { token };
        };`,
      );
      await ann.ok('job', 'submit', '--name', 'keys', 'keys.js');
      const worker = ann.start('worker');
      await world.until(() => /succeeded|failed/.test(worker.output), 600_000);
      assert.match(worker.output, /succeeded/);
      assert.match(await ann.text('job', 'logs', 'keys'), /^got \[masked\]\n(.*looks like.*\n){4}/);
      assert.match(ann.read('jobs/keys.md'), /token: .?\[masked\]/);
      assert.equal(await hasArrived(), false);
    }));

  it('stays here in a script that isn’t committed', () =>
    inWorld(async (world) => {
      const { ann } = await setUp(world);
      ann.write('keys.js', `export default () => '${TOKEN}'.length;`);
      assert.equal((await ann.run('job', 'submit', 'keys.js')).failure?.code, 'secret');
      assert.equal(ann.has('jobs'), false);
      await ann.ok('job', 'submit', 'keys.js', '--force');
    }));

  describe('gets the same answer at each door', () => {
    let desk: Machine;
    let dispose: () => void;
    beforeEach(async () => ({ desk, dispose } = await workspaceOfOne(FILES)));
    afterEach(() => dispose());

    for (const [name, open] of Object.entries(DOORS))
      it(name, async () => {
        const door = await open(desk);
        try {
          const actions = [
            () => door.setStatus('a.md', TOKEN),
            door.addTask && (() => door.addTask!(`Rotate ${TOKEN}`)),
            door.submit && (() => door.submit!(['echo', TOKEN])),
            // The other two write the line to disk, and their commit leaves the file out.
            (name === 'mcp' || name === 'board') && (() => door.append('a.md', TOKEN)),
          ];
          for (const action of actions)
            if (action) await assert.rejects(action, { code: 'secret' });
          paste(desk);
          if (door.commitAll) assert.deepEqual(await door.commitAll('a.md'), ['ci.yml']);
        } finally {
          await door.close();
        }
        desk.remove('ci.yml');
        assert.equal(hasToken(desk), false);
      });
  });
});

describe('the check for secrets', () => {
  /** Ann has let the token into `ci.yml`. */
  async function withCommittedToken(world: SimWorld) {
    const { ann, ben } = await setUp(world);
    paste(ann);
    await ann.ok('commit', 'ci.yml', '--force');
    await ann.ok('sync');
    await ben.ok('sync');
    return { ann, ben };
  }

  it('keeps leaving out a token after a colleague has committed another one to that file', () =>
    inWorld(async (world) => {
      const { ann, ben } = await withCommittedToken(world);
      ann.write('o.md', 'One.\n\nTwo.\n');
      await ann.ok('sync', '-m', 'plain');
      await ben.ok('sync');
      ben.write('o.md', `One.\n\nTwo.\n${OTHER}\n`);
      assert.equal((await ben.run('sync', '-m', 'mine')).exit, 3);
      ann.write('o.md', `${TOKEN}\nOne.\n\nTwo.\n`);
      await ann.ok('sync', '-m', 'shared');
      for (const message of ['merge', 'again'])
        assert.equal((await ben.run('sync', '-m', message)).exit, 3);
      assert.ok(ben.read('o.md').includes(TOKEN));
      await ben.ok('commit', 'o.md', '--force');
      ben.write('o.md', `${ben.read('o.md')}More.\n`);
      await ben.ok('commit');
    }));

  it('takes no consent for one secret as consent for a second', () =>
    inWorld(async (world) => {
      const { ann, ben } = await withCommittedToken(world);
      for (const each of [ann, ben]) {
        each.write('ci.yml', `${WITH_TOKEN}mine: ${OTHER}\n`);
        assert.deepEqual(leftOut(await each.run('commit')), ['ci.yml']);
      }
      ann.write('ci.yml', WITH_TOKEN.replace(TOKEN, `${OTHER} ${THIRD}`));
      assert.deepEqual(leftOut(await ann.run('commit')), ['ci.yml']);
    }));

  for (const level of [[], ['--strong']]) {
    it(`lets only the device that has committed a secret renew it ${level.join('')}`, () =>
      inWorld(async (world) => {
        const { ann, ben } = await setUp(world);
        const commit = async (each: Machine, text: string, ...flags: string[]) => {
          await each.run('sync');
          const before = each.read('ci.yml');
          each.write('ci.yml', before.replace(/(?<=token: )\w+/, text));
          const { exit } = await each.run('commit', 'ci.yml', ...level, ...flags);
          if (exit !== 0) each.write('ci.yml', before);
          await each.ok('sync');
          return exit;
        };
        assert.equal(await commit(ben, 'empty'), 0);
        assert.equal(await commit(ann, TOKEN, '--force'), 0);
        for (const each of [ben, ann, ben]) assert.equal(await commit(each, '$& #'), 0);
        assert.equal(await commit(ben, OTHER), 3);
        assert.equal(await commit(ann, OTHER), 0);
        assert.equal(await commit(ann, THIRD), 0);
      }));
  }

  it('doesn’t take the copy of a colleague’s sample for a key to renew', () =>
    inWorld(async (world) => {
      const { ben } = await withCommittedToken(world);
      ben.write('mine.yml', WITH_TOKEN);
      await ben.ok('commit');
      ben.write('mine.yml', WITH_TOKEN.replace(TOKEN, OTHER));
      assert.deepEqual(leftOut(await ben.run('commit')), ['mine.yml']);
    }));

  it('stops a further password in a file that a colleague has let in by its name', () =>
    inWorld(async (world) => {
      const { ann, ben } = await setUp(world);
      const files = { '.env': 'DB_PASSWORD=sample\n', '.netrc': 'machine a password sample\n' };
      for (const [path, text] of Object.entries(files)) ann.write(path, text);
      ann.write('.env.test', 'PORT=80\n');
      await ann.ok('commit', '.env', '.netrc', '.env.test', '--force');
      await ann.ok('sync');
      await ben.ok('sync');
      ben.write('.env', `${files['.env']}DEBUG=true\n`);
      await ben.ok('commit');
      ben.write('.env', `${files['.env']}MAILGUN=7Hq2xV9s\n`);
      assert.deepEqual(leftOut(await ben.run('commit')), ['.env']);
      ben.write('.env', 'DB_PASSWORD=tulip-42\n');
      ben.write('.netrc', 'machine a password tulip-42\n');
      ben.write('.env.test', 'PORT=80\nUNLOCK=tulip\n');
      assert.deepEqual(leftOut(await ben.run('commit')), ['.env', '.env.test', '.netrc']);
      assert.match(await ben.text('conflicts', '.netrc'), /^left out \.netrc: its change looks/);
    }));

  it('refuses a token as the name of a tag', () =>
    inWorld(async (world) => {
      const { ben } = await withCommittedToken(world);
      const { exit, failure } = await ben.run('tag', OTHER);
      assert.deepEqual(
        [exit, failure.message],
        [2, 'the name of the tag looks like a GitHub token'],
      );
    }));

  it('lets a committed secret be renewed, moved, copied, and brought back', () =>
    inWorld(async (world) => {
      const { ben } = await withCommittedToken(world);
      ben.write('ci.yml', WITH_TOKEN.replace(TOKEN, THIRD));
      await ben.ok('commit', 'ci.yml', '--force');
      const edits = [
        () => ben.write('ci.yml', WITH_TOKEN.replace(TOKEN, OTHER)),
        () => ben.rename('ci.yml', 'build.yml'),
        () => ben.write('copy.yml', `# A copy.\n${ben.read('build.yml')}`),
        () => (ben.remove('copy.yml'), ben.write('build.yml', 'a: 1\n'), ben.write('a.md', OTHER)),
        () => ben.remove('a.md'),
        () => ben.write('a.md', OTHER),
        () => ben.write('a.md', 'Gone.\n'),
      ];
      for (const edit of edits) {
        edit();
        assert.notEqual((await ben.ok('commit')).commit, null, String(edit));
      }
      await ben.ok('undo');
      assert.equal(ben.read('a.md'), OTHER);
      await ben.ok('mv', 'a.md', 'b.md');
      await ben.ok('rm', 'b.md');
      await ben.ok('restore', 'build.yml', '--at', 'HEAD~7');
      assert.match(ben.read('build.yml'), /ghp_/);
    }));

  it('finds a token in the new chunks of a large text, and takes other edits of it', () =>
    inWorld(async (world) => {
      const { ann } = await setUp(world);
      const lines = Array.from({ length: 400_000 }, (_, at) => `row ${at * 7_919}`);
      const commit = async () => {
        ann.write('big.log', lines.join('\n'));
        await world.advance(10_000);
        return ann.run('commit');
      };
      assert.equal((await commit()).exit, 0);
      lines[200_000] = 'changed';
      assert.equal((await commit()).exit, 0);
      lines[300_000] = TOKEN;
      assert.match((await commit()).text, /big\.log: .* a GitHub token, in line 300001/);
    }));

  it('finds a token in the new pages of a large database', () =>
    inWorld(async (world) => {
      const { ann } = await setUp(world);
      const commit = async (statement: string) => {
        {
          using database = new DatabaseSync(join(ann.folder, 'app.db'));
          database.exec(statement);
        }
        ann.write('app.db', readFileSync(join(ann.folder, 'app.db')));
        await world.advance(10_000);
        return ann.run('commit');
      };
      const rows = 'WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 200000)';
      const made = `CREATE TABLE a AS ${rows} SELECT 'user' name, 'row ' || i * 7919 value FROM n`;
      assert.equal((await commit(made)).exit, 0);
      const set = (value: string) => `UPDATE a SET value = '${value}' WHERE rowid = 150000`;
      assert.equal((await commit(set('changed'))).exit, 0);
      assert.match((await commit(set(`hf_${BODY.slice(2)}`))).text, /Hugging Face token.*VACUUM/);
      assert.equal((await commit(`${set('gone')}; VACUUM`)).exit, 0);
    }));

  it('stops another kind of secret in that file, and the same kind in another', () =>
    inWorld(async (world) => {
      const { ben } = await withCommittedToken(world);
      ben.write('ci.yml', `${WITH_TOKEN}gitlab: glpat-${BODY}\n`);
      ben.write('a.md', OTHER);
      const answer = await ben.run('commit');
      assert.deepEqual(leftOut(answer), ['a.md', 'ci.yml']);
      assert.match(answer.text, /ci\.yml: its change looks like a GitLab token, in line 4/);
    }));

  it('takes an edit beside a token that a colleague has removed meanwhile', () =>
    inWorld(async (world) => {
      const { ann, ben } = await withCommittedToken(world);
      ann.write('ci.yml', FILES['ci.yml']);
      await ann.ok('sync', '-m', 'remove it');
      ben.write('ci.yml', WITH_TOKEN.replace('build', 'pack'));
      await ben.ok('sync', '-m', 'rename');
      assert.equal(ben.read('ci.yml'), FILES['ci.yml'].replace('build', 'pack'));
    }));

  it('stops a name such as .env, also for committed content', () =>
    inWorld(async (world) => {
      const { ann } = await setUp(world);
      assert.equal((await ann.run('mv', '.env.example', '.env')).exit, 3);
      assert.equal(ann.has('.env'), false);
      ann.rename('.env.example', '.env');
      assert.deepEqual(leftOut(await ann.run('commit')), ['.env']);
    }));

  it('keeps an edit that it has left out safe, and takes the file once the token is gone', () =>
    inWorld(async (world) => {
      const { ann, ben } = await setUp(world);
      paste(ann);
      ben.write('ci.yml', FILES['ci.yml'].replace('build', 'pack'));
      await ben.ok('sync', '-m', 'rename');
      assert.equal((await ann.run('sync', '-m', 'x')).exit, 3);
      assert.equal(ann.read('ci.yml'), WITH_TOKEN.replace('build', 'pack'));
      assert.match(await ann.text('status'), /M ci\.yml[^]*ci\.yml: its change looks like/);
      assert.match(await ann.text('diff'), /ghp_/);
      assert.equal((await ann.run('rm', 'ci.yml')).failure?.code, 'exists');
      ann.write('ci.yml', ann.read('ci.yml').replace(TOKEN, '$TOKEN'));
      assert.notEqual((await ann.ok('commit')).commit, null);
    }));

  it('names a strong commit in its hint, if only that can change the file', () =>
    inWorld(async (world) => {
      const { ann } = await setUp(world);
      ann.write('ci.yml', 'token: soon\n');
      await ann.ok('commit', '--strong');
      paste(ann);
      assert.match((await ann.run('commit')).text, /wn commit ci\.yml --force --strong takes it/);
      await ann.ok('commit', 'ci.yml', '--force', '--strong');
    }));

  it('asks only once about a file that Git encrypts', () =>
    inWorld(async (world) => {
      const { ann } = await setUp(world);
      ann.write('db.yml', 'password: rose\n');
      await ann.ok('commit', 'db.yml', '--force');
      for (const password of ['lily', 'iris']) {
        ann.write('db.yml', `password: ${password}\n`);
        ann.write(`${password}.md`, 'A note.\n');
        assert.notEqual((await ann.ok('commit')).commit, null);
      }
    }));

  it('obeys commit.allowSecrets on each way', () =>
    inWorld(async (world) => {
      const { ann } = await setUp(world);
      await ann.ok('config', 'commit.allowSecrets', '.');
      paste(ann);
      await ann.ok('commit');
      await ann.ok('set', 'a.md', `token=${OTHER}`);
      await ann.ok('mv', '.env.example', '.env');
    }));
});
