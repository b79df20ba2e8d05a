/** The remotes that have no room, for this copy's work or for that of another member. */
import { wn } from '../../core/hints/commandLine.js';
import type { FullRemote } from '../remotes/noRoom.js';
import type { RemoteStatus } from '../remotes/remotes.js';
import { finding, type CopyFinding } from './finding.js';
import { say, named, type UserText } from '../../core/phrase.js';

/** If only the files of others wait, it is a warning: what this copy lacks has its own finding. */
export function noRoomFinding(
  { name, message, repair, waits }: FullRemote,
  maxLagMs?: number,
): CopyFinding {
  const found = finding('no_room', { subject: name, message, repair });
  return waits === null
    ? { ...found, level: 'warning', holdsWork: false }
    : { ...found, holdsWork: maxLagMs === undefined };
}

/**
 * Adds `sync_failed` beside each `no_room` that has failed a sync, because programs look for that
 * kind in JSON to learn of a failed push. It has no line, so that `wn status` says the cause once.
 */
export function withFailedSyncs<
  Found extends { readonly message: UserText } & Partial<Pick<CopyFinding, 'kind' | 'subject'>>,
>(findings: readonly Found[], remotes: readonly RemoteStatus[]): readonly Found[] {
  return findings.flatMap((each) => {
    const { kind, subject } = each;
    const hasFailed = remotes.some(({ name, failure }) => name === subject && failure?.noRoom);
    if (kind !== 'no_room' || !hasFailed) return [each];
    const message = say`the last sync with ${named(subject ?? '')} failed: ${each.message}`;
    return [each, { ...each, kind: 'sync_failed', message, ...('line' in each && { line: null }) }];
  });
}

/** Another sync can't bring content that the remote has no room for. */
export function withRoomAsCause(found: CopyFinding, full: readonly FullRemote[]): CopyFinding {
  const remote = found.kind === 'missing_content' && full.find((it) => it.paths.has(found.subject));
  if (!remote) return found;
  const message = say`${found.message}, because ${remote.name} has no room for it`;
  return {
    ...found,
    message,
    repair: say`make room at ${remote.name}, then run: ${wn('sync')}`,
    line: message,
  };
}
