/**
 * Runs the command lines of a page as its reader types them: the built `wn` on a terminal, for each device an
 * empty home, all in one scratch folder. A device's folder and variables last from line to line, as in
 * one shell. Needs bash and util-linux's `script`, which makes the terminal.
 */
import assert from 'node:assert/strict';
import { execFileSync, spawn, type SpawnOptionsWithoutStdio } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { stripVTControlCharacters } from 'node:util';
import { STAND_INS, WN } from './standIns.js';

const COLUMNS = 100;
/** Erases a line or the screen, or goes to a column. */
const CURSOR_CODE = new RegExp(`${'\x1b'}\\[\\d*[KJG]`, 'g');
const LINE_MS_MAX = 60_000;

/** The end of a screen that waits for an answer. */
const QUESTION = /[\]?:>)] $/;
const QUESTION_MS = 200;
const SETTLED_MS = 1_000;

/** A line that is still running. */
export interface RunningLine {
  /** Waits until the line has printed this. */
  printed(pattern: RegExp): Promise<RegExpExecArray>;
  /** The screen, once the line has printed nothing more for a while. */
  settled(): Promise<string>;
  type(text: string): void;
  /** Types each of these at a question, as long as the line asks. */
  answer(answers: readonly string[]): void;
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

interface PreparedLine {
  readonly command: string;
  readonly args: readonly string[];
  readonly options: SpawnOptionsWithoutStdio;
}

export class Terminal {
  readonly #top = mkdtempSync(join(tmpdir(), 'wn-session-'));
  /** Where each device's shell stands. */
  readonly #folders = new Map<string, string>();
  #besideCount = 0;

  constructor(private readonly options: TerminalOptions = {}) {
    for (const name of ['bin', 'installed', 'tmp']) mkdirSync(join(this.#top, name));
    mkdirSync(join(this.#top, 'media/usb'), { recursive: true });
    mkdirSync(join(this.#top, 'carried'));
    symlinkSync(WN, join(this.#top, 'installed/wn'));
    for (const [name, script] of Object.entries(STAND_INS)) {
      const text = `#!/bin/sh\nTOP='${this.#top}'\n${script}\n`;
      writeFileSync(join(this.#top, 'bin', name), text, { mode: 0o755 });
    }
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
    return this.#watch(line, this.#prepare(device, line), (text) => this.#finish(device, text));
  }

  /** Starts a line in a second window of the device. It has no time limit: end it with its machine. */
  startBeside(device: string, line: string): RunningLine {
    const prepared = this.#prepare(device, line, `beside-${++this.#besideCount}`);
    const options = { ...prepared.options, timeout: 0 };
    return this.#watch(line, { ...prepared, options }, (text) => this.#screenOf(text));
  }

  #watch(
    line: string,
    { command, args, options }: PreparedLine,
    finish: (text: string) => string,
  ): RunningLine {
    const child = spawn(command, args, { ...options, stdio: ['pipe', 'pipe', 'inherit'] });
    let [text, isRunning, printedAtMs] = ['', true, Date.now()];
    child.stdin.on('error', () => undefined);
    child.stdout.setEncoding('utf8').on('data', (chunk: string) => {
      [text, printedAtMs] = [text + chunk, Date.now()];
    });
    const closed = once(child, 'close').finally(() => (isRunning = false));
    const until = async (holds: () => boolean): Promise<void> => {
      const endMs = Date.now() + LINE_MS_MAX;
      while (isRunning && !holds() && Date.now() < endMs) await sleep(20);
    };
    const isQuietFor = (ms: number): boolean => Date.now() - printedAtMs > ms;
    const answer = async (answers: readonly string[]): Promise<void> => {
      for (const typed of answers) {
        const from = text.length;
        const asks = (): boolean => QUESTION.test(stripVTControlCharacters(text.slice(from)));
        await until(() => isQuietFor(QUESTION_MS) && asks());
        if (isRunning) child.stdin.write(`${typed === 'Enter' ? '' : typed}\n`);
      }
    };
    return {
      printed: async (pattern) => {
        await until(() => pattern.test(text));
        return pattern.exec(text) ?? assert.fail(`${line} didn't print ${pattern}: ${text}`);
      },
      settled: () => until(() => isQuietFor(SETTLED_MS)).then(() => this.#screenOf(text)),
      type: (typed) => child.stdin.write(typed),
      answer: (answers) => void answer(answers),
      ended: closed.then(() => finish(text)),
    };
  }

  /** The exit status of the device's last line. */
  statusOf(device: string): number {
    return Number(readFileSync(join(this.#top, `line-${device}.status`), 'utf8'));
  }

  #prepare(device: string, line: string, window = `line-${device}`): PreparedLine {
    const home = join(this.#top, 'home', device);
    const cwd = this.#folders.get(device) ?? this.#makeHome(home, device);
    this.#folders.set(device, cwd);
    const [script, variables] = [join(this.#top, window), join(this.#top, `line-${device}.env`)];
    const typed = line.replace(/(?<=^|\s)(?=\/(media|home)\/)/g, this.#top);
    const before = `stty cols ${COLUMNS}; [ ! -e ${variables} ] || . ${variables}; cd '${cwd}'; set -a`;
    const after = `echo $? > ${script}.status; pwd > ${script}.folder; export -p > ${script}.env`;
    // A line that is cut off leaves no status of its own.
    writeFileSync(`${script}.status`, '-1');
    writeFileSync(script, `${before}\n${typed}\n${after}\n`);
    const launcher = this.options.launchers?.[device] ?? [];
    const [command, ...args] = [...launcher, 'script', '-qec', `bash ${script}`, '/dev/null'];
    const env = this.#environment(home, device);
    return { command, args, options: { cwd: this.#top, env, timeout: LINE_MS_MAX } };
  }

  #finish(device: string, printed: string): string {
    const folder = readFileSync(join(this.#top, `line-${device}.folder`), 'utf8');
    this.#folders.set(device, folder.trim());
    return this.#screenOf(printed);
  }

  #screenOf(printed: string): string {
    return shown(printed).replaceAll(this.#top, '');
  }

  /** Returns the folder in which the device's shell begins. */
  #makeHome(home: string, device: string): string {
    const settings = join(home, '.config/wn');
    mkdirSync(settings, { recursive: true, mode: 0o700 });
    writeFileSync(join(settings, 'device.json'), JSON.stringify({ name: device }));
    symlinkSync(join(this.#top, 'carried'), join(home, 'Dropbox'));
    const launcher = this.options.launchers?.[device] ?? [];
    writeFileSync(join(this.#top, `launcher-${device}`), launcher.join(' '));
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
      '/usr/local/bin',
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
