/** What the board shows above all views: open conflicts, and what doesn't sync. */
import { countWithNoun } from '../../app/results/counted.js';
import { backgroundStatus } from '../../app/findings/backgroundStatus.js';
import { showId } from '../../core/model/ids.js';
import { listConflicts } from '../../tree/conflicts/conflicts.js';
import { CONFLICTS_FILE } from '../../tree/scan/ignore.js';
import { catchInvalidSchema } from '../../tree/text/invalid.js';
import type { Trouble, TroubleItem } from './types.js';
import { answerQuestion } from '../../app/trouble/answers.js';
import { refreshConflictsFile } from '../../app/trouble/conflictsFile.js';
import { isAboutSave, listQuestions, type QuestionAnswer } from '../../app/trouble/questions.js';
import { WnError } from '../../core/errors.js';
import type { BoardSession } from './session.js';

const ITEMS_MAX = 50;

export async function trouble({ live, isGuest }: BoardSession): Promise<Trouble> {
  const { replica } = live.repository;
  const { up, problems, typedOver } = await live.read(() => backgroundStatus(live.repository));
  const conflicts = await live.read(() =>
    listConflicts(replica).map(({ node, path }): TroubleItem => {
      const isCard = replica.view.entryOf(node)?.type === 'file';
      return { text: `Conflict in ${path}`, ...(isCard && { card: showId(node) }) };
    }),
  );
  const schema = await live.read(() => catchInvalidSchema('', () => live.repository.work.schema()));
  const questions = isGuest ? [] : await live.read(() => listQuestions(live.repository));
  const texts = [
    ...schema.map(({ why }) => why),
    ...(up === 'stopped'
      ? ['Syncing in the background has stopped; to start it again: wn up']
      : []),
    ...[...live.problems.all, ...problems].map(({ kind, subject, message, hint }) =>
      [kind === 'remote' ? `${subject}: ${message}` : message, hint ?? []].flat().join('; '),
    ),
    ...questions
      .filter(isAboutSave)
      .map(({ title }) => `You saved ${title} without changes of another device`),
    ...(typedOver > 0
      ? [`${CONFLICTS_FILE} has the text that lost in ${countWithNoun(typedOver, 'conflict')}`]
      : []),
  ];
  // The board and `wn up` may have the same problem, and a file may have several conflicts.
  const all: readonly TroubleItem[] = [...texts.map((text) => ({ text })), ...conflicts];
  const items = [...new Map(all.map((item) => [item.text, item])).values()];
  return {
    items: items.slice(0, ITEMS_MAX),
    total: items.length,
    conflicts: conflicts.length,
    questions: questions.slice(0, ITEMS_MAX).map(({ subject: _, ...shown }) => shown),
  };
}

export async function answerOnBoard(
  { live, repository, news, isGuest }: BoardSession,
  key: string,
  answer: QuestionAnswer,
): Promise<void> {
  if (isGuest) {
    throw new WnError('denied', 'a guest can’t decide about the files on this device', {
      hint: 'nothing was changed; ask the person who runs the board',
    });
  }
  await live
    .commit(() =>
      answerQuestion(repository, key, answer).then(() => refreshConflictsFile(repository)),
    )
    .finally(() => news.publish({ trouble: true }));
}
