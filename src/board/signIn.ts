/**
 * Signs browsers in: exchanges the one-time key in a URL for a session cookie. The cookie is
 * limited to the board's path, because browsers send cookies to every port of a host, and another
 * user of this machine may listen on one.
 */
import { createHash, randomBytes } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import { BOARD_SIGN_IN_LINK_MS } from '../core/limits.js';
import type { Clock } from '../core/ports.js';

const COOKIE = 'wn-board';
const SECRET_BYTES = 32;

/**
 * Creates a browser's session. `sessionId` is the hash of its cookie, which `admit` takes later.
 */
type Enter<Session> = (sessionId: string) => Promise<Session | null>;

export class BrowserSessions<Session> {
  /** The unused sign-in keys, by their hashes. */
  private readonly keys = new Map<
    string,
    { readonly enter: Enter<Session>; readonly endMs: number }
  >();
  /** The sessions, by the hashes of their cookies. */
  private readonly sessions = new Map<string, Session>();

  constructor(
    private readonly clock: Clock,
    /** The path of the page, as `/b7k…/`. */
    private readonly path: string,
    /** Checks a key that `makeKey` didn't make, such as a ticket. Null refuses it. */
    private readonly enterBy: (key: string, sessionId: string) => Promise<Session | null> = () =>
      Promise.resolve(null),
  ) {}

  /** Creates a one-time sign-in key. When a browser redeems it, `enter` creates the session. */
  makeKey(enter: Enter<Session>): string {
    const key = newSecret();
    this.keys.set(hashOf(key), { enter, endMs: this.clock.monotonicMs() + BOARD_SIGN_IN_LINK_MS });
    return key;
  }

  /** Restores the session of a browser that signed in before this program started. */
  admit(sessionId: string, entered: Session): void {
    this.sessions.set(sessionId, entered);
  }

  /** Uses up the key, and returns the cookie to set. Null for a key that is unknown or used. */
  async redeem(key: string): Promise<string | null> {
    const known = this.keys.get(hashOf(key));
    this.keys.delete(hashOf(key));
    if (known !== undefined && known.endMs < this.clock.monotonicMs()) return null;
    const cookie = newSecret();
    const hash = hashOf(cookie);
    const entered = await (known === undefined ? this.enterBy(key, hash) : known.enter(hash));
    if (entered === null) return null;
    this.sessions.set(hash, entered);
    const flags = ['HttpOnly', 'SameSite=Strict', `Path=${this.path}`, 'Max-Age=31536000'];
    return [`${COOKIE}=${cookie}`, ...flags].join('; ');
  }

  /** Null for a browser that isn't signed in. */
  sessionFor({ headers }: IncomingMessage): Session | null {
    for (const part of (headers.cookie ?? '').split('; ')) {
      if (!part.startsWith(`${COOKIE}=`)) continue;
      const entered = this.sessions.get(hashOf(part.slice(COOKIE.length + 1)));
      if (entered !== undefined) return entered;
    }
    return null;
  }
}

function newSecret(): string {
  return randomBytes(SECRET_BYTES).toString('base64url');
}

/** The maps hold hashes, so that the time of a look-up reveals nothing about a secret. */
function hashOf(secret: string): string {
  return createHash('sha256').update(secret).digest('base64url');
}
