/**
 * The SSH keys of a schedule or of `wn up`. They have no passphrase, so each may do one thing only:
 * serve one copy, or lead through one jump host. A server obeys the first line of `authorized_keys`
 * that has a key, so two purposes can't share a key. The user's own `ssh` never sees these keys.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { utf8 } from '../../core/bytes.js';
import { sha256Hex } from '../../core/model/crypto.js';
import { shellQuote } from '../../core/text/shellQuote.js';
import { LAUNCHER_SCRIPT } from './hostLauncher.js';
import type { HostSettings } from './hostSettings.js';
import { serveCommandLine, type RemoteServeCommand } from './remoteCommand.js';
import type { SshTarget } from './sshArguments.js';

export interface OwnKeys {
  /** Has the keys that wn has restricted. */
  readonly folder: string;
  /** A key that the user has added by hand, as at a Git host. Every host is offered it. */
  readonly general: string;
}

/** A key with the one thing that it may do. Its file may not exist yet. */
export interface RestrictedKey {
  readonly file: string;
  /** The start of its line in `authorized_keys` (sshd(8)). */
  readonly options: string;
  /** The folder that it syncs at the host. Null for a jump host. */
  readonly path: string | null;
}

/** Not relative, because a shell's start-up file may change into the synced folder. */
const STARTER_FILE = '~/.ssh/wn-start';

/**
 * Runs its arguments, which come from `authorized_keys`. The caller's command is never run. It only
 * shows which of its two ways to find `wn` the caller is trying, so the key still works after `wn` was
 * uploaded, or has moved with Node.js.
 */
const STARTER_SCRIPT = `# Starts wn for the keys in authorized_keys that may only sync.
case $SSH_ORIGINAL_COMMAND in "sh -c "*) ;; *) exec env "$@" ;; esac
${LAUNCHER_SCRIPT}`;

export function keyToServe(
  keys: OwnKeys,
  target: SshTarget,
  { words, path }: RemoteServeCommand,
): RestrictedKey {
  const line = `sh ${STARTER_FILE} ${serveCommandLine({ words, path })}`;
  return restrictedKey(keys, target, `restrict,command="${line.replaceAll('"', '\\"')}"`, path);
}

/** `port-forwarding` also allows listening, unless `permitlisten` names a port that only root can open. */
export function keyToJump(keys: OwnKeys, jumpHost: SshTarget, next: HostSettings): RestrictedKey {
  const open = `permitopen="[${next.get('hostname')}]:${next.get('port')}"`;
  const options = `restrict,port-forwarding,${open},permitlisten="localhost:1",command="false"`;
  return restrictedKey(keys, jumpHost, options, null);
}

function restrictedKey(
  { folder }: OwnKeys,
  { user, host, port }: SshTarget,
  options: string,
  path: string | null,
): RestrictedKey {
  const name = sha256Hex(utf8(JSON.stringify([user, host, port, options]))).slice(0, 12);
  return { file: join(folder, `${name}.key`), options, path };
}

/** The files to offer at a host, best first. `fitting` gives the key for this login's purpose. */
export function keyFilesAmong(
  keys: OwnKeys | undefined,
  fitting?: (keys: OwnKeys) => RestrictedKey,
): readonly string[] {
  if (keys === undefined) return [];
  return [fitting?.(keys).file ?? [], keys.general].flat().filter((file) => existsSync(file));
}

/** A script for `sh -s` at the host. Its arguments are the words of the public key. It can be repeated. */
export function installScript({ options, path }: RestrictedKey): string {
  const forServing = (folder: string): readonly string[] => [
    // Whoever syncs the home folder can write `.profile`, and so run any program.
    `copy=$(cd ${shellQuote(folder.replace(/^~(\/|$)/, './'))} 2>/dev/null && pwd -P) || copy=none`,
    'case $(pwd -P)/ in "${copy%/}"/*) echo "a key that syncs the home folder can’t be restricted" >&2; exit 1 ;; esac',
    `cat > ${STARTER_FILE}.$$ <<'END'\n${STARTER_SCRIPT}\nEND`,
    `mv ${STARTER_FILE}.$$ ${STARTER_FILE}`,
  ];
  return `${[
    'set -e; cd; umask 077; mkdir -p .ssh',
    '[ $# -ge 2 ] || { echo "the public key is missing" >&2; exit 1; }',
    ...(path === null ? [] : forServing(path)),
    `line=${shellQuote(options)}" $*"; file=.ssh/authorized_keys; touch $file`,
    // An editor may have left the last line without its line break.
    '[ -z "$(tail -c 1 $file)" ] || echo >> $file',
    `grep -qxF -e "$line" $file || printf '%s\\n' "$line" >> $file`,
    `echo ${INSTALLED_TEXT}`,
  ].join('\n')}\n`;
}

/** What the script prints at its end. */
export const INSTALLED_TEXT = 'added the key';
