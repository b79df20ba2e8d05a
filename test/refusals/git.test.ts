/** Exports to Git, imports from it, and workspaces inside a Git work tree. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { expectFollowed } from '../commands/followHints.js';
import { type Machine, workspaceOfOne } from '../commands/machine.js';
import { whyNoGitServer } from '../support/gitserver.js';
import { skip } from '../support/skip.js';

describe('a hint on Git', () => {
  let desk: Machine;
  let dispose = (): void => undefined;

  beforeEach(async () => {
    ({ desk, dispose } = await workspaceOfOne({ 'tasks/1.md': 'one\n', 'tasks/2.md': 'two\n' }));
  });
  afterEach(() => dispose());

  it('leads into Git and out of it', async function () {
    const why = whyNoGitServer();
    if (why !== null) skip(this, why);
    const { root } = desk;
    const git = (folder: string, ...args: readonly string[]): void => {
      const who = ['-c', 'user.name=ann', '-c', 'user.email=ann@example.com'];
      execFileSync('git', ['-C', join(root, folder), ...who, ...args], { stdio: 'pipe' });
    };
    const path = process.env['PATH'] ?? '';
    const turn = (branch: string) => (): void => git('out', 'switch', '-q', branch);
    await expectFollowed(desk, [
      ({ env }) => (env['PATH'] = root),
      ['export git ../out', 'not_found', /install Git/, ({ env }) => void (env['PATH'] = path)],
      ['import git ../desk ../in', 'failed', /see what Git says/, 'import git ../out ../in'],
      () => {
        fs.mkdirSync(join(root, 'odd/.wn'), { recursive: true });
        fs.writeFileSync(join(root, 'odd/.wn/a.md'), 'one\n');
        git('odd', 'init', '-q');
        git('odd', 'add', '-A');
        git('odd', 'commit', '-qm', 'first');
      },
      [
        'import git ../odd ../odd-in',
        'invalid',
        /rename it in the history first/,
        () => {
          git('odd', 'mv', '.wn', 'own');
          git('odd', 'commit', '-q', '--amend', '--no-edit');
        },
      ],
      ['init ../odd/one'],
      ['init ../odd/two', 'exists', /name a folder outside of it/, 'init ../two'],
      ['init ../out --here'],
      ['-C ../out commit'],
      () => {
        git('out', 'switch', '-qc', 'topic');
        fs.writeFileSync(join(root, 'out/tasks/1.md'), 'of the topic\n');
        git('out', 'commit', '-qam', 'topic');
      },
      ['-C ../out commit', 'mass_change', /switch back/, turn('main')],
      turn('topic'),
      [
        '-C ../out commit',
        'mass_change',
        /commit these changes for everybody: wn -C \S+ commit --allow-mass-change/,
        '-C ../out commit --allow-mass-change',
      ],
    ]);
    assert.equal(fs.readFileSync(join(root, 'odd-in/own/a.md'), 'utf8'), 'one\n');
  });

  it('leads to the history of a Git repository', async function () {
    const why = whyNoGitServer();
    if (why !== null) skip(this, why);
    const from = join(desk.root, 'from');
    const git = (...words: string[]): unknown => execFileSync('git', ['-C', from, ...words]);
    const person = ['-c', 'user.name=Ann', '-c', 'user.email=ann@example.org'];
    execFileSync('git', ['init', '-q', from]);
    fs.mkdirSync(join(from, '.wn'));
    fs.writeFileSync(join(from, '.wn/x'), 'x\n');
    git('add', '-A');
    git(...person, 'commit', '-qm', 'first');
    // Nobody finds the program git there.
    desk.env['PATH'] = from;
    await expectFollowed(desk, [
      [
        'import git ../home-desk ../to',
        'not_found',
        /name the folder that has \.git in it/,
        () => {
          git('mv', '.wn', 'data');
          git(...person, 'commit', '-q', '--amend', '-m', 'first');
          return 'import git ../from ../to';
        },
      ],
    ]);
    assert.equal(fs.readFileSync(join(desk.root, 'to/data/x'), 'utf8'), 'x\n');
    git('mv', 'data', '.wn');
    git(...person, 'commit', '-q', '--amend', '-m', 'first');
    await expectFollowed(desk, [
      [
        'import git ../from ../again',
        'invalid',
        /rename it in the history first/,
        () => {
          git('mv', '.wn', 'data');
          git(...person, 'commit', '-q', '--amend', '-m', 'first');
        },
      ],
    ]);
  });
});
