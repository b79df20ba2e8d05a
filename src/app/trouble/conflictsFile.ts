/**
 * Keeps the conflicts file at the top of the folder, for people who never open a terminal: carries
 * out the answers that they have ticked there, and rewrites the file. No commit takes the file.
 */
import { utf8 } from '../../core/bytes.js';
import { WnError, rethrowIfBug, messageAndHint } from '../../core/errors.js';
import type { Storage } from '../../core/ports.js';
import { decodeSettingsFile } from '../../core/text/encodings.js';
import { frontierNow } from '../../repo/history/api.js';
import { readJsonCache } from '../../sync/remoteFiles.js';
import { listConflicts, type Conflict } from '../../tree/conflicts/conflicts.js';
import { resolveConflicts } from '../../tree/conflicts/resolve.js';
import { CONFLICTS_FILE } from '../../tree/scan/ignore.js';
import { listOpenConflicts, listRaces } from './openConflicts.js';
import { answerRace, noteOfRace } from './shownRaces.js';
import { withMemberNames, type ConflictResult } from '../results/conflict.js';
import type { Repository } from '../workspace/repository.js';
import {
  isOutdatedDatabaseNote,
  noteOf,
  sideOf,
  typedOverNotes,
  type ConflictNote,
} from './conflictNotes.js';
import {
  conflictsText,
  isConflictsText,
  tickedAnswers,
  type ConflictAnswer,
  type HeldFilesNote,
  type QuestionNote,
} from './conflictsText.js';
import { isAboutSave, listQuestions, isShared } from './questions.js';
import { removeVersionCopies, writeVersionCopies } from '../../tree/conflicts/versionCopies.js';
import { printText } from '../../core/phrase.js';
import { answerQuestion } from './answers.js';
import { lastingHolds, readHoldRecord, type RecordedHold } from '../../tree/commit/holdRecord.js';
import { isKeptOutByRule } from '../../tree/paths/holds.js';
import { joinNotes } from '../../tree/conflicts/joinNotes.js';
import { readConflictTally } from '../../tree/conflicts/conflictTally.js';

const NOTES_PATH = 'conflict-notes.json';
const LOCK_PATH = 'conflict-notes.lock';

interface StoredNotes {
  readonly notes: readonly ConflictNote[];
  readonly questions?: readonly QuestionNote[];
  readonly held?: readonly HeldFilesNote[];
  /** The frontier at which they were made. */
  readonly frontier: readonly (readonly [log: string, seq: number])[];
}

export interface ConflictsFileUpdate {
  readonly notes: readonly ConflictNote[];
  /** The notes that are new in this update. */
  readonly fresh: readonly ConflictNote[];
  readonly questions: readonly QuestionNote[];
  /** The files with a stale save of a kind that the file didn't show before. */
  readonly freshSaves: readonly string[];
  /** True if an answer has made a commit. */
  readonly hasCommitted: boolean;
}

/** The conflicts that an automatic commit has closed, and that the user hasn't dismissed yet. */
export async function readTypedOverConflicts(storage: Storage): Promise<readonly ConflictResult[]> {
  const notes = (await readJsonCache<StoredNotes>(storage, NOTES_PATH))?.notes ?? [];
  return notes.filter(({ isTypedOver }) => isTypedOver).map(({ conflict }) => conflict);
}

/**
 * Dismisses the typed-over texts of the file `seen`. Throws `busy` while another process does this, and
 * errors of the disk.
 */
export async function updateConflictsFile(
  repository: Repository,
  seen?: string,
): Promise<ConflictsFileUpdate> {
  const { replica } = repository;
  const { storage } = replica.ports;
  replica.knownDamage.refuseCutHistory();
  const none = { notes: [], fresh: [], questions: [], freshSaves: [], hasCommitted: false };
  // The file and the copies of versions would put unreviewed content among the tagged files.
  if (repository.work.followed.name !== null) return none;
  if (
    (await storage.size(NOTES_PATH)) === null &&
    listConflicts(replica).length + listQuestions(repository).length === 0 &&
    (await listRaces(repository)).length === 0 &&
    (await heldFilesNotes(repository, [])).length === 0
  )
    return none;
  const release = await storage.lock(LOCK_PATH);
  if (release === null) throw new WnError('busy', `another wn is writing ${CONFLICTS_FILE}`);
  try {
    return await update(repository, seen);
  } finally {
    release();
  }
}

/** For commands that may have closed conflicts. Does nothing unless this copy has the file. */
export async function refreshConflictsFile(repository: Repository): Promise<void> {
  if ((await repository.replica.ports.storage.size(NOTES_PATH)) === null) return;
  await updateConflictsFile(repository).catch(rethrowIfBug);
}

async function update(repository: Repository, seen?: string): Promise<ConflictsFileUpdate> {
  const { replica } = repository;
  const { storage } = replica.ports;
  const stored = await readJsonCache<StoredNotes>(storage, NOTES_PATH);
  const unpurged = (stored?.notes ?? []).filter(
    ({ node }) => !replica.purges.scope.nodes.has(node),
  );
  const before = new Map(unpurged.map((note) => [note.key, note]));
  const text = readFile(repository);
  const answers = tickedAnswers(text ?? '');
  const asked = stored?.questions ?? [];
  const refusals = new Map<string, string>();
  let hasCommitted = false;
  const committed = unpurged.filter(({ isTypedOver, isRace }) => !isTypedOver && !isRace);
  // From the end, because an answer moves the lines below it.
  const raced = unpurged.filter(({ isRace }) => isRace).reverse();
  for (const note of [...raced, ...committed, ...asked]) {
    const isDeleted = text === null && 'subject' in note && isAboutSave(note) && !isShared(note);
    const answer = isDeleted ? 'keep' : answers.get(note.key);
    if (answer === undefined) continue;
    const refusal = await carryOut(repository, note, answer);
    if (refusal === null) hasCommitted = true;
    else refusals.set(note.key, refusal);
  }
  const questions = questionNotes(repository, asked, refusals);
  const isKnown = text !== null && answers.size === 0 && areCurrent(repository, stored, committed);
  const { shared: conflicts, races } = isKnown
    ? { shared: [], races: await listRaces(repository) }
    : await listOpenConflicts(repository);
  const ofRaces = races.map((race) => {
    const note = noteOfRace(replica, race);
    const earlier = before.get(note.key);
    // An uncommitted version has the time of the listing, which must not rewrite the file.
    const isSame = earlier?.conflict.isUncommitted && earlier.conflict.path === race.path;
    return isSame && !race.commits ? earlier : note;
  });
  const ofShared = isKnown ? committed : conflicts.map((each) => noteOf(replica, each));
  const open = [...ofShared, ...ofRaces].map((note): ConflictNote => {
    const refusal = refusals.get(note.key) ?? before.get(note.key)?.refusal;
    return { ...note, ...(refusal !== undefined && { refusal }) };
  });
  const openKeys = new Set(open.map(({ key }) => key));
  // Deleting the file dismisses what only the file had.
  const isDismissed = ({ key, isTypedOver, conflict }: ConflictNote): boolean =>
    answers.get(key) === 'keep' ||
    (isTypedOver === true && (text === null || conflict.path === seen));
  const closed = [...before.values()].filter(
    (note) =>
      !openKeys.has(note.key) && !isDismissed(note) && !isOutdatedDatabaseNote(repository, note),
  );
  const typedOver = typedOverNotes(replica, closed, new Map(stored?.frontier));
  const notes = await withCopies(repository, conflicts, [...open, ...typedOver]);
  const held = await heldFilesNotes(repository, questions);
  const shown = [stored?.notes, asked, stored?.held ?? []];
  const isChanged = JSON.stringify([notes, questions, held]) !== JSON.stringify(shown);
  const next: StoredNotes = { notes, questions, held, frontier: [...frontierNow(replica.history)] };
  if (isChanged || text === null || answers.size > 0) writeFile(repository, next, text);
  if (notes.length + questions.length + held.length === 0) await storage.remove(NOTES_PATH);
  else if (isChanged || (open.length > 0 && String(next.frontier) !== String(stored?.frontier)))
    await storage.replace(NOTES_PATH, utf8(JSON.stringify(next)));
  const fresh = notes.filter(({ key }) => !before.has(key));
  return { notes, fresh, questions, freshSaves: freshSaves(asked, questions), hasCommitted };
}

/** True if the stored notes are those of the open conflicts. `wn up` needs the conflicts for its copies of versions. */
function areCurrent(
  { replica, own }: Repository,
  stored: StoredNotes | null,
  notes: readonly ConflictNote[],
): boolean {
  const isSameHistory = String([...frontierNow(replica.history)]) === String(stored?.frontier);
  return (
    isSameHistory && !own.commitsEachSave && readConflictTally(replica)?.count === notes.length
  );
}

/** The paths that automatic commits have held, and that have no question. Those of one cause share a note. */
async function heldFilesNotes(
  { replica, own }: Repository,
  questions: readonly QuestionNote[],
): Promise<readonly HeldFilesNote[]> {
  const isNews = (hold: RecordedHold): boolean => hold.isSilent !== true && !isKeptOutByRule(hold);
  if (!readHoldRecord(replica.ports.storage).some(isNews)) return [];
  const asked = new Set(questions.map(({ title }) => title));
  const holds = lastingHolds({ replica, dir: own.dir, state: await own.treeState() }).filter(
    (hold) => isNews(hold) && !asked.has(hold.path),
  );
  return [...Map.groupBy(holds, ({ message }) => message)].map(([message, group]) => ({
    message,
    paths: group.map(({ path }) => path).sort(),
  }));
}

/** A question whose files have changed gets a new key, and still has to say that it was refused. */
function questionNotes(
  repository: Repository,
  asked: readonly QuestionNote[],
  refusals: ReadonlyMap<string, string>,
): readonly QuestionNote[] {
  const earlier = new Map(
    asked.map((note) => [topicOf(note), refusals.get(note.key) ?? note.refusal]),
  );
  return listQuestions(repository).map((question) => {
    const refusal = refusals.get(question.key) ?? earlier.get(topicOf(question));
    return { ...question, ...(refusal !== undefined && { refusal }) };
  });
}

function topicOf({ subject }: QuestionNote): string {
  if ('node' in subject) return `${subject.kind} ${subject.node}`;
  return 'path' in subject ? `file ${subject.path}` : subject.guard;
}

function freshSaves(
  asked: readonly QuestionNote[],
  questions: readonly QuestionNote[],
): readonly string[] {
  const known = new Set(asked.map(topicOf));
  const fresh = questions.filter((each) => isAboutSave(each) && !known.has(topicOf(each)));
  return [...new Set(fresh.map(({ title }) => title))];
}

/** A scheduled run writes no copies, because a program that reads its folder may take each file. */
async function withCopies(
  { own }: Repository,
  conflicts: readonly Conflict[],
  notes: readonly ConflictNote[],
): Promise<readonly ConflictNote[]> {
  if (own.commitsEachSave) await writeVersionCopies(own, conflicts).catch(rethrowIfBug);
  const isWhole = ({ conflict }: ConflictNote): boolean => conflict.kind === 'body';
  const left = await removeVersionCopies(
    own,
    new Set(notes.filter(isWhole).map(({ node }) => node)),
  );
  const byNode = Map.groupBy(left, ({ node }) => node);
  return notes.map((note) => {
    const copies = isWhole(note) ? byNode.get(note.node)?.map(({ path }) => path) : undefined;
    return copies === undefined ? note : { ...note, copies };
  });
}

function readFile({ work }: Repository): string | null {
  const bytes = work.dir.read(CONFLICTS_FILE);
  return bytes === null ? null : decodeSettingsFile(bytes);
}

/** Leaves a file of the user's alone. Throws `busy` if the file no longer has the text `before`. */
function writeFile(
  repository: Repository,
  { notes, questions = [], held = [] }: StoredNotes,
  before: string | null,
): void {
  const { replica, work } = repository;
  if (replica.view.entry(CONFLICTS_FILE) !== null || (before !== null && !isConflictsText(before)))
    return;
  if (readFile(repository) !== before)
    throw new WnError('busy', `${CONFLICTS_FILE} was just saved`);
  const named = notes.map((note) => ({
    ...note,
    conflict: withMemberNames(replica, note.conflict),
  }));
  const text = conflictsText(named, questions, held);
  if (notes.length + questions.length + held.length === 0) work.dir.remove(CONFLICTS_FILE);
  // The file quotes notes that other users of this machine may not be allowed to read.
  else if (text !== before) work.dir.write(CONFLICTS_FILE, utf8(text), { isPrivate: true });
}

/** Returns why it wasn't done, or null. Throws `busy`, so that the tick stays for another try. */
async function carryOut(
  repository: Repository,
  note: ConflictNote | QuestionNote,
  answer: ConflictAnswer | null,
): Promise<string | null> {
  if (answer === null) return 'more than one box had an x';
  const error = await decide(repository, note, answer).catch(rethrowIfBug);
  if (!(error instanceof WnError)) return null;
  if (error.code === 'busy') throw error;
  return printText(messageAndHint(error));
}

async function decide(
  repository: Repository,
  note: ConflictNote | QuestionNote,
  answer: ConflictAnswer,
): Promise<void> {
  const { replica, work, own } = repository;
  if ('conflict' in note) {
    const { path } = note.conflict;
    const matches = (each: Conflict): boolean => noteOf(replica, each).key === note.key;
    if (answer === 'join') return void (await joinNotes(work, { path, matches }, own));
    const take = answer === 'both' ? answer : sideOf(note.conflict, answer === 'keep');
    if (note.isRace) return answerRace(repository, note, { take });
    await resolveConflicts(work, { path, matches, choice: { take } }, own);
  } else if (answer === 'keep' || answer === 'other') {
    await answerQuestion(repository, note.key, answer);
  }
}
