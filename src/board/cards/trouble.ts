/** What the board shows above all views: open conflicts, and what doesn't sync. */
import { diagnose, explains, type Diagnosis } from '../../app/findings/diagnosis.js';
import { liveFindings, readStoredStatus } from '../../app/findings/listFindings.js';
import { stoppedScheduleFindings } from '../../app/schedule/stoppedSchedule.js';
import { groupSimilar } from '../../app/findings/mergeEqual.js';
import type { CopyFinding } from '../../app/findings/finding.js';
import { showId } from '../../core/model/ids.js';
import { conflictsFor } from './conflicts.js';
import { invalidSchemaOnDisk } from '../../tree/text/invalid.js';
import type { FolderQuestion, Trouble, TroubleItem } from './types.js';
import { answerQuestion } from '../../app/trouble/answers.js';
import {
  readTypedOverConflicts,
  refreshConflictsFile,
  updateConflictsFile,
} from '../../app/trouble/conflictsFile.js';
import {
  isAboutSave,
  keyOf,
  listQuestions,
  type QuestionAnswer,
} from '../../app/trouble/questions.js';
import { WnError } from '../../core/errors.js';
import { say, printText } from '../../core/phrase.js';
import type { BoardSession } from './session.js';
import { lostTexts, TYPED_OVER_TEXT } from '../../app/trouble/conflictsText.js';
import { withMemberNames } from '../../app/results/conflict.js';
import type { Repository } from '../../app/workspace/repository.js';

const ITEMS_MAX = 50;

export async function trouble(session: BoardSession): Promise<Trouble> {
  const { live, isGuest } = session;
  const { replica } = live.repository;
  const stored = await live.read(() => readStoredStatus(live.repository));
  const diagnosis = await live.read(() => diagnose(live.repository, stored));
  const findings = [
    ...(await liveFindings(live, stored)),
    ...(isGuest ? [] : await stoppedScheduleFindings(live.context, live.repository)),
  ].filter(isInBar);
  const others = findings.filter((each) => !explains(diagnosis, each));
  // An anchor that is away while others make up for it needs no bar.
  const isShown = diagnosis?.cause !== 'away' || others.length < findings.length;
  const { shared, races } = await live.read(() => conflictsFor(session));
  const conflicts = await live.read(() =>
    [...shared, ...races].map(({ node, path }): TroubleItem => {
      const isCard = replica.view.entryOf(node)?.type === 'file';
      return { text: `Conflict in ${path}`, ...(isCard && { card: showId(node) }) };
    }),
  );
  const schema = await live.read(() => invalidSchemaOnDisk(live.repository.work.dir));
  const questions = isGuest ? [] : await live.read(() => listQuestions(live.repository));
  const typedOver = isGuest ? [] : await typedOverQuestions(live.repository);
  const texts = [
    ...(diagnosis !== null && isShown ? [diagnosisText(diagnosis)] : []),
    ...schema.map(({ why }) => why),
    ...groupSimilar(others).map(
      ({ shown, rest }) =>
        say`${shown.message}; ${shown.repair}${rest === null ? '' : ` (and ${rest})`}`,
    ),
    ...questions
      .filter(isAboutSave)
      .map(({ title }) => `A save of ${title} lacks changes of another device`),
    ...typedOver.map(({ title }) => `An edit of ${title} has hidden the other side of a conflict`),
  ];
  // The board and `wn up` may have the same problem, and a file may have several conflicts.
  const all: readonly TroubleItem[] = [
    ...texts.map((text) => ({ text: printText(text) })),
    ...conflicts,
  ];
  const items = [...new Map(all.map((item) => [item.text, item])).values()];
  return {
    items: items.slice(0, ITEMS_MAX),
    total: items.length,
    conflicts: conflicts.length,
    questions: [...questions.map(({ subject: _, ...shown }) => shown), ...typedOver].slice(
      0,
      ITEMS_MAX,
    ),
  };
}

/** One for each file, whose path is the title. The answer dismisses the texts. */
async function typedOverQuestions({ replica }: Repository): Promise<readonly FolderQuestion[]> {
  const all = await readTypedOverConflicts(replica.ports.storage);
  return [...Map.groupBy(all, ({ path }) => path)].map(([title, conflicts]) => ({
    key: keyOf(conflicts),
    title,
    parts: [
      { text: TYPED_OVER_TEXT },
      ...conflicts.flatMap((each) => lostTexts(withMemberNames(replica, each), String)),
    ],
    choices: { keep: 'I have seen it' },
  }));
}

function diagnosisText({ message, repair }: Diagnosis): string {
  return repair === null ? message : `${message} ${repair.purpose}: ${printText(repair.command)}`;
}

/** Conflicts and questions have items of their own, and the board sends new commits by itself. */
function isInBar({ kind, check, level }: CopyFinding): boolean {
  if (check === 'remotes') return level === 'problem';
  return kind !== 'conflicts' && kind !== 'stale_save' && kind !== 'typed_over';
}

export async function answerOnBoard(
  { live, repository, news, isGuest }: BoardSession,
  key: string,
  answer: QuestionAnswer,
): Promise<void> {
  if (isGuest) {
    throw new WnError('denied', 'a guest can’t decide about the files on this device', {
      safe: 'nothing was changed',
      hint: 'ask the person who runs the board',
    });
  }
  await live
    .commit(async () => {
      const seen = (await typedOverQuestions(repository)).find((each) => each.key === key);
      if (seen !== undefined) return void (await updateConflictsFile(repository, seen.title));
      await answerQuestion(repository, key, answer);
      await refreshConflictsFile(repository);
    })
    .finally(() => news.publish({ trouble: true }));
}
