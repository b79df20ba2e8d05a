/** Suspends a process as Ctrl-Z does, at a moment when it keeps nobody else from writing. */
import type { ChildProcess } from 'node:child_process';
import { setTimeout } from 'node:timers/promises';
import { eventually } from '../../support/anchor.js';
import type { Device } from '../../support/device.js';

/** A command waits without a limit for a suspended writer of the index. */
const PROBE_MS_MAX = 5_000;

/** `device` is the copy that has to stay writable. SIGCONT lets the process go on. */
export async function suspendBetweenWrites(child: ChildProcess, device: Device): Promise<void> {
  await eventually('a moment in which it holds no lock', async () => {
    child.kill('SIGSTOP');
    const probe = device.run(['gc', '--lock-timeout', '0']);
    const ended = await Promise.race([probe, setTimeout(PROBE_MS_MAX, null, { ref: false })]);
    if (ended?.status === 0) return true;
    child.kill('SIGCONT');
    await probe;
    return false;
  });
}
