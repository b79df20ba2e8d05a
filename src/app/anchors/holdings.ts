/**
 * Finds out what anchors have and lack. The question is a push that sends nothing, so anchors of every
 * version answer it: they list their logs, and ask for the chunks that they lack.
 */
import { mergeBases } from '../../consensus/strong/basis.js';
import { WnError } from '../../core/errors.js';
import type { DeviceId } from '../../core/model/ids.js';
import {
  countCommitsBeyond,
  type AdvertisedLogHead,
  type Frontier,
} from '../../repo/history/api.js';
import type { Replica } from '../../repo/replica.js';
import { frontierOfLogHeads } from '../../repo/runs.js';
import { ReplicaStore } from '../../sync/replicaStore.js';
import type { AdmissionVerdict } from '../../sync/session/store.js';
import { SharedReplica } from '../../sync/shared.js';
import { type MemberAddress, syncWithMember } from '../group/callMember.js';
import { countWithNoun } from '../results/counted.js';
import type { Context } from '../workspace/context.js';

export interface Holdings {
  readonly commits: Frontier;
  /** Chunks that its commits refer to, and that it lacks. An anchor names a few thousand at most. */
  readonly missingChunks: ReadonlySet<string>;
}

export interface AnchorLag {
  readonly commits: number;
  readonly chunks: number;
}

/** Admits an anchor whose right has ended. Use it only for sessions that send no commits. */
export class RescueStore extends ReplicaStore {
  constructor(
    replica: Replica,
    private readonly rightless: DeviceId | null,
  ) {
    super(replica);
  }

  override admit(device: DeviceId | null, credential: Uint8Array): AdmissionVerdict {
    if (device !== null && device === this.rightless) return { ok: true };
    return super.admit(device, credential);
  }

  override readForm(): null {
    return null;
  }

  override readBlob(_hash: string): null {
    return null;
  }
}

/** Records what a session wants to send, and gives it nothing. */
class ProbeStore extends RescueStore implements Holdings {
  commits: Frontier = new Map();
  readonly missingChunks = new Set<string>();

  override since(theirs: readonly AdvertisedLogHead[]): [] {
    this.commits = frontierOfLogHeads(theirs);
    return [];
  }

  /** The session asks this for chunks that are still on their way to the anchor. */
  override holdsBlob(hash: string): false {
    this.missingChunks.add(hash);
    return false;
  }

  override readBlob(hash: string): null {
    this.missingChunks.add(hash);
    return null;
  }
}

/** Null if the anchor doesn't answer. */
export async function fetchHoldings(
  context: Context,
  replica: Replica,
  anchor: MemberAddress,
  timeoutMs: number,
  withoutRight = false,
): Promise<Holdings | null> {
  const store = new ProbeStore(replica, withoutRight ? anchor.device : null);
  const result = await syncWithMember(context, new SharedReplica(replica, context.clock), anchor, {
    ...{ mode: 'push', store, withoutStrongLog: true },
    ...{ signal: context.interruption.signal, connectMs: timeoutMs, idleMs: timeoutMs },
  });
  return result instanceof WnError ? null : store;
}

/** The number of commits that at least one of `these` has, and none of `others`. */
export function countCommitsOnlyAt(
  { history }: Replica,
  these: readonly Holdings[],
  others: readonly Holdings[],
): number {
  const union = (all: readonly Holdings[]): Frontier => mergeBases(all.map((one) => one.commits));
  return countCommitsBeyond(history, union(these), union(others));
}

/** Such as "2 commits and 1 chunk of files". */
export function anchorLagText({ commits, chunks }: AnchorLag): string {
  return [
    ...(commits > 0 ? [countWithNoun(commits, 'commit')] : []),
    ...(chunks > 0 ? [`${countWithNoun(chunks, 'chunk')} of files`] : []),
  ].join(' and ');
}
