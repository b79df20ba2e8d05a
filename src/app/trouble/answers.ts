/** Carries out the answer to one of `questions.ts`. No answer lifts a guard for other paths. */
import { WnError } from '../../core/errors.js';
import { say } from '../../core/phrase.js';
import { discardEdits } from '../../tree/history/restore.js';
import { addIgnoreRules } from '../../tree/scan/ruleFiles.js';
import { commitUnlessBranchSwitched } from '../remotes/gitBranch.js';
import { holdOf, type ChangeHold } from '../workspace/heldBack.js';
import type { Repository } from '../workspace/repository.js';
import { answerUncommitted, dismissSaves, reverseChoice } from './answerSaves.js';
import {
  listQuestions,
  outdatedQuestionError,
  type FileHold,
  type QuestionAnswer,
} from './questions.js';

/** As the commits of a schedule, so that an answer sends nothing else that those hold. */
const AUTOMATIC = {
  message: null,
  unattended: true,
  automatic: true,
  save: 'automatic',
  leavesAll: true,
} as const;

/** Throws `not_found` if the question is no longer open, and the errors of a commit. */
export async function answerQuestion(
  repository: Repository,
  key: string,
  answer: QuestionAnswer,
): Promise<void> {
  const question = listQuestions(repository).find((each) => each.key === key);
  if (question?.choices[answer] === undefined) throw outdatedQuestionError();
  const { subject } = question;
  if ('digest' in subject) return decideChange(repository, subject, answer);
  if ('path' in subject) return decideFile(repository, subject, answer);
  if (subject.kind === 'held') return decideSave(repository, question.title, answer);
  if (answer === 'other') await reverseChoice(repository, subject);
  else await dismissSaves(repository, [subject]);
}

async function decideSave(
  repository: Repository,
  path: string,
  answer: QuestionAnswer,
): Promise<void> {
  const { answered, committed } = await answerUncommitted(repository, path, answer === 'keep');
  if (answered === 0) throw outdatedQuestionError();
  const [refused] = committed?.refused ?? [];
  if (refused !== undefined) throw new WnError('failed', say`left out ${path}: ${refused.why}`);
}

async function decideChange(
  repository: Repository,
  { digest }: ChangeHold,
  answer: QuestionAnswer,
): Promise<void> {
  // Commits the other work, and shows whether more has happened than the user was asked about.
  const { heldBack } = await commitUnlessBranchSwitched(repository, AUTOMATIC);
  if (heldBack === undefined || holdOf(heldBack).digest !== digest) throw outdatedQuestionError();
  if (answer === 'other') {
    await commitUnlessBranchSwitched(repository, {
      ...AUTOMATIC,
      message: heldBack.error.message,
      unattended: false,
      allowed: new Set(heldBack.paths),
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
  const { refused } = await commitUnlessBranchSwitched(repository, {
    ...AUTOMATIC,
    allowed,
    allowedSecrets: allowed,
  });
  const why = refused.find((each) => each.path === path)?.why;
  if (why !== undefined) throw new WnError('failed', say`left out ${path}: ${why}`);
}
