/** A real process of a command that is told to end. Its clock for that runs faster. */
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { GuardedCommand } from '../../src/app/workspace/guardedCommand.js';
import { nodeClock } from '../../src/node/clock.js';
import { removeFolder, tempFolder } from '../conform/tempdir.js';
import { eventually } from '../support/anchor.js';
import { memoryContext } from './memory.js';
import { needs } from '../support/needs.js';

const SIGTERM = 128 + 15;
const SIGKILL = 128 + 9;
const FASTER = 100;

describe('a command that is told to end', () => {
  before(function () {
    needs(this, 'signals');
  });

  let folder: string;
  beforeEach(() => void (folder = tempFolder()));
  afterEach(() => removeFolder(folder));

  async function run(script: string): Promise<GuardedCommand> {
    const { env } = process;
    const after = (ms: number, then: () => void) => nodeClock.after(ms / FASTER, then);
    const context = memoryContext({ cwd: folder, env, clock: { ...nodeClock, after } });
    const running = new GuardedCommand(context, ['sh', '-c', script], {});
    await eventually('it runs', () => existsSync(join(folder, 'here')));
    return running;
  }

  it('has time for it', async () => {
    const running = await run(
      // The shell reports on standard error that the signal has ended `sleep`.
      `exec 2>/dev/null; trap 'exit 5' TERM; : >here; while :; do sleep 0.01; done`,
    );
    running.stop('SIGTERM', 10_000 * FASTER);
    assert.equal(await running.ended(), 5);
  });

  it('is killed where it does not heed that, after the shortest time that it was given', async () => {
    const running = await run(`trap '' TERM; : >here; while :; do sleep 0.01; done`);
    running.stop('SIGTERM', 10_000 * FASTER);
    running.stop('SIGTERM', 10_000);
    assert.equal(await running.ended(), SIGKILL);
  });

  it('is told as it was asked for', async () => {
    const running = await run(': >here; exec sleep 100');
    running.stop('SIGTERM', 10_000 * FASTER);
    assert.equal(await running.ended(), SIGTERM);
  });
});
