/** Gives the terminal to an `ssh` that may ask, for as long as its login lasts. */
import { WnError } from '../../core/errors.js';
import { onAbort, whenAborted } from '../../core/listeners.js';
import { escapeTerminal } from '../../core/text/escapeTerminal.js';
import type { SshTarget, SystemSshSettings } from './sshArguments.js';
import { isLastWordOfSsh, silentHostError } from './sshFailures.js';
import { SshProcess, type SshSpawnOptions } from './sshProcess.js';

/** What `ssh` says if another login has taken its socket meanwhile. */
export const SOCKET_TAKEN_TEXT = 'disabling multiplexing';

/** Waits for the terminal, and gives it back once the process has answered or ended. */
export async function startAskingSsh(
  { user, signal, env }: SystemSshSettings,
  target: SshTarget,
  start: SshSpawnOptions,
): Promise<SshProcess> {
  const giveBack = await user.terminal?.lend('question');
  const process = new SshProcess(start);
  let isInLine = false;
  const show = (bytes: Buffer): void => {
    const { stderr } = user;
    // `ssh` has already made a server's notice harmless, but a program of the user's may not have.
    const lines = bytes
      .toString()
      .split(/\r?\n|\r/)
      .map(escapeTerminal);
    const unfinished = lines.pop();
    isInLine = unfinished !== '';
    // A terminal without a size, as in a container, has 0 columns.
    const isScreen = stderr?.isTty === true && env['TERM'] !== 'dumb' && stderr.columns > 0;
    const columns = isScreen ? stderr.columns : null;
    const text = lines
      .filter((line) => !isLastWordOfSsh(line) && !line.includes(SOCKET_TAKEN_TEXT))
      .map((line) => (columns === null ? `${line}\n` : aboveCursor(line, columns)));
    stderr?.write(text.join('') + unfinished).catch(() => undefined);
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
    if (isInLine) user.stderr?.write('\n').catch(() => undefined);
    for (const forget of listeners) forget();
    giveBack?.();
  });
  return process;
}

/**
 * `ssh` writes its question straight to the terminal, so that may be there before the line that it has
 * printed first, such as "try again". Each row is therefore inserted above the cursor's row.
 */
function aboveCursor(line: string, columns: number): string {
  const [down, up, save, restore, insert] = ['\x1bD', '\x1b[A', '\x1b7', '\x1b8', '\x1b[L'];
  const rows = line.match(new RegExp(`.{1,${columns}}`, 'gu')) ?? [''];
  // The first step down scrolls at the bottom of the window.
  return rows.map((row) => `${down}${up}${save}${insert}\r${row}${restore}${down}`).join('');
}
