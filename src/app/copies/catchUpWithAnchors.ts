/** Brings a new clone up to date, since the copy that it came from may not have synced for long. */
import { nonEmpty } from '../../core/collections.js';
import { rethrowIfBug, WnError } from '../../core/errors.js';
import { elsewhere, wn } from '../../core/hints/commandLine.js';
import { joinTexts, say, type UserText } from '../../core/phrase.js';
import { exchangeWithRemotes } from '../remotes/exchangeAll.js';
import { deviceAt } from '../remotes/learnedRemotes.js';
import { countWithNoun } from '../results/counted.js';
import type { Context } from '../workspace/context.js';
import { repositoryLocationAt } from '../workspace/location.js';
import { withRepositoryAt } from '../workspace/repository.js';
import type { JoinResult } from './renewal.js';
import { warnOfGaps } from '../remotes/shortfalls.js';

/** A clone from a folder also works offline, and shouldn't wait long then. */
const CONNECT_MS = 3_000;

/** Only pulls, so the anchors get nothing that the source hasn't sent. A failure becomes a note. */
export async function catchUpWithAnchors<Result extends JoinResult>(
  context: Context,
  cloned: Result,
): Promise<Result> {
  const location = repositoryLocationAt(cloned.path);
  if (location === null) return cloned;
  return withRepositoryAt(context, location, async (repository) => {
    const { remotes, knownAnchors = [] } = repository.replica.config;
    const anchors = remotes.filter(
      ({ url }) => knownAnchors.includes(url) && deviceAt(url) !== null,
    );
    if (anchors.length === 0 || anchors.some(({ name }) => name === 'origin')) return cloned;
    const options = { withFailover: true, connectMs: CONNECT_MS };
    const pulled = await exchangeWithRemotes(
      context,
      repository,
      anchors,
      'pull',
      'fetched',
      options,
    ).catch(rethrowIfBug);
    const withNote = (text: UserText): UserText =>
      joinTexts([cloned.note ?? [], text].flat(), '; ');
    if (pulled instanceof WnError || pulled.verdict.answered.length === 0) {
      const { message } = pulled instanceof WnError ? pulled : pulled.verdict.failures[0]!.error;
      const text = say`this copy may lack newer commits of the anchors (${message}); later, run there: ${elsewhere(wn('sync'))}`;
      return { ...cloned, note: withNote(text) };
    }
    await warnOfGaps(context, pulled.verdict);
    const received = pulled.ends.reduce((sum, end) => sum + end.received, 0);
    return {
      ...cloned,
      commits: cloned.commits + received,
      ...nonEmpty({ unwritten: pulled.unwritten }),
      ...(received > 0 && {
        note: withNote(`also fetched ${countWithNoun(received, 'newer commit')} from the anchors`),
      }),
    };
  });
}
