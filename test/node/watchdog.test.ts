/** The one process that kills the commands of a killed `wn`. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { needs } from '../support/needs.js';
import { startChild } from './spawn.js';

describe('the watchdog', function () {
  this.timeout(30_000);

  it('kills each command that still runs, and nothing that an ended command has left', async function () {
    needs(this, 'signals', 'a POSIX shell');
    const commands = [1, 2, 3].map(() => spawn('cat', { detached: true }));
    const [first, ended, third] = commands;
    const groups = JSON.stringify(commands.map(({ pid }) => -pid!));
    const wn = startChild('watch-all-but-second', groups);
    try {
      await wn.next();
      const exits = Promise.all([once(first!, 'exit'), once(third!, 'exit')]);
      await wn.kill();
      assert.deepEqual(await exits, [
        [null, 'SIGKILL'],
        [null, 'SIGKILL'],
      ]);
      ended!.stdin.end();
      assert.deepEqual(await once(ended!, 'exit'), [0, null]);
    } finally {
      for (const child of [wn.process, ...commands]) child.kill('SIGKILL');
    }
  });
});
