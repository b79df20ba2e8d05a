/**
 * `wn watch`: reports changes in a workspace as they happen. File changes come from new commits,
 * changes of claims from the consensus group. With a query, reports files when they start to match.
 */
import { WnError } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { LIST_READY_TIMEOUT_MS, GROUP_POLL_INTERVAL_MS } from '../../core/limits.js';
import { showTime } from '../../core/model/hlc.js';
import { showId, type NodeId } from '../../core/model/ids.js';
import { printText, say } from '../../core/phrase.js';
import { settingOf } from '../../repo/config/api.js';
import type { Frontier } from '../../repo/history/api.js';
import type { Replica } from '../../repo/replica.js';
import { lastKnownPath } from '../../tree/paths/lastPath.js';
import { matchesPathFilter } from '../../tree/paths/names.js';
import { queryUsesReadiness } from '../../tree/query/query.js';
import { unwrittenPaths } from '../../tree/write/upToDate.js';
import { fetchMissingFolder, warnOfMissingTasks, type Warn } from '../claims/findCurrent.js';
import type { FileEventKind, FileEvent } from '../group/events.js';
import { catchUpWithRemotes } from '../remotes/catchUp.js';
import { endpointOrNull } from '../remotes/endpoint.js';
import { deviceIdAndName } from '../results/authorship.js';
import { search, parsePathAndQuery, leadingPath } from '../results/findFiles.js';
import type { Context } from '../workspace/context.js';
import { interruptedError } from '../workspace/failure.js';
import type { Repository } from '../workspace/repository.js';
import { fileEventsSince, currentReplicaPosition, type ReplicaPosition } from './changes.js';
import { pollGroupDecisions, sharedConsensusClient } from './liveGroup.js';
import { withLiveWorkspace, type LiveWorkspace } from './liveWorkspace.js';
import { paceRulesOf, pollPauseMs } from '../remotes/pace.js';
import { ProblemDeduplicator } from './problemFilter.js';

/**
 * Interval at which a query is repeated without a change: leases end and dates pass by themselves.
 */
const QUERY_REPEAT_MS = 200;
/** Shortest interval for fetching from remotes, if the query asks for tasks to claim. */
const FETCH_MS = 30_000;

export interface WatchEvent {
  readonly path: string;
  readonly id: string;
  readonly change: FileEventKind;
  /** The author's device. Null for a file that a query found without a change. */
  readonly by: string | null;
  readonly byName: string | null;
  readonly time: string | null;
}

export interface WatchOptions {
  /** A folder or file, then a query, as in `wn list`. Empty for everything. */
  readonly words: readonly string[];
  /** Only files that this device could claim. */
  readonly free: boolean;
  /** Reports the commits after this frontier. Default: only commits that arrive from now on. */
  readonly since?: Frontier | undefined;
  readonly timeoutMs?: number | undefined;
  /** Keeps a change back for as long as its file can't be written. */
  readonly needsFiles?: boolean;
  /** Gets a line when fetching tasks from a remote begins to fail. */
  readonly warn?: Warn;
}

/**
 * Calls `report` for each change until it returns false. Throws `condition_not_met` when the time
 * is over.
 */
export async function watchWorkspace(
  context: Context,
  repository: Repository,
  {
    words,
    free,
    since,
    timeoutMs,
    needsFiles = false,
    warn = () => Promise.resolve(),
  }: WatchOptions,
  report: (event: WatchEvent) => Promise<boolean>,
): Promise<void> {
  const { clock } = context;
  const { signal } = context.interruption;
  const { replica } = repository;
  const endMs = clock.monotonicMs() + (timeoutMs ?? Infinity);
  await fetchMissingFolder(context, repository, words, warn);
  const { query } = parsePathAndQuery(repository, words);
  if (query !== null)
    for (const line of await search(repository, words, clock.wallMs()).warnings()) await warn(line);
  const isForTasks = free || (query !== null && queryUsesReadiness(query));
  const start = { ...currentReplicaPosition(replica), ...(since && { frontier: since }) };
  await withLiveWorkspace(context, repository, async (live) => {
    const group = sharedConsensusClient(live);
    const refreshing = pollGroupDecisions(live, () => group.poll(GROUP_POLL_INTERVAL_MS));
    // Without the newest claims, the first result could offer a task that is taken.
    await refreshing.drain();
    const selector = new EventSelector(live, words, free);
    const problems = new ProblemDeduplicator();
    const gate = new FileGate(live, needsFiles, warn);
    let fetchMs = isForTasks ? 0 : Infinity;
    let decided = start.strong;
    let changedMs = clock.monotonicMs();
    const maxWaitMs = (): number =>
      Math.min(
        endMs - clock.monotonicMs(),
        selector.path() === null ? QUERY_REPEAT_MS : Infinity,
        gate.retryMs,
      );
    const select = (before: ReplicaPosition): Promise<readonly WatchEvent[]> =>
      selector.since(before);
    for await (const events of live.changes(select, { signal, since: start, maxWaitMs })) {
      const isOver = clock.monotonicMs() >= endMs;
      if (events.length > 0 && replica.strong.index > decided) {
        // The user, or the command of `--exec`, reads the file next, so the group's decision must
        // be written to the file first.
        decided = replica.strong.index;
        await refreshing.idle();
        await live.files.drain();
      }
      if (events.length > 0) changedMs = clock.monotonicMs();
      for (const event of await gate.pass(events)) if (!(await report(event))) return;
      // Fetches once more before the time-out, so that the command doesn't time out while a remote
      // has a matching task.
      if (clock.monotonicMs() >= fetchMs || (isOver && fetchMs < Infinity)) {
        await fetchTasks(live, problems, warn);
        const nowMs = clock.monotonicMs();
        fetchMs = isOver ? Infinity : nowMs + fetchPauseMs(repository, nowMs - changedMs);
      } else if (isOver) {
        throw new WnError('condition_not_met', 'nothing changed before the time was over', {
          hint: 'wait longer: --timeout 15m',
        });
      }
    }
    throw interruptedError();
  });
}

/** Storages count requests, so the pause grows while nothing happens. */
function fetchPauseMs({ replica, location }: Repository, quietMs: number): number {
  const endpoints = replica.config.remotes.flatMap(
    (each) => endpointOrNull(each, location.root) ?? [],
  );
  return Math.max(FETCH_MS, ...endpoints.map((each) => pollPauseMs(paceRulesOf(each), quietMs)));
}

async function fetchTasks(
  live: LiveWorkspace,
  problems: ProblemDeduplicator,
  warn: Warn,
): Promise<void> {
  const { context, repository, shared } = live;
  const failures = await catchUpWithRemotes(context, repository, LIST_READY_TIMEOUT_MS, shared);
  if (context.interruption.signal.aborted) throw interruptedError();
  shared.announce();
  if (failures.length === 0) problems.clear('fetch');
  await warnOfMissingTasks(
    failures.filter((failure) => problems.isNew('fetch', printText(failure))),
    warn,
  );
}

/** No notification says that a blocked file can be written now. */
const FILE_RETRY_MS = 2_000;

/**
 * Lets changes pass once they are in the files. A commit shows in the index before the process that
 * has received it writes the files, and whoever hears of a change reads its file next.
 */
class FileGate {
  private held = new Map<string, WatchEvent>();

  constructor(
    private readonly live: LiveWorkspace,
    /** If false, a change also passes if its file can't be written. */
    private readonly holds: boolean,
    private readonly warn: Warn,
  ) {}

  /** The time after which `pass` should be called again. */
  get retryMs(): number {
    return this.held.size > 0 ? FILE_RETRY_MS : Infinity;
  }

  /** Returns the changes that may be reported now, among them those that were held back before. */
  async pass(changes: readonly WatchEvent[]): Promise<readonly WatchEvent[]> {
    const before = this.held;
    const all = [...before.values(), ...changes];
    const unwritten = all.length === 0 ? [] : await this.writeFiles();
    const isHeld = ({ path }: WatchEvent): boolean =>
      unwritten.some((each) => matchesPathFilter(each, [path]));
    this.held = new Map(all.filter(isHeld).map((each) => [`${each.change} ${each.path}`, each]));
    for (const [key, { path }] of this.held)
      if (!before.has(key))
        await this.warn(
          say`the command waits until ${path} is written; for the reason: ${wn('status')}`,
        );
    return all.filter((each) => !isHeld(each));
  }

  /** Returns the paths whose changes must wait. */
  private async writeFiles(): Promise<readonly string[]> {
    const { live } = this;
    const { replica, work } = live.repository;
    if (!settingOf(replica.config, 'receive.materialise')) return [];
    if (!(await live.read(() => replica.hasDirtyNodes()))) return [];
    // Takes the lock, and so also waits for another process that is writing the files.
    live.files.schedule();
    await live.files.drain();
    if (!this.holds) return [];
    return live.write(async () => {
      const state = await work.treeState();
      return unwrittenPaths(work.shown, state, work.dir);
    });
  }
}

/** Picks the events that the user has asked for. */
class EventSelector {
  /**
   * The files that matched the query at the last call. The first call returns all matches, so that
   * none is missed between an earlier search and `wn watch`.
   */
  private matched: ReadonlySet<NodeId> = new Set();

  constructor(
    private readonly live: LiveWorkspace,
    private readonly words: readonly string[],
    private readonly free: boolean,
  ) {}

  /** The events since `before`, in the order of their times. */
  async since(before: ReplicaPosition): Promise<readonly WatchEvent[]> {
    const { replica } = this.live.repository;
    const path = this.path();
    // Before the first `await`, so that matches and events come from the same state.
    const matches = path === null ? this.matches() : [];
    const events = [...(await fileEventsSince(replica, before))]
      .sort((a, b) => (a.hlc < b.hlc ? -1 : 1))
      .map((event) => toWatchEvent(replica, event));
    if (path !== null) {
      return events.filter((event) =>
        matchesPathFilter(event.path, path === '' ? undefined : [path]),
      );
    }
    // Only now, because a call that has failed is repeated.
    const fresh = matches.filter(({ entry }) => !this.matched.has(entry.node));
    this.matched = new Set(matches.map(({ entry }) => entry.node));
    return fresh.map(({ path, id }) => {
      const cause = events.findLast((event) => event.id === id);
      return cause ?? { path, id, change: 'found', by: null, byName: null, time: null };
    });
  }

  /** The path, if the user gave only a path. Null for a query, and with `--free`. */
  path(): string | null {
    if (this.free || this.words.length > 1) return null;
    return this.words[0] ? leadingPath(this.live.repository, this.words) : '';
  }

  private matches(): ReturnType<typeof search>['found'] {
    const { context, repository } = this.live;
    return search(repository, this.words, context.clock.wallMs()).found.filter(
      (item) => !this.free || item.free,
    );
  }
}

function toWatchEvent(replica: Replica, { node, change, by, hlc }: FileEvent): WatchEvent {
  const { device, deviceName } = deviceIdAndName(replica, by);
  const path = lastKnownPath(replica.view, node);
  return { path, id: showId(node), change, by: device, byName: deviceName, time: showTime(hlc) };
}
