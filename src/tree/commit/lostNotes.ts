/**
 * Remembers this copy's commits whose text a strong commit has overruled. The winner's next commit
 * closes the shared conflict, although her file never had that edit. The note keeps it listed here.
 */
import { decodeCheckedJson, encodeCheckedJson } from '../../core/encoding/checkedJson.js';
import type { NodeId } from '../../core/model/ids.js';
import { BODY_FIELD_PATH } from '../../core/model/op.js';
import { pathKey } from '../../crdt/registry.js';
import { markOf, seenCommitsIn, STRONG_LOG_ID, type StrongField } from '../../repo/fold/api.js';
import { frontierNow } from '../../repo/history/api.js';
import { stateAtFrontier } from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import { ordinaryWritesTo } from '../fields/overruled.js';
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
/** What `FILE_MESSAGES.resolve` writes. */
const RESOLVE_FORM = /^resolve .*: [a-z]+$/s;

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
  for (const node of replica.dirtyNodes()) {
    const note = notes.get(node) ?? newlyLost(input, node);
    if (note === undefined || isSettled(input, note)) notes.delete(node);
    else notes.set(node, note);
  }
  for (const note of notes.values()) if (isClosedByChoice(replica, note)) notes.delete(note.node);
  await writeLostNotes(replica, notes);
}

function strongBodyOf({ view }: Replica, node: NodeId): StrongField | undefined {
  return view.record(node).strong?.fields.get(pathKey(BODY_FIELD_PATH));
}

function newlyLost({ replica, state }: WritePlanInput, node: NodeId): LostCommits | undefined {
  const [body, own] = [strongBodyOf(replica, node), replica.author.log ?? ''];
  if (body?.released !== null || !replica.view.record(node).touches.has(own)) return undefined;
  if (body.ignored) return ownOverruledCommits(replica, node);
  // The edit is in the file again, and may have the user's choices.
  if (readRaceNote(replica.ports.storage, node) !== null) return undefined;
  // The decision that closes the conflict may arrive together with the one that opens it.
  const base = state.entryOf(node)?.base;
  if (body.index === body.taken.index || !base) return undefined;
  if (unpackBase(base).heads.some(({ log }) => log === STRONG_LOG_ID)) return undefined;
  const { fold } = stateAtFrontier(replica, frontierNow(replica.history), body.taken.index);
  const seen = seenCommitsIn(markOf(fold, node, BODY_FIELD_PATH));
  const unseen = ordinaryWritesTo(replica, node, BODY_FIELD_PATH)
    .map(({ ref }) => ref)
    .filter(({ log, seq }) => seen && log === own && seq > (seen.get(own) ?? -1));
  return lostCommitsAmong(node, unseen)[0];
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

/** Only its message tells a commit of `wn conflicts` from another edit of the file. */
function isClosedByChoice(replica: Replica, { node, isReopened }: LostNote): boolean {
  if (ownOverruledCommits(replica, node) !== undefined) return false;
  if (isReopened) return true;
  const ref = replica.strong.history.messageCommit(strongBodyOf(replica, node)?.index ?? 0);
  const groups = ref === null ? [] : replica.fold.groups.of(replica.history.commit(ref));
  return groups.some((group) => RESOLVE_FORM.test(group?.msg ?? ''));
}
