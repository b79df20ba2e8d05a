/** What `wn up` shows before it asks whether to make a folder a workspace. */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { findOrOfferWorkspace } from '../../src/app/up/start.js';
import { memoryContext } from '../cli/memory.js';

describe('wn up in a new folder', () => {
  let cwd: string;
  before(() => (cwd = fs.mkdtempSync(join(tmpdir(), 'wn-preview-'))));
  after(() => fs.rmSync(cwd, { recursive: true }));

  it('shows the size and what stays behind before it asks, and changes nothing after a no', async () => {
    const names = ['.env', '.stignore', 'Passwords.kdbx', 'diary.md', 'taxes.zip'];
    for (const name of names) fs.writeFileSync(join(cwd, name), 'diary.*\n');
    fs.truncateSync(join(cwd, 'taxes.zip'), 3_000_000);
    const said: string[] = [];
    const prompter = { ...memoryContext().prompter, confirm: async () => (said.push('?'), false) };
    const context = memoryContext({
      cwd,
      env: { WN_HOME: `${cwd}-home` },
      interactive: true,
      prompter,
    });
    await assert.rejects(
      findOrOfferWorkspace(context, async (line) => void said.push(line)),
      { code: 'no_repository' },
    );
    assert.match(
      said.join('\n'),
      /^to sync: 2 files, 3.*MB\n\.env .*secrets.*\ndiary\.md .*\.stignore, line 1.*\n\.stignore .*\n\?$/,
    );
    assert.deepEqual(fs.readdirSync(cwd).sort(), names);
  });
});
