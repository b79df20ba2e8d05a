/** A conflict as `--json` shows it: the winning value, and each losing value with its author. */
import { utf8 } from '../../core/bytes.js';
import { stampLog, type Stamp } from '../../core/model/hlc.js';
import { parseDevice, showId } from '../../core/model/ids.js';
import { isNote } from '../../crdt/merge/cautious/fileKinds.js';
import type { Clash } from '../../crdt/merge/common/merged.js';
import { isWaitingChange } from '../../crdt/text/clashes.js';
import type { Value } from '../../crdt/value.js';
import { commitOfStamp, type CommitRef } from '../../repo/history/api.js';
import type { Replica } from '../../repo/replica.js';
import {
  authorOfWrite,
  authorsStamp,
  chooseSide,
  isByThisCopy,
} from '../../tree/conflicts/chooseSide.js';
import { sidesOfConflict } from '../../tree/conflicts/conflictSides.js';
import type { Conflict } from '../../tree/conflicts/conflicts.js';
import { isFileWithoutStrongState } from '../../tree/text/contentSides.js';
import { lateWorkDecision } from '../../tree/conflicts/lateWork.js';
import { replacedEditsDecision } from '../../tree/conflicts/replacedEdits.js';
import { lastKnownPath } from '../../tree/paths/lastPath.js';
import { joinPath } from '../../tree/paths/names.js';
import {
  chosenClashText,
  commitStampOf,
  type TextClash,
} from '../../tree/conflicts/textClashes.js';
import {
  authorText,
  deviceAndMember,
  deviceNameOrShortKey,
  authorship,
  type Authorship,
} from './authorship.js';
import { describeLateWork, lateWorkResult, type LateWorkResult } from './lateWork.js';
import { fieldName, fieldValueForJson } from './operations.js';
import { whyWholeFile } from './wholeFileReason.js';
import { wn, workspacePath } from '../../core/hints/commandLine.js';
import { BODY_FIELD_PATH } from '../../core/model/op.js';
import { say, type UserText } from '../../core/phrase.js';
import { differsFromItsCommit } from '../../tree/conflicts/chosenContent.js';
import { isOwned } from '../../repo/fold/api.js';
import { orNull } from '../../core/errors.js';
import { canJoin } from '../../tree/conflicts/joinNotes.js';

export interface LosingValue extends Authorship {
  /**
   * A field's value, `{size, hash}` of a file's content, a path, or `deleted`. Null for no value.
   */
  readonly value: unknown;
  /**
   * The commit that wrote it, for `wn show PATH --at COMMIT`. Null if that command would show a
   * different value of the conflict.
   */
  readonly commit: string | null;
  /** Where this device wrote it. Absent unless another of its copies has a part in the conflict. */
  readonly copy?: 'this' | 'other';
  /** The other authors, if this version has the edits of several. */
  readonly alsoBy?: readonly Authorship[];
}

export interface ConflictResult {
  readonly id: string;
  readonly path: string;
  /** The field's name. Null if the conflict isn't about a field. */
  readonly field: string | null;
  readonly kind: Conflict['kind'];
  readonly kept: unknown;
  /** The values that `--resolve mine` and `--resolve theirs` would keep. */
  readonly mine: unknown;
  readonly theirs: unknown;
  readonly lost: readonly LosingValue[];
  /** Why the versions didn't merge, if that isn't plain from them. */
  readonly reason?: string;
  /** For overlapping edits of a text: their position, and the author of the version that shows. */
  readonly place?: TextConflictLocation;
  /** On the last conflict of a file: the changes that go into it once its conflicts are resolved. */
  readonly waiting?: readonly WaitingChangeResult[];
  /** True if this is such a change, in a file whose conflicts somebody has typed over. */
  readonly isWaiting?: true;
  /**
   * For late work. `kept` is then `keep`, `mine` and `theirs` are `keep` or `undo`, and the one item
   * of `lost` has the work's author, and its changes in lines of text.
   */
  readonly late?: LateWorkResult;
  /** True for a place at which an uncommitted change has lost a race. Only this copy has it. */
  readonly isUncommitted?: true;
  /** True if this copy has decided it, and only the strong commit of that choice is missing. */
  readonly isDecided?: true;
  /** True for new texts with one name, which can become one file. */
  readonly canJoin?: true;
  /** True if only a strong commit can close it. */
  readonly needsStrong?: true;
  /** The next step, if there is nothing to choose. For a number that is taken: how to draw the next one. */
  readonly hint?: UserText;
}

export interface WaitingChangeResult extends LosingValue {
  readonly line: number;
  /** The lines of the file that `value` replaces. */
  readonly shown: string;
  readonly value: string;
}

export interface TextConflictLocation {
  readonly line: number;
  /** The lines around it. Null at the start or end of the text. */
  readonly before: string | null;
  readonly after: string | null;
  readonly keptBy: Omit<LosingValue, 'value'>;
  /** In code, settings and data: the rest of its line, if the conflict covers only a part. */
  readonly lead?: string;
  readonly tail?: string;
  /** True if the file has a third author's lines here, so that the version for `kept` waits, too. */
  readonly keptWaits?: true;
}

/** The field's name as `--field` takes it. */
export function conflictFieldName(conflict: Conflict): string | null {
  return 'field' in conflict ? fieldName(conflict.field.path) : null;
}

type SideAuthor = Pick<LosingValue, 'by' | 'byName' | 'copy'>;

/** The author's name, which tells the copies of this device apart: `desk, this copy`. */
export function nameWithCopy({ by, byName, copy }: SideAuthor): string | null {
  if (copy === undefined) return byName;
  return `${deviceNameOrShortKey(by, byName)}, ${copy === 'this' ? 'this' : 'another'} copy`;
}

/** For a plain screen, which names authors as the log does: `ben (benpc)`. */
export function withMemberNames(replica: Replica, conflict: ConflictResult): ConflictResult {
  const renamed = <Side extends SideAuthor>(side: Side): Side => {
    const device = orNull(() => parseDevice(side.by));
    if (device === null) return side;
    const byName = authorText(deviceAndMember(replica, device));
    return { ...side, byName: nameWithCopy({ ...side, byName }) };
  };
  const allRenamed = <Side extends LosingValue>(side: Side): Side => ({
    ...renamed(side),
    ...(side.alsoBy && { alsoBy: side.alsoBy.map(renamed) }),
  });
  const { lost, place, waiting } = conflict;
  return {
    ...conflict,
    lost: lost.map(allRenamed),
    ...(place && { place: { ...place, keptBy: renamed(place.keptBy) } }),
    ...(waiting && { waiting: waiting.map(allRenamed) }),
  };
}

export function conflictResult(replica: Replica, conflict: Conflict): ConflictResult {
  const { node, path, kind } = conflict;
  const sideAt = sideDescriber(replica, conflict);
  const found = sides(replica, conflict, sideAt);
  const reason = reasonOf(replica, conflict);
  return {
    id: showId(node),
    path,
    field: conflictFieldName(conflict),
    kind,
    ...found,
    ...(reason !== undefined && { reason }),
    ...(canJoin(replica, conflict) && { canJoin: true }),
    ...(conflict.kind === 'text' && waitingOf(replica, conflict, sideAt)),
    ...(conflict.kind === 'text' && conflict.whole && howToClose(replica, conflict)),
  };
}

/** For a text that is stored as one value. No answer drops its waiting changes, so they get a hint. */
function howToClose(
  { view }: Replica,
  { node, path, place }: Extract<Conflict, { kind: 'text' }>,
): Pick<ConflictResult, 'needsStrong' | 'hint'> {
  const strong = isOwned(view.record(node).strong, BODY_FIELD_PATH);
  const take = wn('conflicts', [workspacePath(path)], { resolve: 'lost', strong });
  return {
    ...(strong && { needsStrong: true }),
    ...(isWaitingChange(place.clash) && { hint: say`this change merges; to take it: ${take}` }),
  };
}

function waitingOf(
  replica: Replica,
  { node, place, waiting }: Extract<Conflict, { kind: 'text' }>,
  sideAt: DescribeSide,
): Pick<ConflictResult, 'waiting' | 'isWaiting'> {
  if (waiting === undefined) return isWaitingChange(place.clash) ? { isWaiting: true } : {};
  const text = replica.view.text(node);
  return { waiting: waiting.map((change) => waitingResult(replica, text, change, sideAt)) };
}

/** A change within a line shows with this many characters of the line on each side. */
const CONTEXT_CHARS = 60;

export function restOfLine(
  text: string,
  [start, end]: Clash['range'],
): { lead: string; tail: string } {
  const lead = text
    .slice(Math.max(0, start - CONTEXT_CHARS), start)
    .split('\n')
    .at(-1)!;
  const isInLine = end > 0 && text[end - 1] !== '\n';
  const tail = isInLine ? text.slice(end, end + CONTEXT_CHARS).split('\n')[0]! : '';
  return { lead: lead.toWellFormed(), tail: tail.toWellFormed() };
}

/** A version of a conflict, in its whole line. */
export function inItsLine(place: TextConflictLocation | undefined, value: unknown): unknown {
  return typeof value === 'string' ? (place?.lead ?? '') + value + (place?.tail ?? '') : value;
}

function waitingResult(
  replica: Replica,
  text: string,
  change: TextClash,
  sideAt: DescribeSide,
): WaitingChangeResult {
  const { range, lost } = change.clash;
  const { lead, tail } = restOfLine(text, range);
  const [shown, value] = [change.shown, lost].map((piece) => (lead + piece + tail).toWellFormed());
  const author = lostVersion(replica, change.clash, sideAt);
  return { ...author, line: change.line, shown: shown!, value: value! };
}

function lostVersion(
  replica: Replica,
  { lost, lostBy, alsoLostBy = [] }: TextClash['clash'],
  sideAt: DescribeSide,
): LosingValue {
  const alsoBy = alsoLostBy.map((op): Authorship => {
    const { value: _value, commit: _commit, ...author } = sideAt(null, commitStampOf(replica, op));
    return author;
  });
  return { ...sideAt(lost, commitStampOf(replica, lostBy)), ...(alsoBy.length > 0 && { alsoBy }) };
}

function reasonOf(replica: Replica, conflict: Conflict): string | undefined {
  if (conflict.kind === 'text') return conflict.place.clash.reason;
  return conflict.kind === 'body' ? whyWholeFile(replica, conflict) : undefined;
}

/** Under `wn up`, each save is an edit. */
const EDITS_LISTED_MAX = 10;

type Sides = Pick<ConflictResult, 'kept' | 'mine' | 'theirs' | 'lost' | 'place' | 'late'>;

function sidesOfField(
  replica: Replica,
  { node, kind, field }: Extract<Conflict, { field: unknown }>,
  sideAt: DescribeSide,
): Sides {
  const isContent = kind === 'body' && isFileWithoutStrongState(replica, node);
  // Shows a text by its size and hash, like other contents.
  const show = (side: Value | undefined): unknown =>
    side === undefined
      ? null
      : fieldValueForJson(isContent && typeof side === 'string' ? utf8(side) : side);
  const lost = field.losers.map((loser): LosingValue => {
    const side = sideAt(show(loser.value), loser.at);
    const alsoBy = (loser.alsoAt ?? []).map((at) =>
      authorship(replica, at, authorOfWrite(replica, node, at)),
    );
    const isAtCommit =
      side.commit !== commitIdOf(replica, field.at) &&
      !(isContent && differsFromItsCommit(replica, node, loser));
    return { ...side, ...(alsoBy.length > 0 && { alsoBy }), ...(!isAtCommit && { commit: null }) };
  });
  const chosen = (take: 'mine' | 'theirs'): unknown =>
    show(chooseSide(replica, node, [field, ...field.losers], take).value);
  return { kept: show(field.value), mine: chosen('mine'), theirs: chosen('theirs'), lost };
}

function sides(replica: Replica, conflict: Conflict, sideAt: DescribeSide): Sides {
  const { view, history } = replica;
  const sideBy = (value: unknown, ref: CommitRef): LosingValue =>
    sideAt(value, history.stampOf(ref));
  switch (conflict.kind) {
    case 'field':
    case 'type':
    case 'body':
      return sidesOfField(replica, conflict, sideAt);
    case 'text': {
      const { clash, shown: kept, shownBy, line, before, after } = conflict.place;
      const text = isNote(conflict.path) ? '' : conflict.place.text;
      const { lead, tail } = restOfLine(text, clash.range);
      const { value: _, ...keptBy } = sideAt(kept, commitStampOf(replica, shownBy));
      return {
        kept,
        mine: chosenClashText(replica, conflict.node, conflict.place, 'mine'),
        theirs: chosenClashText(replica, conflict.node, conflict.place, 'theirs'),
        lost: [lostVersion(replica, clash, sideAt)],
        place: {
          line,
          before,
          after,
          keptBy,
          ...(lead !== '' && { lead }),
          ...(tail !== '' && { tail }),
          ...(shownBy.log !== clash.keptBy.log && { keptWaits: true }),
        },
      };
    }
    case 'delete': {
      const lost = conflict.deletes.map((ref) => sideBy('deleted', ref));
      return sidesWithoutValues(conflict.path, lost);
    }
    case 'edit':
      return sidesWithoutValues(
        'deleted',
        conflict.edits.map((at) => sideAt('edited', at)),
      );
    case 'replace':
      return {
        kept: 'keep',
        mine: replacedEditsDecision(replica, conflict, 'mine'),
        theirs: replacedEditsDecision(replica, conflict, 'theirs'),
        lost: conflict.edits.slice(-EDITS_LISTED_MAX).map((ref) => sideBy('edited', ref)),
      };
    case 'name': {
      const lost = conflict.others.map(({ path, node }) =>
        sideAt(path, view.record(node).placed?.at ?? ''),
      );
      return sidesWithoutValues(conflict.path, lost);
    }
    case 'move': {
      const lost = conflict.moves.map(({ parent, name, at }) =>
        sideAt(joinPath(lastKnownPath(view, parent), name), at),
      );
      return sidesWithoutValues(conflict.path, lost);
    }
    case 'late':
      return {
        kept: 'keep',
        mine: lateWorkDecision(replica, conflict, 'mine'),
        theirs: lateWorkDecision(replica, conflict, 'theirs'),
        lost: conflict.changes
          .slice(-1)
          .map((ref) => sideBy(describeLateWork(replica, conflict), ref)),
        late: lateWorkResult(replica, conflict),
      };
  }
}

/** For conflicts without values: `mine` is the side that shows, even if somebody else wrote it. */
function sidesWithoutValues(kept: string, lost: readonly LosingValue[]): Sides {
  return { kept, mine: kept, theirs: lost[0]?.value ?? null, lost };
}

type DescribeSide = (value: unknown, at: Stamp) => LosingValue;

function sideDescriber(replica: Replica, conflict: Conflict): DescribeSide {
  const copyOf = (at: Stamp): LosingValue['copy'] => {
    if (replica.history.log(stampLog(at))?.dev !== replica.device) return undefined;
    return isByThisCopy(replica, at) ? 'this' : 'other';
  };
  const { shown, hidden } = sidesOfConflict(replica, conflict);
  const hasOtherCopy = [...shown, ...hidden].some((at) => copyOf(at) === 'other');
  return (value, at) => {
    const copy = hasOtherCopy ? copyOf(at) : undefined;
    const commit = commitIdOf(replica, at);
    const author = authorOfWrite(replica, conflict.node, at);
    return { value, ...authorship(replica, at, author), commit, ...(copy && { copy }) };
  };
}

/** The author of the value that shows, in a conflict of a field or of a whole file. */
export function keptAuthor(replica: Replica, conflict: Conflict): LosingValue | null {
  return 'field' in conflict
    ? sideDescriber(replica, conflict)(null, authorsStamp(conflict.field))
    : null;
}

function commitIdOf({ history }: Replica, at: Stamp): string | null {
  const ref = commitOfStamp(history, at);
  const commit = ref === null ? undefined : history.record(ref)?.id;
  return commit === undefined ? null : showId(commit);
}
