/**
 * Greetings outside of a sync session. Both sides greet and are admitted as in a session, in one
 * round trip. The dialler sends nothing else to a device that it hasn't admitted.
 */
import { WnError, hasCode } from '../core/errors.js';
import type { DeviceId, WorkspaceId } from '../core/model/ids.js';
import { SYNC_UNPROVEN_FRAME_BYTES } from '../core/limits.js';
import type { Rng, SecureChannel, Clock } from '../core/ports.js';
import type { SyncClockAndRng } from './driver.js';
import {
  ANY_WORKSPACE,
  decodeMessage,
  encodeMessage,
  NONCE_BYTES,
  SYNC_VERSIONS,
  type HelloMessage,
  type SyncMessage,
} from './session/frames.js';
import { channelWithReplay, sendErrorAndClose, type Greeting } from './session/readHello.js';
import {
  admitAndPickVersion,
  makeHello,
  type GreetingConfig,
  type GreetingStore,
} from './session/hello.js';
import { connectionLostError, refusedGreetingError } from './session/refusal.js';
import { overrideChannel } from '../core/channels.js';
import { encodeCanonical } from '../core/encoding/canonical.js';

/** An open channel between two admitted devices. */
export interface AdmittedChannel {
  /** The channel after the greetings. Its `peer` is the device proven by the transport. */
  readonly channel: SecureChannel;
  /** The other device. If the transport proves no identity, this is the id from its HELLO. */
  readonly device: DeviceId;
}

/**
 * Sends a greeting for `purpose` and waits for the answer. Closes the channel on failure. Throws
 * `denied`, `unreachable`, or `invalid` for a malformed answer.
 */
export async function greetForPurpose(
  purpose: HelloMessage['mode'],
  store: GreetingStore,
  channel: SecureChannel,
  { clock, rng }: SyncClockAndRng,
  {
    timeoutMs,
    expected = null,
  }: { readonly timeoutMs: number; readonly expected?: DeviceId | null },
): Promise<AdmittedChannel> {
  const config = greetingConfig(store, channel, rng, expected);
  try {
    const hello = encodeMessage(makeHello(config, purpose));
    const answer = await sendAndRead(channel, [hello], clock, timeoutMs);
    const { device } = admittedAnswer(answer.frame, config, purpose);
    return { channel: channelWithReplay(channel, [], answer.rest), device };
  } catch (error) {
    if (hasCode(error, 'invalid')) await sendErrorAndClose(channel, error);
    else await channel.close();
    throw error;
  }
}

/** Reads one frame after sending some. Hangs up after `timeoutMs`. Throws `unreachable`. */
export async function sendAndRead(
  channel: SecureChannel,
  frames: readonly Uint8Array[],
  clock: Pick<Clock, 'after'>,
  timeoutMs: number,
): Promise<{ readonly frame: Uint8Array; readonly rest: AsyncIterator<Uint8Array> }> {
  const cancel = clock.after(timeoutMs, () => void channel.close());
  const rest = channel.frames()[Symbol.asyncIterator]();
  try {
    for (const frame of frames) await channel.send(frame);
    const first = await rest.next();
    if (first.done === true) throw connectionLostError(null);
    return { frame: first.value, rest };
  } finally {
    cancel();
  }
}

/**
 * Like `greetForPurpose`, but the channel can be used at once. Its frames leave with the greeting if
 * this copy knows the right of the proven device, and otherwise after its answer.
 */
export function greetWithoutWaiting(...greeting: Parameters<typeof greetForPurpose>): {
  readonly channel: SecureChannel;
  readonly isEarly: boolean;
  readonly greeted: Promise<unknown>;
} {
  const [, store, opened] = greeting;
  const isEarly = opened.peer !== null && store.admit(opened.peer, encodeCanonical([])).ok;
  const greeted = greetForPurpose(...greeting);
  const channel = overrideChannel(opened, {
    async *frames() {
      yield* (await greeted).channel.frames();
    },
    async send(frame) {
      if (!isEarly) await greeted;
      await opened.send(frame).catch(async (error: unknown) => {
        // A refusal says more than the closed channel.
        await greeted;
        throw error;
      });
    },
  });
  return { channel, isEarly, greeted };
}

/** A greeting whose answer the caller reads itself. */
export function greetingFrame(
  purpose: HelloMessage['mode'],
  store: GreetingStore,
  rng: Rng,
): Uint8Array {
  const config = greetingConfig(store, { peer: null }, rng);
  return encodeMessage(makeHello(config, purpose));
}

/** Returns the HELLO of a member that answered for the same purpose. Throws for anything else. */
function admittedAnswer(
  frame: Uint8Array,
  config: GreetingConfig<GreetingStore>,
  purpose: HelloMessage['mode'],
): HelloMessage {
  const hello = asHello(decodeMessage(frame, SYNC_UNPROVEN_FRAME_BYTES));
  admitAndPickVersion(config, hello);
  if (hello.mode !== purpose)
    throw new WnError('invalid', 'an answer that doesn’t match the question');
  return hello;
}

/** Admits a caller, or refuses it and throws the reason. */
export async function admitAndAnswerGreeting(
  store: GreetingStore,
  { hello, rest }: Greeting,
  { rng }: Pick<SyncClockAndRng, 'rng'>,
): Promise<AdmittedChannel> {
  const config = greetingConfig(store, rest, rng);
  try {
    admitAndPickVersion(config, hello);
  } catch (error) {
    if (error instanceof WnError) await sendErrorAndClose(rest, error);
    throw error;
  }
  rest.noteAdmitted?.();
  await rest.send(encodeMessage(makeHello(config, hello.mode)));
  return { channel: rest, device: hello.device };
}

function greetingConfig(
  store: GreetingStore,
  { peer }: Pick<SecureChannel, 'peer'>,
  rng: Rng,
  expected: DeviceId | null = null,
): GreetingConfig<GreetingStore> {
  const nonce = rng.bytes(NONCE_BYTES);
  return { store, peer, expected, likely: null, nonce, versions: SYNC_VERSIONS };
}

interface DiscoveredWorkspace {
  readonly workspace: WorkspaceId;
  /** The HELLO message (mode `pull`) that was sent already. The session must not send it again. */
  readonly hello: Uint8Array;
  /** The channel for the sync session. It replays the peer's HELLO, which was read here. */
  readonly channel: SecureChannel;
}

/**
 * Asks which workspace is at the other end, for a member that wants another copy and knows only the
 * address. Only admitted callers get an answer. The sync that fills the copy reuses the channel, so
 * no second login is needed. Throws `denied`, `unreachable` or `invalid`, after closing the
 * channel.
 */
export async function discoverWorkspace(
  channel: SecureChannel,
  device: DeviceId,
  { clock, rng }: SyncClockAndRng,
  timeoutMs: number,
): Promise<DiscoveredWorkspace> {
  const hello = encodeMessage({
    type: 'hello',
    versions: SYNC_VERSIONS,
    workspace: ANY_WORKSPACE,
    device,
    mode: 'pull',
    credential: encodeCanonical([]),
    nonce: rng.bytes(NONCE_BYTES),
  });
  try {
    const { frame, rest } = await sendAndRead(channel, [hello], clock, timeoutMs);
    const { workspace } = asHello(decodeMessage(frame, SYNC_UNPROVEN_FRAME_BYTES));
    return { workspace, hello, channel: channelWithReplay(channel, [frame], rest) };
  } catch (error) {
    await channel.close();
    throw error;
  }
}

function asHello(message: SyncMessage | null): HelloMessage {
  if (message?.type === 'hello') return message;
  if (message?.type === 'error') throw refusedGreetingError(message);
  throw new WnError('invalid', 'a message before the greeting');
}
