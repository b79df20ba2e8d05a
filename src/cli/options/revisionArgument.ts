/** A REV on the command line. */
import { resolveRevision, resolveRevisionUpTo, type Revision } from '../../app/results/revision.js';
import { localTimeText } from '../../core/text/localTime.js';
import type { Replica } from '../../repo/replica.js';
import { lacksZone, parseDate } from '../../tree/fields/dates.js';
import type { CommandContext } from '../context.js';
import { notice } from '../../app/workspace/context.js';
import { explainRemoteRevision } from '../../app/workspace/remoteNotice.js';

/** Resolves a REV. Warns if it is a remote, or a date that counts as UTC for a user in another zone. */
export async function revisionArgument(
  context: CommandContext,
  replica: Replica,
  text: string,
  resolve = resolveRevision,
): Promise<Revision> {
  const ms = lacksZone(text) ? parseDate(text) : null;
  if (ms !== null && new Date(ms).getTimezoneOffset() !== 0) {
    const meant = localTimeText(ms + new Date(ms).getTimezoneOffset() * 60_000);
    await notice(
      context,
      `a date without a zone is UTC, so wn took ${localTimeText(ms)}; for your own clock, write "${meant}"`,
    );
  }
  const revision = await resolve(replica, text, context.clock.wallMs());
  await explainRemoteRevision(context, revision);
  return revision;
}

/** For `--at`, `--until` and `--source`, where a commit's printed time must include that commit. */
export function revisionUpTo(
  context: CommandContext,
  replica: Replica,
  text: string,
): Promise<Revision> {
  return revisionArgument(context, replica, text, resolveRevisionUpTo);
}
