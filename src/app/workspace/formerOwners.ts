/**
 * The devices from which a copy was taken over. Any other device may check a copy that isn't its own,
 * as a monitor does. For a former owner, the same state means that its syncs have stopped.
 */
import { join } from 'node:path';
import { utf8 } from '../../core/bytes.js';
import { readText } from '../../node/disk/readFile.js';
import { readDeviceId } from '../../node/home.js';
import type { Repository } from './repository.js';

const FILE = 'former-owners';
/** Each CI job may take a cached copy over. */
const OWNERS_MAX = 100;

/** Call it before the copy gets its new device. */
export async function recordFormerOwner(repository: Repository): Promise<void> {
  const { device, ports } = repository.replica;
  const owners = [...new Set([device, ...formerOwners(repository)])].slice(0, OWNERS_MAX);
  await ports.storage.replace(FILE, utf8(`${owners.join('\n')}\n`));
}

export function wasTakenFromThisDevice(repository: Repository): boolean {
  const owners = formerOwners(repository);
  const own = owners.length === 0 ? null : readDeviceId(repository.keyFolder);
  return own !== null && own !== repository.replica.device && owners.includes(own);
}

function formerOwners({ location }: Repository): readonly string[] {
  return readText(join(location.data, FILE))?.match(/\w+/g) ?? [];
}
