/** How results show a save that lacked received changes. */
import { wn, workspacePath } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import type { OldBufferSave } from '../../tree/text/oldBuffer.js';
import { isRestorable, type StaleSave } from '../../tree/text/staleSaveNotes.js';

export interface StaleSaveResult {
  readonly path: string;
  /** `restored` if wn applied the received changes again, `dropped` if the save stands, `held` if it isn't committed. */
  readonly kind: 'restored' | 'dropped' | 'held';
  /** The lines and sentences that wn put back, or that the save has in an older form. */
  readonly added: readonly string[];
  /** The lines and sentences that wn took out, or that the save dropped. */
  readonly removed: readonly string[];
  /** The command that brings back what the save dropped. */
  readonly hint?: UserText;
}

export function staleSaveResult({ path, note }: StaleSave): StaleSaveResult {
  const { kind } = note;
  if (kind === 'restored') return { path, kind, added: note.added, removed: note.removed };
  const hint = restoreSaveCommand(path);
  const lines = { added: note.revived ?? [], removed: note.dropped };
  return { path, kind, ...lines, ...(isRestorable(note) && { hint }) };
}

export function heldSaveResult({ path, dropped, revived }: OldBufferSave): StaleSaveResult {
  return { path, kind: 'held', added: revived, removed: dropped, hint: restoreSaveCommand(path) };
}

const LINES_SHOWN_MAX = 10;

/** Shows what a save lacks, with a label before each line. */
export function lackedLines(
  dropped: readonly string[],
  revived: readonly string[],
  max = LINES_SHOWN_MAX,
): readonly string[] {
  const lines = [
    ...dropped.map((text) => `dropped    ${text}`),
    ...revived.map((text) => `old text   ${text}`),
  ];
  return lines.length > max ? [...lines.slice(0, max), `… and ${lines.length - max} more`] : lines;
}

export function restoreSaveCommand(path: string): UserText {
  return wn('conflicts', [workspacePath(path)], { 'stale-save': 'restore' });
}

export function undoStaleSaveHint(path: string): UserText {
  return say`to keep the file as you saved it: ${wn('conflicts', [workspacePath(path)], { 'stale-save': 'undo' })}`;
}
