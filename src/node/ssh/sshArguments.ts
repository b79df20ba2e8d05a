/**
 * The command line of the system's `ssh`, so that the user's configuration, agent, jump hosts,
 * hardware keys and `known_hosts` all count. No shell runs here; the shell over there gets words in
 * single quotes. `sshLocation.ts` checks the host's name.
 */
import type { OwnKeys } from './ownKeys.js';
import type { SshLogins } from './sshLogin.js';
import type { Environment } from '../../core/ports.js';
import type { TerminalAccess } from '../../core/terminal.js';

export interface SshTarget {
  /** Null for the user that ssh's configuration gives. */
  readonly user: string | null;
  /** A name or an IP address, without brackets. */
  readonly host: string;
  readonly port: number | null;
}

/** An SSH host with the path of a folder or repository on it. */
export interface SshLocation extends SshTarget {
  /** Relative to the user's home there unless it begins with `/`. */
  readonly path: string;
}

/** The person whom a login may ask. A `Context` is one. */
export interface LoginUser extends TerminalAccess {
  /** Gets what `ssh` prints while it has the terminal. */
  readonly stderr?: {
    readonly isTty: boolean;
    readonly columns: number;
    write(text: string): Promise<void>;
  };
  readonly interruption?: { readonly signal: AbortSignal };
  /** Absent: those of the whole process. */
  readonly sshLogins?: SshLogins;
}

export interface SystemSshSettings {
  /** The program and the user's own options. */
  readonly words: readonly string[];
  /** True if the user has named no program for `wn`. A Git remote then uses the program of Git. */
  readonly isDefault?: boolean;
  /** Where the user named the program, for hints; absent: in the settings of `wn`. */
  readonly setting?: string;
  /** Absent: told by the program's name. */
  readonly variant?: SshVariant;
  /** The folder to which paths in `words` are relative; absent: that of this process. */
  readonly cwd?: string;
  readonly user: LoginUser;
  /** The caller's own time limit for connecting. */
  readonly connectMs?: number | undefined;
  /** Gives up a login that isn't complete. */
  readonly signal?: AbortSignal | undefined;
  /** Time limit for an askpass program to answer if nobody is at a terminal. */
  readonly askpassMs?: number;
  /** Seconds for which a login stays open for later commands. With 0, it ends with this process. */
  readonly keepSeconds: number;
  /** Where a schedule or `wn up` has its keys, also those for jump hosts. */
  readonly ownKeys?: OwnKeys;
  /** Those of `ownKeys` to offer at the host. They may be restricted, so their login is never the user's. */
  readonly keyFiles?: readonly string[];
  /** True to use no open login, even if the user's configuration shares logins. */
  readonly isFresh?: boolean;
  readonly env: Environment;
}

/** Which options a program takes (git-config(1), `ssh.variant`). `simple` gets only a port. */
export type SshVariant = 'openssh' | 'plink' | 'tortoiseplink' | 'simple';

/** Null for a program whose name tells nothing, such as a script of the user's. */
export function sshVariantOf(program = 'ssh'): SshVariant | null {
  const name = /(?:^|[/\\])(ssh|plink|tortoiseplink)(?:\.exe)?$/i.exec(program)?.[1]?.toLowerCase();
  return name === 'ssh' ? 'openssh' : ((name as SshVariant | undefined) ?? null);
}

/** Whether the program takes OpenSSH's options. */
export function isOpenSsh({ variant, words }: SystemSshSettings): boolean {
  return (variant ?? sshVariantOf(words[0])) === 'openssh';
}

/** `-o NAME=VALUE` for each entry. The user's own words come first, so they override these. */
export function sshOptions(options: Readonly<Record<string, string | number>>): readonly string[] {
  return Object.entries(options).flatMap(([name, value]) => ['-o', `${name}=${value}`]);
}

/** Uses and leaves no shared login. Unlike `-o`, this overrides the user's own words. */
export const UNSHARED: readonly string[] = ['-S', 'none'];

/** From the agent, the user's own `ssh` would offer a restricted key first, and get no shell. */
export const NOT_INTO_AGENT: readonly string[] = ['-o', 'AddKeysToAgent=no'];

/** The program, its options and the host. The command for the host may follow. */
export function sshWords(
  settings: SystemSshSettings,
  { user, host, port }: SshTarget,
  options: readonly string[],
  mayPrompt = false,
): readonly string[] {
  const variant = settings.variant ?? sshVariantOf(settings.words[0]);
  const isPlink = variant === 'plink' || variant === 'tortoiseplink';
  return [
    ...(settings.words.length === 0 ? ['ssh'] : settings.words),
    ...(variant === 'simple' ? [] : ['-T']),
    ...options,
    ...(variant === 'tortoiseplink' || (isPlink && !mayPrompt) ? ['-batch'] : []),
    ...(port === null ? [] : [isPlink ? '-P' : '-p', String(port)]),
    user === null ? host : `${user}@${host}`,
  ];
}
