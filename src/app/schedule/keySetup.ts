/**
 * Gives a schedule or `wn up` SSH keys of its own. The user either agrees at a terminal, or runs the
 * same steps as commands.
 */
import { existsSync, readFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { utf8 } from '../../core/bytes.js';
import { tryOr, WnError } from '../../core/errors.js';
import { shellQuoteIfNeeded } from '../../core/text/shellQuote.js';
import { ensureFolder } from '../../node/disk/durable.js';
import { readHostSettings } from '../../node/ssh/hostSettings.js';
import { jumpHostsOf } from '../../node/ssh/jumpHosts.js';
import { INSTALLED_TEXT, installScript, RENEW, RENEWED_TEXT } from '../../node/ssh/keyScripts.js';
import { keyToJump, keyToServe, type OwnKeys, type RestrictedKey } from '../../node/ssh/ownKeys.js';
import { stderrSuffix } from '../../node/ssh/remoteCommand.js';
import { sshWords, type SshTarget, type SystemSshSettings } from '../../node/ssh/sshArguments.js';
import type { Config } from '../../repo/config/api.js';
import { retryBrokenLogin } from '../remotes/connect/logins.js';
import { sshAndRemoteCommands, sshCommand } from '../remotes/connect/sshCall.js';
import type { Endpoint } from '../remotes/endpoint.js';
import type { Context } from '../workspace/context.js';
import { interruptedError } from '../workspace/failure.js';
import { runTool } from './systemJob.js';
import { writePrivateFile } from './variables.js';

/** A key, and the user's own login with which it gets to its host. */
export interface KeyInstallation {
  readonly key: RestrictedKey;
  readonly target: SshTarget;
  readonly settings: SystemSshSettings;
  /** See `HostSettings.overrides`. */
  readonly overrides: readonly string[];
}

export interface KeyPlan {
  /** The remote's host comes before its jump hosts, which may give no shell, and need no key. */
  readonly installations: readonly KeyInstallation[];
  /** True if a `ProxyCommand` leads to the host. It gets no key. */
  readonly hasProxyCommand: boolean;
}

/** Null if the program for SSH isn't OpenSSH, so that wn can't pass it a key. */
export async function planKeys(
  context: Context,
  config: Config,
  keys: OwnKeys,
  { remote, ssh, storage }: Endpoint,
): Promise<KeyPlan | null> {
  const settings = sshCommand(context, config);
  const target = ssh ?? (storage as SshTarget);
  const host = await readHostSettings(settings, target);
  if (host === null) return null;
  const hops = await jumpHostsOf(settings, host);
  const installations = hops.map((hop, at): KeyInstallation => {
    const key = keyToJump(keys, hop.target, hops[at + 1]?.host ?? host);
    return { key, target: hop.target, settings: hop.settings, overrides: hop.host.overrides };
  });
  if (ssh !== null) {
    const key = keyToServe(keys, ssh, sshAndRemoteCommands(context, config, remote, ssh).remote);
    installations.unshift({ key, target, settings, overrides: host.overrides });
  }
  return { installations, hasProxyCommand: host.get('proxycommand') !== undefined };
}

const keygenArguments = (file: string): readonly string[] => [
  ...['-q', '-t', 'ed25519', '-N', ''],
  ...['-C', 'wn-sync-only', '-f', file],
];

/** Empty if the key exists. */
export function keygenCommands(file: string): readonly string[] {
  const words = ['ssh-keygen', ...keygenArguments(file)];
  return existsSync(file) ? [] : [words.map(shellQuoteIfNeeded).join(' ')];
}

/** A copy of the script that has last succeeded at the host. A stored key may lack it. */
function receiptOf({ file }: RestrictedKey): string {
  return file.replace(/\.key$/, '.added');
}

export function wasAdded({ key }: KeyInstallation): boolean {
  return [key.file, `${key.file}.pub`, receiptOf(key)].every((file) => existsSync(file));
}

/** True if the key exists, and its host may have the launcher of another version. */
export function needsRenewal({ key }: KeyInstallation): boolean {
  if (key.path === null || !existsSync(key.file)) return false;
  return tryOr('', () => readFileSync(receiptOf(key), 'utf8')) !== installScript(key);
}

/** The line in `authorized_keys` of a key that `wasAdded`. */
export function authorizedLine({ file, options }: RestrictedKey): string {
  return `${options} ${readFileSync(`${file}.pub`, 'utf8').trim()}`;
}

/** Also writes the script that the commands send to the host, where the user can read it first. */
export async function installCommands(
  { key, target, settings, overrides }: KeyInstallation,
  { onlyRenews = false } = {},
): Promise<readonly string[]> {
  const script = key.file.replace(/\.key$/, '.sh');
  await writePrivateFile(script, utf8(installScript(key)));
  const ssh = sshWords(settings, target, overrides).map(shellQuoteIfNeeded).join(' ');
  const [publicKey, input, receipt] = [`${key.file}.pub`, script, receiptOf(key)].map(
    shellQuoteIfNeeded,
  );
  return [
    ...keygenCommands(key.file),
    `${ssh} sh -s ${onlyRenews ? RENEW : `$(cat ${publicKey})`} < ${input}`,
    `cp ${input} ${receipt}`,
  ];
}

/** Does what `installCommands` would. Throws `failed`, `unreachable` or `interrupted`. */
export async function installKey(
  context: Context,
  { key, target, settings }: KeyInstallation,
  { onlyRenews = false } = {},
): Promise<void> {
  const { signal } = context.interruption;
  const args = onlyRenews ? [RENEW] : publicKeyOf(context, key.file).split(' ');
  const [line, script] = [`sh -s ${args.map(shellQuoteIfNeeded).join(' ')}`, installScript(key)];
  const output = await retryBrokenLogin(context, () =>
    context.network.runBySystemSsh(settings, target, line, signal, script),
  );
  if (signal.aborted) throw interruptedError();
  if (output?.stdout.includes(onlyRenews ? RENEWED_TEXT : INSTALLED_TEXT) === true)
    return writePrivateFile(receiptOf(key), utf8(script));
  throw new WnError(
    'failed',
    `${target.host} doesn’t take the key${stderrSuffix(output?.stderr ?? '')}`,
  );
}

/** Makes the key if it is missing. */
function publicKeyOf({ env }: Context, file: string): string {
  ensureFolder(dirname(file));
  const made = existsSync(file) ? null : runTool(env, 'ssh-keygen', keygenArguments(file));
  const read =
    made === null || made.status === 0 ? runTool(env, 'ssh-keygen', ['-y', '-f', file]) : made;
  if (read.status === 0) return read.stdout.trim();
  throw new WnError(
    'failed',
    `ssh-keygen fails${stderrSuffix(read.error?.message ?? read.stderr.trim())}`,
  );
}
