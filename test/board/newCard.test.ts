/** Where the board puts a card that names no folder. */
import assert from 'node:assert/strict';
import { workspaceOfOne } from '../commands/machine.js';
import { Browser } from '../support/browser.js';

describe('the first card of a workspace for tasks', () => {
  it('isn’t put beside the hidden instructions for agents', async () => {
    const { desk, dispose } = await workspaceOfOne({
      'wn.yaml': 'types:\n  task:\n    match: "*.md"\n    fields:\n      status: {}\n',
      '.agents/skills/wn-tasks/SKILL.md': '# Tasks\n',
    });
    const board = await desk.serve('board');
    try {
      const browser = await Browser.signedIn(board.address);
      await browser.post('api/cards', { title: 'Bake', set: { status: 'todo' } });
      assert.match(desk.read('bake.md'), /# Bake/);
    } finally {
      await board.stop();
      dispose();
    }
  });
});
