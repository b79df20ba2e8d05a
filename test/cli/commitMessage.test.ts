import assert from 'node:assert/strict';
import { tmpdir } from 'node:os';
import { editMessage } from '../../src/cli/commitMessage.js';
import { ProcessTerminal } from '../../src/cli/terminal.js';
import { needs } from '../support/needs.js';
import { memoryContext } from './memory.js';

const CHANGES = [{ path: 'two\nlines.md', change: 'added' }] as const;
const NO_GIT_SETTINGS = { GIT_CONFIG_NOSYSTEM: '1' };

describe('cli: the editor for a commit message', () => {
  const edit = (env: Record<string, string>, draft?: string) =>
    editMessage(memoryContext({ env: { ...NO_GIT_SETTINGS, ...env } }), tmpdir(), CHANGES, draft);

  it('gives what the user typed, without comments and CRs', async function () {
    needs(this, 'a POSIX shell');
    const EDITOR = String.raw`printf 'title\r\n# note\r\n\r\nbody\r\n' >>`;
    assert.equal(await edit({ EDITOR }), 'title\n\nbody');
  });

  it('starts with the given message, and prefers VISUAL', async function () {
    needs(this, 'a POSIX shell');
    assert.equal(await edit({ VISUAL: 'true', EDITOR: 'false' }, 'draft'), 'draft');
  });

  it('runs while progress is hidden', async function () {
    needs(this, 'a POSIX shell');
    const calls: string[] = [];
    const hide = () => (calls.push('hide'), () => void calls.push('show'));
    const terminal = new ProcessTerminal({ hide });
    await editMessage(
      memoryContext({ env: { GIT_EDITOR: 'true' }, terminal }),
      tmpdir(),
      CHANGES,
      'draft',
    );
    assert.deepEqual(calls, ['hide', 'show']);
  });

  it('is left out where none is set and vi can’t work', async () => {
    assert.equal(await edit({ TERM: 'dumb' }), undefined);
  });
});
