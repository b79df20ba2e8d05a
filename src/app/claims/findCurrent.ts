/**
 * Finds ready tasks with current data. If a claim's lease may have run out, asks the group whether
 * the claim has ended. If no task is ready here, fetches from the remotes and searches again.
 * Answers all other queries from local data.
 */
import { orNull, WnError, rethrowIfBug } from '../../core/errors.js';
import { LIST_READY_TIMEOUT_MS } from '../../core/limits.js';
import { wn } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import type { Replica } from '../../repo/replica.js';
import { queryUsesReadiness, parseQuery } from '../../tree/query/query.js';
import { hasExpiredClaim } from '../../tree/tasks/readiness.js';
import { activeClaims } from '../group/requests/claimsHere.js';
import type { Context } from '../workspace/context.js';
import type { Repository } from '../workspace/repository.js';
import { search, parsePathAndQuery, leadingPath, type FileSearch } from '../results/findFiles.js';
import type { QueryableFile } from '../results/listing.js';
import { ConsensusClient } from '../group/client.js';
import { catchUpWithRemotes } from '../remotes/catchUp.js';

export type Warn = (text: UserText) => Promise<void>;

/** `warn` gets lines about remotes that couldn't be fetched, and the search's own warnings. */
export async function findUpToDateItems(
  context: Context,
  repository: Repository,
  words: readonly string[],
  warn: Warn,
): Promise<readonly QueryableFile[]> {
  const current = await searchUpToDate(context, repository, words, warn);
  for (const line of await current.warnings()) await warn(line);
  return current.found;
}

async function searchUpToDate(
  context: Context,
  repository: Repository,
  words: readonly string[],
  warn: Warn,
): Promise<FileSearch> {
  const find = (): Promise<FileSearch> =>
    repository.replica.progress.interruptible(() =>
      search(repository, words, context.clock.wallMs()),
    );
  const hasFetched = await fetchMissingFolder(context, repository, words, warn);
  const { query } = parsePathAndQuery(repository, words);
  if (query === null || !queryUsesReadiness(query)) return find();
  const { replica } = repository;
  const nowMs = context.clock.wallMs();
  const mayHaveExpired = hasExpiredClaim(replica, nowMs) || isAnyClaimAhead(replica, nowMs);
  if (mayHaveExpired) await askGroup(context, repository);
  const local = await find();
  if (local.found.length > 0 || context.inBatch) return local;
  if (!hasFetched) await fetchAll(context, repository, warn);
  const fetched = await find();
  if (fetched.found.length > 0 || mayHaveExpired || !hasExpiredClaim(replica, Infinity))
    return fetched;
  // A claim may have the stamp of a clock that was ahead. Only the group knows when it ends.
  await askGroup(context, repository);
  return find();
}

/**
 * True if a claim's start time is in the future. The strong log's time never goes back, so after
 * one clock was ahead, later claims get that future time too. Only the group then knows when their
 * leases end.
 */
function isAnyClaimAhead(replica: Replica, nowMs: number): boolean {
  return [...activeClaims(replica)].some(({ claim }) => claim.sinceMs > nowMs);
}

async function askGroup(context: Context, repository: Repository): Promise<void> {
  await new ConsensusClient(context, repository).refresh(LIST_READY_TIMEOUT_MS).catch(rethrowIfBug);
}

/**
 * Fetches if the words ask for ready tasks in a folder that this copy lacks. Returns true if it
 * fetched. Throws `usage` if the folder is still missing.
 */
export async function fetchMissingFolder(
  context: Context,
  repository: Repository,
  words: readonly string[],
  warn: Warn,
): Promise<boolean> {
  const [folder = '', ...rest] = words;
  const queryOf = (some: readonly string[]) => orNull(() => parseQuery(some.join(' ')));
  const isFolder = /^[^=<>!~"()]+$/.test(folder) && rest.length > 0 && queryOf(words) === null;
  const query = isFolder ? queryOf(rest) : null;
  if (query === null || !queryUsesReadiness(query) || leadingPath(repository, words) !== null)
    return false;
  await fetchAll(context, repository, warn);
  // A word without a slash may be a mistyped query instead. The query parser reports that error
  // later.
  if (leadingPath(repository, words) !== null || !folder.includes('/')) return true;
  throw new WnError('usage', `there is no folder ${folder} in this copy`, {
    safe: 'nothing was changed',
    hint: say`to search all folders: ${wn('list')} ready`,
  });
}

async function fetchAll(context: Context, repository: Repository, warn: Warn): Promise<void> {
  // In a batch, each line would fetch again.
  if (context.inBatch) return;
  await warnOfMissingTasks(
    await catchUpWithRemotes(context, repository, LIST_READY_TIMEOUT_MS),
    warn,
  );
}

/** `failures` has a line for each remote that couldn't be fetched. */
export async function warnOfMissingTasks(failures: readonly UserText[], warn: Warn): Promise<void> {
  for (const failure of failures) {
    await warn(
      say`tasks may be missing, since fetching failed (${failure}); to try again: ${wn('pull')}`,
    );
  }
}
