/**
 * Turns the conflicts of a file into whole versions of it, as a merge tool needs them. `mine` and
 * `theirs` both have all that merged, so they differ only where somebody has to decide.
 */
import { bufferOf } from '../../core/bytes.js';
import { wn } from '../../core/hints/commandLine.js';
import { TEXT_BYTES_MAX } from '../../core/limits.js';
import type { Stamp } from '../../core/model/hlc.js';
import type { NodeId } from '../../core/model/ids.js';
import { say, type UserText } from '../../core/phrase.js';
import { encodeText } from '../../core/text/textForm.js';
import { withFinalNewline } from '../../crdt/diff/lines.js';
import { applyTextReplacements, lineReplacements } from '../../crdt/merge/common/merged.js';
import { isWaitingChange, rangesOverlap } from '../../crdt/text/clashes.js';
import type { Value } from '../../crdt/value.js';
import { commitOfStamp, commonFrontier } from '../../repo/history/api.js';
import { nodeAtFrontier } from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import { isFileWithoutStrongState } from '../text/contentSides.js';
import { supportsFields } from '../text/renderFields.js';
import { asShown } from '../fields/field.js';
import { currentBase, renderDocumentAtPath, renderNode } from '../text/renderFile.js';
import { decodeVersions, textOfBytes } from '../text/mergeBytes.js';
import { chooseSide } from './chooseSide.js';
import { answeredBytes, isBetweenWholeTexts } from './chosenContent.js';
import { VersionAncestry } from '../commit/versionAncestry.js';
import type { Conflict } from './conflicts.js';
import { stampOfTextOp } from '../text/wholeTextWrites.js';
import { chosenClashText } from './textClashes.js';
import { piecesOf } from './versionCopies.js';
import { apartFrom } from './decideText.js';

/** A conflict between versions of a file's content. */
export type ContentConflict = Extract<Conflict, { kind: 'text' | 'field' | 'type' | 'body' }>;

type Pieces = () => Iterable<Uint8Array>;

export interface WholeVersions {
  /** The newest version that all authors had. Null if there is none, or this copy lacks it. */
  readonly base: Pieces | null;
  readonly mine: Pieces;
  readonly theirs: Pieces;
}

export function isContentConflict(
  replica: Replica,
  conflict: Conflict,
): conflict is ContentConflict {
  if (conflict.kind === 'text') return true;
  if (conflict.kind === 'body') return isFileWithoutStrongState(replica, conflict.node);
  if (conflict.kind !== 'field' && conflict.kind !== 'type') return false;
  const { node, path, field } = conflict;
  const isInFile = supportsFields(path) && replica.view.content(node).kind === 'text';
  return isInFile && field.path.length === 1 && typeof field.path[0] === 'string';
}

/** `conflicts` are those of one file. Returns the reason if two versions can't show them. */
export function wholeVersions(
  replica: Replica,
  file: { readonly node: NodeId; readonly path: string },
  conflicts: readonly ContentConflict[],
): WholeVersions | UserText {
  if (hasThirdVersion(conflicts))
    return 'it has more than two versions of one place, and a merge tool shows two';
  const mine = sideOf(replica, file, conflicts, 'mine');
  const theirs = sideOf(replica, file, conflicts, 'theirs');
  if (mine === null || theirs === null)
    return say`not all of its content is here; try after: ${wn('sync')}`;
  const writes = new Set(conflicts.flatMap((conflict) => writesOf(replica, conflict)));
  const base = baseOfWholeText(replica, file, conflicts) ?? baseOf(replica, file, [...writes]);
  return { base, mine, theirs };
}

function baseOfWholeText(
  replica: Replica,
  { node, path }: { readonly node: NodeId; readonly path: string },
  conflicts: readonly ContentConflict[],
): Pieces | null {
  const [only] = conflicts;
  if (only !== undefined && isBetweenWholeTexts(replica, only)) {
    const sides = [only.field, only.field.losers[0]!] as const;
    const base = new VersionAncestry(replica, node, sides).baseOf(...sides);
    return base && (() => [base]);
  }
  const [oldest] = conflicts.flatMap((each) => (each.kind === 'text' && each.whole?.rivals) || []);
  if (oldest?.base == null) return null;
  const { fields, form } = currentBase(replica, node);
  const { text } = renderDocumentAtPath(oldest.base, path, fields);
  return () => [encodeText(text, form)];
}

/** When the conflicting versions were written. The one that shows comes first. */
export function writesOf(replica: Replica, conflict: ContentConflict): readonly Stamp[] {
  if (conflict.kind !== 'text')
    return [conflict.field, ...conflict.field.losers].map(({ at }) => at);
  const { keptBy, lostBy } = conflict.place.clash;
  const waiting = (conflict.waiting ?? []).map(({ clash }) => clash.lostBy);
  return [keptBy, lostBy, ...waiting].map((op) => stampOfTextOp(replica, op));
}

function hasThirdVersion(conflicts: readonly ContentConflict[]): boolean {
  const ranges = conflicts
    .flatMap((conflict) => (conflict.kind === 'text' ? [conflict.place.clash.range] : []))
    .sort((a, b) => a[0] - b[0] || a[1] - b[1]);
  return (
    conflicts.some((conflict) => conflict.kind !== 'text' && conflict.field.losers.length > 1) ||
    ranges.some((range, at) => at > 0 && rangesOverlap(ranges[at - 1]!, range))
  );
}

function sideOf(
  replica: Replica,
  { node, path }: { readonly node: NodeId; readonly path: string },
  conflicts: readonly ContentConflict[],
  take: 'mine' | 'theirs',
): Pieces | null {
  const base = currentBase(replica, node);
  const fields = new Map(base.fields);
  let body: Value | undefined = replica.view.text(node);
  for (const conflict of conflicts) {
    if (conflict.kind === 'text') continue;
    const { field } = conflict;
    const side = chooseSide(replica, node, [field, ...field.losers], take);
    const merges = conflicts.length === 1 && isBetweenWholeTexts(replica, conflict);
    if (merges) body = answeredBytes(replica, conflict, side) ?? side.value;
    else if (conflict.kind === 'body') body = side.value;
    else fields.set(String(field.path[0]), asShown(side));
  }
  if (typeof body !== 'string')
    return piecesOf(replica, body) === null ? null : () => piecesOf(replica, body) ?? [];
  const places = conflicts.flatMap((conflict) => (conflict.kind === 'text' ? conflict.place : []));
  const waiting = conflicts.flatMap((each) => (each.kind === 'text' && each.waiting) || []);
  const edits = [...places, ...apartFrom(places, waiting)]
    .toSorted((a, b) => a.clash.range[1] - b.clash.range[1])
    .map((place) => ({
      range: place.clash.range,
      by: chosenClashText(replica, node, place, isWaitingChange(place.clash) ? 'lost' : take),
    }));
  const { text } = renderDocumentAtPath(applyTextReplacements(body, edits), path, fields);
  return () => [encodeText(text, base.form)];
}

function baseOf(
  replica: Replica,
  { node, path }: { readonly node: NodeId; readonly path: string },
  writes: readonly Stamp[],
): Pieces | null {
  const { history } = replica;
  const commits = writes.map((at) => commitOfStamp(history, at));
  const pasts = commits.flatMap((commit) => (commit === null ? [] : [history.frontierOf(commit)]));
  if (pasts.length < writes.length) return null;
  const then = nodeAtFrontier(replica, node, commonFrontier(pasts));
  const shown = then.view.record(node).created === null ? null : renderNode(then, node, path);
  return shown?.type === 'file' ? shown.pieces : null;
}

const MARKER = /^(?:<{7}|>{7})(?: |\r?$)/gm;

export function countConflictMarkers(bytes: Uint8Array): number {
  if (bytes.byteLength > TEXT_BYTES_MAX) return 0;
  return (textOfBytes(bytes) ?? bufferOf(bytes).toString('latin1')).match(MARKER)?.length ?? 0;
}

/** Both versions in one text, with Git's markers where they differ. Null unless both are text. */
export function withConflictMarkers(mine: Uint8Array, theirs: Uint8Array): Uint8Array | null {
  const decoded = decodeVersions({ base: theirs, earlier: theirs, later: mine });
  if (decoded === null) return null;
  const { earlier: others, later: ours } = decoded.texts;
  const marked = lineReplacements(ours, others).map(({ range, by }) => {
    const [a, b] = [ours.slice(...range), by].map(withFinalNewline);
    return { range, by: `<<<<<<< mine\n${a}=======\n${b}>>>>>>> theirs\n` };
  });
  return decoded.encode(applyTextReplacements(ours, marked));
}
