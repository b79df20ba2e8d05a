/** Tells whether the uncommitted save of one file looks like an editor's old buffer. */
import { fromHex, toHex } from '../../core/bytes.js';
import { orNull } from '../../core/errors.js';
import type { NodeId } from '../../core/model/ids.js';
import type { WorkDir } from '../../core/ports.js';
import { encodeText } from '../../core/text/textForm.js';
import { mergeFile } from '../../crdt/merge/mergeFile.js';
import type { Replica } from '../../repo/replica.js';
import { isUntouched, packBase, type BaseVersion, type TreeEntry } from '../snapshot/entry.js';
import {
  baseOfEntry,
  possibleOpenings,
  recordedOrCurrentBase,
  textOfBase,
  type Opening,
} from './editedBase.js';
import { textOnDisk } from './fileBytes.js';
import type { HeldSave, ReplacedVersionsByNode, ReplacedVersion } from './staleSave.js';
import {
  dropsInDoubt,
  isOldBuffer,
  keepsNoArrival,
  lackedChanges,
  nearestCandidate,
  type LackedChanges,
  onlyDeletesLines,
  shownCandidate,
  type ThreeTexts,
} from './staleSaveEvidence.js';
import { meetingOf } from './lineMeeting.js';
import { bodyText } from './readFile.js';
import { isNoteForPeople } from './programContent.js';
import type { Schema } from '../fields/schema.js';
import { isSavedAfterReload, type EditorFact } from './editorFacts.js';

export interface OldBufferSave extends LackedChanges {
  readonly node: NodeId;
  readonly path: string;
  /** The hash of the version that the save has overwritten. */
  readonly over: string;
  /** The version that the editor seems to have shown, and its bytes. */
  readonly base: BaseVersion;
  readonly opened: Uint8Array;
  /** Absent for a strong commit, which always asks. */
  readonly doubt?: Doubt;
}

/** What `wn` knows about a save, and so what a commit may do without an answer. */
export type Doubt =
  /** A note that only looks like an old buffer. Each commit takes it as it is, and lists its drops. */
  | 'suspected'
  /** A note whose editor had the old version. An automatic commit puts the lines back. */
  | 'known'
  /** The same, but that would touch a line which the user has changed. Each commit holds it. */
  | 'touching'
  /** A strong note that may as well be a filled-in template. An automatic commit lists its drops. */
  | 'template'
  /** Code, settings or a table. Each commit holds it, since machines act on such a file. */
  | 'program';

interface Places {
  readonly replica: Replica;
  readonly dir: WorkDir;
  readonly schema: Schema;
}

export function heldSaveOf({ node, over, base, dropped, revived, doubt }: OldBufferSave): HeldSave {
  const known = (doubt === 'known' || doubt === 'touching') && { isKnown: true as const };
  return { kind: 'held', node, over, opened: toHex(packBase(base)), dropped, revived, ...known };
}

/**
 * With `isStrong`, a save that has only typed over the received changes doesn't count: the user may
 * just have decided a lost race in that way. `text` spares reading the file.
 */
export function findOldBuffer(
  { replica, dir, schema }: Places,
  entry: TreeEntry,
  replaced: ReplacedVersionsByNode,
  isStrong: boolean,
  text?: string,
): OldBufferSave | null {
  const { path, node, hash: over } = entry;
  const [earlier = [], held] = [replaced.get(node), replaced.held(entry)];
  if (earlier.length === 0 && held === undefined) return null;
  const saved = text ?? savedTextOf(dir, entry);
  if (saved === null) return null;
  const current = baseOfEntry(replica, entry)!;
  const isNote = isNoteForPeople(path, saved);
  const isForPeople = isNote && !schema.mergesByLines(path);
  const save: SavedFile = {
    path,
    isNote,
    isForPeople,
    isStrong,
    // The group writes such a text whole, so no mark could name the changes that a save has dropped.
    hasStrongRules: isStrong || replica.view.strongText(node) !== null,
    openingsAmong: (isMeant) =>
      possibleOpenings(replica, earlier.filter(isMeant), entry, current, { saved, isNote }),
  };
  const asHeld = (hold: HeldSave): Suspicion | null => {
    const base = recordedOrCurrentBase(replica, node, fromHex(hold.opened));
    const textOf = (version: BaseVersion): string => textOfBase(replica, entry, version);
    const whole = { opened: textOf(base), current: textOf(current), saved };
    const { dropped, revived } = lackedChanges({ whole });
    const known = new Set([...hold.dropped, ...hold.revived]);
    if (![...dropped, ...revived].some((line) => known.has(line))) return null;
    if (save.hasStrongRules) return { base, whole, doubt: 'known' };
    return { base, whole, doubt: hold.isKnown ? knownOrTouching(path, whole) : 'suspected' };
  };
  const fact = replaced.editors.get(node);
  const found =
    (held && asHeld(held)) ??
    (isSavedAfterReload(dir, path, fact) ? null : byEditorFacts(save, fact)) ??
    byLooks(save);
  if (found === null) return null;
  const { base, whole } = found;
  const opened = encodeText(whole.opened, base.form);
  const doubt = isForPeople ? found.doubt : 'program';
  return { node, path, over, base, opened, ...lackedChanges({ whole }), doubt };
}

interface SavedFile {
  readonly path: string;
  readonly isNote: boolean;
  /** False also for a note that `wn.yaml` merges like code. */
  readonly isForPeople: boolean;
  readonly isStrong: boolean;
  readonly hasStrongRules: boolean;
  readonly openingsAmong: (isMeant: (version: ReplacedVersion) => boolean) => readonly Opening[];
}

type Suspicion = Pick<Opening, 'base' | 'whole'> & { readonly doubt: Doubt };

/** If an editor is known to have had a version, any edit of that version counts, however large. */
function byEditorFacts(save: SavedFile, fact: EditorFact | undefined): Suspicion | null {
  if (!save.isForPeople || save.isStrong) return null;
  const shownBy = (by: Opening['editor']): Opening | undefined =>
    shownCandidate(save.openingsAmong(({ editor }) => editor === by));
  const isEdited = ({ whole }: Opening): boolean => whole.opened !== whole.saved;
  const locked = save.hasStrongRules ? undefined : shownBy('lock');
  if (locked !== undefined) {
    // The user has deleted the restored lines again, and changed nothing else.
    const isMeant = fact?.by === 'lock' && fact.isPutBack === true && !isEdited(locked);
    return { ...locked, doubt: isMeant ? 'suspected' : knownOrTouching(save.path, locked.whole) };
  }
  // Lines go back only once into the saves of an editor that leaves no lock.
  const repeated = shownBy('save');
  if (repeated === undefined || !isEdited(repeated)) return null;
  return { ...repeated, doubt: save.hasStrongRules ? 'template' : 'suspected' };
}

function byLooks(save: SavedFile): Suspicion | null {
  const { path, isNote, isForPeople, isStrong, hasStrongRules } = save;
  // People strike each other's lines in notes all the time, so only the last day may hold a strong one.
  const openings = save.openingsAmong(({ isOld }) => !(isOld && isNote && hasStrongRules));
  const isRevert = openings.some(({ whole }) => whole.opened === whole.saved);
  const guess = nearestCandidate(openings);
  const isTyped =
    guess !== undefined &&
    (isOldBuffer(guess) || (!isForPeople && !hasStrongRules && onlyDeletesLines(guess)));
  const nearest =
    isTyped || (guess !== undefined && dropsInDoubt(guess))
      ? guess
      : openings.find((each) => isStrong && !isRevert && keepsNoArrival(each));
  if (nearest === undefined) return null;
  const { opened, current, saved } = nearest.whole;
  if (isStrong && mergeFile(path, { base: opened, earlier: current, later: saved }).text === saved)
    return null;
  if (hasStrongRules) return { ...nearest, doubt: isTyped ? 'known' : 'template' };
  const isKnown = isTyped && nearest.isUnread && nearest.editor !== 'save';
  return { ...nearest, doubt: isKnown ? knownOrTouching(path, nearest.whole, true) : 'suspected' };
}

/** Fields merge by their own rules, so only the body counts. Nobody can have corrected an unread line. */
function knownOrTouching(path: string, whole: ThreeTexts, isUnread = false): Doubt {
  const meeting = meetingOf({
    opened: bodyText(path, whole.opened),
    current: bodyText(path, whole.current),
    saved: bodyText(path, whole.saved),
  });
  return meeting === 'touching' || (meeting === 'resembling' && !isUnread) ? 'touching' : 'known';
}

/** The text on disk. Null if nobody has touched the file, or if it isn't text. */
export function savedTextOf(dir: WorkDir, entry: TreeEntry): string | null {
  const stat = orNull(() => dir.stat(entry.path));
  if (entry.base === null || stat?.kind !== 'file' || isUntouched(entry, stat)) return null;
  return orNull(() => textOnDisk(dir, entry.path))?.text ?? null;
}
