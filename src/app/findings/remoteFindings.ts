/** What the last sync with each remote has left undone. Calls no remote. */
import type { Config } from '../../repo/config/api.js';
import { standingOfRecord } from '../remotes/failover.js';
import { FILE_TROUBLE_REPAIR, fileTroubleLines, type Elsewhere } from '../remotes/fileTrouble.js';
import {
  distanceText,
  isMissingKeyTolerated,
  MISSING_KEY_HINT,
  msSinceLastExchange,
} from '../remotes/lag.js';
import type { FullRemote } from '../remotes/noRoom.js';
import { unsentFilesText } from '../remotes/openUploads.js';
import type { RemoteStatus } from '../remotes/remotes.js';
import { timeAgoText } from '../results/counted.js';
import { finding, findingOfAdvice, type CopyFinding } from './finding.js';
import { noRoomFinding } from './roomFindings.js';
import { wn } from '../../core/hints/commandLine.js';
import { failedServerText } from '../delivery/failedServers.js';
import { named, say, type UserText } from '../../core/phrase.js';
import { coveredRemotes, workingRemote } from '../remotes/exchangeVerdict.js';

export interface LagOptions {
  /** A remote is up to date if the last sync with it was this recent. */
  readonly maxLagMs?: number | undefined;
  /** Says how many commits a remote and this copy lack of each other. */
  readonly showDistance?: (remote: RemoteStatus) => string;
}

/**
 * With `maxLagMs`, a remote holds no work as long as the last successful sync is that recent. One
 * learned remote that is up to date makes up for those that lag or fail.
 */
export function remoteFindings(
  config: Pick<Config, 'remotes' | 'knownAnchors'>,
  remotes: readonly RemoteStatus[],
  nowMs: number,
  options: LagOptions,
  full: readonly FullRemote[] = [],
): readonly CopyFinding[] {
  const all = remotes.map((remote) => {
    const lack = full.find(({ name }) => name === remote.name);
    return { remote, found: findingsOf(remote, nowMs, options, lack) };
  });
  const working = all
    .filter(({ found }) => !found.some(({ holdsWork }) => holdsWork))
    .map(({ remote }) => workingRemote(remote.name));
  // A remote whose findings hold no work is in both lists, and so may make up for itself.
  const troubled = all
    .filter(({ found }) => found.length > 0)
    .map(({ remote }) => standingOfRecord(remote));
  const covered = coveredRemotes([...working, ...troubled], config);
  return all.flatMap(({ remote: { name, behind, sending, failure }, found }) => {
    // The other anchors would get the content from this one.
    if (behind > 0 || !covered.has(name) || (sending && !failure)) return found;
    return found
      .filter(({ kind }) => kind !== 'unsynced')
      .map((each): CopyFinding => ({ ...each, level: 'warning', holdsWork: false }));
  });
}

/**
 * Only the trouble of a remote, or of a server that follows a tag, is a problem of this copy. Another
 * device may never call again, and so never say that its trouble is over. A server has no such problems,
 * or one bad release would fail the checks of all others, and make each of them send mail.
 */
export function elsewhereFindings(
  { elsewhere = [], failedServers = [], silentServers = [] }: Partial<Elsewhere>,
  isServer: boolean,
): readonly CopyFinding[] {
  const found = (subject: string, message: UserText, repair: UserText, counts: boolean) => ({
    ...finding('unwritten_elsewhere', { subject, message, repair }),
    ...((isServer || !counts) && { level: 'warning' as const, holdsWork: false }),
  });
  // A server's report also names the release.
  const reported = new Set(failedServers.map(({ name }) => name));
  return [
    ...elsewhere.flatMap(({ name, isRemote, ...trouble }) =>
      fileTroubleLines(named(name), {
        ...trouble,
        ...(!isRemote && reported.has(name) && { failure: null }),
      }).map((message) => found(name, message, FILE_TROUBLE_REPAIR, isRemote)),
    ),
    ...failedServers.map((server) => {
      const { name, tag } = server;
      const repair =
        tag === null
          ? FILE_TROUBLE_REPAIR
          : say`${wn('status', { C: null })} there shows the repair; for all servers: ${wn('tag', { show: true }, [tag])}`;
      return found(name, failedServerText(server), repair, tag !== null);
    }),
    ...silentServers.map(({ name, tag }) =>
      finding('server_silent', {
        subject: name,
        message: say`${named(name)} hasn’t answered a move of ${tag} for over an hour`,
        repair: say`check that it runs and syncs; for all servers: ${wn('tag', { show: true }, [tag])}`,
      }),
    ),
  ];
}

/** `wn status` has a line with the state of each remote, so most findings need none of their own. */
function findingsOf(
  remote: RemoteStatus,
  nowMs: number,
  options: LagOptions,
  full: FullRemote | undefined,
): readonly CopyFinding[] {
  const { name: subject, refusedAt, lockedAt, failure } = remote;
  const { maxLagMs } = options;
  const sync = wn('sync', [subject]);
  if (refusedAt !== undefined) {
    const message = say`${named(subject)} refuses this device`;
    const repair = say`ask for a new right: ${wn('request')}; once you have it: ${sync}`;
    return [finding('refused_device', { subject, message, repair, line: null })];
  }
  const found: CopyFinding[] = [];
  if (lockedAt !== undefined) {
    const message = say`this device can’t read part of ${named(subject)}`;
    found.push({
      ...finding('missing_key', { subject, message, repair: MISSING_KEY_HINT, line: null }),
      holdsWork: !isMissingKeyTolerated(lockedAt, nowMs, maxLagMs ?? 0),
    });
  }
  if (full !== undefined) found.push(noRoomFinding(full, maxLagMs));
  if (failure !== undefined && !(failure.noRoom && full)) {
    const message = say`the last sync with ${named(subject)} failed: ${failure.message}`;
    const when = timeAgoText(nowMs - Date.parse(failure.at));
    const line = say`${named(subject)}: the last sync failed ${when}: ${failure.message}; for the repair: ${wn('doctor')}`;
    found.push({
      ...finding('sync_failed', { subject, message, repair: sync, line }),
      holdsWork: maxLagMs === undefined,
    });
  }
  if (remote.lacks !== undefined)
    found.push(findingOfAdvice('incomplete_remote', { message: remote.lacks }, sync, subject));
  const lag = found.some(({ holdsWork }) => holdsWork) ? null : lagText(remote, nowMs, options);
  if (lag !== null)
    found.push(finding('unsynced', { subject, message: lag, repair: sync, line: null }));
  if (remote.sending !== undefined) {
    const message = say`${named(subject)} still lacks ${unsentFilesText(remote.sending)}`;
    const unsent = finding('unsent_content', { subject, message, repair: sync, line: null });
    found.push({ ...unsent, holdsWork: maxLagMs === undefined });
  }
  return found;
}

function lagText(remote: RemoteStatus, nowMs: number, options: LagOptions): string | null {
  const { name, ahead, behind, lastOkAt } = remote;
  const { maxLagMs, showDistance = distanceText } = options;
  if (lastOkAt === null) return `${name} was never reached`;
  if (maxLagMs === undefined) return ahead + behind > 0 ? showDistance(remote) : null;
  const sinceMs = msSinceLastExchange(remote, nowMs);
  return sinceMs > maxLagMs ? `${name} was last synced ${timeAgoText(sinceMs)}` : null;
}
