/** Reads arguments that name a device by its key: a request, a `did:key`, or an SSH public key. */
import { join } from 'node:path';
import { decodeCapRequest } from '../../caps/request.js';
import { WnError, safeAndNext } from '../../core/errors.js';
import { shell } from '../../core/hints/commandLine.js';
import { commandName } from '../../core/hints/commandName.js';
import { whyBadPublicKey } from '../../core/model/crypto.js';
import { parseDevice, showDevice, type DeviceId } from '../../core/model/ids.js';
import { say } from '../../core/phrase.js';
import { decodeSettingsFile } from '../../core/text/encodings.js';
import { readRegularFile } from '../../node/disk/readFile.js';
import { cleanDeviceName, userHomeFolder } from '../../node/home.js';
import { parseSshPublicKey } from '../../node/sshPublicKey.js';
import type { Context } from './context.js';
import { readTextArgument } from './input.js';
import { resolveTyped } from '../../node/disk/nativePaths.js';

const KEY_FILE_BYTES_MAX = 64 * 1024;

export interface DeviceKeyArgument {
  readonly device: DeviceId;
  /** The name in the request, or the key's comment. Untrusted text: escape it before printing. */
  readonly name: string;
  /** True for an SSH key. The device has to import its private key: see `IMPORT_KEY_HINT`. */
  readonly isSshKey: boolean;
}

export const IMPORT_KEY_HINT = say`that device must first use its SSH key as its own: ${shell`${commandName('id')} --import ~/.ssh/id_ed25519`}`;

/**
 * For commands that give a device a right. Takes the text itself, a file with it, or `-`. Throws
 * `invalid` or `not_found`.
 */
export async function readDeviceKeyArgument(
  context: Context,
  argument: string,
): Promise<DeviceKeyArgument> {
  const key = keyIn(argument) ?? keyIn(smallFileAt(context, argument) ?? '');
  if (key !== null) return key;
  const hint = safeAndNext(
    'nothing was changed',
    `give the line that ${commandName('request')} printed, an SSH public key, a file with either, or -`,
  );
  const { text } = await readTextArgument(context, argument, 'request', hint);
  return keyIn(text.slice(0, KEY_FILE_BYTES_MAX)) ?? { ...decodeCapRequest(text), isSshKey: false };
}

/**
 * For commands that take a device's name or id. Turns an SSH public key, or the path of its file,
 * into the id, and returns any other word as it is. Throws `invalid` for a key of another type.
 */
export function withSshKeyAsId(context: Pick<Context, 'cwd' | 'env'>, word: string): string {
  // A device's name may also be that of a file.
  const file = /\.(pub|keys|txt)$|[/\\]/.test(word) ? smallFileAt(context, word) : null;
  const key = parseSshPublicKey(word) ?? parseSshPublicKey(file ?? '');
  return key === null ? word : showDevice(key.device);
}

function keyIn(text: string): DeviceKeyArgument | null {
  const key = parseSshPublicKey(text);
  // `wn id` prints the name after the id.
  const [, id, name = ''] = /^(did:key:\S+)(.*)$/.exec(text.trim()) ?? [];
  const device = key?.device ?? (id === undefined ? null : parseDevice(id));
  if (device === null) return null;
  if (whyBadPublicKey(device) !== null) throw new WnError('invalid', 'not a did:key of Ed25519');
  const given = (key?.comment ?? name).trim() || showDevice(device).slice(-8);
  return { device, name: cleanDeviceName(given), isSshKey: key !== null };
}

/** Null unless the path leads to a file that could hold a key. Windows' shells don't expand `~`. */
function smallFileAt({ cwd, env }: Pick<Context, 'cwd' | 'env'>, path: string): string | null {
  const file = /^~[/\\]/.test(path)
    ? join(userHomeFolder(env), path.slice(2))
    : resolveTyped(cwd, path);
  const bytes = path === '-' ? null : readRegularFile(file, KEY_FILE_BYTES_MAX);
  return bytes && decodeSettingsFile(bytes);
}
