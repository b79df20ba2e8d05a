/** Tells whether the uncommitted save of one file looks like an editor's old buffer. */
import { fromHex, toHex } from '../../core/bytes.js';
import { orNull } from '../../core/errors.js';
import type { NodeId } from '../../core/model/ids.js';
import type { WorkDir } from '../../core/ports.js';
import { encodeText } from '../../core/text/textForm.js';
import { mergeFile } from '../../crdt/merge/mergeFile.js';
import type { Replica } from '../../repo/replica.js';
import { isUntouched, packBase, type BaseVersion, type TreeEntry } from '../snapshot/entry.js';
import { baseOfEntry, possibleOpenings, recordedOrCurrentBase, textOfBase } from './editedBase.js';
import { textOnDisk } from './fileBytes.js';
import type { HeldSave, ReplacedVersionsByNode } from './staleSave.js';
import {
  dropsInDoubt,
  isOldBuffer,
  keepsNoArrival,
  lackedChanges,
  nearestCandidate,
  type LackedChanges,
  type StaleSaveCandidate,
} from './staleSaveEvidence.js';

export interface OldBufferSave extends LackedChanges {
  readonly node: NodeId;
  readonly path: string;
  /** The hash of the version that the save has overwritten. */
  readonly over: string;
  /** The version that the editor seems to have shown, and its bytes. */
  readonly base: BaseVersion;
  readonly opened: Uint8Array;
  /** True if the save could as well be a template that was filled in again. */
  readonly addsMuch?: boolean;
}

export function heldSaveOf({ node, over, base, dropped, revived }: OldBufferSave): HeldSave {
  return { kind: 'held', node, over, opened: toHex(packBase(base)), dropped, revived };
}

/**
 * With `isStrong`, a save that has only typed over the received changes doesn't count: the user may
 * just have decided a lost race in that way. `text` spares reading the file.
 */
export function findOldBuffer(
  { replica, dir }: { readonly replica: Replica; readonly dir: WorkDir },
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
  const saveOf = (base: BaseVersion, whole: StaleSaveCandidate['whole']): OldBufferSave => {
    const opened = encodeText(whole.opened, base.form);
    return { node, path, over, base, opened, ...lackedChanges({ whole }) };
  };
  if (held !== undefined) {
    const base = recordedOrCurrentBase(replica, node, fromHex(held.opened));
    const [opened, received] = [base, current].map((each) => textOfBase(replica, entry, each));
    const save = saveOf(base, { opened: opened!, current: received!, saved });
    const known = new Set([...held.dropped, ...held.revived]);
    if ([...save.dropped, ...save.revived].some((line) => known.has(line))) return save;
  }
  const openings = possibleOpenings(replica, earlier, entry, current, saved);
  const isRevert = openings.some(({ whole }) => whole.opened === whole.saved);
  const guess = nearestCandidate(openings);
  const isTyped = guess !== undefined && isOldBuffer(guess);
  const nearest =
    isTyped || (guess !== undefined && dropsInDoubt(guess))
      ? guess
      : openings.find((each) => isStrong && !isRevert && keepsNoArrival(each));
  if (nearest === undefined) return null;
  const { opened, current: received, saved: later } = nearest.whole;
  if (isStrong && mergeFile(path, { base: opened, earlier: received, later }).text === later)
    return null;
  return { ...saveOf(nearest.base, nearest.whole), addsMuch: !isTyped };
}

/** The text on disk. Null if nobody has touched the file, or if it isn't text. */
export function savedTextOf(dir: WorkDir, entry: TreeEntry): string | null {
  const stat = orNull(() => dir.stat(entry.path));
  if (entry.base === null || stat?.kind !== 'file' || isUntouched(entry, stat)) return null;
  return orNull(() => textOnDisk(dir, entry.path))?.text ?? null;
}
