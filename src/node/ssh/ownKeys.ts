/**
 * The SSH keys of a schedule or of `wn up`. They have no passphrase, so each may do one thing only:
 * serve one copy, or lead through one jump host. A server obeys the first line of `authorized_keys`
 * that has a key, so two purposes can't share a key. The user's own `ssh` never sees these keys.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { utf8 } from '../../core/bytes.js';
import { sha256Hex } from '../../core/model/crypto.js';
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
  /** The options of the first stored keys. The file is named by their hash, so they must never change. */
  readonly formerOptions: string;
  /** The folder that it syncs at the host. Null for a jump host. */
  readonly path: string | null;
}

/** Not relative, because a shell's start-up file may change into the synced folder. */
export const STARTER_FILE = '~/.ssh/wn-start';

export function keyToServe(
  keys: OwnKeys,
  target: SshTarget,
  { words, path }: RemoteServeCommand,
): RestrictedKey {
  const line = `${STARTER_FILE} ${serveCommandLine({ words, path })}`.replaceAll('"', '\\"');
  // A search for `sh` in the `PATH` could find a synced file.
  const options = `restrict,command="/bin/sh ${line}"`;
  return restrictedKey(keys, target, {
    options,
    formerOptions: `restrict,command="sh ${line}"`,
    path,
  });
}

/** `port-forwarding` also allows listening, unless `permitlisten` names a port that only root can open. */
export function keyToJump(keys: OwnKeys, jumpHost: SshTarget, next: HostSettings): RestrictedKey {
  const open = `permitopen="[${next.get('hostname')}]:${next.get('port')}"`;
  const options = `restrict,port-forwarding,${open},permitlisten="localhost:1",command="false"`;
  return restrictedKey(keys, jumpHost, { options, formerOptions: options, path: null });
}

function restrictedKey(
  { folder }: OwnKeys,
  { user, host, port }: SshTarget,
  purpose: Omit<RestrictedKey, 'file'>,
): RestrictedKey {
  const hash = sha256Hex(utf8(JSON.stringify([user, host, port, purpose.formerOptions])));
  return { file: join(folder, `${hash.slice(0, 12)}.key`), ...purpose };
}

/** The files to offer at a host, best first. `fitting` gives the key for this login's purpose. */
export function keyFilesAmong(
  keys: OwnKeys | undefined,
  fitting?: (keys: OwnKeys) => RestrictedKey,
): readonly string[] {
  if (keys === undefined) return [];
  return [fitting?.(keys).file ?? [], keys.general].flat().filter((file) => existsSync(file));
}
