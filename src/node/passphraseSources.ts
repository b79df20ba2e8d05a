/** Reads the passphrase of a device's key from a file, or from the output of the user's command. */
import { closeSync, existsSync } from 'node:fs';
import { WnError } from '../core/errors.js';
import { HOME_FILE_BYTES_MAX } from '../core/limits.js';
import type { Environment } from '../core/ports.js';
import { decodeSettingsFile } from '../core/text/encodings.js';
import { readHomeBytes, userHomeFolder } from './home.js';
import { spawnShell } from './system/childProcess.js';
import { openTerminalFile } from './tty.js';

const STDERR_CHARS_MAX = 300;

/** Only the first line counts, since editors and commands add a line feed that nobody typed. */
export function passphraseIn(bytes: Uint8Array): string {
  return (
    decodeSettingsFile(bytes)
      .replace(/^\ufeff/, '')
      .split(/\r?\n/, 1)[0] ?? ''
  );
}

export function readPassphraseFile(file: string): string {
  const bytes = readHomeBytes(file);
  if (bytes !== null) return passphraseIn(bytes);
  throw new WnError('not_found', `there is no passphrase file '${file}'`, {
    hint: 'correct WN_PASSPHRASE_FILE or unset it',
  });
}

export interface PassphraseCommand {
  readonly line: string;
  readonly env: Environment;
  /** True if the command may ask the user at the terminal, as `pass` and `op` do. */
  readonly mayAsk: boolean;
  readonly signal: AbortSignal;
}

/** The first line of the output, or why there is none. The reason never quotes standard output. */
export function runPassphraseCommand({
  line,
  env,
  mayAsk,
  signal,
}: PassphraseCommand): Promise<{ readonly passphrase: string } | { readonly why: string }> {
  // Not in the workspace, where other members could put a program.
  const home = userHomeFolder(env);
  // Never wn's own input, which may carry data.
  const [input, errorsTo] = mayAsk ? [openTerminalFile('input'), openTerminalFile('output')] : [];
  const child = spawnShell(
    line,
    {},
    {
      cwd: existsSync(home) ? home : '/',
      // A `wn` in the command must not start the command again.
      env: { ...env, WN_PASSPHRASE_COMMAND: '' },
      stdio: [input ?? 'ignore', 'pipe', errorsTo ?? 'pipe'],
      windowsHide: true,
      signal,
    },
  );
  for (const fd of [input, errorsTo]) if (fd != null) closeSync(fd);
  let [output, errors] = [Buffer.alloc(0), ''];
  return new Promise((resolve) => {
    const fail = (why: string): void => {
      // A child of the shell may outlive it, and its open pipes would keep this process alive.
      child.stdout?.destroy();
      child.stderr?.destroy();
      child.kill();
      const said = errors.replace(/[\p{C}\s]+/gu, ' ').trim();
      resolve({ why: said === '' ? why : `${why} (${said})` });
    };
    child.stdout?.on('data', (more: Buffer) => {
      output = Buffer.concat([output, more]);
      if (output.byteLength > HOME_FILE_BYTES_MAX) fail('prints too much');
    });
    child.stderr?.on('data', (more: Buffer) => {
      errors = (errors + more.toString()).slice(-STDERR_CHARS_MAX);
    });
    child.once('error', () => fail(signal.aborted ? 'doesn’t end' : 'can’t be started'));
    child.once('close', (code, killedBy) => {
      const passphrase = passphraseIn(output);
      if (code !== 0) fail(`has ended with ${killedBy ?? `exit code ${code}`}`);
      else if (passphrase === '') fail('prints nothing');
      else resolve({ passphrase });
    });
  });
}
