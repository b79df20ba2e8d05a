/**
 * Leaves out changes that no right of this device allows, and says for each what to do about it. So
 * they block neither the rest of a commit nor any exchange.
 */
import { WnError, joinHints, type Advice } from '../../core/errors.js';
import type { NodeId } from '../../core/model/ids.js';
import { asTyped, wn, workspacePath } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import { FILE_CHANGE_RIGHTS, type CommitAuthor } from '../../repo/author.js';
import { followedTagName } from '../../repo/config/api.js';
import { denied } from '../../repo/rights/api.js';
import type { Replica } from '../../repo/replica.js';
import { dropHint } from '../follow/followedTag.js';
import { deletedEntries, withoutHeld } from '../scan/leftOut.js';
import type { TreeEntry } from '../snapshot/entry.js';
import type { DetectedMoves, Findings } from '../scan/moves.js';
import { baseName, parentPath } from '../paths/names.js';
import type { ScannedItem, ScanResult } from '../scan/scan.js';
import type { WritePlanInput } from '../write/plan.js';
import { heldPath, type HeldPath } from '../paths/holds.js';

type RightsInput = Pick<WritePlanInput, 'replica' | 'state'>;

/**
 * Moves changes beyond this device's rights to `refused`. Throws `denied` if there are any and the
 * device may change nothing at all, unless `leavesAll`.
 */
export function withoutForbiddenChanges(
  places: RightsInput,
  findings: Findings,
  leavesAll = false,
): ScanResult {
  const held = forbiddenChanges(places, findings);
  if (held.length === 0) return findings.found;
  if (!leavesAll) requireAnyRight(places.replica, held);
  const paths = new Set(held.map(({ path }) => path));
  const found = withoutHeld(findings.found, held);
  return { ...found, vanished: found.vanished.filter(({ path }) => !paths.has(path)) };
}

function requireAnyRight(replica: Replica, refused: readonly HeldPath[]): void {
  const tag = followedTagName(replica.config);
  if (tag !== null) {
    throw new WnError('denied', commitsNothing(tag), {
      safe: 'nothing was committed',
      hint: say`make the change in another copy, or stop following: ${wn('config', ['receive.tag'], { unset: true })}`,
      details: { refused },
    });
  }
  if (replica.author.mayChange) return;
  const { code, message, wording, details } = denied(whyNone(replica.author), replica);
  throw new WnError(code, message, {
    hint: joinHints(
      wording.hint,
      say`to drop a change: ${wn('restore', [asTyped('PATH')], { at: '@' })}`,
    ),
    details: { ...details, refused },
  });
}

/** Changes that no right of this device allows, each with a way to resolve it. */
function forbiddenChanges(places: RightsInput, findings: Findings): readonly HeldPath[] {
  const { replica, state } = places;
  const [{ found }, { moved }] = [findings, findings.moves];
  const changes = found.added.length + found.modified.length + found.vanished.length;
  const tag = followedTagName(replica.config);
  if (tag !== null) {
    const all = [...found.added, ...found.modified, ...found.vanished];
    return [...new Set(all.map(({ path }) => path))].map((path) =>
      heldPath('denied', path, { message: commitsNothing(tag), repair: dropHint(replica, path) }),
    );
  }
  if (changes === 0 || replica.author.may(FILE_CHANGE_RIGHTS, [replica.root])) return [];
  const judged = [
    ...found.added.map((item) => [item.path, whyNotHere(places, item, moved)] as const),
    ...found.modified.map(({ path }) => {
      const entry = state.entries.get(path);
      return [path, entry === undefined ? null : whyNotChanged(places, entry)] as const;
    }),
    ...deletedEntries(findings).map((entry) => [entry.path, whyNotDeleted(places, entry)] as const),
  ];
  const held = judged.flatMap(([path, why]) => (why === null ? [] : heldPath('denied', path, why)));
  // A file may have taken the place of a deleted one.
  return [...new Map(held.map((each) => [each.path, each])).values()];
}

function commitsNothing(tag: string): string {
  return `this copy follows the tag ${tag}, so it commits no files`;
}

/** Why an item may not be new at a path, or have moved there; null if it may. */
function whyNotHere(
  places: RightsInput,
  item: ScannedItem,
  moved: DetectedMoves['moved'],
): Advice | null {
  const { author, authority } = places.replica;
  const folder = folderOf(places, item.path, moved);
  const from = moved.get(item.path);
  if (from === undefined) {
    const isEmpty = item.type === 'folder' || item.stat.size === 0;
    if (author.may(isEmpty ? ['create'] : ['create', 'write'], [folder])) return null;
    return whyNoWriteRight(places.replica) ?? NOT_IN_FOLDER;
  }
  const isEdited = item.hash !== from.hash;
  const wentAlong =
    baseName(item.path) === baseName(from.path) &&
    folder === folderOf(places, from.path, new Map());
  // An item that moved along with its folder needs rights only if it was edited, too.
  if (wentAlong) return isEdited ? whyNotChanged(places, from) : null;
  // Moving a worknode requires the right to delete in the folder where it was created.
  const madeIn = authority.creationChainOf(from.node)?.at(-2) ?? from.node;
  if (author.may(FILE_CHANGE_RIGHTS, [folder, madeIn])) return null;
  if (!author.may(['create'], [folder])) return whyNoWriteRight(places.replica) ?? NOT_IN_FOLDER;
  if (!author.may(['write', 'delete'], [madeIn])) return whyNotDeleted(places, from);
  const repair = 'copy it there and commit, then delete the old one';
  return { message: 'no single right of this device covers both folders', repair };
}

const NOT_IN_FOLDER = {
  message: 'this device has no rights in that folder',
  repair: 'move it to one where it has',
};

function whyNotChanged({ replica }: RightsInput, { path, node }: TreeEntry): Advice | null {
  if (replica.author.may(['write'], [node])) return null;
  return whyLeftOut(replica, path, replica.view.pathOf(node) === null);
}

function whyNotDeleted({ replica }: RightsInput, { path, node }: TreeEntry): Advice | null {
  return replica.author.may(['delete'], [node]) ? null : whyLeftOut(replica, path);
}

/** Why a change to an existing file is left out, and how to drop it. */
function whyLeftOut(replica: Replica, path: string, isDeleted = false): Advice {
  const { message = 'it was made where this device has no rights', repair } =
    whyNoWriteRight(replica) ?? {};
  return { message, repair: joinHints(repair, discardHint(path, isDeleted)) };
}

/** The command that discards a local change. It depends on whether others have deleted the file. */
export function discardHint(path: string, isDeleted: boolean): UserText {
  return isDeleted
    ? 'somebody has deleted the file: to drop the change, delete it here, too'
    : say`to drop the change: ${wn('restore', [workspacePath(path)], { at: '@' })}`;
}

/**
 * Why this device may change nothing at all, and how to get the right; null if it may change
 * something.
 */
function whyNoWriteRight({ author }: Replica): Advice | null {
  if (author.mayChange) return null;
  return {
    message: whyNone(author),
    repair: say`to commit it, ask for the right: ${wn('request')}`,
  };
}

function whyNone({ held }: CommitAuthor): string {
  return held.length > 0 ? 'this device may only read here' : 'the right of this device has ended';
}

/** The nearest known folder above a path. */
function folderOf(places: RightsInput, path: string, moved: DetectedMoves['moved']): NodeId {
  const folder = parentPath(path);
  if (folder === '') return places.replica.root;
  const known = moved.get(folder) ?? places.state.entries.get(folder);
  return known?.node ?? folderOf(places, folder, moved);
}
