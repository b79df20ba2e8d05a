/** What the sides of a session say about themselves, for `wn doctor` and `wn device list`. */
import { utf8 } from '../core/bytes.js';
import { WnError } from '../core/errors.js';
import type { DeviceId } from '../core/model/ids.js';
import type { Clock, Path, Storage } from '../core/ports.js';
import { VERSION } from '../core/version.js';
import type { SyncOutcome } from './session/effects.js';
import type { AboutMessage } from './session/frames.js';

const VERSION_BYTES_MAX = 64;

export function aboutThisSide(clock: Clock, isDiskFull = false): AboutMessage {
  const wallMs = Math.max(0, Math.floor(clock.wallMs()));
  return { type: 'about', program: VERSION, wallMs, isDiskFull };
}

/** The version that a device named in its last session with this copy. Null if it named none. */
export function loadPeerProgram(storage: Storage, device: DeviceId): string | null {
  const bytes = storage.readSync(pathOf(device), 0, VERSION_BYTES_MAX);
  return Buffer.from(bytes ?? []).toString('utf8') || null;
}

export async function savePeerProgram(
  storage: Storage,
  { peer, peerProgram = '', error }: SyncOutcome,
): Promise<void> {
  if (peer === null || error !== null) return;
  try {
    if (peerProgram !== (loadPeerProgram(storage, peer) ?? ''))
      await storage.replace(pathOf(peer), utf8(peerProgram), false);
  } catch (failure) {
    // A copy on a full disk can still send.
    if (!(failure instanceof WnError)) throw failure;
  }
}

function pathOf(device: DeviceId): Path {
  return `remotes/programs/${device}`;
}
