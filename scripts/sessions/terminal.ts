/**
 * Runs the command lines of a page as its reader types them: the built `wn` on a terminal, for each device an
 * empty home, all in one scratch folder. Needs bash and util-linux's `script`, which makes the terminal.
 */
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, dirname, join } from 'node:path';
import { GitHost } from './gitHost.js';

const BIN = join(import.meta.dirname, '../../bin/wn.js');
const COLUMNS = 100;
const LINE_MS_MAX = 60_000;

export class Terminal {
  readonly #top = mkdtempSync(join(tmpdir(), 'wn-session-'));
  /** Where each device's shell stands. */
  readonly #folders = new Map<string, string>();
  #gitHost: GitHost | null = null;

  constructor() {
    mkdirSync(join(this.#top, 'bin'));
    mkdirSync(join(this.#top, 'media/usb'), { recursive: true });
    mkdirSync(join(this.#top, 'carried'));
    symlinkSync(BIN, join(this.#top, 'bin/wn'));
    this.#makeProgram('ssh', 'cd "$HOMES/$1" && shift && HOME=$PWD exec sh -c "$*"');
    this.#makeProgram('login', 'shift; exec ssh "$@"');
    this.#makeProgram('scp', 'exec cp "$HOMES/${1%%:*}/${1#*:}" "$2"');
  }

  /** What a line prints, with its colours. All devices reach `/media/usb` and `~/Dropbox`. */
  run(device: string, line: string): string {
    const home = join(this.#top, 'home', device);
    const folder = this.#folders.get(device) ?? this.#makeHome(home, device);
    const [script, standing] = [join(this.#top, 'line'), join(this.#top, 'standing')];
    if (GitHost.isNamedIn(line)) this.#gitHost ??= GitHost.start(join(this.#top, 'host'));
    const typed = line.replace(/(?<=^|\s)(?=\/(media|home)\/)/g, this.#top);
    const meant = this.#gitHost?.typed(typed) ?? typed;
    writeFileSync(script, `stty cols ${COLUMNS}\n${meant}\npwd > ${standing}\n`);
    const printed = execFileSync('script', ['-qec', `bash ${script}`, '/dev/null'], {
      cwd: folder,
      env: this.#environment(home),
      stdio: ['ignore', 'pipe', 'inherit'],
      encoding: 'utf8',
      timeout: LINE_MS_MAX,
    });
    this.#folders.set(device, readFileSync(standing, 'utf8').trim());
    const output = shown(printed).replaceAll(this.#top, '');
    return this.#gitHost?.shown(output) ?? output;
  }

  /** In place of `ssh` and `scp`: the other host is the device of that name. `wn` calls `login -T HOST …`. */
  #makeProgram(name: string, script: string): void {
    const text = `#!/bin/sh\nHOMES='${this.#top}/home'\n${script}\n`;
    writeFileSync(join(this.#top, 'bin', name), text, { mode: 0o755 });
  }

  #makeHome(home: string, device: string): string {
    const settings = join(home, '.config/wn');
    mkdirSync(settings, { recursive: true, mode: 0o700 });
    writeFileSync(join(settings, 'device.json'), JSON.stringify({ name: device }));
    symlinkSync(join(this.#top, 'carried'), join(home, 'Dropbox'));
    return home;
  }

  #environment(home: string): NodeJS.ProcessEnv {
    const path = [join(this.#top, 'bin'), dirname(process.execPath), '/usr/bin', '/bin'];
    const settings = {
      LANG: 'C.UTF-8',
      TZ: 'UTC',
      TERM: 'xterm-256color',
      PAGER: 'cat',
      WN_SSH_COMMAND: 'login',
    };
    return { ...settings, HOME: home, PATH: path.join(delimiter), SHELL: '/bin/bash' };
  }

  close(): void {
    this.#gitHost?.stop();
    rmSync(this.#top, { recursive: true, force: true });
  }
}

/** The text that is left on the screen: a terminal overwrites progress behind a carriage return. */
function shown(printed: string): string {
  const lines = printed.replaceAll('\r\n', '\n').replaceAll('\x1b[2K', '').split('\n');
  return lines
    .map((line) => line.split('\r').at(-1))
    .join('\n')
    .replace(/\n$/, '');
}
