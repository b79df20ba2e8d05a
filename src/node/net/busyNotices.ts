/**
 * What a busy listener says before a login. SSH allows lines of text before the server's banner
 * (RFC 4253, section 4.2). Earlier versions skip them, and quote the first one if the login fails.
 */
import { WnError } from '../../core/errors.js';

const BUSY = 'wn is busy: ';
const WAIT = 'many callers log in at once';

/** Repeated while a caller waits for its turn, so that the caller doesn't give up. */
export const WAIT_NOTICE = `${BUSY}${WAIT}\r\n`;

export function refusalNotice(why: string): string {
  return `${BUSY}${why}\r\n`;
}

/** The reason that a line gives, or null if the line is no notice. */
export function reasonInNotice(line: string): string | null {
  return line.startsWith(BUSY) ? line.slice(BUSY.length).trimEnd() : null;
}

export function busyListenerError(why: string): WnError {
  return new WnError('unreachable', `the other side is busy: ${why}`, {
    safe: 'nothing was exchanged, and nothing is lost',
    hint: 'try again later',
    details: { reason: 'no_connection', overloaded: true },
  });
}
