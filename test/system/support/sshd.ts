/**
 * A real OpenSSH server on a free loopback port, with keys and configuration in its own folder, and
 * the settings for a client. The tests end it by its process id.
 */
import { execFileSync, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { userInfo } from 'node:os';
import { join } from 'node:path';
import { ROOT } from '../../support/program.js';
import type { Device } from '../../support/device.js';
import { whyNo } from '../../support/skip.js';
import { freePort } from './freePort.js';

const SSHD = ['/usr/sbin/sshd', '/usr/local/sbin/sshd', '/usr/bin/sshd'].find(existsSync);
/** `sshd` needs this system folder for dropping privileges. */
const EMPTY_FOLDER = '/run/sshd';
const READY_MS = 90_000;
/** OpenSSH's default, sntrup761, makes each login take ten times the CPU time. */
export const KEY_EXCHANGE = 'KexAlgorithms=curve25519-sha256';

/** The reason why there is no server for tests, or null if there is one. */
export function whyNoSshd(): string | null {
  if (SSHD === undefined) return 'no sshd here: install openssh-server';
  return whyNo('ssh', '-V', 'openssh-client');
}

export class Sshd {
  private constructor(
    readonly folder: string,
    readonly port: number,
    private readonly child: ChildProcess,
  ) {}

  static async start(folder: string, extra: readonly string[] = []): Promise<Sshd> {
    if (process.getuid?.() === 0) mkdirSync(EMPTY_FOLDER, { recursive: true });
    mkdirSync(folder, { recursive: true, mode: 0o700 });
    if (!existsSync(join(folder, 'host'))) {
      keygen(join(folder, 'host'), '');
      keygen(join(folder, 'user'), '');
      writeFileSync(join(folder, 'authorized'), readFileSync(join(folder, 'user.pub')));
      chmodSync(join(folder, 'authorized'), 0o600);
    }
    const port = await freePort();
    const config = join(folder, 'sshd_config');
    writeFileSync(config, configText(folder, port, extra));
    const child = spawn(SSHD ?? 'sshd', ['-D', '-e', '-f', config], { stdio: 'pipe' });
    let said = '';
    child.stderr.on('data', (bytes: Buffer) => (said += bytes.toString()));
    for (const endMs = Date.now() + READY_MS; !(await answers(port));) {
      if (Date.now() > endMs || child.exitCode !== null) throw new Error(`no sshd: ${said}`);
    }
    return new Sshd(folder, port, child);
  }

  get hostKey(): string {
    return readFileSync(join(this.folder, 'host.pub'), 'utf8').split(' ').slice(0, 2).join(' ');
  }

  /** This server's line for `known_hosts`. */
  get knownHost(): string {
    return `[127.0.0.1]:${this.port} ${this.hostKey}\n`;
  }

  /** The URL of a folder on the server. */
  url(path: string): string {
    return `ssh://${userInfo().username}@127.0.0.1:${this.port}${path}`;
  }

  /**
   * An `ssh` command that knows this server and its user's key, but ignores the tester's own
   * settings.
   */
  command(knownHosts = this.knownHostsFile(), more: readonly string[] = this.identity()): string {
    const options = ['-F', 'none', '-o', `UserKnownHostsFile=${knownHosts}`];
    options.push('-o', 'GlobalKnownHostsFile=none', '-o', 'StrictHostKeyChecking=yes', ...more);
    return ['ssh', ...options].map((word) => `'${word}'`).join(' ');
  }

  identity(key = join(this.folder, 'user')): readonly string[] {
    return ['-i', key, '-o', 'IdentitiesOnly=yes', '-o', 'IdentityAgent=none'];
  }

  private knownHostsFile(): string {
    const file = join(this.folder, 'known_hosts');
    writeFileSync(file, this.knownHost);
    return file;
  }

  async stop(): Promise<void> {
    if (this.child.exitCode !== null || this.child.signalCode !== null) return;
    const gone = once(this.child, 'exit');
    this.child.kill();
    await gone;
  }
}

export function keygen(file: string, passphrase: string, type = 'ed25519'): void {
  execFileSync('ssh-keygen', ['-q', '-t', type, '-N', passphrase, '-C', 'test', '-f', file]);
}

function configText(folder: string, port: number, extra: readonly string[]): string {
  return [
    `Port ${port}`,
    'ListenAddress 127.0.0.1',
    `HostKey ${join(folder, 'host')}`,
    `AuthorizedKeysFile ${join(folder, 'authorized')}`,
    `PidFile ${join(folder, 'pid')}`,
    'PasswordAuthentication no',
    'KbdInteractiveAuthentication no',
    'UsePAM no',
    'StrictModes no',
    'PrintMotd no',
    'AcceptEnv WN_HOME',
    // sshd uses the first line for each keyword, so `extra` can replace the next one.
    ...extra,
    // Otherwise each login runs the tester's own .bashrc, which can take a second.
    `SetEnv HOME=${folder}`,
    KEY_EXCHANGE,
    'MaxStartups 100',
    'PermitRootLogin yes',
    '',
  ].join('\n');
}

function answers(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect(port, '127.0.0.1');
    socket.once('error', () => setTimeout(() => resolve(false), 20));
    socket.once('data', () => {
      socket.destroy();
      resolve(true);
    });
  });
}

/** Creates a script that runs `wn` on the server as this device. */
export function served(folder: string, device: Device): string {
  const script = join(folder, `wn-of-${device.name}`);
  const lines = [
    '#!/bin/sh',
    `WN_HOME='${device.home}' exec '${process.execPath}' '${ROOT}/bin/wn.js' "$@"`,
    '',
  ];
  writeFileSync(script, lines.join('\n'), { mode: 0o755 });
  return script;
}
