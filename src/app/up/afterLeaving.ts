/** Ends `wn up` for a workspace that this device has left. */
import { wn } from '../../core/hints/commandLine.js';
import { commandName } from '../../core/hints/commandName.js';
import { say, type UserText } from '../../core/phrase.js';
import { sleep } from '../../core/retry.js';
import type { Context } from '../workspace/context.js';
import type { Repository } from '../workspace/repository.js';
import { backgroundStatus, type DeviceStatus } from '../findings/backgroundStatus.js';
import { takeDown } from './start.js';

const TELL_DEVICES_MS = 3_000;
const JUST_NOW_MS = 1_000;
const LOOK_MS = 100;

const ENDED = `${commandName('up')} has told the connected devices, and no longer syncs this workspace`;
const STILL_UP = say`no other device is connected, so ${commandName('up')} goes on until you run ${wn('down')}; do that after one was online`;

/**
 * Gives `wn up` a moment to tell the connected devices, and then takes the workspace down. It stays
 * up if that is the only way in which anybody can still hear of it. Returns a note for the user.
 */
export async function takeDownAfterLeaving(
  context: Context,
  repository: Repository,
): Promise<UserText | null> {
  const { clock } = context;
  const untilMs = clock.monotonicMs() + TELL_DEVICES_MS;
  const sinceMs = clock.wallMs() - JUST_NOW_MS;
  // A device that hears of it may hang up without confirming the commit.
  const hasHeard = ({ behind, lastSeenAt }: DeviceStatus): boolean =>
    behind === 0 || (lastSeenAt !== null && Date.parse(lastSeenAt) >= sinceMs);
  for (;;) {
    const { up, devices } = await backgroundStatus(repository);
    if (up === 'off') return null;
    if (devices.length === 0 || devices.some(hasHeard)) break;
    if (clock.monotonicMs() < untilMs) await sleep(clock, LOOK_MS);
    else if (repository.replica.config.remotes.length === 0) return STILL_UP;
    else break;
  }
  await takeDown(context, { folder: repository.location.root, all: false });
  return ENDED;
}
