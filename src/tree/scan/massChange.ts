/**
 * Holds back a change to a large part of the tree, if nobody watches the commit. The usual causes
 * are a wrong command, a full disk, or a drive that isn't mounted.
 */
import { WnError } from '../../core/errors.js';
import { readJsonList, writeJsonList } from '../../core/encoding/jsonList.js';
import { wn } from '../../core/hints/commandLine.js';
import type { NodeId } from '../../core/model/ids.js';
import { say } from '../../core/phrase.js';
import type { Storage } from '../../core/ports.js';
import { parentPath } from '../paths/names.js';
import type { TreeEntries } from '../snapshot/entries.js';
import type { TreeEntry } from '../snapshot/entry.js';
import { namedPathTest, type ChangeSelection } from './selection.js';
import { pathsAfter, withoutDeletes, deletedEntries } from './leftOut.js';
import type { Findings } from './moves.js';

export const CONFIRM_MASS_CHANGE = wn('commit', { 'allow-mass-change': true });

const MASS_CHANGE_NODES = 200;
const MASS_CHANGE_SHARE = 0.2;
/** Fewer files than this may all be deleted on purpose. */
const MASS_LOSS_FILES = 10;

/**
 * The worknodes that are held. Without this record, the new files of the next days would make the
 * change a small part of the tree, and it would pass.
 */
const HELD_NODES = 'tree/held.json';

type HeldNode = readonly [node: NodeId, change: keyof Changes];

interface Changes {
  /** Vanished or emptied. */
  readonly lost: readonly TreeEntry[];
  readonly edited: readonly TreeEntry[];
}

/** The part of an automatic commit that waits for the user. */
export interface HeldChange {
  readonly cause: 'mass' | 'branch';
  /** A `mass_change`, with the reason and the command that confirms it. */
  readonly error: WnError;
  readonly paths: readonly string[];
}

export interface Supervision {
  /** True if no user watches this commit. It is then refused if a large part of the tree changed. */
  readonly unattended?: boolean;
  /**
   * True for an unattended commit of a sync, which nobody needs as one piece. It leaves out a mass
   * change and takes the rest, and keeps its questions for the conflicts file.
   */
  readonly automatic?: boolean;
}

/** Throws `mass_change`, unless the commit is automatic and of the whole workspace. */
export async function withoutMassChange(
  storage: Storage,
  known: TreeEntries,
  findings: Findings,
  options: Supervision & ChangeSelection,
): Promise<Findings & { readonly heldBack?: HeldChange }> {
  const { found, moves } = findings;
  const isWhole = options.under === undefined;
  const gone = deletedEntries(findings);
  const earlier = new Map(isWhole ? readJsonList<HeldNode>(storage, HELD_NODES) : []);
  const held =
    options.unattended === true && options.force !== true
      ? findMassChange(known, changesOf(known, findings, gone), earlier, namedPathTest(options))
      : null;
  if (held === null) {
    if (earlier.size > 0) await storage.remove(HELD_NODES);
    return findings;
  }
  const errorAfter = (done: string): WnError =>
    new WnError('mass_change', held.message, {
      hint: say`${done}; if you meant this, run: ${CONFIRM_MASS_CHANGE}`,
    });
  if (!isWhole || options.automatic !== true) throw errorAfter('nothing was committed');
  const nodes = (change: keyof Changes) => held[change].map(({ node }): HeldNode => [node, change]);
  await writeJsonList(storage, HELD_NODES, [...nodes('lost'), ...nodes('edited')]);
  const paths = new Set([...held.lost, ...held.edited].map(({ path }) => path));
  const modified = found.modified.filter(({ path }) => !paths.has(path));
  const error = errorAfter('only your other changes were committed');
  return {
    ...withoutDeletes({ found: { ...found, modified }, moves }, gone, held.lost),
    heldBack: { cause: 'mass', error, paths: [...paths].map(pathsAfter(moves)).sort() },
  };
}

function changesOf(known: TreeEntries, { found }: Findings, gone: readonly TreeEntry[]): Changes {
  const [lost, edited] = [[...gone], [] as TreeEntry[]];
  for (const { path, stat } of found.modified) {
    const entry = known.get(path);
    if (entry !== undefined && entry.type !== 'folder')
      (stat.size === 0 && entry.stamp?.size !== 0 ? lost : edited).push(entry);
  }
  return { lost, edited };
}

/** A few changes that come later, or a few edits beside many deletes, are the user's other work. */
function findMassChange(
  known: TreeEntries,
  { lost, edited }: Changes,
  earlier: ReadonlyMap<NodeId, keyof Changes>,
  isNamed: (path: string) => boolean,
): (Changes & { readonly message: string }) | null {
  const stillLost = lost.filter(({ node }) => earlier.get(node) === 'lost');
  const stillEdited = edited.filter(({ node }) => earlier.get(node) === 'edited');
  if (stillLost.length + stillEdited.length < MASS_LOSS_FILES) {
    if (isLargePart(known, lost.length + edited.length))
      return counted(known, { lost, edited: edited.length < MASS_LOSS_FILES ? [] : edited });
    const message = mostLost(
      known,
      lost.filter(({ path }) => !isNamed(path)),
    );
    return message === null ? null : { lost, edited: [], message };
  }
  // The accident may have been under way during the earlier scan.
  const folders = new Set(stillLost.filter(isFile).map(({ path }) => parentPath(path)));
  const belongs = ({ node, path }: TreeEntry): boolean =>
    earlier.has(node) || folders.has(parentPath(path));
  const hasMoreEdits =
    stillEdited.length > 0
      ? edited.length - stillEdited.length >= MASS_LOSS_FILES
      : isLargePart(known, edited.length);
  const held = counted(known, {
    lost: lost.length - stillLost.length >= MASS_LOSS_FILES ? lost : lost.filter(belongs),
    edited: hasMoreEdits ? edited : stillEdited,
  });
  const loss = held.edited.length === 0 ? mostLost(known, held.lost) : null;
  return { ...held, message: loss ?? held.message };
}

function isLargePart({ size }: TreeEntries, count: number): boolean {
  return count > MASS_CHANGE_NODES && count > size * MASS_CHANGE_SHARE;
}

function counted({ size }: TreeEntries, changes: Changes): Changes & { readonly message: string } {
  const count = changes.lost.length + changes.edited.length;
  return { ...changes, message: `${count} of ${size} files changed or vanished` };
}

/**
 * Texts are also counted by themselves, so that attachments and the settings of a notes program
 * don't hide the loss of all notes.
 */
function mostLost(known: TreeEntries, lost: readonly TreeEntry[]): string | null {
  if (lost.length < MASS_LOSS_FILES) return null;
  const all = [...known.values()];
  for (const [noun, counts] of [
    ['files', isFile],
    ['text files', isVisibleText],
  ] as const) {
    const [part, whole] = [lost.filter(counts).length, all.filter(counts).length];
    if (part >= MASS_LOSS_FILES && part * 2 > whole) {
      return `${part} of ${whole} ${noun} vanished or were emptied`;
    }
  }
  return null;
}

function isFile({ type }: TreeEntry): boolean {
  return type !== 'folder';
}

function isVisibleText({ path, base }: TreeEntry): boolean {
  return base !== null && !`/${path}`.includes('/.');
}
