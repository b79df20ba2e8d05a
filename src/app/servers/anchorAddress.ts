/** Stores the anchor's last address in its root folder, for `wn anchor allow`. */
import { join } from 'node:path';
import { utf8 } from '../../core/bytes.js';
import { showDevice, type DeviceId } from '../../core/model/ids.js';
import { replaceFile } from '../../node/disk/durable.js';
import type { HostPort } from '../../node/net/tcp.js';
import { readText } from '../../node/disk/readFile.js';
import { showPlace } from '../remotes/connect/address.js';

const ADDRESS_FILE = 'address';

/** `wn://DEVICE@host:port`. Add `/WORKSPACE` for a workspace. */
export function anchorAddress(device: DeviceId, place: HostPort, named: string | null): string {
  return `wn://${showDevice(device).replace('did:key:', '')}@${named ?? showPlace(place)}`;
}

export async function keepAddress(root: string, address: string): Promise<void> {
  await replaceFile(join(root, ADDRESS_FILE), utf8(`${address}\n`));
}

/** Null until the anchor has run once. */
export function readAddress(root: string): string | null {
  return readText(join(root, ADDRESS_FILE))?.trimEnd() ?? null;
}
