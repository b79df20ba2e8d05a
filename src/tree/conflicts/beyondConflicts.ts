/**
 * Finds what an old version of a file with a conflict takes back besides the conflict. People restore
 * their own version to win a conflict, and that version lacks all else that has merged.
 */
import { TEXT_BYTES_MAX } from '../../core/limits.js';
import type { NodeId } from '../../core/model/ids.js';
import { isText } from '../../core/phrase.js';
import { decodeText } from '../../core/text/textForm.js';
import { withoutCommonEnds } from '../../crdt/diff/myers.js';
import { lineReplacements } from '../../crdt/merge/common/merged.js';
import { commitOfStamp, includes } from '../../repo/history/api.js';
import { stateAtMoment, type Moment } from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import { fileContentOf } from '../text/readFile.js';
import { sidesOfConflict } from './conflictSides.js';
import { listConflicts, type Conflict } from './conflicts.js';
import {
  isContentConflict,
  wholeVersions,
  type ContentConflict,
  type WholeVersions,
} from './wholeVersions.js';

export interface TakenBackLines {
  /** The lines that a choice in the conflict would keep. Empty if the restore undoes a removal. */
  readonly merged: string;
  readonly restored: string;
}

export interface BeyondConflicts {
  readonly path: string;
  readonly changes: readonly TakenBackLines[];
}

/** For a restore of these files and folders to a moment before the versions met. */
export async function beyondConflictsAt(
  replica: Replica,
  paths: readonly string[],
  moment: Moment,
): Promise<readonly BeyondConflicts[]> {
  const isLater = (conflict: Conflict): boolean => {
    const { shown, hidden } = sidesOfConflict(replica, conflict);
    const commits = [...shown, ...hidden].map((at) => commitOfStamp(replica.history, at));
    return commits.some((commit) => commit === null || !includes(moment.frontier, commit));
  };
  const files = [...conflictsByFile(replica, paths)].filter(([, all]) => all.some(isLater));
  if (files.length === 0) return [];
  const past = await stateAtMoment(replica, moment);
  return files.flatMap(([path, conflicts]) => {
    const then = past.view.entry(path);
    const restored = then?.type === 'file' ? fileContentOf(past, then.node, path)?.text : null;
    return beyond(replica, path, conflicts, restored ?? null);
  });
}

/** For a restore of one file to these bytes. */
export function beyondConflictsOf(
  replica: Replica,
  path: string,
  bytes: Uint8Array,
): readonly BeyondConflicts[] {
  const conflicts = conflictsByFile(replica, [path]).get(path);
  return conflicts === undefined ? [] : beyond(replica, path, conflicts, textOf([bytes]));
}

/** Late work has no second version that a restore could choose. */
function conflictsByFile(
  replica: Replica,
  paths: readonly string[],
): ReadonlyMap<string, readonly Conflict[]> {
  const conflicts = listConflicts(replica, paths).filter(
    ({ kind, path }) => kind !== 'late' && replica.view.entry(path)?.type === 'file',
  );
  return Map.groupBy(conflicts, ({ path }) => path);
}

/** Compares the restored text with that outcome of the conflicts which is most like it. */
function beyond(
  replica: Replica,
  path: string,
  conflicts: readonly Conflict[],
  restored: string | null,
): readonly BeyondConflicts[] {
  const { node } = replica.view.entry(path)!;
  const present = restored === null ? null : (fileContentOf(replica, node, path)?.text ?? null);
  if (restored === null || present === null) return [];
  const inContent = conflicts
    .filter((conflict) => isContentConflict(replica, conflict))
    .filter((conflict) => conflict.node === node);
  const decided = outcomesOf(replica, { node, path }, inContent);
  const changes = [present, ...decided.flatMap((pieces) => textOf(pieces()) ?? [])]
    .map((text) =>
      lineReplacements(text, restored).map(({ range, by }) => ({
        merged: text.slice(...range),
        restored: by,
      })),
    )
    .reduce((least, each) => (sizeOf(each) < sizeOf(least) ? each : least));
  return changes.length === 0 ? [] : [{ path, changes }];
}

/** Whole versions have two sides. Where a place has three, each author's is paired with the file's. */
function outcomesOf(
  replica: Replica,
  file: { readonly node: NodeId; readonly path: string },
  conflicts: readonly ContentConflict[],
): readonly WholeVersions['mine'][] {
  const whole = wholeVersions(replica, file, conflicts);
  const authorOf = (conflict: ContentConflict): unknown =>
    conflict.kind === 'text' ? conflict.place.clash.lostBy.log : null;
  const all =
    typeof whole === 'string'
      ? [...Map.groupBy(conflicts, authorOf).values()].map((own) =>
          wholeVersions(replica, file, own),
        )
      : [whole];
  return all.flatMap((each) => (isText(each) ? [] : [each.mine, each.theirs]));
}

function sizeOf(changes: readonly TakenBackLines[]): number {
  return changes.map(differingPart).reduce((sum, { length }) => sum + length, 0);
}

/** Where in `merged` the two differ, and by how many characters on both sides together. */
export function differingPart({ merged, restored }: TakenBackLines): {
  readonly start: number;
  readonly length: number;
} {
  const { aStart, aEnd, bStart, bEnd } = withoutCommonEnds(merged, restored);
  return { start: aStart, length: aEnd - aStart + (bEnd - bStart) };
}

function textOf(pieces: Iterable<Uint8Array>): string | null {
  const all: Uint8Array[] = [];
  let size = 0;
  for (const piece of pieces) {
    size += piece.length;
    if (size > TEXT_BYTES_MAX) return null;
    all.push(piece);
  }
  const decoded = decodeText(Buffer.concat(all));
  return decoded.ok ? decoded.text : null;
}
