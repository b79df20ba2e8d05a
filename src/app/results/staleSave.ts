/** How results show a save that lacked received changes. */
import { say, type UserText } from '../../core/phrase.js';
import type { OldBufferSave } from '../../tree/text/oldBuffer.js';
import {
  isRestorable,
  type StaleSave,
  type StaleSaveNote,
} from '../../tree/text/staleSaveNotes.js';
import { answerCommand } from '../../tree/commit/staleSavePolicy.js';
import type { Replica } from '../../repo/replica.js';
import { authorText, deviceAndMember } from './authorship.js';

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
  /** Present if another device has saved the file, and the dropped lines are this user's. */
  readonly savedBy?: string;
}

export function staleSaveResult(replica: Replica, { path, note }: StaleSave): StaleSaveResult {
  const { kind } = note;
  if (kind === 'restored') return { path, kind, added: note.added, removed: note.removed };
  const hint = answerCommand(path, 'restore');
  const lines = { added: note.revived ?? [], removed: note.dropped };
  const savedBy = otherSaverOf(replica, note);
  return { path, kind, ...lines, ...(isRestorable(note) && { hint }), ...(savedBy && { savedBy }) };
}

/** Null if this device has made the save. */
export function otherSaverOf(replica: Replica, note: StaleSaveNote): string | null {
  const device = note.kind === 'dropped' ? note.marks?.savedBy : undefined;
  if (device === undefined || device === replica.device) return null;
  return authorText(deviceAndMember(replica, device));
}

/** Follows the file's name. */
export function whatSaveLacks(savedBy: string | null = null): string {
  return savedBy === null
    ? 'was saved without changes of another device'
    : `was saved by ${savedBy} without your changes`;
}

export function heldSaveResult({ path, dropped, revived }: OldBufferSave): StaleSaveResult {
  return {
    path,
    kind: 'held',
    added: revived,
    removed: dropped,
    hint: answerCommand(path, 'restore'),
  };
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

export function keepSaveHint(path: string): UserText {
  return say`to keep your save: ${answerCommand(path, 'keep')}`;
}
