/**
 * Lists the disputes of this copy: the places at which an uncommitted change has lost a race against
 * another device. They are conflicts that only this copy has, and that no strong commit may send.
 */
import { utf8 } from '../../core/bytes.js';
import { orNull } from '../../core/errors.js';
import { stampLog, type Stamp } from '../../core/model/hlc.js';
import type { DeviceId, NodeId } from '../../core/model/ids.js';
import { BODY_FIELD_PATH } from '../../core/model/op.js';
import { pathKey } from '../../crdt/registry.js';
import { decidedFileAt, mayDisputeDelete } from '../commit/leftToGroup.js';
import type { Replica } from '../../repo/replica.js';
import type { WorkCopyWithoutCommit } from '../commit/edit.js';
import { whyDeleteIgnored } from '../fields/owned.js';
import { toJson, type FieldOrUnset } from '../fields/field.js';
import { changesWithMoves } from '../scan/renames.js';
import type { UncommittedChange } from '../scan/uncommitted.js';
import type { TreeEntry } from '../snapshot/entry.js';
import type { TreeState } from '../snapshot/state.js';
import { editsOwnedField } from '../text/editedFields.js';
import { fileBytesOf, type FileBytes } from '../text/fileBytes.js';
import { plainTextOf } from '../text/plainText.js';
import { fileHash, renderNode, type RenderedFile } from '../text/renderFile.js';
import { readStrongSentFiles } from '../text/strongSentFiles.js';
import { hadSeenCurrentVersion } from '../write/conflictingDeletes.js';
import { compareWithDisk, fileOnDisk, statOf } from '../write/onDisk.js';
import { isUpToDate } from '../write/upToDate.js';
import {
  fieldReader,
  isOpen,
  withEachChangeAsPlace,
  type TextPlace,
  type TextRace,
} from '../race/mergeRace.js';
import { nodesWithRaceNotes } from '../race/raceNotes.js';
import { racedFile, raceRulesOf, type RacedFile, type RaceInput } from '../write/racedFile.js';
import type { Conflict } from './conflicts.js';
import { matchesPathFilter } from '../paths/names.js';
import type { LostCommits } from '../race/lostCommits.js';
import { readLostNotes, type LostNote } from '../commit/lostNotes.js';
import { filesAround, withEditOnDisk } from './reopenEdits.js';
import { linesAround, type TextClash } from './textClashes.js';
import { decisionFinder } from '../race/placeAuthors.js';
import { followPlaces, replacePlaces } from '../race/textPlaces.js';

/** The kinds are named like those of a `Conflict`. */
export type RaceDispute = {
  readonly node: NodeId;
  readonly path: string;
  /** The recorded path, if the user has moved the file to `path` and that isn't committed. */
  readonly from?: string;
  /** Set if the user's side is in these commits, and the file has the winner's. */
  readonly commits?: LostNote;
  /** True for a committed change that merges, and only waits for a strong commit. */
  readonly isUndisputed?: boolean;
} & (
  | ({
      readonly kind: 'text';
      readonly place: TextPlace;
      readonly line: number;
      readonly around: Pick<TextClash, 'before' | 'after'>;
      /** The strong commit that has written the winner's side, if that is known. */
      readonly decidedIn?: number | undefined;
    } & InFile)
  | ({
      readonly kind: 'field';
      readonly name: string;
      readonly mine: FieldOrUnset;
      readonly theirs: FieldOrUnset;
    } & InFile)
  /** `file` is null for a new file whose name the winner has taken, and for a link. */
  | {
      readonly kind: 'body';
      readonly file: RacedFile | null;
      readonly mine: FileBytes | null;
      readonly theirs: RenderedFile | null;
    }
  /** The winner has deleted the file that the user has edited. */
  | { readonly kind: 'delete' }
  /** The winner has edited the file that the user has deleted. */
  | { readonly kind: 'edit' }
);

interface InFile {
  readonly file: RacedFile;
}

export interface DisputeInput extends RaceInput {
  readonly state: TreeState;
  /** The worknodes whose changes count as strong, although an ordinary commit could take them. */
  readonly raced: Pick<ReadonlySet<NodeId>, 'has'>;
}

export async function disputeInputOf(
  work: WorkCopyWithoutCommit,
  state: TreeState,
): Promise<DisputeInput> {
  const { replica, dir } = work;
  const { storage } = replica.ports;
  const [sent, raced] = [await readStrongSentFiles(storage), await nodesWithRaceNotes(storage)];
  return { replica, dir, state, schema: work.schemaInForce(), sent, raced };
}

/** Sorted by path. Takes no lock, and scans only if a decision waits to be written. */
export async function listDisputes(
  work: WorkCopyWithoutCommit,
  under?: readonly string[],
  changes?: readonly UncommittedChange[],
): Promise<readonly RaceDispute[]> {
  const { replica } = work;
  if (work.followed.name !== null || replica.ports.isBare || changes?.length === 0) return [];
  const mayHaveRaced =
    (await nodesWithRaceNotes(replica.ports.storage)).size > 0 ||
    (replica.strong.index > 0 && replica.hasDirtyNodes());
  if (!mayHaveRaced) return [];
  const state = await work.treeState();
  const found =
    changes ?? (await changesWithMoves(work, under?.includes('') ? undefined : under, state));
  return disputesAmong(await disputeInputOf(work, state), found);
}

/** The places of committed edits that have lost. A file's uncommitted changes are decided first. */
export async function listCommittedDisputes(
  work: WorkCopyWithoutCommit,
  under?: readonly string[],
): Promise<readonly RaceDispute[]> {
  const notes = [...readLostNotes(work.replica).values()].filter(({ isReopened }) => !isReopened);
  if (notes.length === 0 || work.followed.name !== null) return [];
  const input = await disputeInputOf(work, await work.treeState());
  return notes.flatMap((commits) => {
    const known = input.state.entryOf(commits.node);
    if (!known || input.raced.has(known.node) || !matchesPathFilter(known.path, under)) return [];
    return disputesOfCommits(input, known, commits).map((each) => ({ ...each, commits }));
  });
}

/** Leaves out the places of reopened edits, because those count as a shared conflict already. */
export function countDisputes(replica: Replica, disputes: readonly RaceDispute[]): number {
  const notes = disputes.length === 0 ? null : readLostNotes(replica);
  return disputes.filter(({ node }) => notes?.get(node)?.isReopened !== true).length;
}

/** Leaves out the shared conflicts that these disputes show place by place. */
export function withoutDisputed(
  replica: Replica,
  conflicts: readonly Conflict[],
  disputes: readonly Pick<RaceDispute, 'node'>[],
): readonly Conflict[] {
  const [notes, disputed] = [readLostNotes(replica), new Set(disputes.map(({ node }) => node))];
  return conflicts.filter((conflict) => {
    const { log } = notes.get(conflict.node) ?? {};
    if (!disputed.has(conflict.node)) return true;
    if (conflict.kind === 'edit') return conflict.edits.some((at) => stampLog(at) !== log);
    return !('field' in conflict) || conflict.field.losers.some(({ at }) => stampLog(at) !== log);
  });
}

function disputesOfCommits(
  input: DisputeInput,
  known: TreeEntry,
  commits: LostCommits,
): readonly RaceDispute[] {
  const files = filesAround(input.replica, commits, known.path);
  const theirs = renderNode(input.replica, known.node, known.path);
  if (files === null || theirs?.type !== 'file') return [];
  const mine = fileBytesOf(files.mine);
  const file = racedFile(input, { known, mine, theirs, olderBase: files.base.read() })!;
  const { race } = file.note;
  if (typeof race === 'string') return [];
  const committed = file.isDisputed ? race : withEachChangeAsPlace(raceRulesOf(input, known), race);
  const now = withEditOnDisk(input, known, theirs, committed)?.race ?? committed;
  const edited = { ...file, note: { ...file.note, race: now } };
  const isUndisputed = !file.isDisputed && theirs.hash !== files.base.hash;
  return disputesInText(input, known, edited, now, now.text).map((each) => ({
    ...each,
    isUndisputed,
  }));
}

function disputesAmong(
  input: DisputeInput,
  changes: readonly UncommittedChange[],
): readonly RaceDispute[] {
  // A file may have become unreadable since the scan.
  return changes.flatMap((change) => {
    const [disputes, { from }] = [orNull(() => disputesOf(input, change)) ?? [], change];
    return from === undefined ? disputes : disputes.map((each) => ({ ...each, from }));
  });
}

function disputesOf(
  input: DisputeInput,
  { path, change, from = path }: UncommittedChange,
): readonly RaceDispute[] {
  const { replica, state, raced } = input;
  const recorded = state.entries.get(from);
  if (change === 'added') return disputesOfNewFile(input, path);
  if (recorded === undefined || recorded.type === 'folder') return [];
  const known = { ...recorded, path };
  if (change === 'moved' && compareWithDisk(input.dir, known).is === 'same') return [];
  const { node } = known;
  const { strong, shown } = replica.view.record(node);
  if (strong === null && !raced.has(node)) return [];
  if (change === 'deleted') {
    const hasLost = mayDisputeDelete(replica, known) && !hadSeenCurrentVersion(input, known);
    const needsGroup = raced.has(node) || whyDeleteIgnored(strong) !== null;
    return hasLost && needsGroup ? [{ node, path, kind: 'edit' }] : [];
  }
  if (!raced.has(node) && ((isUpToDate(replica, known) && shown) || !editsOwnedField(input, known)))
    return [];
  if (strong?.deleted === true)
    return winnerOf(replica, { node }).author === replica.device
      ? []
      : [{ node, path, kind: 'delete' }];
  if (!shown) return [{ node, path, kind: 'delete' }];
  if (known.type === 'file') return disputesOfEdit(input, known);
  if (isUpToDate(replica, known)) return [];
  return [{ node, path, kind: 'body', file: null, mine: null, theirs: null }];
}

function disputesOfNewFile(input: DisputeInput, path: string): readonly RaceDispute[] {
  const type = statOf(input.dir, path)?.kind;
  const node = type === 'folder' ? null : decidedFileAt(input.replica, { path, type });
  if (node === null) return [];
  const shown = renderNode(input.replica, node, path);
  const theirs = shown?.type === 'file' ? shown : null;
  return [{ node, path, kind: 'body', file: null, mine: fileOnDisk(input.dir, path), theirs }];
}

function disputesOfEdit(input: DisputeInput, known: TreeEntry): readonly RaceDispute[] {
  const { node, path } = known;
  const [mine, theirs] = [fileOnDisk(input.dir, path), renderNode(input.replica, node, path)];
  if (mine === null || theirs?.type !== 'file') return [];
  const file = racedFile(input, { known, mine, theirs });
  if (file?.isDisputed !== true) return [];
  const { race } = file.note;
  if (typeof race === 'string') return [{ node, path, kind: 'body', file, mine, theirs }];
  // Code lacks the winner's other changes, so its lines have other numbers than in the merge.
  return disputesInText(input, known, file, race, plainTextOf(mine.bytes) ?? race.text);
}

/** The line numbers, and the lines around each place, are those of `text`. */
function disputesInText(
  input: DisputeInput,
  known: TreeEntry,
  file: RacedFile,
  race: TextRace,
  text: string,
): readonly RaceDispute[] {
  const { node, path } = known;
  const [own, others] = [race.text, race.theirs].map((text) =>
    fieldReader(raceRulesOf(input, known), text),
  );
  const fields = race.fields.filter(isOpen).map(({ name }): RaceDispute => {
    const sides = {
      mine: own!.get(name) ?? 'unset',
      theirs: others!.get(name) ?? 'unset',
    } as const;
    return { node, path, kind: 'field', file, name, ...sides };
  });
  const won = replacePlaces(
    race.text,
    race.places.map((place) => ({ ...place, by: place.theirs })),
  );
  const decisionAt = decisionFinder(input.replica, node, won.text);
  const rangesOfWinner = new Map(race.places.map((place, at) => [place, won.places[at]!.range]));
  let [line, counted] = [1, 0];
  const places = followPlaces(race, text).flatMap(({ range, members }) => {
    const [start] = range;
    line += text.slice(counted, start).split('\n').length - 1;
    counted = start;
    return members.filter(isOpen).map((place): RaceDispute => {
      const decidedIn = decisionAt(rangesOfWinner.get(place)!);
      const around = linesAround(text, range);
      return { node, path, kind: 'text', file, place, line, around, decidedIn };
    });
  });
  return [...fields, ...places];
}

/** Stands for what the winner has at a place of a committed edit. */
export function winnerHash(dispute: RaceDispute): string {
  if (dispute.kind !== 'field')
    return fileHash(utf8('place' in dispute ? dispute.place.theirs : ''));
  const { name, theirs } = dispute;
  return fileHash(utf8(JSON.stringify(theirs === 'unset' ? [name] : [name, toJson(theirs.value)])));
}

/** True if no command has shown the user what the winner has at this place now. */
export function isUnseen(dispute: RaceDispute): boolean {
  if (dispute.commits)
    return !dispute.isUndisputed && !dispute.commits.shown?.includes(winnerHash(dispute));
  if (dispute.kind === 'text') return dispute.place.state === 'unseen';
  const race = 'file' in dispute ? dispute.file?.note.race : undefined;
  if (dispute.kind !== 'field' || typeof race !== 'object') return race === 'unseen';
  return race.fields.some(({ name, state }) => name === dispute.name && state === 'unseen');
}

export interface RaceWinner {
  readonly author: DeviceId;
  readonly at: Stamp;
  /** The entry of the strong log. Null if an ordinary commit has made the other change. */
  readonly index: number | null;
}

interface DisputedPart {
  readonly node: NodeId;
  readonly kind?: string;
  readonly name?: string;
  readonly decidedIn?: number | undefined;
}

/** Whoever has last written the field, the place in the text, or else the file. */
export function winnerOf(
  { view, strong, history, device }: Replica,
  { node, kind, name, decidedIn }: DisputedPart,
): RaceWinner {
  const record = view.record(node);
  const isOfField = kind === 'field' || kind === 'text' || kind === 'body';
  const write = record.strong?.fields.get(pathKey(name === undefined ? BODY_FIELD_PATH : [name]));
  const [newest] = strong.history.commits({ node });
  const ofField = decidedIn ?? (write?.released === null ? write.index : undefined);
  const decided = isOfField ? ofField : newest?.index;
  const ordinary = history
    .newestOf(record.touches)
    .map((ref) => ({ author: history.log(ref.log)?.dev ?? '', at: history.stampOf(ref) }))
    .filter(({ author }) => author !== device)
    .sort((a, b) => (a.at < b.at ? 1 : -1));
  const index = decided ?? (ordinary.length === 0 ? newest?.index : undefined);
  if (index === undefined) return { author: device, at: '', ...ordinary[0], index: null };
  const { author, at } = strong.history.commit(index);
  return { author, at, index };
}
