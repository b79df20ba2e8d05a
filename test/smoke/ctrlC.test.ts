/** Ctrl-C around synchronous work. It relies on internals of Node.js, so the newest runs this, too. */
import assert from 'node:assert/strict';
import { needs } from '../support/needs.js';
import { onlyDocument, probe } from '../support/program.js';

const MOMENTS = {
  start: 'right before',
  middle: 'during',
  end: 'right after',
  later: 'long after',
};

describe('Ctrl-C', () => {
  for (const [moment, words] of Object.entries(MOMENTS)) {
    it(`${words} synchronous work ends the command with its error`, async function () {
      needs(this, 'signals');
      const { status, signal, stdout } = await probe([`ctrl-c-${moment}`, '--json']);
      assert.deepEqual([status, signal], [130, null]);
      assert.equal(onlyDocument(stdout).error?.code, 'interrupted');
    });
  }

  it('leaves the exit code of a final result that is being printed', async () => {
    const { status, stdout } = await probe(['ctrl-c-printing']);
    assert.deepEqual([status, stdout], [0, 'ctrlC: now\n']);
  });
});
