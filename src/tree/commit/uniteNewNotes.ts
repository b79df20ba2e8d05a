/**
 * Makes one note of two that were created under one name, if one is empty or contained in the
 * other. Notes programs create the note of the day from a template on each device that opens it.
 * The fold shows both notes, and stored history must keep that meaning. So a commit deletes the contained one, and
 * a concurrent edit of that note still beats the delete.
 */
import type { Signer } from '../../core/model/crypto.js';
import type { NodeId } from '../../core/model/ids.js';
import { ATTRIBUTE, type Op } from '../../core/model/op.js';
import type { Replica } from '../../repo/replica.js';
import type { ViewEntry } from '../../repo/view.js';
import { parentPath } from '../paths/names.js';
import { isProse } from '../text/content.js';
import { isPrivateNode, textWithFields } from '../text/renderFile.js';
import { compareWithDisk, unlessPathFault } from '../write/onDisk.js';
import type { WritePlanInput } from '../write/plan.js';
import { commitKeeping, type KeepingEdit } from './keepEdited.js';
import { forEachInSteps } from '../../core/progress.js';

interface Note extends ViewEntry {
  /** The lines that aren't blank. */
  readonly lines: readonly string[];
}

/** Call it under the writer lock, before changes are written to disk. */
export async function uniteNewNotes(
  input: WritePlanInput,
  signer: () => Promise<Signer>,
): Promise<void> {
  const edits = new Map<NodeId, KeepingEdit>();
  const checked = new Set<NodeId>();
  const dirty = input.state.entries.size === 0 ? [] : input.replica.dirtyNodes();
  await forEachInSteps(input.replica.progress, 'comparing', dirty, (node) => {
    if (checked.has(node)) return;
    const notes = arrivedNamesakes(input, node);
    for (const note of notes) for (const each of note.united) checked.add(each);
    const [longest, ...others] = notes.sort(longestFirst);
    if (longest === undefined || !input.replica.author.may(['write'], [longest.node])) return;
    const isPrivate = ({ node }: Note): boolean => isPrivateNode(input.replica.view, node);
    const deletes = others
      // The open note would take the place of the private one.
      .filter((note) => isPrivate(longest) || !isPrivate(note))
      .filter((note) => isContained(note.lines, longest.lines) && mayDelete(input, note))
      .flatMap(({ united }) => united.map((each): Op => ({ op: 'delete', node: each })));
    // The commit marks the note that stays. A mark on the other one would be an edit, which beats
    // the same delete by another device.
    if (deletes.length > 0) edits.set(longest.node, () => deletes);
  });
  return commitKeeping(input.replica, signer, 'merge concurrent changes', edits);
}

/**
 * The new notes with the name of `node`, if this copy has written some of them to disk but not all.
 * So a copy that opens or clones stored history shows the same files as the program that stored it.
 */
function arrivedNamesakes({ replica, state }: WritePlanInput, node: NodeId): Note[] {
  const { view } = replica;
  const { placed } = view.record(node);
  if (placed === null || !isProse(placed.name) || !isNewText(replica, node)) return [];
  const path = view.pathOf(node);
  const nodes = path === null ? [] : view.namedIn(parentPath(path), placed.name);
  if (nodes.length < 2) return [];
  const entries = nodes.flatMap((each) => {
    const entry = view.entryOf(each);
    return entry?.node === each ? [entry] : [];
  });
  const written = entries.filter(({ united }) =>
    united.some((each) => state.pathOf(each) !== null),
  );
  if (written.length === 0 || written.length === entries.length) return [];
  return entries.flatMap((entry) => {
    if (!entry.united.every((each) => isNewText(replica, each))) return [];
    const text = textWithFields(replica, entry.node, entry.path);
    const lines = text.split('\n').map((line) => line.trimEnd());
    return [{ ...entry, lines: lines.filter((line) => line !== '') }];
  });
}

/** A text file that nobody has moved, and about which the group has decided nothing. */
export function isNewText({ view }: Replica, node: NodeId): boolean {
  const { created, moves, strong } = view.record(node);
  if (created?.type !== 'file' || moves.length > 0 || strong !== null) return false;
  return view.attribute(node, ATTRIBUTE.format) !== 'whole';
}

/** The order is the same on all devices, so that they keep the same note. */
function longestFirst(a: Note, b: Note): number {
  return b.lines.join('').length - a.lines.join('').length || (a.node < b.node ? -1 : 1);
}

/** False if the note's file has uncommitted changes. */
function mayDelete({ replica, state, dir }: WritePlanInput, { united }: Note): boolean {
  return united.every((node) => {
    if (!replica.author.may(['delete'], [node])) return false;
    const known = state.entryOf(node);
    if (known?.node !== node) return true;
    return unlessPathFault(() => compareWithDisk(dir, known))?.is === 'same';
  });
}

/** Whether `whole` has all lines of `part`, in the same order. */
function isContained(part: readonly string[], whole: readonly string[]): boolean {
  let found = 0;
  for (const line of whole) {
    const wanted = part[found];
    if (wanted !== undefined && (line === wanted || continues(line, wanted))) found += 1;
  }
  return found === part.length;
}

/**
 * Whether a line fills in an empty list item or a label, or adds to a finished sentence. Other
 * beginnings don't count: `- milk chocolate` doesn't contain the item `- milk`.
 */
function continues(line: string, start: string): boolean {
  return line.startsWith(`${start} `) && /^[^\p{L}\p{N}]*$|[:.!?][*_]{0,2}$/u.test(start);
}
