/** Carries out the answer to one of `questions.ts`. No answer lifts a guard for other paths. */
import { WnError } from '../../core/errors.js';
import {
  bytesAsSaved,
  dismissStaleSaveNote,
  listStaleSaves,
  removeStaleSaveNotes,
  type RestoredNote,
} from '../../tree/text/staleSaveNotes.js';
import type { CommitOutcome } from '../../tree/commit/commitTypes.js';
import { matchesPathFilter } from '../../tree/paths/names.js';
import { discardEdits } from '../../tree/history/restore.js';
import { addIgnoreRules } from '../../tree/scan/ruleFiles.js';
import { compareWithDisk } from '../../tree/write/onDisk.js';
import { commitUnlessBranchSwitched } from '../remotes/gitBranch.js';
import { holdOf, type ChangeHold, type FileHold } from '../workspace/heldBack.js';
import type { Repository } from '../workspace/repository.js';
import { keyOf, listQuestions, type QuestionAnswer } from './questions.js';
import { FILE_MESSAGES } from '../../tree/history/fileMessages.js';

const AUTOMATIC = { message: null, unattended: true, automatic: true, leavesAll: true } as const;

/** Throws `not_found` if the question is no longer open, and the errors of a commit. */
export async function answerQuestion(
  repository: Repository,
  key: string,
  answer: QuestionAnswer,
): Promise<void> {
  const question = listQuestions(repository).find((each) => each.key === key);
  if (question?.choices[answer] === undefined) throw outdated();
  const { subject } = question;
  if ('digest' in subject) return decideChange(repository, subject, answer);
  if ('path' in subject) return decideFile(repository, subject, answer);
  if (subject.kind === 'restored' && answer === 'other')
    return void (await keepSave(repository, subject));
  const { own, replica } = repository;
  await own.transact(() =>
    dismissStaleSaveNote(replica.ports.storage, (note) => keyOf(note) === key),
  );
}

/**
 * Answers for all listed saves at or below `under`. `undo` takes out what wn put back, and
 * `dismiss` changes no file. Throws `not_found` if there is no such save.
 */
export async function answerStaleSaves(
  repository: Repository,
  under: string,
  answer: 'undo' | 'dismiss',
): Promise<{ readonly answered: number; readonly committed: CommitOutcome | null }> {
  const { own, replica } = repository;
  const notes = listStaleSaves(replica)
    .filter(({ path }) => matchesPathFilter(path, [under]))
    .map(({ note }) => note)
    .filter(({ kind }) => answer === 'dismiss' || kind === 'restored');
  if (notes.length === 0) {
    throw new WnError('not_found', `there is no stale save to ${answer} at ${under || '.'}`, {
      hint: 'nothing was changed; to list them: wn conflicts',
    });
  }
  let committed: CommitOutcome | null = null;
  if (answer === 'dismiss') {
    const keys = new Set(notes.map(keyOf));
    await own.transact(() =>
      dismissStaleSaveNote(replica.ports.storage, (note) => keys.has(keyOf(note))),
    );
  } else {
    for (const note of notes.toReversed())
      if (note.kind === 'restored') committed = await keepSave(repository, note);
  }
  return { answered: notes.length, committed };
}

function outdated(): WnError {
  return new WnError('not_found', 'the files have changed since wn asked', {
    hint: 'if the question is still there, read it and answer again',
  });
}

async function decideChange(
  repository: Repository,
  { digest }: ChangeHold,
  answer: QuestionAnswer,
): Promise<void> {
  // Commits the other work, and shows whether more has happened than the user was asked about.
  const { heldBack } = await commitUnlessBranchSwitched(repository, AUTOMATIC);
  if (heldBack === undefined || holdOf(heldBack).digest !== digest) throw outdated();
  if (answer === 'other') {
    await commitUnlessBranchSwitched(repository, {
      message: heldBack.error.message,
      leavesAll: true,
    });
    return;
  }
  // A restore would commit the accident first, and a crash could then send it to other devices.
  await discardEdits(repository.own, '', new Set(heldBack.paths));
  await commitUnlessBranchSwitched(repository, AUTOMATIC);
}

async function decideFile(
  repository: Repository,
  { path }: FileHold,
  answer: QuestionAnswer,
): Promise<void> {
  const { dir } = repository.own;
  if (answer === 'keep') addIgnoreRules(dir, [path]);
  // Scans everything, because the path may be the new name of a tracked file.
  const allowed = new Set(answer === 'other' ? [path] : []);
  const { refused } = await commitUnlessBranchSwitched(repository, { ...AUTOMATIC, allowed });
  const why = refused.find((each) => each.path === path)?.why;
  if (why !== undefined) throw new WnError('failed', `left out ${path}: ${why}`);
}

async function keepSave(repository: Repository, note: RestoredNote): Promise<CommitOutcome> {
  const { own, replica } = repository;
  const path = replica.view.pathOf(note.node) ?? '';
  const under = [path];
  await commitUnlessBranchSwitched(repository, { ...AUTOMATIC, under, undeleted: new Set(under) });
  await own.transact(async ({ entries }) => {
    const [entry, over] = [entries.get(path), own.dir.stat(path)];
    if (entry === undefined || compareWithDisk(own.dir, entry).is !== 'same') throw outdated();
    const bytes = bytesAsSaved(replica, entry, note);
    if (bytes === null) {
      throw new WnError('conflict', `that place in ${path} has changed since`, {
        hint: 'nothing was changed; edit the file instead',
      });
    }
    const { made, failure } = await own.dir.writeAll([{ path, content: () => [bytes], over }]);
    if (made[0] == null || typeof made[0] === 'string') throw failure ?? outdated();
    await removeStaleSaveNotes(replica.ports.storage, (each) => keyOf(each) === keyOf(note));
  });
  // Forced, so that this version isn't taken for a stale save, too.
  return own.commit({ message: FILE_MESSAGES.keptSave(path), under, force: true });
}
