/**
 * Adds the edits of open saves to a strong draft, as if they were still uncommitted. Each write has
 * the value that the user's file showed when it was last saved. If the group has decided that field
 * since, the user has lost the race, even if both wrote the same.
 */
import { hlcMs } from '../../core/model/hlc.js';
import type { NodeId } from '../../core/model/ids.js';
import { ATTRIBUTE, BODY_FIELD_PATH, type FieldPath } from '../../core/model/op.js';
import { mergeByUnits } from '../../crdt/merge/mergeByUnits.js';
import { register } from '../../crdt/register.js';
import { pathKey, shownFieldAt } from '../../crdt/registry.js';
import { sameValue, type Value } from '../../crdt/value.js';
import {
  isCreatedOrOwnedByStrongLog,
  liveOpLocationsOnNode,
  liveOpsAt,
} from '../../repo/fold/api.js';
import { belongToSameChange, type CommitRef, type Frontier } from '../../repo/history/api.js';
import { hasOpsBeyond, type FoldedState } from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import { matchesPathFilter, parentPath } from '../../tree/paths/names.js';
import { STRONG_TEXT_BYTES_MAX, wholeContentValue } from '../../tree/scan/readContent.js';
import {
  fieldsShown,
  renderDocumentAtPath,
  renderNode,
  textFormOf,
} from '../../tree/text/renderFile.js';
import { deletedMeanwhileError } from '../../tree/commit/lostRace.js';
import { chooseSaves, onlyOlderSavesError, RECENT_SAVE_MS, type SavedFile } from './openSaves.js';
import { meantSaves } from './meantSaves.js';
import { isProse } from '../../tree/text/content.js';
import { readSaveRecord, type OpenSince, type SaveRecord } from '../../tree/commit/saveRecord.js';
import type { StrongDraft } from '../../tree/commit/strongDraft.js';
import type { CommitOptions } from '../../tree/commit/commitTypes.js';
import { encodeText } from '../../core/text/textForm.js';
import { committedSchema } from '../../tree/fields/committedSchema.js';
import {
  frontierUpTo,
  lostCommitsAmong,
  stateOfAuthor,
  withLostEdit,
  type LostCommits,
} from '../../tree/race/lostCommits.js';
import { ownOverruledCommits, readLostNotes } from '../../tree/commit/lostNotes.js';
import { lostSaveError } from './winner.js';

/** What the saves of one file did. */
interface SavedEdit extends SavedFile {
  readonly isCreated: boolean;
  readonly isDeleted: boolean;
  /** Each written field, with the first and the last save that wrote it. */
  readonly fields: readonly SavedField[];
}

interface SavedField {
  readonly path: FieldPath;
  readonly first: CommitRef;
  readonly last: CommitRef;
}

export interface TakenSaves {
  /** The paths of saves that stay ordinary commits, because they are older or weren't meant. */
  readonly older: readonly string[];
  /** The saves that a later commit can still take, if it names their file. */
  readonly passedOver: readonly OpenSince[];
  /** The values that a saved field had before the saves. Null if no taken save wrote it. */
  valuesBefore(node: NodeId, path: FieldPath): readonly (Value | undefined)[] | null;
  readonly files: readonly SavedFile[];
  /** Call it after a rejection. Throws `conflict` if the winner has decided an edit that both had made. */
  refuseOvertaken(): void;
}

export const NO_SAVES: TakenSaves = {
  older: [],
  passedOver: [],
  valuesBefore: () => null,
  files: [],
  refuseOvertaken: () => undefined,
};

const { body, executable, eol, bom, format } = ATTRIBUTE;
const CONTENT_ATTRIBUTES: readonly unknown[] = [
  body,
  executable,
  eol,
  bom,
  format,
  ATTRIBUTE.private,
];

/**
 * Call it under the lock, after the uncommitted changes are in the draft. With `force` or
 * `keepsLostSaves`, the edits win against what the group has decided since. Throws `conflict`, or `usage` if files must be named.
 */
export async function addSavesToDraft(
  replica: Replica,
  draft: StrongDraft,
  options: Pick<CommitOptions, 'under' | 'force' | 'keepsLostSaves'>,
): Promise<TakenSaves> {
  const [paths, force] = [options.under, options.force === true || options.keepsLostSaves === true];
  const record = readSaveRecord(replica);
  if (record === null) return NO_SAVES;
  const under = paths?.includes('') === true ? undefined : paths;
  const { taken, synced, older, passedOver } = chooseSaves(replica, record, under, draft.size > 0);
  const recent = editsOf(replica, taken);
  if (!force) refuseOvertaken(replica, draft, record, under, recent);
  await addAbsorbedEdits(replica, draft, record, under, recent);
  const edits = under === undefined ? unnamedEdits(replica, draft, recent, synced) : recent;
  const spared = under === undefined ? recent.filter((edit) => !hasNode(edits, edit.node)) : [];
  for (const edit of edits) await addEdit(replica, draft, edit, force);
  const left = editsOf(replica, older).filter(({ node }) => !draft.writesTo(node));
  if (draft.size === 0 && left.length > 0) throw onlyOlderSavesError(left);
  return {
    older: [...spared, ...left].map(({ path }) => path),
    passedOver: [
      ...spared.map(({ node, saves }): OpenSince => [node, saves[0]?.seq ?? 0]),
      ...passedOver.filter(([node]) => !hasNode(edits, node)),
    ].filter(([node]) => !draft.writesTo(node) && !draft.isDeleted(node)),
    files: edits,
    refuseOvertaken: () => refuseOvertaken(replica, draft, record, under, recent),
    valuesBefore(node, path) {
      const { fields = [] } = edits.find((edit) => edit.node === node) ?? {};
      const field = fields.find((each) => pathKey(each.path) === pathKey(path));
      if (field === undefined) return null;
      return [field.first, field.last].map((save) =>
        shownValue(stateOfAuthor(replica, save, save.seq - 1), node, path),
      );
    },
  };
}

/** The committed edits that a strong commit of `paths` means, and that have lost. `draft` is empty. */
export function lostCommitsAt(
  replica: Replica,
  draft: StrongDraft,
  paths: readonly string[] | undefined,
): readonly LostCommits[] {
  const under = paths?.includes('') === true ? undefined : paths;
  const [record, notes] = [readSaveRecord(replica), readLostNotes(replica)];
  const { taken = [], synced = [] } = record ? chooseSaves(replica, record, under, false) : {};
  const lost = new Map<NodeId, LostCommits>();
  for (const edit of editsOf(replica, [...taken, ...synced])) {
    const { node, fields, isDeleted } = edit;
    if (isDeleted || winningEntry(replica, draft, edit, null) === null) continue;
    const saves = fields.flatMap(({ first, last }) => [first, last]);
    lost.set(node, ownOverruledCommits(replica, node) ?? lostCommitsAmong(node, saves)[0]!);
  }
  for (const [node, note] of notes) {
    const isNamed = under && matchesPathFilter(replica.view.pathOf(node) ?? '', under);
    if (!note.isReopened && (isNamed || lost.has(node))) lost.set(node, note);
  }
  return [...lost.values()];
}

/** A save that has lost a race counts even if it isn't the last, or both racers would exit with 0. */
function unnamedEdits(
  replica: Replica,
  draft: StrongDraft,
  recent: readonly SavedEdit[],
  synced: readonly SavedFile[],
): readonly SavedEdit[] {
  const lost = [...recent, ...editsOf(replica, synced)].filter((edit) => {
    const rival = edit.isCreated ? decidedNamesake(replica, edit) : null;
    return winningEntry(replica, draft, edit, rival) !== null;
  });
  if (lost.length > 0 && draft.size === 0) return lost;
  const candidates = recent
    .filter(({ node }) => !hasNode(lost, node))
    .map((edit) => ({ ...edit, isProseEdit: isProseEdit(edit) }));
  return [...lost, ...meantSaves(draft, candidates)];
}

function isProseEdit({ path, fields }: SavedEdit): boolean {
  return isProse(path) && fields.every((field) => typeof field.path[0] !== 'string');
}

function hasNode(files: readonly SavedFile[], node: NodeId): boolean {
  return files.some((file) => file.node === node);
}

/** Leaves out files with nothing to decide: moves, new folders, and files that came and went. */
function editsOf(replica: Replica, files: readonly SavedFile[]): readonly SavedEdit[] {
  const reopened = new Map(readSaveRecord(replica)?.reopened);
  return files
    .map((file) => editOf(replica, file, reopened.get(file.node) ?? -1))
    .filter(({ node, isCreated, isDeleted, fields }) => {
      if (!isDeleted) return fields.length > 0;
      return !isCreated && replica.view.record(node).strong?.deleted !== true;
    });
}

function editOf(replica: Replica, file: SavedFile, reopenedSeq: number): SavedEdit {
  const { node, saves } = file;
  const seqs = new Set(saves.map(({ seq }) => seq));
  const isSaved = ({ log, seq }: CommitRef): boolean => log === saves[0]?.log && seqs.has(seq);
  const places = [...liveOpLocationsOnNode(replica, node)].filter(({ ref }) => isSaved(ref));
  const fields = new Map<string, SavedField>();
  const write = (path: FieldPath, ref: CommitRef): void => {
    const field = fields.get(pathKey(path));
    fields.set(pathKey(path), { path, first: field?.first ?? ref, last: ref });
  };
  const { created, shown, deletes, touches } = replica.view.record(node);
  let [isCreated, isDeleted] = [false, false];
  for (const { op, ref } of liveOpsAt(replica, places)) {
    // A revive in the same change as its delete only keeps others' work.
    const isBack =
      op.op === 'revive' && !deletes.some((each) => belongToSameChange(replica.history, each, ref));
    isCreated ||= op.op === 'create' || (isBack && !isDeleted);
    isDeleted = op.op === 'delete';
    if (op.op === 'text' || ((op.op === 'create' || isBack) && created?.type !== 'folder'))
      write(BODY_FIELD_PATH, ref);
    if (isBack) for (const { path } of replica.view.fields(node).values()) write(path, ref);
    if (op.op !== 'field') continue;
    if (typeof op.path[0] === 'string' || CONTENT_ATTRIBUTES.includes(op.path[0]))
      write(op.path, ref);
  }
  // A later command of the user's, such as `wn rm` or `wn undo`, has the last word.
  const log = saves[0]?.log ?? '';
  const deleted = deletes.findLast((ref) => ref.log === log)?.seq ?? -1;
  const isGone = deleted > (touches.get(log) ?? -1);
  if (isGone !== isDeleted && (isDeleted || !shown))
    return { ...file, isCreated, isDeleted: false, fields: [] };
  const open = [...fields.values()].filter((field) => {
    const write = strongWriteAfter(replica, node, field);
    return write === null || (write.author !== replica.device && field.last.seq > reopenedSeq);
  });
  return { ...file, isCreated, isDeleted, fields: open };
}

/** Throws `conflict` for an uncommitted edit that another device had decided first. */
function refuseOvertaken(
  replica: Replica,
  draft: StrongDraft,
  { overtaken }: SaveRecord,
  under: readonly string[] | undefined,
  edits: readonly SavedEdit[],
): void {
  // An old race must not stop the commit of something else.
  const isForOthers = under === undefined && draft.size + edits.length > 0;
  const sinceMs = isForOthers ? replica.ports.clock.wallMs() - RECENT_SAVE_MS : 0;
  for (const { node, path, index, timeMs, byOrdinary } of overtaken) {
    const ownSeq = replica.view.record(node).touches.get(replica.author.log ?? '') ?? -1;
    // A later edit was made on the version with the decision. A save is checked by itself.
    const isSettled =
      byOrdinary?.isMerged === true
        ? ownSeq !== byOrdinary.ownSeq || !draft.writesTo(node)
        : draft.writesTo(node) || hasNode(edits, node) || timeMs < sinceMs;
    if (isSettled || !matchesPathFilter(path, under)) continue;
    const [newest] = replica.strong.history.commits({ node });
    if (newest === undefined || newest.author === replica.device) continue;
    if (byOrdinary === undefined) throw lostSaveError(replica, { node, path }, index);
    if (newest.index > index) throw lostSaveError(replica, { node, path }, newest.index);
  }
}

/**
 * Adds the uncommitted edits that have vanished because the same change arrived as an ordinary commit.
 * Otherwise this commit would succeed without deciding anything, and so would the other device's.
 */
async function addAbsorbedEdits(
  replica: Replica,
  draft: StrongDraft,
  { overtaken }: SaveRecord,
  under: readonly string[] | undefined,
  recent: readonly SavedEdit[],
): Promise<void> {
  const lastSaveMs = recent[0]?.saves.at(-1)?.timeMs ?? 0;
  const sinceMs = Math.max(lastSaveMs, replica.ports.clock.wallMs() - RECENT_SAVE_MS);
  const isForOthers = under === undefined && draft.size > 0;
  for (const { node, path, timeMs, byOrdinary } of overtaken) {
    const { shown, touches } = replica.view.record(node);
    if (byOrdinary === undefined || !shown || draft.isDeleted(node) || hasNode(recent, node))
      continue;
    const isNamed =
      under === undefined ? !isForOthers && timeMs >= sinceMs : matchesPathFilter(path, under);
    // If further edits of the file are in the draft, they lack the fields that the merge has absorbed.
    const isMeant = byOrdinary.isMerged
      ? draft.writesTo(node) && (touches.get(replica.author.log ?? '') ?? -1) === byOrdinary.ownSeq
      : isNamed && !draft.writesTo(node);
    if (!isMeant) continue;
    const last = { log: replica.author.writingLog(), seq: byOrdinary.ownSeq };
    for (const field of byOrdinary.fields) {
      if (draft.writesTo(node, field)) continue;
      const value = await valueToWrite(
        replica,
        { node, path },
        { path: field, last },
        replica,
        null,
      );
      draft.put({ node, path: field, ...value });
    }
  }
}

async function addEdit(
  replica: Replica,
  draft: StrongDraft,
  edit: SavedEdit,
  force: boolean,
): Promise<void> {
  const { node, path, isCreated, isDeleted } = edit;
  const { strong, shown, placed } = replica.view.record(node);
  if (draft.isDeleted(node)) return;
  const rival = isCreated ? decidedNamesake(replica, edit) : null;
  const lostTo = winningEntry(replica, draft, edit, rival);
  if (rival !== null && lostTo === null) return;
  if (lostTo !== null && (!force || strong?.deleted === true))
    throw lostSaveError(replica, edit, lostTo);
  if (isDeleted) return draft.add({ op: 'delete', node });
  // Of two new notes with one name, only the one that contains the other may be left.
  const heir = isCreated && !shown ? replica.view.entry(path)?.node : undefined;
  const target = rival ?? heir ?? node;
  if (!replica.view.record(target).shown) throw deletedMeanwhileError(replica, edit);
  if (rival !== null && shown) draft.add({ op: 'delete', node });
  const mine = ownVersion(replica, draft, edit, lostTo !== null);
  for (const path of rival === null ? [] : fieldsOnlyOf(replica, rival, edit))
    draft.put({ node: target, path, type: register.number, value: undefined });
  for (const field of edit.fields) {
    if (draft.writesTo(target, field.path)) continue;
    const written = await valueToWrite(replica, edit, field, mine?.state ?? replica, lostTo);
    const now = shownValue(replica, target, field.path);
    // A write that replaces another's edit must not count it as seen, or it would be lost silently.
    const seen = mine === null || sameValue(now, written.value) ? undefined : mine.frontier;
    draft.put({ node: target, path: field.path, ...written }, seen);
  }
  if (isCreated && placed !== null) draft.reserveName(placed.parent, placed.name);
}

/** The fields that another file has, and the saved one lacks. */
function fieldsOnlyOf({ view }: Replica, other: NodeId, { fields }: SavedEdit): FieldPath[] {
  const own = new Set(fields.map(({ path }) => pathKey(path)));
  return [...view.fields(other).values()]
    .filter(({ path, value }) => value !== undefined && !own.has(pathKey(path)))
    .map(({ path }) => path);
}

/** Another file with the name of a new one, about which the group has decided. */
function decidedNamesake({ view }: Replica, { node, path }: SavedFile): NodeId | null {
  const name = view.record(node).placed?.name ?? '';
  const decided = view.namedIn(parentPath(path), name).find((other) => {
    const { strong } = view.record(other);
    return other !== node && strong !== null && isCreatedOrOwnedByStrongLog(strong);
  });
  return decided ?? null;
}

/** The entry by which another device has decided something that the saves changed; null if none. */
function winningEntry(
  replica: Replica,
  draft: StrongDraft,
  { node, fields, isDeleted, saves }: SavedEdit,
  rival: NodeId | null,
): number | null {
  const { strong } = replica.view.record(node);
  if (rival !== null || strong?.deleted === true) {
    const [newest] = replica.strong.history.commits({ node: rival ?? node });
    return newest === undefined || newest.author === replica.device ? null : newest.index;
  }
  const last = saves.at(-1);
  const changed =
    isDeleted && last !== undefined
      ? [...(strong?.fields.values() ?? [])].map(({ path }) => ({ path, first: last, last }))
      : fields;
  // An uncommitted edit is newer than the saves, and has a base of its own.
  if (draft.writesTo(node)) return null;
  for (const field of changed) {
    const write = strongWriteAfter(replica, node, field);
    if (write !== null && write.author !== replica.device) return write.index;
  }
  return null;
}

/** No ordinary commit writes a field that the group owns. So the group has taken it since the save. */
function strongWriteAfter({ view, index }: Replica, node: NodeId, field: SavedField) {
  const write = view.record(node).strong?.fields.get(pathKey(field.path));
  if (write === undefined) return null;
  const isBefore = write.released !== null && index.strongIndexSeenAt(field.last) >= write.released;
  return isBefore ? null : write;
}

/**
 * The worknode as it was after this copy's last change. Null if the present state counts: nobody else
 * has changed it, the user has edited it since, or the file has shown the others' changes for minutes.
 */
function ownVersion(
  replica: Replica,
  draft: StrongDraft,
  { node, saves }: SavedEdit,
  hasLost: boolean,
): { readonly state: FoldedState; readonly frontier: Frontier } | null {
  const record = replica.view.record(node);
  const log = saves[0]?.log ?? '';
  const last = { log, seq: record.touches.get(log) ?? -1 };
  const frontier = frontierUpTo(replica, last);
  const timeMs = hlcMs(replica.history.record(last)?.hlc ?? 0n);
  const isRecent = timeMs > replica.ports.clock.wallMs() - RECENT_SAVE_MS;
  const isCrossed = isRecent && !draft.writesTo(node) && hasOpsBeyond(record, frontier);
  return hasLost || isCrossed ? { state: stateOfAuthor(replica, last), frontier } : null;
}

function shownValue({ view }: FoldedState, node: NodeId, path: FieldPath): Value | undefined {
  const content = path[0] === body ? view.content(node) : null;
  if (content?.kind === 'text') return content.text;
  return shownFieldAt(view.record(node).fields, path)?.value;
}

/** Keeps what others have changed, where it merges with the user's edit. */
async function valueToWrite(
  replica: Replica,
  { node, path: file }: Pick<SavedEdit, 'node' | 'path'>,
  { path, last, first = last }: Pick<SavedField, 'path' | 'last'> & Partial<SavedField>,
  mine: FoldedState,
  lostTo: number | null,
): Promise<{ readonly type: number; readonly value: Value | undefined }> {
  if (path[0] !== body) {
    const now = shownFieldAt(replica.view.record(node).fields, path);
    const isMerged = lostTo === null && now !== undefined && now.type.number !== register.number;
    const field = isMerged ? now : shownFieldAt(mine.view.record(node).fields, path);
    return { type: field?.type.number ?? register.number, value: field?.value };
  }
  const [own, now] = [shownValue(mine, node, path), shownValue(replica, node, path)];
  if (typeof own !== 'string') return { type: register.number, value: own };
  const isMerged =
    typeof now === 'string' &&
    now !== own &&
    hasEdit(file, stateOfAuthor(replica, last, last.seq - 1).view.text(node), own, now);
  const hasLost = lostTo !== null && typeof now === 'string';
  // The save wins only at its own places. The winner's other changes stay.
  const lost = { node, log: last.log, first: first.seq, last: last.seq };
  const text = isMerged
    ? now
    : hasLost
      ? withLostEdit(replica, committedSchema(replica), lost, now, 'loser')
      : own;
  const isLong = Buffer.byteLength(text) > STRONG_TEXT_BYTES_MAX;
  const rendered = isLong ? renderNode(isMerged ? replica : mine, node, file) : null;
  const isNew = isLong && text !== own && !isMerged;
  const bytes = isNew
    ? encodeText(
        renderDocumentAtPath(text, file, fieldsShown(replica, node)).text,
        textFormOf(replica, node),
      )
    : rendered?.type === 'file'
      ? rendered.read()
      : null;
  const value = bytes === null ? text : ((await wholeContentValue(replica, bytes, node)) as Value);
  return { type: register.number, value };
}

/** Whether `text` has the edit from `base` to `edited`. */
function hasEdit(path: string, base: string, edited: string, text: string): boolean {
  const merged = mergeByUnits(path, { base, earlier: text, later: edited });
  return merged.clashes.length === 0 && merged.text === text;
}
