/**
 * Finds and starts a program on Windows as a POSIX system would: by `PATH` alone, and with each
 * argument as it was given.
 *
 * - Windows looks in the current folder first. Anybody who may write to the workspace could put an
 *   `ssh.exe` there.
 * - `npm` and many other commands are batch files. Only cmd.exe runs those, and it takes `&`, `|`
 *   and `%NAME%` in an argument for its own syntax. The package cross-spawn doesn't prevent that
 *   for every batch file, and searches the current folder, too.
 */
import { lstatSync } from 'node:fs';
import { win32 } from 'node:path';
import { tryOr, WnError } from '../../core/errors.js';
import type { Environment } from '../../core/ports.js';
import type { ProgramLaunch, ProgramPlace } from './operatingSystem.js';
import { readSystemFile } from './posix.js';

const EXTENSIONS = ['.com', '.exe', '.bat', '.cmd'];
/** Commands that are part of cmd.exe, and have no file. */
const BUILT_IN = /^(copy|del|dir|erase|md|mkdir|mklink|move|rd|ren|rename|rmdir|type|ver)$/i;
/** The `echo` of cmd.exe would print the quotes around its arguments, and not in UTF-8. */
const ECHO = 'console.log(process.argv.slice(1).join(" "))';
const CMD_LINE_CHARS_MAX = 8_000;

export function systemProgram(name: string): string {
  return win32.join(process.env['SystemRoot'] ?? 'C:\\Windows', 'System32', name);
}

const DISK = { isFile, read: readSystemFile };

/** Throws `usage` for arguments that a batch file can't be given. */
export function launchOnWindows(
  program: string,
  args: readonly string[],
  { cwd = process.cwd(), env = process.env }: ProgramPlace,
  disk = DISK,
): ProgramLaunch {
  const hasFolder = /[\\/:]/.test(program);
  const places = hasFolder
    ? [win32.resolve(cwd, program)]
    : pathFolders(env).map((folder) => win32.join(folder, program));
  const hasExtension = EXTENSIONS.includes(win32.extname(program).toLowerCase());
  const file = places
    .flatMap((place) => (hasExtension ? [place] : EXTENSIONS.map((end) => place + end)))
    .find(disk.isFile);
  if (file !== undefined) {
    if (!/\.(bat|cmd)$/i.test(file)) return { file, args };
    const [target, ...first] = targetOfNpmShim(file, disk) ?? [];
    if (target === undefined) return throughCmd(file, args);
    return launchOnWindows(target, [...first, ...args], { cwd, env }, disk);
  }
  if (BUILT_IN.test(program)) return throughCmd(program, args);
  if (/^echo$/i.test(program)) return { file: process.execPath, args: ['-e', ECHO, '--', ...args] };
  // With a whole path, Windows doesn't search by itself, and a missing program gives ENOENT.
  const last = hasFolder ? win32.resolve(cwd, program) : systemProgram(program);
  return { file: /\.(exe|com)$/i.test(last) ? last : `${last}.exe`, args };
}

/** A copy of the environment keeps the spelling of each name, which is usually `Path`. */
function pathFolders(env: Environment): string[] {
  const name = Object.keys(env).findLast((each) => each.toUpperCase() === 'PATH');
  return ((name === undefined ? process.env['PATH'] : env[name]) ?? '')
    .split(';')
    .map((folder) => folder.replaceAll('"', ''))
    .filter((folder) => win32.isAbsolute(folder));
}

/** Doesn't follow links, since stat fails for those that start apps from Microsoft's store. */
function isFile(path: string): boolean {
  return tryOr(false, () => lstatSync(path, { throwIfNoEntry: false })?.isDirectory() === false);
}

/** The last line of such a file: a script for `_prog`, or an executable. */
const NPM_SHIM = /(?:& ("%_prog%") +|^)"%dp0%\\([^"%]+)" +%\*\s*$/m;

/**
 * The command that a batch file starts, if npm wrote that file for a package's command. Started
 * directly, the command can get any argument, such as a prompt of several lines.
 */
function targetOfNpmShim(file: string, disk: typeof DISK): readonly string[] | null {
  const text = disk.read(file);
  const [, interpreter, path] = NPM_SHIM.exec(text) ?? [];
  if (path === undefined || /^@SET /m.test(text)) return null;
  const target = win32.join(file, '..', path);
  if (interpreter === undefined) return /\.exe$/i.test(target) ? [target] : null;
  if (!text.includes('SET "_prog=node"')) return null;
  const beside = win32.join(file, '..', 'node.exe');
  return [disk.isFile(beside) ? beside : 'node.exe', target];
}

function throughCmd(file: string, args: readonly string[]): ProgramLaunch {
  const line = [file, ...args].map(quoteForCmd).join(' ');
  const why = whyNotForCmd(line);
  if (why !== null) {
    throw new WnError('usage', `${file} runs in cmd.exe, which can’t pass on ${why}`, {
      safe: 'nothing was run',
      hint: 'give that text to the command in a file, or in a variable',
    });
  }
  // No AutoRun commands, no `!NAME!`, and only the outermost quotes are removed.
  const words = ['/d', '/v:off', '/s', '/c', `"${line}"`];
  return { file: systemProgram('cmd.exe'), args: words, windowsVerbatimArguments: true };
}

/** No escape of `%` holds, because each `call` in a batch file replaces variables once more. */
function whyNotForCmd(line: string): string | null {
  if (/[\r\n]/.test(line)) return 'a line break';
  if (line.includes('%')) return 'a percent sign';
  return line.length > CMD_LINE_CHARS_MAX ? `more than ${CMD_LINE_CHARS_MAX} characters` : null;
}

/**
 * Within double quotes, `&`, `|`, `<`, `>` and `^` are text. A quote is doubled, so the text stays
 * quoted when the batch file hands it on with `%*`. The program that gets it reads `""` as one
 * quote, and halves the backslashes before a quote.
 */
function quoteForCmd(word: string): string {
  if (/^[\w@+./:\\-]+$/.test(word)) return word;
  return `"${word.replace(/(?<!\\)\\+(?="|$)/g, '$&$&').replaceAll('"', '""')}"`;
}
