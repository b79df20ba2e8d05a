/** Carries out the answers about saves that lacked received changes. */
import { WnError } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import type { CommitOutcome } from '../../tree/commit/commitTypes.js';
import {
  findOldBufferSaves,
  putChangesBack,
  watchForSameSaves,
} from '../../tree/commit/staleSavePolicy.js';
import { strongChangesAmong } from '../../tree/conflicts/strongChanges.js';
import { FILE_MESSAGES } from '../../tree/paths/fileMessages.js';
import { matchesPathFilter } from '../../tree/paths/names.js';
import { forgetReplacedVersions, noteReplacedVersions } from '../../tree/text/staleSave.js';
import {
  bytesOfOtherChoice,
  isRestorable,
  listStaleSaves,
  removeStaleSaveNotes,
  type StaleSaveNote,
} from '../../tree/text/staleSaveNotes.js';
import { compareWithDisk } from '../../tree/write/onDisk.js';
import { commitUnlessBranchSwitched } from '../remotes/gitBranch.js';
import type { Repository } from '../workspace/repository.js';
import { keyOf, outdatedQuestionError } from './questions.js';
import { answerOldBuffer, oldBuffersForGroup } from '../strong/oldBuffers.js';
import type { Draft } from '../../repo/draft.js';
import { noteEditorLocks } from '../../tree/text/editorFacts.js';

export const STALE_SAVE_ANSWERS = ['restore', 'keep', 'dismiss'] as const;
export type StaleSaveAnswer = (typeof STALE_SAVE_ANSWERS)[number];

interface AnsweredSaves {
  readonly answered: number;
  readonly committed: CommitOutcome | null;
}

/**
 * Answers for all listed saves at or below `under`. After `restore`, the files have the received
 * changes. After `keep`, they are as they were saved. `dismiss` changes no file. Throws `not_found`
 * if there is no such save.
 */
export async function answerStaleSaves(
  repository: Repository,
  under: string,
  answer: StaleSaveAnswer,
): Promise<AnsweredSaves> {
  const notes = listStaleSaves(repository.replica)
    .filter(({ path }) => matchesPathFilter(path, [under]))
    .map(({ note }) => note)
    .filter((note) => answer !== 'restore' || note.kind === 'restored' || isRestorable(note));
  const held = await answerUncommitted(repository, under, answer === 'restore');
  if (notes.length + held.answered === 0) {
    throw new WnError('not_found', `there is no stale save to ${answer} at ${under || '.'}`, {
      safe: 'nothing was changed',
      hint: say`to list them: ${wn('conflicts')}`,
    });
  }
  const changesFile = ({ kind }: StaleSaveNote): boolean =>
    answer === (kind === 'restored' ? 'keep' : 'restore');
  let { committed } = held;
  for (const note of notes.filter(changesFile).toReversed()) {
    const outcome = await reverseChoice(repository, note);
    if (outcome.commit !== null) committed = outcome;
  }
  const others = notes.filter((note) => !changesFile(note));
  const dismissal = await dismissSaves(repository, others);
  return { answered: notes.length + held.answered, committed: committed ?? dismissal };
}

/** Commits the files, except those that only the group can take, or that are part of a pending commit. */
export async function answerUncommitted(
  repository: Repository,
  under: string,
  putsBack: boolean,
): Promise<AnsweredSaves> {
  const { own, replica } = repository;
  const state = await own.treeState();
  const { changes } = await own.status(undefined, state);
  const { needStrong } = await strongChangesAmong(own, changes);
  const isForGroup = new Set(needStrong.map(({ path }) => path));
  const ordinary = findOldBufferSaves(own, state, [under], { changes }).filter(
    ({ path }) => !isForGroup.has(path),
  );
  const staleSaveAnswers = new Map(ordinary.map(({ path }) => [path, false]));
  const others = (await oldBuffersForGroup(repository, [under])).filter(
    ({ path }) => !staleSaveAnswers.has(path),
  );
  for (const save of others) await answerOldBuffer(repository, save, putsBack);
  const answered = ordinary.length + others.length;
  if (ordinary.length === 0) return { answered, committed: null };
  // Where both have changed one place, the commit makes a conflict of it.
  for (const save of putsBack ? ordinary : [])
    staleSaveAnswers.set(save.path, !(await putChangesBack(own, save)));
  // The answer must last even if the commit leaves the file out for another reason.
  const meant = new Set(ordinary.map(({ node }) => node));
  if (!putsBack) await own.transact(() => forgetReplacedVersions(replica.ports.storage, meant));
  const oldNames = changes.flatMap(({ path, from }) => (staleSaveAnswers.has(path) && from) || []);
  const commit = {
    message: null,
    under: [...staleSaveAnswers.keys(), ...oldNames],
    staleSaveAnswers,
  };
  const committed = await commitUnlessBranchSwitched(repository, commit);
  if (putsBack) await watchForSameSaves(own, ordinary);
  return { answered, committed };
}

/** Returns the commit that ends the listings of the other devices, if one is needed. */
export async function dismissSaves(
  { own, replica }: Repository,
  notes: readonly StaleSaveNote[],
): Promise<CommitOutcome | null> {
  if (notes.length === 0) return null;
  const keys = new Set(notes.map(keyOf));
  await own.transact(() =>
    removeStaleSaveNotes(replica.ports.storage, (note) => keys.has(keyOf(note))),
  );
  let committed: CommitOutcome | null = null;
  // A commit for each file, because a purge must find the file's name in the message.
  for (const [node, ofFile] of Map.groupBy(notes, (note) => note.node)) {
    const marks = ofFile.flatMap((note) => (note.kind === 'dropped' && note.marks?.keys) || []);
    if (marks.length === 0) continue;
    const answer = (draft: Draft): void => {
      for (const key of new Set(marks)) draft.mark({ kind: 'answered', key });
    };
    const message = FILE_MESSAGES.keptSave(replica.view.pathOf(node) ?? '');
    committed = await own.change(message, answer, { skipsCheck: true });
  }
  return committed;
}

/** Takes out what a commit put back, or brings back what it dropped. Later edits stay. */
export async function reverseChoice(
  repository: Repository,
  note: StaleSaveNote,
): Promise<CommitOutcome> {
  const { own, replica } = repository;
  const { storage, clock } = replica.ports;
  const path = replica.view.pathOf(note.node) ?? '';
  const under = [path];
  const unasked = { message: null, unattended: true, automatic: true, leavesAll: true };
  await commitUnlessBranchSwitched(repository, { ...unasked, under, undeleted: new Set(under) });
  // That commit may have added to what was dropped.
  const isMeant = (each: StaleSaveNote): boolean =>
    note.kind === 'dropped' && each.kind === 'dropped'
      ? each.node === note.node && String(each.marks?.keys) === String(note.marks?.keys)
      : keyOf(each) === keyOf(note);
  const replaced = await own.transact(async ({ entries }) => {
    const [entry, over] = [entries.get(path), own.dir.stat(path)];
    if (entry === undefined || compareWithDisk(own.dir, entry).is !== 'same')
      throw outdatedQuestionError();
    const newest = listStaleSaves(replica).find((each) => isMeant(each.note))?.note;
    const bytes = bytesOfOtherChoice(replica, entry, newest ?? note);
    if (bytes === null) {
      throw new WnError('conflict', `that place in ${path} has changed since`, {
        safe: 'nothing was changed',
        hint: 'edit the file instead',
      });
    }
    const { made, failure } = await own.dir.writeAll([{ path, content: () => [bytes], over }]);
    if (made[0] == null || typeof made[0] === 'string') throw failure ?? outdatedQuestionError();
    await removeStaleSaveNotes(storage, isMeant);
    // `wn up` may commit the file first.
    await forgetReplacedVersions(storage, new Set([entry.node]));
    return entry;
  });
  const message =
    note.kind === 'restored' ? FILE_MESSAGES.keptSave(path) : 'bring back what a save dropped';
  // Forced, so that this version isn't taken for a stale save, too.
  const committed = await own.commit({
    message,
    under,
    force: true,
    allowedSecrets: new Set(under),
  });
  // The editor may still lack the changes, and save once more.
  if (note.kind === 'dropped')
    await own.transact(async () => {
      const nowMs = clock.wallMs();
      await noteEditorLocks(storage, own.dir, [replaced], nowMs);
      await replica.flush(null, await noteReplacedVersions(storage, [replaced], nowMs));
    });
  return committed;
}
