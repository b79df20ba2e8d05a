/** Runs the command that each kind of hint names, as it was printed, in the place where it was printed. */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join, posix } from 'node:path';
import { closeRepositorySession } from '../../src/app/workspace/context.js';
import { printCommandOutcome } from '../../src/cli/present.js';
import { prepareCommand } from '../../src/cli/run.js';
import { splitWords } from '../../src/core/text/shellWords.js';
import { openWorkspace } from '../../src/library/openWorkspace.js';
import { memorySink } from '../cli/memory.js';
import { workspaceOfOne, type Machine } from '../commands/machine.js';

const COUNT = 'my docs/the count.md';
const SECRET = 'my docs/old keys/id_ed25519';
const KEY = '-----BEGIN OPENSSH PRIVATE KEY-----\nb3BlbnNzaC1rZXktdjEAAAAABG5vbmU\n';
const FILES = { [COUNT]: '---\nn: 1\n---\n', 'task.md': '---\nstatus: todo\n---\n' };

interface Place {
  /** The shell's folder, from the workspace's top. */
  readonly shell: string;
  /** The value of `-C`. */
  readonly directory?: string;
}

const PLACES: Record<string, Place> = {
  'at the top': { shell: '.' },
  'in a subfolder': { shell: 'my docs' },
  'with -C': { shell: '..', directory: 'desk/my docs' },
};

/** Somebody who types commands in one place. */
function userAt(desk: Machine, { shell, directory }: Place) {
  const run = async (argv: readonly string[]) => {
    const [stdout, stderr] = [memorySink(), memorySink()];
    const context = desk.context({ cwd: join(desk.folder, shell), stdout, stderr });
    const { command } = await prepareCommand(argv, context);
    const ending = await command.run();
    await closeRepositorySession(context);
    await printCommandOutcome(context, ending, () => command.text(ending));
    return { ...ending, said: stdout.text + stderr.text };
  };
  const wn = (...argv: readonly string[]) =>
    run(directory === undefined ? argv : ['-C', directory, ...argv]);
  return {
    wn,
    path: (path: string) =>
      posix.relative(posix.join('/desk', shell, directory ?? ''), `/desk/${path}`),
    /** Runs the command after `purpose`, which must succeed. Returns its line. */
    async follow(said: string, purpose: string): Promise<string> {
      const after = said.split(purpose)[1] ?? assert.fail(`no “${purpose}” in: ${said}`);
      const line = /wn .*?(?=;| takes it|$)/m.exec(after)![0];
      const followed = await run(splitWords(line).slice(1));
      assert.equal(followed.exit, 0, `${line}: ${followed.said}`);
      return line;
    },
  };
}

describe('doors: a hint works as it is printed', () => {
  let desk: Machine;
  let dispose: () => void;
  beforeEach(async () => ({ desk, dispose } = await workspaceOfOne(FILES)));
  afterEach(() => dispose());

  const committed = async (): Promise<string[]> =>
    (await desk.ok('list')).items.map(({ path }) => path);
  const claim = async (): Promise<string> => String((await desk.ok('claim', 'task.md')).token);

  for (const [name, place] of Object.entries(PLACES)) {
    describe(name, () => {
      let user: ReturnType<typeof userAt>;
      beforeEach(() => (user = userAt(desk, place)));

      it('in an error', async () => {
        await desk.ok('set', COUNT, 'n=2', '--strong');
        await desk.ok('set', COUNT, 'n=9', '--strong');
        await user.follow((await user.wn('undo')).said, 'to take it back');
        assert.match(desk.read(COUNT), /n: 2/);
      });

      it('in a finding, as text and in JSON', async () => {
        desk.write(SECRET, KEY);
        const { said, result } = await user.wn('status');
        const line = await user.follow(said, 'looks like');
        assert.ok((await committed()).includes(SECRET));
        assert.ok(result.refused[0].why.includes(line));
      });

      it('in the reason for a file that is left out', async () => {
        await desk.ok('set', COUNT, 'n=2', '--strong');
        desk.write(COUNT, '---\nn: 7\n---\n');
        await user.follow((await user.wn('commit')).said, 'to allow ordinary commits again');
        assert.equal((await user.wn('commit')).exit, 0);
      });

      it('in a remark', async () => {
        const { said } = await user.wn('set', user.path(COUNT), 'N=5');
        await user.follow(said, 'to remove one');
        assert.doesNotMatch(desk.read(COUNT), /n: 1/);
      });

      it('in a notice that a command in another folder has stored', async () => {
        desk.write('my docs/.zshrc.CentOS', 'set -o vi\n');
        await desk.ok('commit', '-q');
        await user.follow((await user.wn('commit')).said, 'if it is yours');
        assert.ok((await committed()).includes('my docs/.zshrc.CentOS'));
      });

      it('under a token, which then fences it', async () => {
        const token = await claim();
        desk.write(SECRET, KEY);
        const { said } = await user.wn('commit', '--token', token);
        const line = await user.follow(said, 'looks like');
        assert.ok(line.endsWith(`--token ${token}`), line);
        assert.ok((await committed()).includes(SECRET));
        await desk.ok('release', 'task.md');
        desk.write(SECRET, `${KEY}more\n`);
        await assert.rejects(user.follow(said, 'looks like'), /claim/);
      });

      it('after a lost race, with --expect', async () => {
        desk.write(COUNT, '---\nn: 5\n---\n');
        await desk.ok('set', COUNT, 'n=2', '--strong');
        const expect = `${user.path('task.md')}#status=todo`;
        const { said } = await user.wn('commit', '--strong', '--expect', expect);
        await user.follow(said, 'to keep yours');
        const line = await user.follow(said, 'then');
        assert.ok(line.endsWith(`--expect '${expect}'`), line);
        assert.match(desk.read(COUNT), /n: 5/);
      });
    });
  }

  it('of a job, with --ticket and --as', async () => {
    const file = join(desk.root, 'the ticket');
    await desk.ok('invite', '--act', 'write,strong', '--via', desk.folder, '--out', file);
    const token = await claim();
    await desk.ok('release', 'task.md');
    fs.mkdirSync(join(desk.root, 'job'));
    const job = userAt(desk, { shell: '../job' });
    const { said } = await job.wn(
      'renew',
      '--token',
      token,
      '--ticket',
      '../the ticket',
      '--as',
      'build',
    );
    const line = await job.follow(said.replace('PATH', 'task.md'), 'claim it again');
    assert.equal(line, "wn claim task.md --ticket '../the ticket' --as build");
  });

  it('in the folder of a new workspace', async () => {
    desk.write('../new one/a.md', 'a\n');
    const user = userAt(desk, { shell: '.', directory: '..' });
    await user.follow((await user.wn('init', 'new one', '--no-recovery-key')).said, 'next');
    assert.equal((await desk.ok('-C', '../new one', 'list')).items.length, 1);
  });

  it('as a plain string in the library', async () => {
    desk.write(SECRET, KEY);
    const workspace = await openWorkspace(desk.folder, { env: desk.context().env });
    const { refused } = await workspace.commit().finally(() => workspace.close());
    assert.match(refused[0]!.why, /wn commit 'my docs\/old keys\/id_ed25519' --force/);
  });
});
