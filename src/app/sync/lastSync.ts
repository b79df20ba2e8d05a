/**
 * Remembers which commits the last sync brought. Their times can't tell, because a commit may arrive
 * weeks after it was made. The file isn't durable, since only `wn log --last-sync` reads it.
 */
import { decodeCanonical, encodeCanonical } from '../../core/encoding/canonical.js';
import { id, list, record, uint } from '../../core/encoding/codec.js';
import { orNull, rethrowIfBug } from '../../core/errors.js';
import type { NodeId } from '../../core/model/ids.js';
import { frontierNow } from '../../repo/history/api.js';
import { nodeOpsInCommits } from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import { lastKnownPath } from '../../tree/paths/lastPath.js';
import type { ReplicaPosition } from '../live/changes.js';
import { openTimeline, type CommitRanges } from '../results/timeline.js';

const PATH = 'last-sync';
const RANGE = { first: uint('first'), last: uint('last') };
const RANGES = record('ranges', {
  logs: list('logs', record('log', { log: id('log', 16), ...RANGE })),
  strong: list('strong', uint('index')),
});
const NOTHING: CommitRanges = { logs: [], strong: [] };

export interface ReceivedCommits extends CommitRanges {
  /** The number of new entries in the strong log: strong commits, claims and the like. */
  readonly decisions: number;
}

/** Returns the new commits of others. A sync that brought none leaves the file as it is. */
export async function noteLastSync(
  replica: Replica,
  before: ReplicaPosition,
): Promise<ReceivedCommits> {
  const { history, ports, author } = replica;
  const logs = [...frontierNow(history)]
    .map(([log, last]) => ({ log, first: (before.frontier.get(log) ?? -1) + 1, last }))
    .filter(({ log, first, last }) => first <= last && log !== author.log);
  const strong =
    replica.strong.index > before.strong
      ? [...replica.strong.history.commitIndexesAfter(before.strong)]
      : [];
  if (logs.length + strong.length > 0) {
    const bytes = encodeCanonical(RANGES.encode({ logs, strong }));
    await ports.storage.replace(PATH, bytes, false).catch(rethrowIfBug);
  }
  return { logs, strong, decisions: Math.max(0, replica.strong.index - before.strong) };
}

export async function loadLastSync({ ports }: Replica): Promise<CommitRanges> {
  const bytes = await ports.storage.read(PATH);
  return (bytes && orNull(() => RANGES.decode(decodeCanonical(bytes, bytes.length)))) ?? NOTHING;
}

export interface ReceivedFiles {
  readonly files: readonly { readonly path: string; readonly isDeleted: boolean }[];
  readonly hasMore: boolean;
  readonly strongCommits: number;
  /** Entries of the strong log that change no file. */
  readonly otherDecisions: number;
}

const FILES_NAMED_MAX = 20;

/** The files and moved folders that some commits changed, or the most recently changed of many. */
export function receivedFiles(replica: Replica, within: ReceivedCommits): ReceivedFiles {
  const { view } = replica;
  const nodes = new Set<NodeId>();
  for (const node of changedNodes(replica, within)) {
    const isNews = view.typeOf(node) !== 'folder' || view.record(node).moves.length > 0;
    if (isNews && nodes.add(node).size > FILES_NAMED_MAX) break;
  }
  const files = [...nodes]
    .slice(0, FILES_NAMED_MAX)
    .map((node) => ({ path: lastKnownPath(view, node), isDeleted: view.entryOf(node) === null }))
    .sort((a, b) => (a.path < b.path ? -1 : 1));
  const strongCommits = within.strong.length;
  const otherDecisions = within.decisions - strongCommits;
  return { files, hasMore: nodes.size > files.length, strongCommits, otherDecisions };
}

function* changedNodes(replica: Replica, within: CommitRanges): Iterable<NodeId> {
  for (const commit of openTimeline(replica, { within }).commits) {
    if ('at' in commit) yield* commit.writes.map(({ node }) => node);
    else if (replica.history.record(commit)?.state === 'live')
      for (const { node } of nodeOpsInCommits(replica, [commit])) yield node;
  }
}
