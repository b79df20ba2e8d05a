/**
 * Reads a caller's first message, to learn the workspace and purpose before answering. The returned
 * channel repeats the message for the next reader. `hello.ts` decides who is admitted.
 */
import { rethrowIfBug, WnError } from '../../core/errors.js';
import { SYNC_ADMISSION_MS, SYNC_UNPROVEN_FRAME_BYTES } from '../../core/limits.js';
import { whenAborted } from '../../core/listeners.js';
import type { Clock, SecureChannel } from '../../core/ports.js';
import { decodeMessage, encodeMessage, type HelloMessage } from './frames.js';
import { notAdmittedError } from './hello.js';
import {
  connectionLostError,
  errorMessageOf,
  NO_GREETING_TEXT,
  refusalError,
  withoutLocalDetails,
} from './refusal.js';
import { overrideChannel, prependFrames } from '../../core/channels.js';

export interface Greeting {
  readonly hello: HelloMessage;
  /** The channel including the greeting, for a session. */
  readonly channel: SecureChannel;
  /** The channel after the greeting, for code that admits the caller itself. Use only one of the two. */
  readonly rest: SecureChannel;
}

export type GreetingResult = Greeting | { readonly fault: WnError };

/**
 * Returns the greeting. A caller that sends none in time, or something else, gets the reason and is
 * disconnected.
 */
export async function readGreeting(
  channel: SecureChannel,
  clock: Pick<Clock, 'after'>,
  signal?: AbortSignal,
): Promise<GreetingResult> {
  const frames = channel.frames()[Symbol.asyncIterator]();
  let late: WnError | null = null;
  const cutOff = (why: WnError) => (): void => {
    late ??= why;
    void sendErrorAndClose(channel, late);
  };
  const cancel = clock.after(SYNC_ADMISSION_MS, cutOff(refusalError('timeout', NO_GREETING_TEXT)));
  const stop = cutOff(refusalError('interrupted', 'this program is stopping'));
  const forget = whenAborted(signal, stop);
  try {
    const first = await frames.next();
    if (first.done === true) return { fault: late ?? connectionLostError(null) };
    const message = decodeMessage(first.value, SYNC_UNPROVEN_FRAME_BYTES);
    if (message?.type !== 'hello') throw new WnError('invalid', 'a message before the greeting');
    return {
      hello: message,
      channel: channelWithReplay(channel, [first.value], frames),
      rest: channelWithReplay(channel, [], frames),
    };
  } catch (error) {
    if (!(error instanceof WnError)) throw error;
    if (late === null) await sendErrorAndClose(channel, error);
    return { fault: late ?? error };
  } finally {
    cancel();
    forget();
  }
}

/** Sends the refusal that all unwelcome callers get, and closes the channel. */
export function denyAndClose(channel: SecureChannel): Promise<void> {
  return sendErrorAndClose(channel, notAdmittedError());
}

/** Sends the reason without details of this machine, and closes the channel. */
export async function sendErrorAndClose(channel: SecureChannel, why: WnError): Promise<void> {
  const frame = encodeMessage(errorMessageOf(withoutLocalDetails(why)));
  // The peer may be gone already.
  await channel.send(frame).catch(rethrowIfBug);
  await channel.close();
}

/** Wraps a partly read channel, so that the frames in `before` are read again. */
export function channelWithReplay(
  channel: SecureChannel,
  before: readonly Uint8Array[],
  rest: AsyncIterator<Uint8Array>,
): SecureChannel {
  return overrideChannel(channel, { frames: () => prependFrames(before, rest) });
}
