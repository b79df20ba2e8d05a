/**
 * Signs browsers in: exchanges the one-time key in a URL for a session cookie. The key is used up
 * only when a cookie comes back, because messengers and mail scanners fetch a link before the
 * person does. The cookie is limited to the board's path, because browsers send cookies to every
 * port of a host, and another user of this machine may listen on one.
 */
import { hash, randomBytes } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import { setBounded } from '../core/collections.js';
import { BOARD_SIGN_IN_LINK_MS } from '../core/limits.js';
import type { Clock } from '../core/ports.js';

const COOKIE = 'wn-board';
const COOKIE_SECONDS = 365 * 86_400;
const SECRET_BYTES = 32;

/** The most cookies that were sent out and haven't come back yet. */
const OFFERS_MAX = 256;

/** Creates a browser's session. `sessionId` is the hash of its cookie, which `admit` takes later. */
type Enter<Session> = (sessionId: string) => Promise<Session | null>;

export class BrowserSessions<Session> {
  /** The keys that `makeKey` made, by their hashes. */
  private readonly keys = new Map<
    string,
    { readonly enter: Enter<Session>; readonly endMs: number }
  >();
  /** The hashes of keys that a browser has signed in with. */
  private readonly usedKeys = new Set<string>();
  /** The key for which each cookie was sent out, by the cookie's hash. */
  private readonly offers = new Map<string, string>();
  /** The sessions, by the hashes of their cookies. */
  private readonly sessions = new Map<string, Promise<Session | null>>();

  constructor(
    private readonly clock: Clock,
    /** The path of the page, as `/b7k…/`. */
    private readonly path: string,
    /** Checks a key that `makeKey` didn't make, such as a ticket. Null refuses it. */
    private readonly checkOtherKey: (key: string) => Enter<Session> | null = () => null,
  ) {}

  /** Creates a one-time sign-in key. When a browser signs in with it, `enter` creates the session. */
  makeKey(enter: Enter<Session>): string {
    const key = newSecret();
    this.keys.set(hashOf(key), { enter, endMs: this.clock.monotonicMs() + BOARD_SIGN_IN_LINK_MS });
    return key;
  }

  /** Restores the session of a browser that signed in before this program started. */
  admit(sessionId: string, entered: Session): void {
    this.sessions.set(sessionId, Promise.resolve(entered));
  }

  /** Returns the cookie to set. Null for a key that is unknown, used or too old. */
  offerCookie(key: string): string | null {
    if (this.checkKey(key) === null) return null;
    const cookie = newSecret();
    setBounded(this.offers, hashOf(cookie), key, OFFERS_MAX);
    return this.cookieHeader(cookie, COOKIE_SECONDS);
  }

  /** Ends the browser's session. Returns the cookie to set, which deletes the one that it has. */
  signOut(request: IncomingMessage): string {
    for (const sessionId of sessionIdsOf(request)) this.sessions.delete(sessionId);
    return this.cookieHeader('', 0);
  }

  private cookieHeader(value: string, seconds: number): string {
    // With `Strict`, a link on another site would open the board without the cookie.
    const flags = ['HttpOnly', 'SameSite=Lax', `Path=${this.path}`, `Max-Age=${seconds}`];
    return [`${COOKIE}=${value}`, ...flags].join('; ');
  }

  /** Null for a browser that isn't signed in. */
  async sessionFor(request: IncomingMessage): Promise<Session | null> {
    for (const sessionId of sessionIdsOf(request)) {
      const entered = await (this.sessions.get(sessionId) ?? this.acceptOffer(sessionId));
      if (entered !== null) return entered;
    }
    return null;
  }

  private checkKey(key: string): Enter<Session> | null {
    if (this.usedKeys.has(hashOf(key))) return null;
    const known = this.keys.get(hashOf(key));
    if (known === undefined) return this.checkOtherKey(key);
    return known.endMs < this.clock.monotonicMs() ? null : known.enter;
  }

  /** The first cookie that comes back uses up its key. */
  private acceptOffer(sessionId: string): Promise<Session | null> | null {
    const key = this.offers.get(sessionId);
    this.offers.delete(sessionId);
    const enter = key === undefined ? null : this.checkKey(key);
    if (key === undefined || enter === null) return null;
    this.usedKeys.add(hashOf(key));
    const entering = enter(sessionId);
    this.sessions.set(sessionId, entering);
    entering.catch(() => {
      this.sessions.delete(sessionId);
      this.usedKeys.delete(hashOf(key));
    });
    return entering;
  }
}

function sessionIdsOf({ headers }: IncomingMessage): readonly string[] {
  return (headers.cookie ?? '')
    .split(/; */)
    .filter((part) => part.startsWith(`${COOKIE}=`))
    .map((part) => hashOf(part.slice(COOKIE.length + 1)));
}

function newSecret(): string {
  return randomBytes(SECRET_BYTES).toString('base64url');
}

/** The maps hold hashes, so that the time of a look-up reveals nothing about a secret. */
function hashOf(secret: string): string {
  return hash('sha256', secret, 'base64url');
}
