/**
 * Syncs two stores in one process, for remotes given as a path (`/path`, `file://`). The session is
 * the same as over any other transport.
 */
import { WnError } from '../core/errors.js';
import { Waiters } from '../core/listeners.js';
import type { DeviceId } from '../core/model/ids.js';
import { SYNC_FRAME_BYTES_MAX } from '../core/limits.js';
import type { SecureChannel } from '../core/ports.js';
import { importBundle, writeBundle } from './bundle.js';
import { runSync, type SyncOptions, type SyncClockAndRng, type SyncReport } from './driver.js';
import type { SyncMode } from './session/frames.js';
import type { BundleSource, SyncStore } from './session/store.js';

/** One direction of a channel. Senders wait while more than one frame's worth of bytes is queued. */
class Pipe {
  private readonly queue: Uint8Array[] = [];
  private bytes = 0;
  private ended = false;
  private readonly reader = new Waiters();
  private readonly senders = new Waiters();

  async send(frame: Uint8Array): Promise<void> {
    if (this.ended) throw new WnError('unreachable', 'the channel is closed');
    this.queue.push(frame);
    this.bytes += frame.byteLength;
    this.reader.wakeAll();
    while (this.bytes > SYNC_FRAME_BYTES_MAX && !this.ended) await this.senders.wait();
  }

  async *frames(): AsyncGenerator<Uint8Array> {
    for (;;) {
      const frame = this.queue.shift();
      if (frame !== undefined) {
        this.bytes -= frame.byteLength;
        this.senders.wakeAll();
        yield frame;
      } else if (this.ended) {
        return;
      } else {
        await this.reader.wait();
      }
    }
  }

  /** Ends the stream; queued frames still arrive. */
  end(): void {
    this.ended = true;
    this.reader.wakeAll();
    this.senders.wakeAll();
  }
}

/**
 * Returns the two ends of a channel. `nearPeer` and `farPeer` are the devices that each end sees as
 * proven.
 */
export function inMemoryChannelPair(
  nearPeer: DeviceId | null = null,
  farPeer: DeviceId | null = null,
): readonly [near: SecureChannel, far: SecureChannel] {
  const [out, back] = [new Pipe(), new Pipe()];
  const end = (peer: DeviceId | null, to: Pipe, from: Pipe): SecureChannel => ({
    peer,
    frames: () => from.frames(),
    send: (frame) => to.send(frame),
    close: async () => {
      to.end();
      from.end();
    },
  });
  return [end(nearPeer, out, back), end(farPeer, back, out)];
}

interface InProcessOptions extends Omit<SyncOptions, 'mode' | 'expected'> {
  readonly farReports?: SyncOptions['reports'];
}

/**
 * Syncs two stores; the near one dials. Returns both reports, because the far side may have files
 * to update. `shared` can wrap the near end, so that it takes turns with other sessions.
 */
export async function syncStores(
  near: SyncStore,
  far: SyncStore,
  mode: SyncMode,
  ports: SyncClockAndRng,
  { farReports, ...options }: InProcessOptions = {},
  shared: (channel: SecureChannel) => SecureChannel = (channel) => channel,
): Promise<{ readonly near: SyncReport; readonly far: SyncReport }> {
  const [dialler, answerer] = inMemoryChannelPair();
  const [nearReport, farReport] = await Promise.all([
    runSync(near, shared(dialler), ports, { ...options, mode, expected: far.device }),
    runSync(far, answerer, ports, {
      ...options,
      mode: 'answer',
      onSent: undefined,
      reports: farReports,
    }),
  ]);
  return { near: nearReport, far: farReport };
}

/**
 * Pulls commits from a store whose device has lost its right, so that a session would refuse it.
 * The commits are read as a bundle, and those made before the right ended count. Nothing is sent to
 * that device.
 */
export async function pullFromRevokedStore(
  near: SyncStore,
  far: SyncStore & BundleSource,
  { clock }: Pick<SyncClockAndRng, 'clock'>,
): Promise<SyncReport> {
  const startedMs = clock.monotonicMs();
  const ours = near.have();
  let bytes = 0;
  const counted = async function* (): AsyncGenerator<Uint8Array> {
    for await (const piece of writeBundle(far, ours)) {
      bytes += piece.byteLength;
      yield piece;
    }
  };
  const { added, pending, rejected, forks, blobs } = await importBundle(counted(), near);
  return {
    ...{ ok: true, error: null, peer: far.device, peerHave: far.have(), wentBack: false },
    ...{ sent: 0, heldBack: 0, received: added, pending, rejected, forks: [], forksProven: forks },
    ...{ blobsSent: 0, blobsReceived: blobs, blobsAbsent: 0, rejectedByPeer: [] },
    ...{ bytes, frames: 0, ms: clock.monotonicMs() - startedMs },
  };
}
