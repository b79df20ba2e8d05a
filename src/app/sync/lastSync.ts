/**
 * Remembers which commits the last sync brought. Their times can't tell, because a commit may arrive
 * weeks after it was made. The file isn't durable, since only `wn log --last-sync` reads it.
 */
import { decodeCanonical, encodeCanonical } from '../../core/encoding/canonical.js';
import { id, list, record, uint } from '../../core/encoding/codec.js';
import { orNull, rethrowIfBug } from '../../core/errors.js';
import { frontierNow } from '../../repo/history/api.js';
import type { Replica } from '../../repo/replica.js';
import type { ReplicaPosition } from '../live/changes.js';
import type { CommitRanges } from '../results/timeline.js';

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

/** The commits of others that have arrived since then. */
export function commitsSince(replica: Replica, before: ReplicaPosition): ReceivedCommits {
  const { history, author } = replica;
  const logs = [...frontierNow(history)]
    .map(([log, last]) => ({ log, first: (before.frontier.get(log) ?? -1) + 1, last }))
    .filter(({ log, first, last }) => first <= last && log !== author.log);
  const strong =
    replica.strong.index > before.strong
      ? [...replica.strong.history.commitIndexesAfter(before.strong)]
      : [];
  return { logs, strong, decisions: Math.max(0, replica.strong.index - before.strong) };
}

/** Returns the new commits of others. A sync that brought none leaves the file as it is. */
export async function noteLastSync(
  replica: Replica,
  before: ReplicaPosition,
): Promise<ReceivedCommits> {
  const received = commitsSince(replica, before);
  const { logs, strong } = received;
  if (logs.length + strong.length > 0) {
    const bytes = encodeCanonical(RANGES.encode({ logs, strong }));
    await replica.ports.storage.replace(PATH, bytes, false).catch(rethrowIfBug);
  }
  return received;
}

export async function loadLastSync({ ports }: Replica): Promise<CommitRanges> {
  const bytes = await ports.storage.read(PATH);
  return (bytes && orNull(() => RANGES.decode(decodeCanonical(bytes, bytes.length)))) ?? NOTHING;
}
