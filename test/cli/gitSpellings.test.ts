/** The table of Git's spellings is consistent with wn's commands. Scenarios test its effects. */
import assert from 'node:assert/strict';
import { tmpdir } from 'node:os';
import { matchPattern } from '../../src/cli/git/pattern.js';
import { GIT_FLAGS, GIT_SPELLINGS } from '../../src/cli/git/spellings.js';
import { locateCommand } from '../../src/cli/locate.js';
import { parseCommandLine } from '../../src/cli/parse.js';
import { TABLE } from '../../src/main/bundle.js';

const locate = (line: string) => locateCommand(line.split(' '), TABLE, tmpdir());

describe('cli: Git’s spellings', () => {
  it('has only lines that wn’s commands take', async () => {
    for (const row of Object.values(GIT_SPELLINGS).flat()) {
      const lines = 'native' in row ? row.git : 'runs' in row ? [row.runs] : [];
      for (const line of lines) {
        const { id, argv } = locate(line.replace(/ FILE…/, ''));
        await assert.doesNotReject(async () => parseCommandLine(await TABLE.load(id!), argv), line);
      }
    }
  });

  it('has no hint for a flag that the command takes', async () => {
    for (const { commands, flags } of GIT_FLAGS) {
      for (const id of commands.split(' ')) {
        const declared = Object.entries((await TABLE.load(id)).flags);
        const taken = declared.flatMap(([name, { char }]) => [`--${name}`, `-${char}`]);
        assert.deepEqual(
          flags.split(' ').filter((flag) => taken.includes(flag)),
          [],
          id,
        );
      }
    }
  });

  it('keeps global flags, and takes words after -- as paths', () => {
    assert.deepEqual(locate('-C x checkout --json HEAD~2 -- -q b'), {
      id: 'restore',
      argv: ['-C', 'x', '--json', '--discard', '--at', 'HEAD~2', '--', '-q', 'b'],
      differs: undefined,
    });
  });

  it('runs nothing for a line with a flag that no row knows', () => {
    for (const line of ['reset --hard --recurse-submodules', 'revert -n @', 'checkout -p -- a'])
      assert.throws(() => locate(line), { code: 'usage' }, line);
  });

  it('tells a file from a revision by what is on disk', () => {
    const match = (...words: string[]) =>
      matchPattern('checkout REV FILE…', { words, exists: (path) => path === 'a.md' });
    assert.deepEqual(match('v1', 'a.md')?.get('REV'), ['v1']);
    assert.equal(match('v1', 'main'), null);
  });
});
