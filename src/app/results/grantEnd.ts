/** Says when a new right ends. No capability outlasts the one from which it comes. */
import type { SignedCap } from '../../caps/cap.js';
import { wn } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import { shortTime } from './authorship.js';
import { showTimeOrNull } from './capabilities.js';

export interface GrantEnd {
  /** Null for no end. */
  readonly expires: string | null;
  /** Present if that is earlier than the user has asked for. `asked` is null for no end. */
  readonly endsEarly?: { readonly asked: string | null; readonly why: string };
}

export const ENDS_EARLY_SHAPE = 'endsEarly?: {asked, why}';

const WHY = 'the right of the device that granted it ends then';

/** Both times are null for no end. */
export function grantEnd(endMs: number | null, askedMs: number | null): GrantEnd {
  const expires = showTimeOrNull(endMs);
  if (expires === null || (endMs ?? 0) >= (askedMs ?? Infinity)) return { expires };
  return { expires, endsEarly: { asked: showTimeOrNull(askedMs), why: WHY } };
}

/** The end of the last of these rights. Null if one has no end, or if there is none. */
export function lastEnd(rights: readonly SignedCap[]): string | null {
  const ends = rights.map(({ cap }) => cap.exp ?? Infinity);
  return ends.length === 0 ? null : showTimeOrNull(Math.max(...ends));
}

/** `what` is the subject of the sentence, such as `the ticket`. */
export function grantEndText(
  what: string,
  { expires, endsEarly }: GrantEnd,
  time: (iso: string) => string = shortTime,
): UserText {
  if (expires === null) return `${what} has no end`;
  if (endsEarly === undefined) return `${what} ends ${time(expires)}`;
  const when =
    endsEarly.asked === null
      ? `doesn’t last for ever: it ends ${time(expires)}`
      : `ends ${time(expires)}, earlier than asked`;
  return say`${what} ${when}, because ${endsEarly.why}; for a longer one, run the same command on a device whose right lasts longer (${wn('cap list')})`;
}
