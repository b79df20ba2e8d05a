/**
 * Fetches a starting point from an anchor, or stores one there. After the greetings for `start`, the
 * caller sends one starting point, and the other side answers with one:
 *
 *   CBOR count, then that many messages: the head and the pieces
 *
 * A caller that sends none (count 0) gets the kept one, if any. A caller that sends one gets none.
 */
import { asUint, decodeCanonical, encodeCanonical } from '../core/encoding/canonical.js';
import { orNull, WnError } from '../core/errors.js';
import { SYNC_IDLE_MS } from '../core/limits.js';
import { encodeRecord, payloadsIn } from '../core/model/frame.js';
import type { DeviceId } from '../core/model/ids.js';
import type { Clock, SecureChannel } from '../core/ports.js';
import { SilenceTimer } from '../core/silenceTimer.js';
import type { Replica } from '../repo/replica.js';
import {
  countEndings,
  hasAllRights,
  KEPT_STARTING_POINT,
  STARTING_POINT_BYTES_MAX,
  startingPointTooLarge,
  verifyStartingPoint,
  type StartingPoint,
} from '../repo/startingPoint/api.js';
import { connectionLostError } from './session/refusal.js';
import type { SharedReplica } from './shared.js';

const MESSAGES_MAX = 65_536;

/** Stores `point`, or fetches the kept one if `point` is empty. Closes the channel. */
export function callAboutStartingPoint(
  channel: SecureChannel,
  clock: Clock,
  point: StartingPoint,
): Promise<StartingPoint> {
  return withTransfer(channel, clock, async ({ send, receive }) => {
    await send(point);
    return receive(true);
  });
}

/** Answers an admitted caller. Throws `denied` and `invalid`. */
export function answerAboutStartingPoint(
  shared: SharedReplica,
  channel: SecureChannel,
  caller: DeviceId,
): Promise<void> {
  const { replica } = shared;
  return withTransfer(channel, replica.ports.clock, async ({ send, receive }) => {
    const point = await receive(await shared.read(() => hasAllRights(replica, caller)));
    if (point.length === 0) return send(await shared.read(() => keptStartingPoint(replica)));
    await shared.write(() => replica.transact(() => keep(replica, point)));
    await send([]);
  });
}

async function keep(replica: Replica, point: StartingPoint): Promise<void> {
  if (!isCurrent(replica, point))
    throw new WnError('invalid', 'a starting point that a revocation or purge has ended');
  await replica.ports.storage.replace(KEPT_STARTING_POINT, point.map(encodeRecord), false);
}

/** Empty if there is none that is whole and current. */
async function keptStartingPoint(replica: Replica): Promise<StartingPoint> {
  const point = payloadsIn(await replica.ports.storage.read(KEPT_STARTING_POINT));
  return orNull(() => isCurrent(replica, point)) === true ? point : [];
}

function isCurrent(replica: Replica, point: StartingPoint): boolean {
  const { ws, signer, endings } = verifyStartingPoint(point);
  return ws === replica.ws && endings === countEndings(replica) && hasAllRights(replica, signer);
}

interface Transfer {
  readonly send: (point: StartingPoint) => Promise<void>;
  readonly receive: (isWelcome: boolean) => Promise<StartingPoint>;
}

async function withTransfer<T>(
  channel: SecureChannel,
  clock: Clock,
  work: (transfer: Transfer) => Promise<T>,
): Promise<T> {
  const silence = new SilenceTimer(clock, SYNC_IDLE_MS, () => void channel.close());
  const frames = channel.frames()[Symbol.asyncIterator]();
  const next = async (): Promise<Uint8Array> => {
    const frame = await frames.next();
    silence.reset();
    if (frame.done === true) throw connectionLostError(null);
    return frame.value;
  };
  const send: Transfer['send'] = async (point) => {
    for (const message of [encodeCanonical(point.length), ...point]) {
      await channel.send(message);
      silence.reset();
    }
  };
  const receive: Transfer['receive'] = async (isWelcome) => {
    const count = asUint(decodeCanonical(await next()), 'count');
    if (count > 0 && !isWelcome) throw new WnError('denied', 'a starting point needs all rights');
    const point: Uint8Array[] = [];
    for (let bytes = 0; point.length < count;) {
      point.push(await next());
      bytes += point.at(-1)!.byteLength;
      if (count > MESSAGES_MAX || bytes > STARTING_POINT_BYTES_MAX) throw startingPointTooLarge();
    }
    return point;
  };
  try {
    return await work({ send, receive });
  } finally {
    silence.stop();
    await channel.close();
  }
}
