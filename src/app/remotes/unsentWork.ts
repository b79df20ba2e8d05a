/** Counts unsent work for a screen. `ahead` also counts the commits that `wn log` hides. */
import { commitsBeyond } from '../../repo/history/api.js';
import type { Replica } from '../../repo/replica.js';
import { advertisedLogHeads, frontierOfLogHeads } from '../../repo/runs.js';
import { countWithNoun } from '../results/counted.js';
import { namesInProse } from '../results/inWords.js';
import { unlistedKindOf } from '../results/listedCommits.js';
import { loadRemoteState, type RemoteStatus } from './remotes.js';

/** Each commit must be read to find its kind, and a new remote lacks the whole history. */
const COMMITS_READ_MAX = 1_000;

/** Adds `unsent` to each remote that lacks commits. */
export async function withUnsentWork(
  replica: Replica,
  remotes: readonly RemoteStatus[],
): Promise<readonly RemoteStatus[]> {
  const { history, ports } = replica;
  const counted = async (remote: RemoteStatus): Promise<RemoteStatus> => {
    if (remote.ahead === 0 || remote.ahead > COMMITS_READ_MAX) return remote;
    const state = await loadRemoteState(ports.storage, remote.name);
    const ours = frontierOfLogHeads(advertisedLogHeads(history));
    const theirs = frontierOfLogHeads((state?.seen ?? state)?.have ?? []);
    const unsent = { listed: 0, rights: 0, tag: 0 };
    for (const commit of commitsBeyond(history, ours, theirs)) {
      const record = history.record(commit);
      if (record?.part === true) continue;
      const kind = record?.state === 'live' ? unlistedKindOf(replica, commit) : null;
      unsent[kind === null || kind === 'run' ? 'listed' : kind]++;
    }
    return { ...remote, unsent };
  };
  return Promise.all(remotes.map(counted));
}

/** What even the remote with the most commits lacks: `2 commits and 1 change of tags`, or `nothing`. */
export function unsentText(remotes: readonly RemoteStatus[]): string {
  const [best] = remotes.toSorted((a, b) => a.ahead - b.ahead);
  const { listed, rights, tag } = best?.unsent ?? { listed: best?.ahead ?? 0, rights: 0, tag: 0 };
  const parts = [
    listed > 0 ? countWithNoun(listed, 'commit') : [],
    rights > 0 ? `${countWithNoun(rights, 'change')} of devices or rights` : [],
    tag > 0 ? `${countWithNoun(tag, 'change')} of tags` : [],
  ];
  return namesInProse(parts.flat()) || 'nothing';
}
