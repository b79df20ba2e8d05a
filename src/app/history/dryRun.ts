/**
 * Finds out what a sync would send and receive. Commits that reach the repository would show in the
 * files at the next command, so this pulls into a copy of the repository, and then deletes the copy.
 */
import { EXIT, rethrowIfBug } from '../../core/errors.js';
import type { DeviceId } from '../../core/model/ids.js';
import { makeScratchCopy, removeScratchCopy } from '../../node/disk/scratchCopy.js';
import { commitsInRange, commonFrontier } from '../../repo/history/api.js';
import { waitForLock, withWriterLock } from '../../repo/lock.js';
import { openReplica } from '../../repo/openReplica.js';
import type { Replica } from '../../repo/replica.js';
import { frontierOfLogHeads } from '../../repo/runs.js';
import { changesIn, stretchesOf, type DiffWithVersions } from '../../tree/versions/commitDiffs.js';
import { Versions } from '../../tree/versions/versions.js';
import { FollowedTag } from '../../tree/follow/followedTag.js';
import { previewTagged, type TaggedWrite } from '../../tree/follow/writeTagged.js';
import { byPath } from '../../tree/paths/names.js';
import type { UserText } from '../../core/phrase.js';
import { readFilesStatus } from '../findings/fileFindings.js';
import { changesOf, countChangedLines, type ChangedLineCounts } from './changes.js';
import { findTakenBack } from './takenBack.js';
import { currentReplicaPosition, type ReplicaPosition } from '../live/changes.js';
import { ExchangeContext } from '../remotes/exchangeContext.js';
import { decidingRemoteOf } from '../remotes/decidingStorage.js';
import { pullWithoutFiles } from '../remotes/exchangeAll.js';
import { saveSeenByDryRun } from '../remotes/remotes.js';
import { deviceAndMember, type DeviceAndMember } from '../results/authorship.js';
import { fileDiffResult, type FileDiffResult } from '../results/fileDiff.js';
import { resolveRevision } from '../results/revision.js';
import type { CommitRanges } from '../results/timeline.js';
import type { Context } from '../workspace/context.js';
import { ResultWithExitCode, type Outcome } from '../workspace/outcome.js';
import {
  createDiskPorts,
  deviceSigner,
  openCurrentRepository,
  repositoryFromReplica,
  type Repository,
} from '../workspace/repository.js';
import { changedNodes, combinedPaths } from '../sync/changedFiles.js';
import { chooseRemotes, NO_REMOTE } from '../sync/chooseRemotes.js';
import { commitsSince } from '../sync/lastSync.js';
import type { ConflictedFile } from '../results/notices.js';
import { conflictedFiles, conflictNotesOf } from '../trouble/newConflicts.js';
import type { RemoteResult, SynchroniseOptions } from '../sync/types.js';
import type { ExchangeEnd } from '../remotes/exchangeEnd.js';
import type { ExchangeVerdict } from '../remotes/exchangeVerdict.js';

const LOCK_PATH = 'dry-run.lock';

type DiffForm = 'json' | 'text';

interface RequestedDiffs {
  /** Present if the caller asked for diffs. Each is as its author saw it. */
  readonly diffs?: readonly FileDiffResult[];
  /** The same with both versions of each file, for a patch. */
  readonly changes?: readonly DiffWithVersions[];
}

export interface ChangesOfAuthor extends DeviceAndMember, RequestedDiffs {
  readonly files: readonly ChangedLineCounts[];
}

export interface HistoryOnlyFile extends RequestedDiffs {
  readonly path: string;
  readonly deleted: boolean;
}

export interface ReleaseToWrite extends TaggedWrite {
  readonly tag: string;
  readonly state: string;
  readonly build: string | null;
}

export interface DryRunResult {
  readonly dryRun: true;
  readonly remotes: readonly Pick<RemoteResult, 'name' | 'ok' | 'error' | 'coveredBy'>[];
  readonly incoming: readonly ChangesOfAuthor[];
  /** What at least one of the remotes lacks. */
  readonly outgoing: readonly ChangesOfAuthor[];
  /** Files with content that would go although a later commit has removed it. */
  readonly historyOnly: readonly HistoryOnlyFile[];
  /** Paths with uncommitted changes. They go, too, if `commits` is true. */
  readonly uncommitted: readonly string[];
  readonly commits: boolean;
  /** Only of committed changes. */
  readonly combined: readonly string[];
  readonly conflicted: readonly ConflictedFile[];
  /** What a copy that follows a tag would write, in place of the incoming changes. */
  readonly release?: ReleaseToWrite;
  /** The published files that were changed or removed here, and that the sync would write again. */
  readonly repaired?: readonly string[];
  readonly note?: UserText;
}

/** Throws if all remotes fail. If only some fail, the exit code is 3. */
export async function dryRun(
  context: Context,
  options: SynchroniseOptions,
  diffForm?: DiffForm,
): Promise<Outcome<DryRunResult>> {
  const repository = await openCurrentRepository(context);
  await repository.flush();
  const { remotes, lan } = await chooseRemotes(repository, options);
  const { changes } = await readFilesStatus(repository);
  return withScratchCopy(context, repository, async (copy) => {
    const { replica } = copy;
    const { mode, retryMs = 0 } = options;
    const held = currentReplicaPosition(replica);
    const head = await resolveRevision(replica, '@', context.clock.wallMs());
    const present = { ...head, strong: { index: held.strong } };
    const known = new Set(conflictNotesOf(replica).map(({ key }) => key));
    const exchange = new ExchangeContext(context, copy, { retryMs, isDryRun: true });
    const how = { lan, withFailover: options.remotes === null };
    const { ends, verdict } = await pullWithoutFiles(exchange, remotes, 'bestEffort', how);
    await exchange.shared.settle();
    const failed = verdict.shortfalls;
    if (failed[0] && failed.length === ends.length) throw failed[0].error;
    const answered = ends.filter(({ name }) => verdict.reached.includes(name));
    const incoming = commitsSince(replica, held);
    const outgoing = lackedByRemotes(replica, held, answered);
    await rememberForStatus(repository, answered, incoming);
    const merges = mode !== 'push';
    const takenBack =
      mode === 'pull'
        ? []
        : findTakenBack(new Versions(replica), outgoing, present, diffForm !== undefined);
    const release = merges ? await releaseToWrite(repository, replica) : null;
    const { arrivals } = repository;
    const repaired = merges && arrivals.isPublishing ? arrivals.publisher!.inspect().damaged : [];
    const result: DryRunResult = {
      dryRun: true,
      remotes: ends.map(({ name }) => remoteOf(name, verdict)),
      incoming: merges ? changesByAuthor(replica, incoming, diffForm) : [],
      outgoing: mode === 'pull' ? [] : changesByAuthor(replica, outgoing, diffForm),
      historyOnly: takenBack.map(({ changes: added, ...file }) => ({
        ...file,
        ...inForm(added, diffForm),
      })),
      uncommitted: changes.map(({ path }) => path),
      commits: options.commit !== null,
      combined: merges ? combinedPaths(replica, changedNodes(replica, incoming).nodes) : [],
      conflicted: merges ? conflictedFiles(conflictNotesOf(replica), known) : [],
      ...(release !== null && { release }),
      ...(repaired.length > 0 && { repaired }),
      ...(ends.length === 0 && { note: NO_REMOTE }),
    };
    if (failed.length === 0) return result;
    const names = failed.map(({ name }) => name).join(', ');
    return new ResultWithExitCode(result, EXIT.partly, `the list leaves out ${names}`);
  });
}

async function releaseToWrite(
  { work, replica }: Repository,
  pulled: Replica,
): Promise<ReleaseToWrite | null> {
  const followed = new FollowedTag(pulled);
  const { name: tag, release: state, build } = followed;
  if (tag === null || state === null) return null;
  const { clock, storage } = replica.ports;
  const places = { dir: work.dir, state: await work.treeState(), schema: work.schemaInForce() };
  const write = previewTagged({ ...places, nowMs: () => clock.wallMs() }, followed, storage);
  return write && { tag, state, build, ...write };
}

async function withScratchCopy<T>(
  context: Context,
  { replica, location }: Repository,
  work: (copy: Repository) => Promise<T>,
): Promise<T> {
  const { lockTimeoutMs } = context;
  const release = await waitForLock(replica.ports, lockTimeoutMs, LOCK_PATH);
  try {
    const data = await withWriterLock(replica.ports, lockTimeoutMs, async () =>
      makeScratchCopy(location.data),
    );
    // Addresses of remotes may begin at the tracked folder. Nothing here updates its files.
    const scratch = { ...location, data };
    const ports = createDiskPorts(context, scratch);
    Object.assign(ports, { signer: deviceSigner(context, location) });
    const copy = await openReplica(ports, lockTimeoutMs);
    try {
      return await work(repositoryFromReplica(context, scratch, copy));
    } finally {
      await copy.close();
      ports.storage.close();
    }
  } finally {
    try {
      removeScratchCopy(location.data);
    } finally {
      release();
    }
  }
}

async function rememberForStatus(
  repository: Repository,
  ends: readonly ExchangeEnd[],
  incoming: CommitRanges,
): Promise<void> {
  const { ports } = repository.replica;
  // A deciding storage reports no index, and is the only source of strong commits.
  const deciding = decidingRemoteOf(repository)?.name;
  for (const { name, holds, strongIndex = 0 } of ends) {
    if (holds === null) continue;
    const strong = incoming.strong.filter((index) => name === deciding || index <= strongIndex);
    // A failed write must not hide the list.
    await saveSeenByDryRun(ports.storage, name, { have: holds, strong }).catch(rethrowIfBug);
  }
}

function remoteOf(name: string, { failures }: ExchangeVerdict): DryRunResult['remotes'][number] {
  const failed = failures.find((each) => each.name === name);
  if (failed === undefined) return { name, ok: true };
  const { error, coveredBy } = failed;
  const { code, message } = error;
  const { hint } = error.wording;
  const failure = { code, message, ...(hint !== undefined && { hint }) };
  return { name, ok: false, error: failure, ...(coveredBy !== undefined && { coveredBy }) };
}

function lackedByRemotes(
  { strong }: Replica,
  held: ReplicaPosition,
  ends: readonly ExchangeEnd[],
): CommitRanges {
  const answered = ends.filter(({ holds }) => holds !== null);
  if (answered.length === 0) return { logs: [], strong: [] };
  const common = commonFrontier(answered.map(({ holds }) => frontierOfLogHeads(holds!)));
  const logs = [...held.frontier]
    .map(([log, last]) => ({ log, first: (common.get(log) ?? -1) + 1, last }))
    .filter(({ first, last }) => first <= last);
  const oldest = Math.min(...answered.map(({ strongIndex = 0 }) => strongIndex));
  // Copies take the entries of a deciding storage only from there.
  const indexes = strong.storage === null ? [...strong.history.commitIndexesAfter(oldest)] : [];
  return { logs, strong: indexes.filter((index) => index <= held.strong) };
}

function inForm(changes: readonly DiffWithVersions[], form: DiffForm | undefined): RequestedDiffs {
  if (form === undefined) return {};
  return form === 'text' ? { changes } : { diffs: changes.map(({ diff }) => fileDiffResult(diff)) };
}

function changesByAuthor(
  replica: Replica,
  { logs, strong }: CommitRanges,
  diffForm: DiffForm | undefined,
): readonly ChangesOfAuthor[] {
  const { history } = replica;
  const versions = new Versions(replica);
  const byAuthor = new Map<DeviceId, Iterable<DiffWithVersions>[]>();
  for (const range of logs) {
    const { dev = '', firstSeq = 0 } = history.log(range.log) ?? {};
    const commits = commitsInRange({ ...range, first: Math.max(range.first, firstSeq) });
    const live = commits.filter((ref) => history.record(ref)?.state === 'live');
    byAuthor
      .getOrInsertComputed(dev, () => [])
      .push(changesIn(versions, stretchesOf(versions, live, null)));
  }
  for (const index of strong.toSorted((a, b) => a - b)) {
    const commit = replica.strong.history.commit(index);
    byAuthor
      .getOrInsertComputed(commit.author, () => [])
      .push(changesOf(versions, commit, { only: null, withParts: false }));
  }
  const authors = [...byAuthor].map(([device, parts]): ChangesOfAuthor => {
    const diffs = (function* () {
      for (const part of parts) yield* part;
    })();
    // Without diffs, the texts of an import needn't all be in memory.
    const changes = diffForm && [...diffs];
    const files = countChangedLines(changes ?? diffs).toSorted(byPath);
    return {
      ...deviceAndMember(replica, device),
      files,
      ...inForm(changes ?? [], diffForm),
    };
  });
  return authors
    .filter(({ files }) => files.length > 0)
    .sort((a, b) => ((a.deviceName ?? '') < (b.deviceName ?? '') ? -1 : 1));
}
