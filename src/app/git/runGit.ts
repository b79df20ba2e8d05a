/** Runs the system's `git` for imports and exports. */
import type { ChildProcessWithoutNullStreams } from 'node:child_process';
import { once } from 'node:events';
import { WnError, safeAndNext } from '../../core/errors.js';
import type { Environment } from '../../core/ports.js';
import { spawn } from '../../node/system/childProcess.js';

const STDERR_CHARS_MAX = 500;

/** Variables that say where Git and its settings are, but not which repository it works on. */
const PASSED_ON =
  /^GIT_(EXEC_PATH|CEILING_DIRECTORIES|DISCOVERY_ACROSS_FILESYSTEM|TEMPLATE_DIR|DEFAULT_\w+|CONFIG_\w+)$/i;

/**
 * Removes variables such as `GIT_DIR`, which Git sets for hooks. They would point Git at another
 * repository than the one that the user named. Also forbids network access, because reading a
 * partial clone would otherwise fetch objects into it.
 */
function isolated(env: Environment): Environment {
  const passed = Object.entries(env).filter(
    ([name]) => !/^GIT_/i.test(name) || PASSED_ON.test(name),
  );
  return { ...Object.fromEntries(passed), GIT_ALLOW_PROTOCOL: '', GIT_NO_LAZY_FETCH: '1' };
}

export interface GitProcess {
  readonly child: ChildProcessWithoutNullStreams;
  /** Rejects with `not_found` without a `git`, and with `failed` if Git fails. */
  readonly ended: Promise<void>;
}

export function startGit(args: readonly string[], env: Environment): GitProcess {
  const child = spawn('git', args, { env: isolated(env), stdio: 'pipe' });
  let stderr = '';
  child.stderr.setEncoding('utf8').on('data', (text: string) => (stderr += text));
  child.stdin.on('error', () => undefined);
  const ended = new Promise<void>((resolve, reject) => {
    child.once('error', (cause) => {
      const hint = safeAndNext('nothing was changed', 'install Git');
      reject(
        new WnError('not_found', 'there is no program git here, which this needs', { hint, cause }),
      );
    });
    child.once('close', (status) => {
      if (status === 0) return resolve();
      const hint = 'the files here are as they were; see what Git says';
      reject(
        new WnError('failed', `git failed: ${stderr.trim().slice(0, STDERR_CHARS_MAX)}`, { hint }),
      );
    });
  });
  // Git may fail before the caller waits for it.
  ended.catch(() => undefined);
  return { child, ended };
}

/** Returns Git's output. Throws `not_found` without a `git`, and `failed` if Git fails. */
export async function runGit(
  args: readonly string[],
  env: Environment,
  /** Standard input. It is read only as fast as Git consumes it. */
  input?: AsyncIterable<string | Uint8Array>,
): Promise<string> {
  const { child, ended } = startGit(args, env);
  let output = '';
  child.stdout.setEncoding('utf8').on('data', (text: string) => (output += text));
  for await (const piece of input ?? []) {
    if (child.stdin.destroyed) break;
    if (!child.stdin.write(piece)) await Promise.race([once(child.stdin, 'drain'), ended]);
  }
  child.stdin.end();
  await ended;
  return output;
}
