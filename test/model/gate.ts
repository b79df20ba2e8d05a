/**
 * Stops a device's traffic at one message, so that a replay can let other things happen between the
 * steps of a command. To the command, this is a network that is down for a while.
 */
import { decodeCall } from '../../src/consensus/driver/rpcMessages.js';
import { overrideChannel } from '../../src/core/channels.js';
import { orNull } from '../../src/core/errors.js';
import { decodeMessage } from '../../src/sync/session/frames.js';
import type { SimNetwork } from '../world/network.js';

export type Message = 'commits' | 'request';

/** A frame of a link begins with its kind and its channel. The record in it has a head, too. */
const [LINK_DATA, LINK_CLOSE, LINK_HEAD_BYTES, RECORD_HEAD_BYTES] = [1, 2, 5, 4];

function channelOf(frame: Uint8Array): number | null {
  const hasChannel = frame[0] === LINK_DATA || frame[0] === LINK_CLOSE;
  return hasChannel ? Buffer.from(frame).readUInt32BE(1) : null;
}

/** An early request leaves beside its commits. */
type Kind = Message | 'early request' | null;

function kindOf(frame: Uint8Array): Kind {
  const message = frame.subarray(LINK_HEAD_BYTES + RECORD_HEAD_BYTES);
  if (orNull(() => decodeMessage(message))?.type === 'runs') return 'commits';
  // The first byte of a frame for the group says whether more pieces follow.
  const ask = orNull(() => decodeCall(message.subarray(1)))?.ask;
  if (ask === 'submitEarly') return 'early request';
  return ask === 'submit' ? 'request' : null;
}

interface HeldFrame {
  readonly channel: number;
  readonly kind: Kind;
  readonly send: () => void;
}

export class Gate {
  #stopsAt: Message | null = null;
  #held: HeldFrame[] = [];

  /** Installs the gate in all connections that processes of `machine` will make. */
  constructor(network: SimNetwork, machine: string) {
    const networkOf = network.of.bind(network);
    network.of = (process) => {
      const real = networkOf(process);
      if (process.machine !== machine) return real;
      const dial: typeof real.dial = async (...args) => {
        const connection = await real.dial(...args);
        const send = async (frame: Uint8Array): Promise<void> => {
          const pass = (): Promise<void> => connection.channel.send(frame);
          const later = (): void => process.whenRunning(() => void pass().catch(() => undefined));
          const channel = channelOf(frame);
          if (channel === null || !this.#hold({ channel, kind: kindOf(frame), send: later }))
            await pass();
        };
        return { ...connection, channel: overrideChannel(connection.channel, { send }) };
      };
      return { ...real, dial };
    };
  }

  get isHolding(): boolean {
    return this.#held.some(
      ({ kind }) => (kind === 'early request' ? 'request' : kind) === this.#stopsAt,
    );
  }

  /** Lets the held message go, and all others up to the next one of this kind. */
  openUntil(message: Message | null): void {
    this.#stopsAt = message;
    for (const frame of this.#held.splice(0)) if (!this.#hold(frame)) frame.send();
  }

  /** An early request also waits with its commits. Each channel keeps its order. */
  #hold(frame: HeldFrame): boolean {
    const isStopped =
      this.#stopsAt !== null && (frame.kind === this.#stopsAt || frame.kind === 'early request');
    const waits = isStopped || this.#held.some(({ channel }) => channel === frame.channel);
    if (waits) this.#held.push(frame);
    return waits;
  }
}
