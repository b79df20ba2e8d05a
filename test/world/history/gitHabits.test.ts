/**
 * Common lines of Git in a team. Before each, Ann commits, and then pulls Ben's commit and a change of
 * rights. A line must do what it does in Git, or name a way that works, and never take back Ben's work
 * without asking.
 */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { splitWords } from '../../../src/core/text/shellWords.js';
import { inWorld } from '../load.js';
import type { SimMachine, SimWorld } from '../world.js';

/** Ann's last commit has added the line `mine N` to mine.md, and Ben's `theirs N` to theirs.md. */
interface Row {
  /** `$mine` and `$theirs` stand for the ids of those commits, and `$n` for N. */
  readonly line: string;
  /** In the output; with `!` in front, not in it. */
  readonly says?: readonly string[];
  /** Ann's answers. Further questions get no. */
  readonly answers?: string;
  readonly exit?: number;
  /** A command that the output names, and that Ann then types. */
  readonly next?: string;
  /** What the folder has afterwards, as `file: text`, or with `!` in front hasn't. */
  readonly files?: readonly string[];
}

const says = (line: string, ...texts: string[]): Row => ({ line, says: texts });
const leaves = (line: string, ...files: string[]): Row => ({ line, files });
const refuses = (line: string, next: string, ...files: string[]): Row => ({
  line,
  exit: 2,
  next,
  files,
});

/** These change nothing, so they share one arrival. Ann also has an uncommitted `draft` in a.md. */
const READING: readonly Row[] = [
  says('status -s', ' M a.md', '!theirs.md'),
  says('status -sb', '## main...origin/main [ahead 1]'),
  says('log -1', 'theirs $n', '!mine $n'),
  says('log -2 --format=%an:%s', 'ben:theirs $n\nann:mine $n'),
  says('log --oneline HEAD~2..HEAD', 'theirs $n', 'mine $n', '!first'),
  says('log origin/main..HEAD', 'mine $n', '!theirs $n'),
  says('log @{u}..', 'mine $n', '!theirs $n'),
  says('log HEAD..origin/main', '!mine $n', '!theirs $n'),
  says('log --author=ben -1', 'theirs $n'),
  says('log -1 --format=%s -- mine.md', 'mine $n'),
  says('log --since "5 min ago"', 'theirs $n'),
  says('log --until "just now" -1', 'theirs $n'),
  says('show', '+theirs $n'),
  says('show HEAD', '+theirs $n', '!+mine $n'),
  says('show HEAD~1', '+mine $n', '!+theirs $n'),
  says('show HEAD^ --name-only', 'mine.md', '!theirs.md'),
  says('show HEAD:mine.md', 'mine $n'),
  says('show HEAD~1:theirs.md', '!theirs $n'),
  says('show HEAD~2:mine.md', '!mine $n'),
  says('show $mine:theirs.md', '!theirs $n'),
  says('show $theirs:mine.md', '!mine $n'),
  says('show origin/main:theirs.md', 'theirs $n'),
  says('rev-parse --short HEAD', '$theirs'),
  says('rev-parse --short HEAD~1', '$mine'),
  says('diff', '+draft', '!theirs'),
  says('diff HEAD', '+draft', '!theirs', '!mine'),
  says('diff HEAD~1', '+draft', '+theirs $n', '!mine'),
  says('diff HEAD~2 HEAD --name-only', 'mine.md\ntheirs.md'),
  says('diff HEAD~2 HEAD~1 --stat', 'mine.md', '!theirs.md'),
  says('diff origin/main', '+mine $n', '!theirs'),
  says('diff origin/main...HEAD', '+mine $n', '!theirs'),
  says('blame theirs.md', '$theirs', 'ben'),
  says('reflog', 'mine $n'),
  { line: 'restore mine.md', says: ['Nothing changed', 'wn restore mine.md --at'] },
  { line: 'checkout HEAD~1 -- mine.md', says: ['Nothing changed', 'wn restore mine.md --at'] },
  { line: 'mergetool', exit: 1, next: 'wn conflicts' },
  { line: 'revert HEAD', exit: 14, says: ['by ben: "theirs $n"', '"mine $n"'] },
  { line: 'reset HEAD~1', exit: 14, says: ['by ben', 'wn undo --keep $mine'] },
  { line: 'reset --hard HEAD~1', exit: 14, says: ['by ben'], files: ['a.md: draft'] },
  { line: 'checkout HEAD~1 -- theirs.md', exit: 14, says: ['by ben'] },
  { line: 'restore --source HEAD~2 .', exit: 14, says: ['by ben'], files: ['a.md: draft'] },
  refuses('diff HEAD@{1} --stat', 'wn log -p --last-sync'),
  refuses('reset --hard ORIG_HEAD', 'wn log -p --last-sync', 'a.md: draft'),
  refuses('reset --merge', 'wn conflicts'),
  refuses('cherry -v', 'wn log origin..HEAD'),
  refuses('stash', 'wn pull', 'a.md: draft'),
  refuses('rebase origin/main', 'wn pull', 'mine.md: mine $n'),
];

const WRITING: readonly Row[] = [
  { line: 'revert HEAD', answers: 'y', says: ['by ann: "mine $n"'], files: ['!mine.md: mine $n'] },
  { line: 'revert HEAD', answers: 'ny', says: ['by ben'], files: ['!theirs.md: theirs $n'] },
  leaves('revert --no-edit HEAD~1', '!mine.md: mine $n'),
  { line: 'revert $theirs', says: ['by ben: "theirs $n"'], files: ['!theirs.md: theirs $n'] },
  leaves('undo', '!mine.md: mine $n', 'a.md: draft'),
  {
    line: 'reset --soft HEAD~1',
    answers: 'y',
    exit: 14,
    says: ['"mine $n"', 'wn purge'],
    next: 'wn undo --keep $mine',
    files: ['mine.md: mine $n'],
  },
  leaves('reset --hard', '!a.md: draft', 'mine.md: mine $n'),
  {
    line: 'reset --hard origin/main',
    exit: 14,
    next: 'wn restore --source origin/main :/',
    files: ['!a.md: draft', '!mine.md: mine $n'],
  },
  leaves('checkout HEAD -- a.md', '!a.md: draft'),
  leaves('checkout HEAD~2 -- mine.md', '!mine.md: mine $n', 'a.md: draft'),
  leaves('checkout origin/main -- mine.md', '!mine.md: mine $n'),
  leaves('checkout HEAD~2 mine.md', '!mine.md: mine $n'),
  leaves('restore --source=HEAD~2 -SW mine.md', '!mine.md: mine $n'),
  leaves('restore .', '!a.md: draft', 'mine.md: mine $n'),
  { line: 'commit -am more', says: ['a.md', '!theirs.md'] },
  refuses('commit --amend --no-edit', 'wn commit', 'a.md: draft'),
  { line: 'tag v$n', exit: 14, next: 'wn tag v$n @' },
  leaves('pull --rebase', 'a.md: draft', 'mine.md: mine $n'),
  says('push -u origin main', 'origin'),
];

class Team {
  readonly ann: SimMachine;
  readonly ben: SimMachine;
  #values = { $n: '0', $mine: '', $theirs: '' };

  constructor(private readonly world: SimWorld) {
    [this.ann, this.ben] = [world.machine('ann'), world.machine('ben')];
  }

  async begin(): Promise<void> {
    const { ann, ben } = this;
    const invitation = join(this.world.root, 'invitation');
    for (const path of ['a.md', 'mine.md', 'theirs.md']) ben.write(path, 'one\n');
    await ben.ok('init');
    await ben.ok('commit', '-m', 'first');
    await ben.ok('member', 'init', '--yes');
    await ben.ok('member', 'add', 'ann', '--act', 'write,strong,execute', '--out', invitation);
    await ann.ok('join', invitation, '.');
  }

  async arrive(): Promise<void> {
    const { ann, ben } = this;
    const number = Number(this.#values.$n) + 1;
    const commit = async (machine: SimMachine, word: string): Promise<string> => {
      machine.write(`${word}.md`, `${machine.read(`${word}.md`)}${word} ${number}\n`);
      return (await machine.ok('commit', '-m', `${word} ${number}`)).commit.slice(0, 10);
    };
    ann.write('a.md', 'one\n');
    this.#values = {
      $n: `${number}`,
      $mine: await commit(ann, 'mine'),
      $theirs: await commit(ben, 'theirs'),
    };
    // A right changes by a commit, or by a decision about the members.
    if (number % 2 === 0) await ben.ok('invite', '--act', 'read');
    else await ben.ok('member', 'add', `guest${number}`, '--role', 'reader');
    await ann.ok('pull');
    ann.write('a.md', 'one\ndraft\n');
  }

  async check({ line, says = [], answers = '', exit = 0, next, files = [] }: Row): Promise<void> {
    const { output, exit: code } = await this.#type(line, answers);
    const said = `wn ${this.#filled(line)}\n${output}`;
    assert.equal(code, exit, said);
    const has = (whole: string, text: string): boolean =>
      whole.includes(this.#filled(text.replace(/^!/, ''))) !== text.startsWith('!');
    for (const text of says) assert.ok(has(output, text), `${text} in: ${said}`);
    if (next !== undefined) {
      assert.ok(has(output, next), said);
      assert.equal(
        (await this.#type(next.slice('wn '.length), '')).exit,
        0,
        `${next} after: ${said}`,
      );
    }
    const keepsTheirs = files.includes('!theirs.md: theirs $n') ? [] : ['theirs.md: theirs $n'];
    for (const file of [...files, ...keepsTheirs]) {
      const [, not = '', path = '', text = ''] = /^(!?)(.*): (.*)$/.exec(file)!;
      assert.ok(has(this.ann.read(path), not + text), `${file} after: ${said}`);
    }
  }

  #filled(text: string): string {
    return Object.entries(this.#values).reduce(
      (all, [name, value]) => all.replaceAll(name, value),
      text,
    );
  }

  async #type(line: string, answers: string): Promise<{ exit: number; output: string }> {
    const terminal = { hasStdout: true, answers: [...answers] };
    const shell = { cwd: this.ann.folder, env: { TERM: 'dumb', GIT_EDITOR: '' }, terminal };
    const command = this.ann.startWith(shell, splitWords(this.#filled(line)));
    const { exit } = await command.wait();
    return { exit, output: command.output.replace(/\n {2}(?=\S)/g, ' ') };
  }
}

describe('Git’s habits, after a colleague’s commit and a change of rights', () => {
  it('read what they read in Git', () =>
    inWorld(async (world) => {
      const team = new Team(world);
      await team.begin();
      for (let round = 0; round < 2; round++) {
        await team.ann.ok('push');
        await team.arrive();
        for (const row of READING) await team.check(row);
      }
    }));

  it('change what they change in Git, or ask', () =>
    inWorld(async (world) => {
      const team = new Team(world);
      await team.begin();
      for (const row of WRITING) {
        await team.arrive();
        await team.check(row);
      }
    }));
});
