/** Watches and changes the calls between a job and its anchors. */
import {
  decodeAnswer,
  decodeCall,
  encodeAnswer,
  type RunnerCall,
  encodeFailure,
} from '../../../src/app/runnerHost/calls.js';
import { overrideChannel } from '../../../src/core/channels.js';
import { decodeCanonical, encodeCanonical } from '../../../src/core/encoding/canonical.js';
import { orNull, WnError } from '../../../src/core/errors.js';
import type { Json } from '../../commands/machine.js';
import type { SimWorld } from '../world.js';

/** Counts what the machine `job` sends and receives. `change` may replace answers, also by an error, or lose them with null. */
export function tap(world: SimWorld) {
  const wire = {
    bytes: 0,
    calls: [] as RunnerCall[],
    onCall: null as ((call: RunnerCall, anchor: string) => void) | null,
    change: null as ((call: RunnerCall, answer: Json) => Json) | null,
  };
  const of = world.network.of.bind(world.network);
  world.network.of = (process) => {
    const network = of(process);
    if (process.machine !== 'job') return network;
    const dial: typeof network.dial = async (...args) => {
      const connection = await network.dial(...args);
      const { channel } = connection;
      let asked: RunnerCall | undefined;
      const send = (frame: Uint8Array): Promise<void> => {
        wire.bytes += frame.byteLength;
        asked = orNull(() => decodeCall(decodeCanonical(frame.subarray(1))))?.call;
        if (asked) wire.calls.push(asked);
        if (asked) wire.onCall?.(asked, args[0].host);
        return channel.send(frame);
      };
      async function* frames(): AsyncGenerator<Uint8Array> {
        for await (const frame of channel.frames()) {
          wire.bytes += frame.byteLength;
          const call =
            frame.byteLength > 1 && frame.byteLength < 100_000 && wire.change !== null && asked;
          const answer = call && decodeAnswer(call, decodeCanonical(frame.subarray(1)));
          if (!call || answer instanceof Error) yield frame;
          else {
            const changed = wire.change!(call, answer);
            if (changed === null) return;
            const message =
              changed instanceof WnError ? encodeFailure(changed) : encodeAnswer(call, changed);
            yield Buffer.concat([Uint8Array.of(0), encodeCanonical(message)]);
          }
        }
      }
      return { ...connection, channel: overrideChannel(channel, { send, frames }) };
    };
    return { ...network, dial };
  };
  return wire;
}
