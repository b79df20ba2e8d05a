/** A REV on the command line. */
import {
  resolveRevision,
  resolveRevisionSince,
  resolveRevisionUpTo,
  type Revision,
} from '../../app/results/revision.js';
import type { Replica } from '../../repo/replica.js';
import type { CommandContext } from '../context.js';
import { explainRemoteRevision } from '../../app/workspace/remoteNotice.js';

/** Resolves a REV. Warns if it is a remote. */
export async function revisionArgument(
  context: CommandContext,
  replica: Replica,
  text: string,
  resolve = resolveRevision,
): Promise<Revision> {
  const revision = await resolve(replica, text, context.clock.wallMs());
  await explainRemoteRevision(context, revision);
  return revision;
}

/** For `--since`, which takes no time in the future. */
export function revisionSince(
  context: CommandContext,
  replica: Replica,
  text: string,
): Promise<Revision> {
  return revisionArgument(context, replica, text, resolveRevisionSince);
}

/** For `--at`, `--until` and `--source`, where a commit's printed time must include that commit. */
export function revisionUpTo(
  context: CommandContext,
  replica: Replica,
  text: string,
): Promise<Revision> {
  return revisionArgument(context, replica, text, resolveRevisionUpTo);
}
