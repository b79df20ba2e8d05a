/** The answering side of a link in which only the caller opens sessions. */
import { whenAborted } from '../../core/listeners.js';
import type { Clock, SecureChannel } from '../../core/ports.js';
import { Multiplexer } from './multiplexer.js';

/**
 * Runs `answer` for each session, which must not reject. Resolves when the link and all its sessions
 * have ended. After `draining` is aborted, the link closes as soon as it has no session.
 */
export async function serveLink(
  link: SecureChannel,
  clock: Clock,
  answer: (channel: SecureChannel) => Promise<unknown>,
  draining?: AbortSignal,
): Promise<void> {
  const sessions = new Set<Promise<void>>();
  const closeIfDrained = (): void => {
    if (draining?.aborted === true && sessions.size === 0) multiplexer.close();
  };
  const multiplexer = new Multiplexer(link, false, clock, (channel) => {
    const session = answer(channel).then(async () => {
      await channel.close();
      sessions.delete(session);
      closeIfDrained();
    });
    sessions.add(session);
  });
  const forget = whenAborted(draining, closeIfDrained);
  await multiplexer.run().finally(forget);
  await Promise.all(sessions);
}
