/**
 * Keeps the secret of a new anchor's address between `wn remote add NAME ADDRESS` and
 * `wn anchors add NAME`. Addresses of remotes get into tickets and backups, so the secret waits in
 * the device's home instead.
 */
import { mkdirSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { utf8 } from '../../core/bytes.js';
import type { DeviceId } from '../../core/model/ids.js';
import { FOLDER_MODE, replaceFileAtomically } from '../../node/disk/durable.js';
import { readText } from '../../node/disk/readFile.js';
import { deviceHomeFolder } from '../../node/home.js';
import type { Context } from '../workspace/context.js';
import { anchorSecretIn } from './connect/address.js';
import { deviceAt } from './learnedRemotes.js';

/** `url` is the stored form of `typed`. Does nothing if `typed` has no secret. */
export async function keepAnchorSecret(
  context: Context,
  typed: string,
  url: string,
): Promise<void> {
  const [secret, anchor] = [anchorSecretIn(typed), deviceAt(url)];
  if (secret === null || anchor === null) return;
  const file = fileOf(context, anchor);
  const write = async (): Promise<void> => {
    mkdirSync(dirname(file), { recursive: true, mode: FOLDER_MODE });
    await replaceFileAtomically(file, utf8(secret));
  };
  // A remote needs no secret to sync, so a read-only home must not fail the command.
  await write().catch(() => undefined);
}

export function keptAnchorSecret(context: Context, anchor: DeviceId): string | null {
  return readText(fileOf(context, anchor));
}

export function forgetAnchorSecret(context: Context, anchor: DeviceId): void {
  rmSync(fileOf(context, anchor), { force: true });
}

function fileOf({ env }: Context, anchor: DeviceId): string {
  return join(deviceHomeFolder(env), 'anchor-secrets', anchor);
}
