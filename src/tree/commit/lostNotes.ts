/**
 * Remembers this copy's commits whose text a strong commit has overruled. The winner's next commit
 * closes the shared conflict, although her file never had that edit. The note keeps it listed here.
 */
import { decodeCheckedJson, encodeCheckedJson } from '../../core/encoding/checkedJson.js';
import type { NodeId } from '../../core/model/ids.js';
import { BODY_FIELD_PATH } from '../../core/model/op.js';
import { markOf, seenCommitsIn, STRONG_LOG_ID, type StrongField } from '../../repo/fold/api.js';
import { frontierNow } from '../../repo/history/api.js';
import { stateAtFrontier } from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import { stampLog } from '../../core/model/hlc.js';
import { ordinaryWritesTo, writesAround } from '../fields/overruled.js';
import { isChoiceFor } from '../paths/choiceCommits.js';
import { wholeTextPlaces } from '../race/wholeTextPlaces.js';
import { strongBodyOf, strongTextAt } from '../text/renderFile.js';
import { unpackBase } from '../snapshot/entry.js';
import type { WritePlanInput } from '../write/plan.js';
import {
  lostCommitsAmong,
  overruledCommits,
  withLostEdit,
  type LostCommits,
} from '../race/lostCommits.js';
import { readRaceNote } from '../race/raceNotes.js';

const NOTES_PATH = 'tree/lost-commits';
/** Edits that the shared list has since a release, each with the index of the strong write. */
const LISTED_PATH = 'tree/listed-edits';

export interface LostNote extends LostCommits {
  /** True once the edit is in the file again. Only the shared conflict is left to close. */
  readonly isReopened?: boolean;
  /** The `winnerHash` of each place that the user was shown. */
  readonly shown?: readonly string[];
}

export function readLostNotes({ ports, history }: Replica): Map<NodeId, LostNote> {
  const notes = (decodeCheckedJson(ports.storage.readSync(NOTES_PATH)) ?? []) as LostNote[];
  const live = notes.filter(
    ({ log, last }) => history.record({ log, seq: last })?.state === 'live',
  );
  return new Map(live.map((note) => [note.node, note]));
}

/** Call it under the writer lock. */
export async function writeLostNotes(
  replica: Replica,
  notes: ReadonlyMap<NodeId, LostNote>,
): Promise<void> {
  const { storage } = replica.ports;
  const all = [...notes.values()];
  if (JSON.stringify(all) === JSON.stringify([...readLostNotes(replica).values()])) return;
  await (all.length === 0
    ? storage.remove(NOTES_PATH)
    : storage.replace(NOTES_PATH, encodeCheckedJson(all)));
}

export function ownOverruledCommits(replica: Replica, node: NodeId): LostCommits | undefined {
  return overruledCommits(replica, node).find(({ log }) => log === replica.author.log);
}

/** The files whose shared conflict the next strong commit closes, even if they are unchanged. */
export function reopenedPaths(replica: Replica): readonly string[] {
  return [...readLostNotes(replica).values()].flatMap(({ node, isReopened }) =>
    isReopened ? (replica.view.pathOf(node) ?? []) : [],
  );
}

/** Call it under the writer lock, before decisions are written to disk. */
export async function updateLostNotes(input: WritePlanInput): Promise<void> {
  const { replica, state } = input;
  if (replica.strong.index === 0 || state.entries.size === 0) return;
  const notes = readLostNotes(replica);
  const closed = new Map((await updateListedEdits(replica)).map((edit) => [edit.node, edit]));
  for (const node of replica.dirtyNodes()) {
    const note = notes.get(node) ?? closed.get(node) ?? newlyLost(input, node);
    if (note === undefined || isSettled(input, note)) notes.delete(node);
    else notes.set(node, note);
  }
  for (const note of notes.values()) if (isClosedByChoice(replica, note)) notes.delete(note.node);
  await writeLostNotes(replica, notes);
}

function newlyLost({ replica, state }: WritePlanInput, node: NodeId): LostCommits | undefined {
  const [body, own] = [strongBodyOf(replica, node), replica.author.log ?? ''];
  if (body === undefined || !replica.view.record(node).touches.has(own)) return undefined;
  if (body.ignored) return body.released === null ? ownOverruledCommits(replica, node) : undefined;
  // The edit is in the file again, and may have the user's choices.
  if (readRaceNote(replica.ports.storage, node) !== null) return undefined;
  // The decision that closes the conflict may arrive together with the one that opens it.
  const base = state.entryOf(node)?.base;
  const heads = base ? unpackBase(base).heads : [];
  if (!base || heads.some(({ log }) => log === STRONG_LOG_ID)) return undefined;
  const isFirstArrival = strongTextAt(replica, node, heads) === null;
  if (!isFirstArrival && body.released !== null) return undefined;
  const oldest = isFirstArrival ? [...replica.fold.wholeTexts.strongTexts(node)].at(-1) : undefined;
  const { index } = oldest ?? body.taken;
  if (body.index === index) return undefined;
  const { fold } = stateAtFrontier(replica, frontierNow(replica.history), index);
  const seen = seenCommitsIn(markOf(fold, node, BODY_FIELD_PATH));
  const unseen = ordinaryWritesTo(replica, node, BODY_FIELD_PATH)
    .map(({ ref }) => ref)
    .filter(({ log, seq }) => seen && log === own && seq > (seen.get(own) ?? -1));
  return lostCommitsAmong(node, unseen).find((lost) => !isChosenSince(replica, lost));
}

type ListedEdit = LostCommits & { readonly index: number };

/**
 * After a release, the shared list has an overruled edit, so it needs no note. But the next strong write
 * closes that conflict. Returns the edits to which that has just happened.
 */
async function updateListedEdits(replica: Replica): Promise<readonly LostCommits[]> {
  const { storage } = replica.ports;
  const before = (decodeCheckedJson(storage.readSync(LISTED_PATH)) ?? []) as ListedEdit[];
  const listed = new Map(before.map((edit) => [edit.node, edit]));
  const closed = [] as LostCommits[];
  for (const node of replica.dirtyNodes()) {
    const body = strongBodyOf(replica, node);
    const was = listed.get(node);
    if (body === undefined) continue;
    listed.delete(node);
    const now =
      body.released !== null && body.ignored ? ownWaitingEdit(replica, node, body) : undefined;
    if (now !== undefined) listed.set(node, { ...now, index: body.index });
    else if (was !== undefined && was.index !== body.index && !isChosenSince(replica, was))
      closed.push({ node, log: was.log, first: was.first, last: was.last });
  }
  const after = [...listed.values()];
  if (JSON.stringify(after) !== JSON.stringify(before))
    await (after.length === 0
      ? storage.remove(LISTED_PATH)
      : storage.replace(LISTED_PATH, encodeCheckedJson(after)));
  return closed;
}

function ownWaitingEdit(
  replica: Replica,
  node: NodeId,
  body: StrongField,
): LostCommits | undefined {
  const { log } = replica.author;
  const own = writesAround(replica, node, body).lost.flatMap(({ ref }) =>
    ref.log === log ? ref : [],
  );
  const isListed =
    own.length > 0 && wholeTextPlaces(replica, node)?.rivals.some(({ at }) => stampLog(at) === log);
  return isListed === true ? lostCommitsAmong(node, own)[0] : undefined;
}

function isChosenSince(replica: Replica, { node, log, last }: LostCommits): boolean {
  return ordinaryWritesTo(replica, node, BODY_FIELD_PATH).some(
    ({ op, ref }) =>
      op.op === 'field' &&
      replica.history.inPast({ log, seq: last }, ref) &&
      isChoiceFor(replica, node, ref),
  );
}

/** True if the text has the edit by now. The user's own strong commit decides the disputed places. */
function isSettled({ replica, schema }: WritePlanInput, note: LostNote): boolean {
  const { node } = note;
  if (!replica.view.record(node).shown) return true;
  if (ownOverruledCommits(replica, node) !== undefined) return false;
  const side = strongBodyOf(replica, node)?.author === replica.device ? 'winner' : 'loser';
  const text = replica.view.text(node);
  return withLostEdit(replica, schema, note, text, side) === text;
}

function isClosedByChoice(replica: Replica, { node, isReopened }: LostNote): boolean {
  if (ownOverruledCommits(replica, node) !== undefined) return false;
  if (isReopened) return true;
  const ref = replica.strong.history.messageCommit(strongBodyOf(replica, node)?.index ?? 0);
  return ref !== null && isChoiceFor(replica, node, ref);
}
