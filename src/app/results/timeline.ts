/**
 * Selects the commits that `wn log` lists, newest first. Without a path, it reads only the commits
 * of one page and counts the rest from the frontiers. With a path, it looks up the commits that
 * touched it.
 */
import { lowerBound, memoize, mergeSorted } from '../../core/collections.js';
import { WnError } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { stampLog, stampTime, type Hlc, type Stamp } from '../../core/model/hlc.js';
import { type DeviceId, type LogId, type NodeId } from '../../core/model/ids.js';
import { say } from '../../core/phrase.js';
import {
  countCommitsBeyond,
  frontierNow,
  includes,
  lastSeqAtTime,
  type CommitRef,
  type Frontier,
  type History,
} from '../../repo/history/api.js';
import { strongIndexAt, type Moment } from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import { FormerPaths } from '../../tree/paths/formerPath.js';
import { lastKnownPath } from '../../tree/paths/lastPath.js';
import { matchesPathFilter } from '../../tree/paths/names.js';
import type { StrongCommit, StrongCommitRef } from '../../repo/strong/api.js';
import { listedAutosaves, type FoldedCommit } from './autosaves.js';
import { decodeCursor, encodeCursor, type Page } from './paging.js';
import { momentsByNode } from '../../tree/paths/nodeMoments.js';

/** Ordinary commits by their first and last seq, and strong commits by index. */
export interface CommitRanges {
  readonly logs: readonly { readonly log: LogId; readonly first: number; readonly last: number }[];
  readonly strong: readonly number[];
}

/** Paths, with all that is below them, or a test that the last path of each file must pass. */
export type PathSelection = readonly string[] | ((path: string) => boolean);

export interface TimelineOptions {
  /** Only commits that touched this path or something below it. */
  readonly path?: string | PathSelection | undefined;
  /** Only commits after this revision. */
  readonly since?: Moment | undefined;
  /** Only commits that this revision includes. */
  readonly until?: Moment | undefined;
  readonly within?: CommitRanges | undefined;
  /** Only commits of these devices. */
  readonly authors?: ReadonlySet<DeviceId> | undefined;
  /** 0 for no limit. */
  readonly limit: number;
  readonly after?: string | undefined;
  /** True if a run of autosaves is one item, and so are the parts of a change. `total` still counts commits. */
  readonly foldsRuns?: boolean;
  /** Also lists the decisions about members, unless a path or `within` selects the commits. */
  readonly withDecisions?: boolean;
}

export type TimelineCommit = FoldedCommit | StrongCommit;

const isStamp = (value: unknown): value is Stamp =>
  typeof value === 'string' && /^[0-9a-f]{48}$/.test(value);

/** The commits that match the options, except for the cursor. */
interface Selection {
  readonly total: number;
  /** The newest selected commit of a log at or before `seq`; -1 if there is none. */
  floor(log: LogId, seq: number): number;
  /** Newest first. */
  strongBefore(cursor: Stamp | null): Iterable<StrongCommitRef>;
}

interface Scope {
  /** The logs of the wanted authors. */
  readonly now: Frontier;
  readonly isBy: (device: DeviceId) => boolean;
  readonly hasStrong: (commit: StrongCommitRef) => boolean;
  /** Undefined for the whole history. */
  readonly since: Pick<Moment, 'frontier' | 'time'> | undefined;
  readonly foldsRuns: boolean;
}

/** A commit that is read only once it is the newest. Reading gives null if it isn't listed after all. */
interface Candidate {
  readonly at: Stamp;
  read(): TimelineCommit | null;
}

/**
 * Returns one page of ordinary and strong commits, newest first. Throws `not_found` for an unknown
 * path, `usage` for a bad cursor.
 */
export function timeline(replica: Replica, options: TimelineOptions): Page<TimelineCommit> {
  const { commits, total } = openTimeline(replica, options);
  const items: TimelineCommit[] = [];
  for (const commit of commits) {
    if (options.limit > 0 && items.length === options.limit)
      return { items, next: cursorAfter(replica.history, items.at(-1)!), total };
    items.push(commit);
  }
  return { items, next: null, total };
}

export interface Timeline {
  /** Read lazily. */
  readonly commits: Iterable<TimelineCommit>;
  readonly total: number;
  /** The worknodes of the path. Null without a path. */
  readonly nodes: readonly NodeId[] | null;
}

/** Like `timeline`, without an end of the page. */
export function openTimeline(replica: Replica, options: Omit<TimelineOptions, 'limit'>): Timeline {
  const scope = scopeOf(replica, options);
  const after = options.after === undefined ? null : decodeCursor(options.after, isStamp);
  const nodes = options.path === undefined ? null : selectedNodes(replica, options.path);
  const selection = selectCommits(replica, options, scope, nodes);
  const decisions = nodes === null ? selectDecisions(replica, scope, options) : [];
  const commits = newestFirst(replica, scope, selection, decisions, after);
  return { commits, total: selection.total + decisions.length, nodes };
}

/** A release has each file from a moment of its own, so a commit may count for only some of its files. */
function selectCommits(
  replica: Replica,
  options: Omit<TimelineOptions, 'limit'>,
  scope: Scope,
  nodes: readonly NodeId[] | null,
): Selection {
  const { since, until } = options;
  if ((since?.parts ?? until?.parts) === undefined)
    return nodes === null
      ? selectAll(replica, scope)
      : selectOn(replica, scope, nodes, () => scope);
  const [sinceOf, untilOf] = [since, until].map(
    (moment) => moment && momentsByNode(replica, moment),
  );
  const scopeFor = memoize(Infinity, (from: Moment | undefined) =>
    memoize(Infinity, (to: Moment | undefined) =>
      scopeOf(replica, { ...options, since: from, until: to }),
    ),
  );
  return selectOn(replica, scope, nodes ?? replica.index.nodes(), (node) =>
    scopeFor(sinceOf?.(node))(untilOf?.(node)),
  );
}

function selectDecisions(
  { strong }: Replica,
  { hasStrong, since }: Scope,
  { withDecisions, within, until }: Omit<TimelineOptions, 'limit'>,
): readonly StrongCommitRef[] {
  if (withDecisions !== true || within !== undefined) return [];
  const lastTime = until?.strongIndex === undefined ? until?.time : undefined;
  const isInPeriod = (time: Hlc): boolean =>
    time > (since?.time ?? -1n) && time <= (lastTime ?? time);
  return strong.decisions.refs().filter((ref) => hasStrong(ref) && isInPeriod(stampTime(ref.at)));
}

function scopeOf(replica: Replica, options: Omit<TimelineOptions, 'limit'>): Scope {
  const { history } = replica;
  const { since, until, within, authors, foldsRuns = false } = options;
  const isBy = (device: DeviceId): boolean => authors?.has(device) ?? true;
  const [now, start] = [new Map<LogId, number>(), new Map(since?.frontier)];
  for (const [log, seq] of until?.frontier ?? frontierNow(history)) {
    const range = within ? within.logs.find((one) => one.log === log) : { first: 0, last: seq };
    if (range === undefined || !isBy(history.log(log)?.dev ?? '')) continue;
    now.set(log, Math.min(seq, range.last));
    start.set(log, Math.max(start.get(log) ?? -1, range.first - 1));
  }
  const lastIndex = until === undefined ? Infinity : strongIndexAt(replica, until);
  const indexes = within && new Set(within.strong);
  // Spares reading the strong commits before the oldest one that is wanted.
  const oldest = within?.strong
    .filter((index) => index <= replica.strong.index)
    .map((index) => replica.strong.history.commit(index).hlc - 1n)
    .reduce((a, b) => (a < b ? a : b), 2n ** 64n);
  // An entry after a commit or a tag may be dated before it.
  const sinceTime = since?.strongIndex === undefined ? since?.time : undefined;
  const firstIndex = (since?.strongIndex ?? 0) + 1;
  return {
    now,
    isBy,
    hasStrong: ({ author, index }) =>
      isBy(author) && index >= firstIndex && index <= lastIndex && indexes?.has(index) !== false,
    since: (since ?? until ?? within) && { frontier: start, time: sinceTime ?? oldest ?? -1n },
    foldsRuns,
  };
}

function selectAll(replica: Replica, scope: Scope): Selection {
  const { history, strong } = replica;
  const since: Frontier = scope.since?.frontier ?? new Map<LogId, number>();
  return {
    total: countCommitsBeyond(history, scope.now, since) + strongMinusMessages(replica, scope),
    floor: (log, seq) =>
      includes(since, { log, seq }) ? -1 : Math.min(seq, scope.now.get(log) ?? -1),
    *strongBefore(before) {
      if (!strong.history.authors().some(scope.isBy)) return;
      for (const ref of strong.history.commits({ since: scope.since?.time, before }))
        if (scope.hasStrong(ref)) yield ref;
    },
  };
}

/** The number of strong commits, less that of the ordinary commits that only hold their messages. */
function strongMinusMessages(replica: Replica, { now, isBy, hasStrong, since }: Scope): number {
  const { history: strong } = replica.strong;
  if (since === undefined) {
    const counts = strong
      .authors()
      .filter(isBy)
      .map((author) => strong.countsOf(author));
    return counts.reduce((sum, { commits, messages }) => sum + commits - messages, 0);
  }
  let count = [...strong.commits({ since: since.time })].filter(hasStrong).length;
  for (const [log, last] of now) {
    const from = { log, seq: (since.frontier.get(log) ?? -1) + 1 };
    for (const { seq, index } of replica.index.declarationsFrom(from))
      if (seq <= last && isMessageOf(replica, { log, seq }, index)) count -= 1;
  }
  return count;
}

function isMessageOf({ strong }: Replica, { log, seq }: CommitRef, index: number): boolean {
  const message = strong.history.messageCommit(index);
  return message?.log === log && message.seq === seq;
}

function selectOn(
  replica: Replica,
  { now, foldsRuns }: Scope,
  nodes: readonly NodeId[],
  scopeOn: (node: NodeId) => Scope,
): Selection {
  const commits = touching(replica, nodes, scopeOn);
  const byLog = Map.groupBy(commits, ({ log }) => log);
  for (const refs of byLog.values()) refs.sort((a, b) => a.seq - b.seq);
  const strong = nodes
    .filter((node) => replica.view.record(node).strong !== null)
    .flatMap((node) => {
      const { since, hasStrong } = scopeOn(node);
      return [...replica.strong.history.commits({ node, since: since?.time })].filter(hasStrong);
    })
    .sort((a, b) => (a.at > b.at ? -1 : 1))
    .filter(({ at }, place, all) => at !== all[place - 1]?.at);
  return {
    total: commits.length + strong.length,
    floor(log, most) {
      const refs = byLog.get(log) ?? [];
      let seq = refs[lowerBound(refs.length, (at) => refs[at]!.seq <= most) - 1]?.seq ?? -1;
      // The last commit of a change has its message, and stands for all parts.
      while (
        foldsRuns &&
        seq >= 0 &&
        seq < most &&
        isEarlierPart(replica.history, now, { log, seq })
      )
        seq += 1;
      return seq;
    },
    strongBefore: (cursor) => strong.filter(({ at }) => cursor === null || at < cursor),
  };
}

function* newestFirst(
  replica: Replica,
  scope: Scope,
  selection: Selection,
  decisions: readonly StrongCommitRef[],
  cursor: Stamp | null,
): Iterable<TimelineCommit> {
  function* strong(): Generator<Candidate> {
    for (const { at, index } of selection.strongBefore(cursor))
      yield { at, read: () => replica.strong.history.commit(index) };
  }
  const decided = decisions
    .filter(({ at }) => cursor === null || at < cursor)
    .map((ref): Candidate => ({ at: ref.at, read: () => replica.strong.decisions.read(ref) }));
  const from =
    cursor === null ? scope.now : frontierBeforeStamp(replica.history, scope.now, cursor);
  const logs = [...from].map(([log, seq]) => candidatesOf(replica, scope, selection, { log, seq }));
  for (const candidate of mergeSorted(
    [...logs, strong(), decided.values()],
    (a, b) => a.at > b.at,
  )) {
    const commit = candidate.read();
    if (commit !== null) yield commit;
  }
}

/** The selected commits of a log, from `newest` backwards. Jumps over the rest of a run. */
function* candidatesOf(
  replica: Replica,
  { now, foldsRuns }: Scope,
  selection: Selection,
  newest: CommitRef,
): Generator<Candidate> {
  const { history, index, strong } = replica;
  const { log } = newest;
  let seq = selection.floor(log, newest.seq);
  const read = (): FoldedCommit | null => {
    const ref = { log, seq };
    if (strong.index > 0 && isMessageOf(replica, ref, index.strongIndexSeenAt(ref))) return null;
    if (!foldsRuns) return ref;
    if (isEarlierPart(history, now, ref)) return null;
    const autosaves = listedAutosaves(replica, ref, (one) => selection.floor(log, one) === one);
    if (autosaves === null) return ref;
    seq = autosaves.first;
    // A run that reaches past the cursor was on an earlier page.
    return autosaves.last > ref.seq ? null : { ...ref, autosaves };
  };
  const firstSeq = history.log(log)?.firstSeq ?? 0;
  for (; seq >= firstSeq; seq = selection.floor(log, seq - 1))
    yield { at: history.stampOf({ log, seq }), read };
}

/** True if the next commit is here, and continues the same change. */
function isEarlierPart(history: History, now: Frontier, ref: CommitRef): boolean {
  return ref.seq < (now.get(ref.log) ?? -1) && history.record(ref)?.part === true;
}

export function cursorAfter(history: History, commit: TimelineCommit): string {
  return encodeCursor(stampOfListed(history, commit));
}

export function stampOfListed(history: History, commit: TimelineCommit): Stamp {
  return 'at' in commit ? commit.at : history.stampOf(commit);
}

/** The part of a frontier that is older than a stamp. */
export function frontierBeforeStamp(history: History, frontier: Frontier, at: Stamp): Frontier {
  const older = new Map<LogId, number>();
  for (const [log, seq] of frontier) {
    const time = stampTime(at) - (log < stampLog(at) ? 0n : 1n);
    const last = Math.min(seq, lastSeqAtTime(history, log, time));
    if (last >= (history.log(log)?.firstSeq ?? 0)) older.set(log, last);
  }
  return older;
}

function selectedNodes(replica: Replica, selection: string | PathSelection): readonly NodeId[] {
  const { index, view } = replica;
  if (typeof selection !== 'function')
    return [...new Set([selection].flat().flatMap((path) => nodesAt(replica, path)))];
  return index
    .nodes()
    .filter((node) => view.typeOf(node) !== 'folder' && selection(lastKnownPath(view, node)));
}

/** Reads all worknodes if nothing is at the path now. */
export function wasEverPath(replica: Replica, path: string): boolean {
  return nodesUnder(replica, path).length > 0;
}

/** Throws `not_found` if the path never existed. */
function nodesAt(replica: Replica, path: string): readonly NodeId[] {
  const nodes = nodesUnder(replica, path);
  if (nodes.length > 0 || path === '') return nodes;
  throw new WnError('not_found', `nothing is or was at ${path} in this workspace`, {
    hint: say`a new file is known once it is committed: ${wn('commit')}`,
  });
}

/** Commits with an operation on one of these worknodes. */
function touching(
  replica: Replica,
  nodes: readonly NodeId[],
  scopeOn: (node: NodeId) => Scope,
): readonly CommitRef[] {
  const { history, index } = replica;
  const found = new Map<string, CommitRef>();
  for (const node of nodes) {
    const { now, since } = scopeOn(node);
    for (const { log, seq } of index.opRefs(node)) {
      const ref = { log: history.logOfNumber(log), seq };
      if (includes(now, ref) && !(since && includes(since.frontier, ref)))
        found.set(`${ref.log}/${ref.seq}`, ref);
    }
  }
  return [...found.values()];
}

/**
 * Worknodes at a path or below it, including deleted ones by their last path. If there are none,
 * finds worknodes that have moved away from there. Scans all worknodes only for a path that
 * no longer exists.
 */
function nodesUnder(replica: Replica, path: string): readonly NodeId[] {
  const { index, view } = replica;
  const entry = path === '' ? null : view.entry(path);
  if (entry !== null && entry.type !== 'folder') return entry.united;
  const below = (tops: readonly NodeId[]): readonly NodeId[] => {
    const top = new Set(tops);
    const ever = index.nodesEverBelow(tops, (node) => view.typeOf(node) === 'folder');
    return [...ever].filter((node) => isBelow(replica, node, top));
  };
  if (path === '') return below([view.root]);
  if (entry !== null) return below(entry.united);
  const nodes = index.nodes();
  const gone = nodes.filter((node) => matchesPathFilter(lastKnownPath(view, node), [path]));
  return gone.length > 0 ? gone : below(new FormerPaths(replica).at(path));
}

function isBelow({ view }: Replica, node: NodeId, tops: ReadonlySet<NodeId>): boolean {
  const passed = new Set<NodeId>();
  for (
    let at: NodeId | null = node;
    at !== null && !passed.has(at);
    at = view.record(at).placed?.parent ?? null
  ) {
    if (tops.has(at)) return true;
    passed.add(at);
  }
  return false;
}
