/**
 * Reports changes in a workspace as they happen, for `wn watch`. File changes come from new
 * commits, changes of claims from the consensus group. With a query, reports files when they start
 * to match. Polls, and holds no lock while it waits.
 */
import { stampedOps } from '../../core/model/commit.js';
import { WnError } from '../../core/errors.js';
import { showTime } from '../../core/model/hlc.js';
import { showId, type NodeId } from '../../core/model/ids.js';
import {
  READY_ASK_MS_MAX,
  WATCH_GROUP_MS,
  WATCH_LOOK_MS,
  WATCH_REMOTES_MS,
} from '../../core/limits.js';
import { sleep } from '../../core/retry.js';
import { isControl, type Op } from '../../core/model/op.js';
import { nodeOf } from '../../repo/fold/fold.js';
import { beyond, frontierNow, liveAfter, type Frontier } from '../../repo/history/frontier.js';
import type { Replica } from '../../repo/replica.js';
import { lastPath } from '../../tree/paths/lastPath.js';
import { asksForReady } from '../../tree/query/query.js';
import { deviceShown } from '../results/authorship.js';
import type { Context } from '../workspace/context.js';
import { rethrowIfBug, interrupted } from '../workspace/failure.js';
import { fetchMissingFolder, warnOfMissingTasks, type Warn } from '../claims/findCurrent.js';
import { catchUpWithRemotes } from '../remotes/catchUp.js';
import { findItems, questionOf, topAt } from '../results/finding.js';
import { openLedger } from '../workspace/ledger.js';
import type { Repository } from '../workspace/repository.js';
import { ConsensusClient } from '../group/group.js';
import type { Change, FileEvent } from '../group/events.js';
import { isUnder } from '../../tree/paths/names.js';

export interface Seen {
  readonly path: string;
  readonly id: string;
  readonly change: Change;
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
  /** Skips commits in this frontier. */
  readonly since?: Frontier | undefined;
  readonly timeoutMs?: number | undefined;
  /** Gets a line when fetching tasks from a remote begins to fail. */
  readonly warn?: Warn;
}

/**
 * Calls `tell` for each change until it returns false. Throws `condition_not_met` when the time is
 * over.
 */
export async function watch(
  context: Context,
  repository: Repository,
  { words, free, since, timeoutMs, warn = () => Promise.resolve() }: WatchOptions,
  tell: (seen: Seen) => Promise<boolean>,
): Promise<void> {
  const { clock, interruption } = context;
  const endMs = clock.monotonicMs() + (timeoutMs ?? Infinity);
  const group = new ConsensusClient(context, repository);
  await fetchMissingFolder(context, repository, words, warn);
  const watcher = new Watcher(context, repository, words, free, since);
  const { query } = questionOf(repository, words);
  const isForTasks = free || (query !== null && asksForReady(query));
  /** The failures of the last fetch. A remote that stays away is named once. */
  let warned: readonly string[] = [];
  let askMs = 0;
  let fetchMs = isForTasks ? 0 : Infinity;
  for (;;) {
    const nowMs = clock.monotonicMs();
    if (nowMs >= askMs) {
      // Changes also arrive from remotes, so an unreachable group is no failure.
      await group.refresh(WATCH_GROUP_MS).catch(rethrowIfBug);
      askMs = clock.monotonicMs() + WATCH_GROUP_MS;
    }
    repository.replica.catchUp();
    for (const seen of await watcher.look()) if (!(await tell(seen))) return;
    if (nowMs >= fetchMs || (nowMs >= endMs && fetchMs < Infinity)) {
      const failures = await catchUpWithRemotes(context, repository, READY_ASK_MS_MAX);
      if (interruption.signal.aborted) throw interrupted();
      await warnOfMissingTasks(
        failures.filter((one) => !warned.includes(one)),
        warn,
      );
      warned = failures;
      fetchMs = nowMs >= endMs ? Infinity : clock.monotonicMs() + WATCH_REMOTES_MS;
      continue;
    }
    if (nowMs >= endMs) {
      throw new WnError('condition_not_met', 'nothing changed before the time was over', {
        hint: 'wait longer: --timeout 15m',
      });
    }
    await sleep(clock, Math.min(WATCH_LOOK_MS, endMs - nowMs), interruption.signal);
    if (interruption.signal.aborted) throw interrupted();
  }
}

/** A point in what this copy has received. */
export interface Position {
  readonly frontier: Frontier;
  /** The index of the last entry of the strong log. */
  readonly strong: number;
}

export function positionNow({ history, strong }: Replica): Position {
  return { frontier: frontierNow(history), strong: strong.index };
}

/** What happened to files since then, unordered. */
export async function eventsSince(
  replica: Replica,
  { frontier, strong }: Position,
): Promise<readonly FileEvent[]> {
  const events = [...committedSince(replica, frontier)];
  if (replica.strong.index <= strong) return events;
  const { strongEvents } = await import('../group/events.js');
  return [...events, ...(await strongEvents(replica, strong))];
}

/** The worknodes that have changed since then. */
export async function changedSince(replica: Replica, before: Position): Promise<Set<NodeId>> {
  const nodes = new Set(Array.from(committedSince(replica, before.frontier), ({ node }) => node));
  if (replica.strong.index <= before.strong) return nodes;
  for (const { outcome } of (await openLedger(replica)).effects(before.strong)) {
    if (outcome.outcome !== 'accepted') continue;
    for (const effect of outcome.effects) if ('node' in effect) nodes.add(effect.node);
  }
  return nodes;
}

/** True if a commit since then was about devices and their rights. */
export function hasNewRights({ history, fold }: Replica, { frontier }: Position): boolean {
  for (const ref of beyond(history, frontierNow(history), frontier)) {
    const commit = history.commit(ref);
    const ops = stampedOps(commit, fold.groups.of(commit));
    // A mark of seen decisions is a control op, too, and changes no right.
    if (ops.some(({ op }) => isControl(op) && op.op !== 'seen')) return true;
  }
  return false;
}

class Watcher {
  private position: Position;
  private found: ReadonlySet<NodeId> = new Set();

  constructor(
    private readonly context: Context,
    private readonly repository: Repository,
    private readonly words: readonly string[],
    private readonly free: boolean,
    since: Frontier | undefined,
  ) {
    const { replica } = repository;
    const now = positionNow(replica);
    this.position = { ...now, ...(since && { frontier: since }) };
  }

  /** The changes since the last call, in the order of their times. */
  async look(): Promise<readonly Seen[]> {
    const { replica } = this.repository;
    const before = this.position;
    this.position = positionNow(replica);
    const news = [...(await eventsSince(replica, before))];
    const path = this.pathAlone();
    const events = news.sort((a, b) => (a.hlc < b.hlc ? -1 : 1)).map((one) => seenOf(replica, one));
    if (path === null) return this.newlyFound(events);
    return events.filter((seen) => isUnder(seen.path, path === '' ? undefined : [path]));
  }

  /** The path, if the user gave only a path. Null for a query or with `free`. */
  private pathAlone(): string | null {
    if (this.free || this.words.length > 1) return null;
    return this.words[0] ? topAt(this.repository, this.words) : '';
  }

  /**
   * Files that didn't match at the last call. The first call returns all matches, so that none is
   * missed between an earlier search and `wn watch`.
   */
  private newlyFound(events: readonly Seen[]): readonly Seen[] {
    const items = findItems(this.repository, this.words, this.context.clock.wallMs()).filter(
      (item) => !this.free || item.free,
    );
    const before = this.found;
    this.found = new Set(items.map(({ entry }) => entry.node));
    return items
      .filter(({ entry }) => !before.has(entry.node))
      .map(({ path, id }) => {
        const why = events.findLast((event) => event.id === id);
        return why ?? { path, id, change: 'found', by: null, byName: null, time: null };
      });
  }
}

function seenOf(replica: Replica, { node, change, by, hlc }: FileEvent): Seen {
  const { device, deviceName } = deviceShown(replica, by);
  const path = lastPath(replica.view, node);
  return { path, id: showId(node), change, by: device, byName: deviceName, time: showTime(hlc) };
}

/** What later commits did to files, without decisions of the group. */
export function* committedSince({ history, fold }: Replica, before: Frontier): Iterable<FileEvent> {
  for (const commit of liveAfter(history, before)) {
    const changes = new Map<NodeId, Seen['change']>();
    for (const stamped of stampedOps(commit, fold.groups.of(commit))) {
      const node = nodeOf(commit, stamped);
      const change = CHANGES[stamped.op.op];
      if (node === null || change === undefined) continue;
      if (!changes.has(node) || change === 'deleted') changes.set(node, change);
    }
    const { dev: by, hlc } = commit.header;
    for (const [node, change] of changes) yield { node, change, by, hlc };
  }
}

const CHANGES: Partial<Record<Op['op'], Seen['change']>> = {
  create: 'added',
  place: 'moved',
  delete: 'deleted',
  revive: 'added',
  field: 'modified',
  text: 'modified',
};
