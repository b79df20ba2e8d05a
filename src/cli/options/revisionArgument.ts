/** A REV on the command line. */
import { resolveRevision, type Revision } from '../../app/results/revision.js';
import { localTimeText } from '../../core/text/localTime.js';
import type { Replica } from '../../repo/replica.js';
import { lacksZone, parseDate } from '../../tree/fields/dates.js';
import type { CommandContext } from '../context.js';

/** Resolves a REV. Warns if it is a date that counts as UTC, and the user is in another zone. */
export async function revisionArgument(
  { clock, stderr, quiet, inBatch }: CommandContext,
  replica: Replica,
  text: string,
): Promise<Revision> {
  const ms = lacksZone(text) ? parseDate(text) : null;
  if (ms !== null && new Date(ms).getTimezoneOffset() !== 0 && !quiet && !inBatch) {
    const meant = localTimeText(ms + new Date(ms).getTimezoneOffset() * 60_000);
    await stderr.write(
      `a date without a zone is UTC, so wn took ${localTimeText(ms)}; for your own clock, write "${meant}"\n`,
    );
  }
  return resolveRevision(replica, text, clock.wallMs());
}
