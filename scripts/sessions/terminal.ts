/**
 * Runs the command lines of a page as its reader types them: the built `wn` on a terminal, for each device an
 * empty home, all in one scratch folder. A device's folder and variables last from line to line, as in
 * one shell. Needs bash and util-linux's `script`, which makes the terminal.
 */
import assert from 'node:assert/strict';
import { execFileSync, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { GitHost } from './gitHost.js';

/** `.ci/install` names the program that it has installed. */
const BIN = process.env['INSTALLED_WN'] ?? join(import.meta.dirname, '../../bin/wn.js');
const COLUMNS = 100;
/** Erases a line or the screen, or goes to a column. */
const CURSOR_CODE = new RegExp(`${'\x1b'}\\[\\d*[KJG]`, 'g');
const LINE_MS_MAX = 60_000;

/** Runs a unit's command in the background, so that no session installs a service on this machine. */
const SYSTEMCTL = `case "$*" in *start\\ wn-up*) ;; *) exit 0 ;; esac
setsid wn up --service < /dev/null > /dev/null 2>&1 &`;

/** Keeps the table in the device's home, so that no session changes this machine's crontab. */
const CRONTAB = `touch "$HOME/.crontab"
if [ "$1" = -l ]; then cat "$HOME/.crontab"; else cat > "$HOME/.crontab"; fi`;

/** `.ci/install` runs the real one. This one only puts the program where the line asks for it. */
const NPM = `case "$1 $3" in
  pack*) touch wn-sync-wn-0.tgz ;;
  'install --prefix') test -e "$5" && mkdir -p "$4/bin" && ln -s '${BIN}' "$4/bin/wn" ;;
esac`;

/** A line that is still running. */
export interface RunningLine {
  /** Waits until the line has printed this. */
  printed(pattern: RegExp): Promise<RegExpExecArray>;
  type(text: string): void;
  /** All that it has printed. */
  readonly ended: Promise<string>;
}

export interface TerminalOptions {
  /** By device: the words that start a program in its network. */
  readonly launchers?: Readonly<Record<string, readonly string[]>>;
  readonly env?: Readonly<Record<string, string>>;
  /** This device has no `wn` until it installs one, and its shell begins in a fresh Git checkout. */
  readonly installer?: string;
}

export class Terminal {
  readonly #top = mkdtempSync(join(tmpdir(), 'wn-session-'));
  /** Where each device's shell stands. */
  readonly #folders = new Map<string, string>();
  readonly #servers: ChildProcess[] = [];
  #gitHost: GitHost | null = null;

  constructor(private readonly options: TerminalOptions = {}) {
    for (const name of ['bin', 'installed', 'tmp']) mkdirSync(join(this.#top, name));
    mkdirSync(join(this.#top, 'media/usb'), { recursive: true });
    mkdirSync(join(this.#top, 'carried'));
    symlinkSync(BIN, join(this.#top, 'installed/wn'));
    this.#makeProgram('npm', NPM);
    // A job with `--ticket` has a temporary WN_HOME, which a real login doesn't pass on.
    this.#makeProgram('ssh', 'unset WN_HOME; cd "$HOMES/$1" && shift && HOME=$PWD exec sh -c "$*"');
    this.#makeProgram('login', 'shift; exec ssh "$@"');
    this.#makeProgram('systemctl', SYSTEMCTL);
    this.#makeProgram('crontab', CRONTAB);
    this.#makeProgram('scp', 'exec cp "$HOMES/${1%%:*}/${1#*:}" "$2"');
  }

  /** What a line prints, with its colours. All devices reach `/media/usb` and `~/Dropbox`. */
  run(device: string, line: string): string {
    const { command, args, options } = this.#prepare(device, line);
    const stdio = ['ignore', 'pipe', 'inherit'] as const;
    const printed = execFileSync(command, args, {
      ...options,
      stdio: [...stdio],
      encoding: 'utf8',
    });
    return this.#finish(device, printed);
  }

  /** Like `run`, for a line that asks a question or waits for another device. */
  start(device: string, line: string): RunningLine {
    const { command, args, options } = this.#prepare(device, line);
    const child = spawn(command, args, { ...options, stdio: ['pipe', 'pipe', 'inherit'] });
    let text = '';
    let isRunning = true;
    child.stdout.setEncoding('utf8').on('data', (chunk: string) => (text += chunk));
    const closed = once(child, 'close').finally(() => (isRunning = false));
    return {
      printed: async (pattern) => {
        while (isRunning && !pattern.test(text)) await sleep(20);
        return pattern.exec(text) ?? assert.fail(`${line} didn't print ${pattern}: ${text}`);
      },
      type: (typed) => child.stdin.write(typed),
      ended: closed.then(() => this.#finish(device, text)),
    };
  }

  /** Runs a server until `close`. Returns the match, once the server has printed it. */
  async serve(device: string, line: string, ready: RegExp): Promise<string> {
    const { options } = this.#prepare(device, '');
    const { cwd, env } = options;
    const child = spawn('bash', ['-c', `exec ${line}`], {
      cwd,
      env,
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    this.#servers.push(child);
    let text = '';
    for (const stream of [child.stdout, child.stderr])
      stream.setEncoding('utf8').on('data', (chunk: string) => (text += chunk));
    const endMs = Date.now() + LINE_MS_MAX;
    while (child.exitCode === null && Date.now() < endMs && !ready.test(text)) await sleep(20);
    return ready.exec(text)?.[0] ?? assert.fail(`${line} didn't print ${ready}: ${text}`);
  }

  /** The exit status of the device's last line. */
  statusOf(device: string): number {
    return Number(readFileSync(join(this.#top, `line-${device}.status`), 'utf8'));
  }

  #prepare(device: string, line: string) {
    const home = join(this.#top, 'home', device);
    const cwd = this.#folders.get(device) ?? this.#makeHome(home, device);
    this.#folders.set(device, cwd);
    const script = join(this.#top, `line-${device}`);
    if (GitHost.isNamedIn(line)) this.#gitHost ??= GitHost.start(join(this.#top, 'host'));
    const typed = line.replace(/(?<=^|\s)(?=\/(media|home)\/)/g, this.#top);
    const meant = this.#gitHost?.typed(typed) ?? typed;
    const before = `stty cols ${COLUMNS}; [ ! -e ${script}.env ] || . ${script}.env`;
    const after = `echo $? > ${script}.status; pwd > ${script}.folder; export -p > ${script}.env`;
    writeFileSync(script, `${before}\n${meant}\n${after}\n`);
    const launcher = this.options.launchers?.[device] ?? [];
    const [command, ...args] = [...launcher, 'script', '-qec', `bash ${script}`, '/dev/null'];
    return {
      command,
      args,
      options: { cwd, env: this.#environment(home, device), timeout: LINE_MS_MAX },
    };
  }

  #finish(device: string, printed: string): string {
    this.#folders.set(
      device,
      readFileSync(join(this.#top, `line-${device}.folder`), 'utf8').trim(),
    );
    const output = shown(printed).replaceAll(this.#top, '');
    return this.#gitHost?.shown(output) ?? output;
  }

  /** In place of `ssh` and `scp`: the other host is the device of that name. `wn` calls `login -T HOST …`. */
  #makeProgram(name: string, script: string): void {
    const text = `#!/bin/sh\nHOMES='${this.#top}/home'\n${script}\n`;
    writeFileSync(join(this.#top, 'bin', name), text, { mode: 0o755 });
  }

  /** Returns the folder in which the device's shell begins. */
  #makeHome(home: string, device: string): string {
    const settings = join(home, '.config/wn');
    mkdirSync(settings, { recursive: true, mode: 0o700 });
    writeFileSync(join(settings, 'device.json'), JSON.stringify({ name: device }));
    symlinkSync(join(this.#top, 'carried'), join(home, 'Dropbox'));
    if (device !== this.options.installer) return home;
    const checkout = join(home, 'wn');
    execFileSync('git', ['init', '-q', checkout], { env: this.#environment(home, device) });
    return checkout;
  }

  #environment(home: string, device: string): NodeJS.ProcessEnv {
    const path = [
      join(this.#top, 'bin'),
      ...(device === this.options.installer ? [] : [join(this.#top, 'installed')]),
      dirname(process.execPath),
      '/usr/bin',
      '/bin',
      '/usr/sbin',
    ];
    const settings = {
      LANG: 'C.UTF-8',
      TZ: 'UTC',
      TMPDIR: join(this.#top, 'tmp'),
      USER: 'ann',
      TERM: 'xterm-256color',
      PAGER: 'cat',
      WN_KEEP_WARM: '0',
      WN_SSH_COMMAND: 'login',
      ...this.options.env,
    };
    return { ...settings, HOME: home, PATH: path.join(delimiter), SHELL: '/bin/bash' };
  }

  close(): void {
    this.#gitHost?.stop();
    for (const server of this.#servers) server.kill('SIGKILL');
    rmSync(this.#top, { recursive: true, force: true, maxRetries: 3 });
  }
}

/** The text that is left on the screen: a terminal overwrites progress behind a carriage return. */
function shown(printed: string): string {
  const lines = printed.replace(/\r+\n/g, '\n').replace(CURSOR_CODE, '').split('\n');
  return lines
    .map((line) => line.split('\r').at(-1))
    .join('\n')
    .replace(/\n$/, '');
}
