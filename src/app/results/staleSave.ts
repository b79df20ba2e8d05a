/** How results show a save that lacked received changes. */
import { pathAsShellArgument } from '../../core/text/shellQuote.js';
import type { StaleSave } from '../../tree/text/staleSaveNotes.js';

export interface StaleSaveResult {
  readonly path: string;
  /** `restored` if wn applied the received changes again, `dropped` if the save stands. */
  readonly kind: 'restored' | 'dropped';
  /** The lines and sentences that wn put back. */
  readonly added: readonly string[];
  /** The lines and sentences that wn took out, or that the save dropped. */
  readonly removed: readonly string[];
}

export function staleSaveResult({ path, note }: StaleSave): StaleSaveResult {
  return note.kind === 'restored'
    ? { path, kind: note.kind, added: note.added, removed: note.removed }
    : { path, kind: note.kind, added: [], removed: note.dropped };
}

export function undoStaleSaveHint(path: string): string {
  return `to keep the file as you saved it: wn conflicts ${pathAsShellArgument(path)} --stale-save undo`;
}
