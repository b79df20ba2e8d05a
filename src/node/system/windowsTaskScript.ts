/** The script that a task of Windows' Task Scheduler runs. It starts `wn` with variables and a log. */

export const PARENT_CHECK_MS = 1_000;

/** The script's last lines are `ending`, in which `run` starts the job and calls back with its exit code. */
export function taskScript(heading: string, task: object, ending: string): string {
  return [
    `// ${heading}`,
    `const task = ${JSON.stringify(task)};`,
    "const log = require('node:fs').openSync(task.log, 'a', 0o600);",
    "const run = (ended) => require('node:child_process').spawn(task.words[0], task.words.slice(1), {",
    '  env: { ...process.env, ...task.env },',
    "  stdio: ['ignore', log, log],",
    "}).on('error', () => {}).on('close', (code) => ended(code ?? 1));",
    ending,
    '',
  ].join('\n');
}

export const RUN_ONCE = 'run((code) => (process.exitCode = code));';

/**
 * Runs the job until it exits with 0. `schtasks /end` may end only conhost, the script's parent, so
 * the script then ends the job itself.
 */
export function runAsService(restartMs: number): string {
  return `const parent = process.ppid;
function hasParent() {
  try { return process.kill(parent, 0); } catch (error) { return error.code !== 'ESRCH'; }
}
const hadParent = hasParent();
const isEnded = () => hadParent && !hasParent();
let job;
function start() {
  if (!isEnded()) job = run((code) => code === 0 || isEnded() || setTimeout(start, ${restartMs}));
}
setInterval(() => isEnded() && job.kill(), ${PARENT_CHECK_MS}).unref();
start();`;
}
