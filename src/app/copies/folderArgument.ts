/**
 * Tells a folder from an address where a command makes a new copy. Otherwise `server:notes` would
 * become a local folder, and the user would believe that the server has a copy.
 */
import { WnError } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import { shellQuoteIfNeeded } from '../../core/text/shellQuote.js';
import { SYSTEM } from '../../node/system/current.js';

/** A scheme, or a host with an optional user, and then a colon. A title has a space after its colon. */
const ADDRESS_START = /^([^\s/:]+@)?(\[[^\]/]+\]|[\w.+-]+):(?! )/;
/** Scripts name folders by the time, as in `notes-2026-01-31T12:00`. */
const NAME_WITH_TIME = /^([^:@]*[-_T])?[0-2]\d:[0-5]\d(?!\d)/;

export function looksLikeAddress(text: string): boolean {
  const hasDrive = SYSTEM.files.hasDriveLetters && /^[a-z]:/i.test(text);
  return ADDRESS_START.test(text) && !NAME_WITH_TIME.test(text) && !hasDrive;
}

/** Throws `usage` for an address. */
export function checkIsFolder(text: string | undefined): void {
  if (text === undefined || !looksLikeAddress(text)) return;
  throw new WnError('usage', `${text} is an address, and this command needs a local folder`, {
    safe: 'nothing was changed',
    hint: say`for a folder of that name, write ${shellQuoteIfNeeded(`./${text}`)}; to copy a workspace to a host: ${wn('clone', ['FOLDER', 'HOST:DIR'], { as: null })}`,
  });
}
