/**
 * `ssh2` has a fixed window of 2 MiB, and refills it only when half is used. That allows little more
 * than 1 MiB in a round trip. It has no option for this, so this module sends the larger window itself.
 * The credit of `FramedChannel` still limits the memory.
 */
import type { Duplex } from 'node:stream';
import { CHANNEL_CREDIT_STEP_BYTES, CHANNEL_WIDE_CREDIT_BYTES } from '../../core/limits.js';

/** Private parts of a channel in the pinned version of `ssh2`. */
interface SshChannel {
  readonly incoming: { window: number };
  readonly outgoing: { readonly id: number; readonly state: string };
  readonly _client: {
    readonly _protocol: { channelWindowAdjust(id: number, bytes: number): void };
  };
}

export function keepWindowWide(stream: Duplex): void {
  const { incoming, outgoing, _client: client } = stream as unknown as SshChannel;
  let used = 0;
  stream.on('data', ({ byteLength }: Buffer) => {
    used += byteLength;
    const more = CHANNEL_WIDE_CREDIT_BYTES - incoming.window;
    if (used < CHANNEL_CREDIT_STEP_BYTES || more <= 0 || outgoing.state !== 'open') return;
    used = 0;
    incoming.window += more;
    client._protocol.channelWindowAdjust(outgoing.id, more);
  });
}
