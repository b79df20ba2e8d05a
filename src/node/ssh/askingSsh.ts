/** Gives the terminal to an `ssh` that may ask, for as long as its login lasts. */
import { WnError } from '../../core/errors.js';
import { onAbort, whenAborted } from '../../core/listeners.js';
import { escapeTerminal } from '../../core/text/escapeTerminal.js';
import type { SshTarget, SystemSshSettings } from './sshArguments.js';
import { isLastWordOfSsh, silentHostError } from './sshFailures.js';
import { SshProcess, type SshSpawnOptions } from './sshProcess.js';

/** Waits for the terminal, and gives it back once the process has answered or ended. */
export async function startAskingSsh(
  { user, signal }: SystemSshSettings,
  target: SshTarget,
  start: SshSpawnOptions,
): Promise<SshProcess> {
  const giveBack = await user.terminal?.lend('question');
  const process = new SshProcess(start);
  const show = (bytes: Buffer): void => {
    // `ssh` has already made a server's notice harmless, but a program of the user's may not have.
    const lines = bytes.toString().split(/\r?\n|\r/);
    const text = lines
      .filter((line) => !isLastWordOfSsh(line))
      .map(escapeTerminal)
      .join('\n');
    if (text !== '') user.stderr?.write(text).catch(() => undefined);
  };
  process.child.stderr.on('data', show);
  const interrupt = (): void => process.end(new WnError('interrupted', 'interrupted'));
  const listeners = [
    // Only a new interruption counts. A program that was told to stop must still release its claim.
    onAbort(user.interruption?.signal, interrupt),
    whenAborted(signal, () => process.end(silentHostError(target, ''))),
  ];
  void process.answered.then(() => {
    process.child.stderr.off('data', show);
    for (const forget of listeners) forget();
    giveBack?.();
  });
  return process;
}
