/**
 * The remotes of the benchmarks beside Git: an OpenSSH server on loopback with repositories of wn
 * and Git, and an anchor. All of them are in one folder.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Device } from '../test/support/device.js';
import { allow, AnchorProcess } from '../test/support/anchor.js';
import { Sshd } from '../test/system/support/sshd.js';
import { wiretap } from '../test/system/support/wiretap.js';
import { COLD, run, type Sample } from './measure.js';

const BIN = join(import.meta.dirname, '../bin/wn.js');

/** Gives wn and Git homes in `top`, so that none of the user's settings or processes take part. */
export function ownHomes(top: string): Record<string, string> {
  writeFileSync(
    join(top, 'gitconfig'),
    '[user]\n\tname = bench\n\temail = bench@localhost\n[gc]\n\tauto = 0\n[init]\n\tdefaultBranch = main\n',
  );
  return {
    WN_HOME: join(top, 'home-bench'),
    WN_SERVICE: 'none',
    GIT_CONFIG_GLOBAL: join(top, 'gitconfig'),
    GIT_CONFIG_NOSYSTEM: '1',
    NO_COLOR: '1',
    ...COLD,
  };
}

export class Remotes {
  private readonly anchors: AnchorProcess[] = [];
  readonly env: Record<string, string>;

  private constructor(
    readonly top: string,
    private readonly sshd: Sshd,
  ) {
    const ssh = sshd.command();
    this.env = { ...ownHomes(top), WN_SSH_COMMAND: ssh, GIT_SSH_COMMAND: ssh };
  }

  static async start(top: string): Promise<Remotes> {
    const script = `#!/bin/sh\nWN_HOME='${top}/home-bench' exec '${process.execPath}' '${BIN}' "$@"\n`;
    writeFileSync(join(top, 'wn'), script, { mode: 0o755 });
    // Without these settings, the startup files of the tester's shell would take most of the
    // measured time.
    const env = `SetEnv HOME=${top} PATH=${top}:/usr/local/bin:/usr/bin:/bin`;
    // A login must cost what it costs users, so this restores OpenSSH's default key exchanges.
    const keyExchanges = 'KexAlgorithms +curve25519-sha256';
    return new Remotes(top, await Sshd.start(join(top, 'sshd'), [env, keyExchanges]));
  }

  async stop(): Promise<void> {
    for (const anchor of this.anchors) await anchor.stop('SIGTERM');
    await this.sshd.stop();
  }

  /** Makes Git's `ssh` keep its login open between commands, as wn does by default. */
  keepGitLogins(keep: boolean): void {
    const sharing = ` -o ControlMaster=auto -o ControlPersist=30 -o ControlPath=${this.path('git-login')}`;
    this.env['GIT_SSH_COMMAND'] = this.sshd.command() + (keep ? sharing : '');
  }

  path(name: string): string {
    return join(this.top, name);
  }

  remove(name: string): void {
    rmSync(this.path(name), { recursive: true, force: true });
  }

  /**
   * The URL of a local folder on the SSH server, or through another port that forwards to the
   * server.
   */
  url(name: string, port = this.sshd.port): string {
    return this.sshd.url(this.path(name)).replace(`:${this.sshd.port}/`, `:${port}/`);
  }

  /** Arguments for cloning a wn repository. */
  cloneWords(address: string, to: string): readonly string[] {
    return ['clone', address, this.path(to)];
  }

  wn(folder: string, words: readonly string[], input?: string): Sample {
    return this.run([process.execPath, BIN, ...words], folder, input);
  }

  git(folder: string, words: readonly string[], input?: string): Sample {
    return this.run(['git', ...words], folder, input);
  }

  /** Copies a file through `cat` over SSH, to measure the speed of SSH itself. */
  cat(from: string, to: string): Sample {
    const [, host = '', port = ''] = /^ssh:\/\/([^:]+):(\d+)/.exec(this.url('')) ?? [];
    const script = `${this.sshd.command()} -p ${port} ${host} cat '${from}' > '${to}' && sync '${to}'`;
    return this.run(['sh', '-c', script], '.');
  }

  /** Creates a wn repository with one committed file. */
  newWorkspace(name: string): void {
    mkdirSync(this.path(name));
    this.wn(name, ['init', '--no-recovery-key']);
    writeFileSync(join(this.path(name), 'a.md'), '# A\n');
    this.wn(name, ['commit', '-m', 'a']);
  }

  /** Starts an anchor without any data of the workspace. Returns the workspace's address there. */
  async anchorFor(name: string, root: string): Promise<string> {
    const device = new Device(this.path(name), 'bench', this.top);
    const workspace = await allow(this.path(root), device, this.path(`${root}.ticket`));
    return `${await this.startAnchor(root)}/${workspace}`;
  }

  /** Returns the anchor's address. */
  async startAnchor(root: string): Promise<string> {
    const anchor = await AnchorProcess.start(this.path(root));
    this.anchors.push(anchor);
    return anchor.address;
  }

  async stopAnchor(): Promise<void> {
    await this.anchors.pop()?.stop('SIGTERM');
  }

  /** Counts the bytes of TCP payload in both directions while a command uses a forwarding port. */
  async counted(command: (port: number) => readonly string[]): Promise<number> {
    const tap = await wiretap(this.sshd.port);
    const known = this.sshd.knownHost.replace(`:${this.sshd.port}`, `:${tap.port}`);
    writeFileSync(this.path('known_tap'), known);
    const ssh = this.sshd.command(this.path('known_tap'));
    const [program = '', ...args] = command(tap.port);
    const child = spawn(program, args, {
      env: { ...process.env, ...this.env, WN_SSH_COMMAND: ssh, GIT_SSH_COMMAND: ssh },
      stdio: 'ignore',
    });
    const [status] = (await once(child, 'exit')) as [number | null];
    const bytes = tap.recorded().reduce((sum, each) => sum + each.byteLength, 0);
    tap.close();
    if (status !== 0) throw new Error(`${program} ${args.join(' ')} failed (${String(status)})`);
    return bytes;
  }

  wnCommand(words: readonly string[]): readonly string[] {
    return [process.execPath, BIN, ...words];
  }

  private run(command: readonly string[], folder: string, input?: string): Sample {
    const cwd = this.path(folder);
    return run(command, { cwd, env: this.env, ...(input !== undefined && { input }) });
  }
}
