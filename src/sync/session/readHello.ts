/**
 * Reads a caller's first message, to learn the workspace and purpose before answering. The returned
 * channel repeats the message for the next reader. `hello.ts` decides who is admitted.
 */
import { WnError } from '../../core/errors.js';
import { SYNC_ADMISSION_MS, SYNC_UNPROVEN_FRAME_BYTES } from '../../core/limits.js';
import type { Clock, SecureChannel } from '../../core/ports.js';
import { decodeMessage, encodeMessage, type Hello } from './frames.js';
import { notAdmitted } from './hello.js';
import { cutShort, refusal, refusalOf, withoutLocalDetails } from './refusal.js';
import { overrideChannel, prependFrames } from '../../core/channels.js';

export interface Greeting {
  readonly hello: Hello;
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
    void refuse(channel, late);
  };
  const cancel = clock.after(SYNC_ADMISSION_MS, cutOff(refusal('timeout', 'no greeting in time')));
  const stop = cutOff(refusal('interrupted', 'this program is stopping'));
  signal?.addEventListener('abort', stop);
  if (signal?.aborted === true) stop();
  try {
    const first = await frames.next();
    if (first.done === true) return { fault: late ?? cutShort(null) };
    const message = decodeMessage(first.value, SYNC_UNPROVEN_FRAME_BYTES);
    if (message?.type !== 'hello') throw new WnError('invalid', 'a message before the greeting');
    return {
      hello: message,
      channel: replayFrames(channel, [first.value], frames),
      rest: replayFrames(channel, [], frames),
    };
  } catch (error) {
    if (!(error instanceof WnError)) throw error;
    if (late === null) await refuse(channel, error);
    return { fault: late ?? error };
  } finally {
    cancel();
    signal?.removeEventListener('abort', stop);
  }
}

/** Sends the refusal that all unwelcome callers get, and closes the channel. */
export function refuseCaller(channel: SecureChannel): Promise<void> {
  return refuse(channel, notAdmitted());
}

/** Sends the reason without details of this machine, and closes the channel. */
export async function refuse(channel: SecureChannel, why: WnError): Promise<void> {
  const reason = withoutLocalDetails(why);
  const frame = encodeMessage({ type: 'error', code: refusalOf(reason), text: reason.message });
  try {
    await channel.send(frame);
  } catch (error) {
    // The peer may be gone already.
    if (!(error instanceof WnError)) throw error;
  }
  await channel.close();
}

/** Wraps a partly read channel, so that the frames in `before` are read again. */
export function replayFrames(
  channel: SecureChannel,
  before: readonly Uint8Array[],
  rest: AsyncIterator<Uint8Array>,
): SecureChannel {
  return overrideChannel(channel, { frames: () => prependFrames(before, rest) });
}
