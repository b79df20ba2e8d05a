/**
 * What OpenSSH will do for a host, as `ssh -G` prints it (ssh_config(5)), and the options that wn adds
 * because of that.
 */
import type { SpawnOptions } from 'node:child_process';
import { existsSync } from 'node:fs';
import { CONNECT_MS } from '../../core/limits.js';
import { waitAtMost } from '../../core/retry.js';
import { nodeClock } from '../clock.js';
import { spawn, spawnSync } from '../system/childProcess.js';
import { SYSTEM } from '../system/current.js';
import { userAccount } from '../userAccount.js';
import { collectOutput } from './remoteCommand.js';
import {
  isOpenSsh,
  sshOptions,
  sshWords,
  type SshTarget,
  type SystemSshSettings,
} from './sshArguments.js';

/** `ssh -G` connects to nothing, but it runs `Match exec` and may look up names. */
const ANSWER_MS = 5_000;

export class HostSettings {
  private readonly values = new Map<string, readonly string[]>();

  constructor(readonly printed: string) {
    for (const [, name = '', value = ''] of printed.matchAll(/^(\w+) (.*)$/gm))
      this.values.set(name, [...this.all(name), value]);
  }

  /** Takes a name in lower case. Undefined for an option that is unset or `none`. */
  get(name: string): string | undefined {
    return this.all(name).find((value) => value !== 'none');
  }

  all(name: string): readonly string[] {
    return this.values.get(name) ?? [];
  }

  /** True if another program makes the connection, and may need a login of its own. */
  get isProxied(): boolean {
    return (this.get('proxyjump') ?? this.get('proxycommand')) !== undefined;
  }

  /** Options that undo the settings meant for a person's shell there, as `scp` does. */
  get overrides(): readonly string[] {
    const isOn = (name: string): boolean => this.get(name) === 'yes';
    const forwards = ['localforward', 'remoteforward', 'dynamicforward'];
    // An older OpenSSH refuses options that it doesn't know, so each is given only if it is set.
    return sshOptions({
      ...(this.get('remotecommand') !== undefined && { RemoteCommand: 'none' }),
      ...(this.all('sessiontype').some((type) => type !== 'default') && { SessionType: 'default' }),
      ...(isOn('stdinnull') && { StdinNull: 'no' }),
      ...(isOn('forkafterauthentication') && { ForkAfterAuthentication: 'no' }),
      ...(isOn('permitlocalcommand') && { PermitLocalCommand: 'no' }),
      // An open login would block the ports that the user's own `ssh` needs.
      ...(forwards.some((name) => this.values.has(name)) && { ClearAllForwardings: 'yes' }),
      // Without its errors, a refusal would look like a host that is away.
      ...(/^(quiet|silent|fatal)$/i.test(this.get('loglevel') ?? '') && { LogLevel: 'ERROR' }),
    });
  }

  /** Options that offer `files` first. Given a key, `ssh` no longer tries its default files by itself. */
  keyOptions(files: readonly string[]): readonly string[] {
    if (files.length === 0) return [];
    // OpenSSH takes the home folder from the user database, not from `HOME`.
    const home = userAccount()?.homedir ?? '';
    const usual = this.all('identityfile').filter((file) =>
      existsSync(file.replace(/^~/, () => home)),
    );
    return [...files, ...usual].flatMap((file) => ['-i', file]);
  }

  /**
   * The time limit for connecting, if wn sets one. A proxy's own login counts towards that limit, so
   * it may be slow, or wait for the user to type.
   */
  connectLimitMs(givenMs: number | undefined, mayPrompt: boolean): number | undefined {
    if (this.isProxied) return mayPrompt ? undefined : givenMs;
    return givenMs ?? (this.get('connecttimeout') === undefined ? CONNECT_MS : undefined);
  }
}

/** Null if the program isn't OpenSSH, or fails. The login then reports what is wrong. */
export async function readHostSettings(
  settings: SystemSshSettings,
  target: SshTarget,
): Promise<HostSettings | null> {
  if (!isOpenSsh(settings)) return null;
  const [program = '', ...args] = sshWords(settings, target, ['-G']);
  const child = spawn(program, args, { ...placeOf(settings), stdio: ['ignore', 'pipe', 'pipe'] });
  const ended = new Promise((resolve) => child.on('error', resolve).once('close', resolve));
  const { stdout } = await collectOutput(child, waitAtMost(nodeClock, ANSWER_MS, ended));
  child.kill();
  return child.exitCode === 0 ? parse(stdout) : null;
}

/** Like `readHostSettings`, for the start of a command, when nothing else has to run. */
export function readHostSettingsSync(
  settings: SystemSshSettings,
  target: SshTarget,
): HostSettings | null {
  if (!isOpenSsh(settings)) return null;
  const [program = '', ...args] = sshWords(settings, target, ['-G']);
  const { status, stdout } = spawnSync(program, args, { ...placeOf(settings), timeout: ANSWER_MS });
  return status === 0 ? parse(String(stdout)) : null;
}

function placeOf({ env, cwd }: SystemSshSettings): Pick<SpawnOptions, 'env' | 'cwd' | 'detached'> {
  return { env, cwd, detached: SYSTEM.programs.hasProcessGroups };
}

function parse(printed: string): HostSettings | null {
  const host = new HostSettings(printed);
  return host.get('hostname') === undefined ? null : host;
}
