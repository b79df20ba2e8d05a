/**
 * The messages of undos and adoptions quote the first line of the commit that they name. `wn` adds
 * the quote when it shows the message. A stored quote would outlive a purge of the original, and a
 * purge can only erase a whole message, which is also the record of the undo or adoption. Earlier
 * versions store the quote.
 */
import { orNull } from '../../core/errors.js';
import { PURGED_MESSAGE } from '../../core/model/purge.js';
import { commitByPrefix, type CommitRef } from '../../repo/history/api.js';
import type { Replica } from '../../repo/replica.js';

const ID = '[0-9a-hjkmnp-tv-z]{10}';
const RUN = `${ID}(?:\\.\\.${ID})?`;
/** Begins the message of an adoption, and captures the adopted changes. */
export const ADOPTION_PREFIX = new RegExp(`^adopt (${RUN}(?: ${RUN})*)(?:: |$)`);
const UNDO_PREFIXES = new RegExp(`^(?:undo ${ID}(?:: |$))+`);
/** One line that names one commit. Captures the commit and the rest. */
const NAMING = new RegExp(`^(?:undo|adopt) (${ID})(?:: ([^\\n]*))?$`);
const AUTOSAVES = new RegExp(`^\\d+ autosaves from ${ID}$`);
/** Undos of undos. Bounds the work for one message. */
const CHAIN_MAX = 100;

export function withoutUndoPrefixes(message: string): string {
  return message.replace(UNDO_PREFIXES, '');
}

function storedMessageOf({ history, fold }: Replica, ref: CommitRef): string | null {
  return fold.groups.messagesOf(history.commit(ref))[0] ?? null;
}

/** True if the rest of a message that names a commit has no text of a user. */
function isUnquoted(rest = ''): boolean {
  return rest === '' || (ADOPTION_PREFIX.test(rest) && !rest.includes(':'));
}

/** The commit that an undo or adoption quotes. Null for other messages, and for several commits. */
export function commitNamedIn({ history }: Replica, message: string): CommitRef | null {
  const [, named, rest = ''] = NAMING.exec(message) ?? [];
  if (named === undefined || AUTOSAVES.test(rest)) return null;
  return orNull(() => commitByPrefix(history, named));
}

/** True if an earlier version has copied text of the named commit into this message. */
export function hasStoredQuote(message: string): boolean {
  const rest = NAMING.exec(message)?.[2] ?? '';
  return !isUnquoted(rest) && !rest.endsWith(PURGED_MESSAGE);
}

/** The message with its quote. Null if the commit has no message or this device can't read it. */
export function shownMessageOf(replica: Replica, ref: CommitRef, depth = 0): string | null {
  const message = storedMessageOf(replica, ref);
  if (message === null || depth >= CHAIN_MAX) return message;
  const named = isUnquoted(NAMING.exec(message)?.[2]) ? commitNamedIn(replica, message) : null;
  if (named === null) return message;
  // The named commit may be damaged, or older than a runner's starting point.
  const original = orNull(() => shownMessageOf(replica, named, depth + 1)) ?? '';
  const [subject = ''] = original.split('\n', 1);
  const quote = message.startsWith('undo') ? withoutUndoPrefixes(subject) : subject;
  return quote === '' ? message : `${message.split(':', 1)[0]}: ${quote}`;
}
