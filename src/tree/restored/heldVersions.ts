/** Lists the versions that a worknode's file can have had on some disk. */
import { unlessDamaged } from '../../core/errors.js';
import { hlcMs } from '../../core/model/hlc.js';
import type { NodeId } from '../../core/model/ids.js';
import { commitKey } from '../../repo/history/api.js';
import type { Replica } from '../../repo/replica.js';
import type { ScannedItem } from '../scan/scan.js';
import { wordDistance } from '../text/nearestBase.js';
import { plainTextOf } from '../text/plainText.js';
import { renderNode, type RenderedFile } from '../text/renderFile.js';
import { Versions, type AnyCommit } from '../versions/versions.js';

/** An old version's text can take seconds to compute, so only some commits are tried. */
const [NEWEST_COMMITS_MAX, DATED_COMMITS_MAX] = [32, 8];

export class HeldVersions {
  private readonly versions: Versions;

  constructor(private readonly replica: Replica) {
    this.versions = new Versions(replica);
  }

  /** The newest versions, and those from around the time of a file. The newest comes first. */
  *of(node: NodeId, path: string, fileMs: number): Iterable<RenderedFile> {
    const { versions } = this;
    const all = this.commitsOn(node);
    const dated = all.findIndex((commit) => hlcMs(versions.timeOf(commit)) <= fileMs);
    const around = dated < 0 ? all.length : dated;
    const seen = new Set<string>();
    for (const [at, commit] of all.entries()) {
      if (at >= NEWEST_COMMITS_MAX && Math.abs(at - around) > DATED_COMMITS_MAX / 2) continue;
      // A merge of concurrent edits shows only as the version before the next commit.
      for (const moment of [versions.after(commit), versions.before(commit)]) {
        const state = versions.stateAt(moment);
        const shown = state.view.entryOf(node) && renderNode(state, node, path);
        if (shown?.type !== 'file' || seen.has(shown.hash)) continue;
        seen.add(shown.hash);
        yield shown;
      }
    }
  }

  /** Whether a file is one of these versions. False if they can't be read. */
  has(node: NodeId, { path, hash, stat }: Pick<ScannedItem, 'path' | 'hash' | 'stat'>): boolean {
    const search = (): boolean => {
      for (const version of this.of(node, path, stat.mtimeMs))
        if (version.hash === hash) return true;
      return false;
    };
    return unlessDamaged(search) === true;
  }

  /** The first of the versions that differ least from a file's text; null if none is nearer than `limit`. */
  nearest(
    nodes: readonly NodeId[],
    { path, stat }: Pick<ScannedItem, 'path' | 'stat'>,
    text: string,
    limit: number,
  ): { readonly node: NodeId; readonly text: string } | null {
    let nearest = null;
    let least = limit;
    for (const node of nodes) {
      for (const version of this.of(node, path, stat.mtimeMs)) {
        const earlier = plainTextOf(version.read());
        if (earlier === null) continue;
        const distance = wordDistance(earlier, text);
        if (distance < least) [nearest, least] = [{ node, text: earlier }, distance];
      }
    }
    return nearest;
  }

  lastChangeMs(node: NodeId): number {
    const [last] = this.commitsOn(node);
    return last === undefined ? 0 : hlcMs(this.versions.timeOf(last));
  }

  /** The newest first. */
  private commitsOn(node: NodeId): readonly AnyCommit[] {
    const { history, index, strong, view } = this.replica;
    const refs = index.opRefs(node).map(({ log, seq }) => ({ log: history.logOfNumber(log), seq }));
    const commits = [
      ...new Map(refs.map((ref) => [commitKey(ref), ref])).values(),
      ...(view.record(node).strong === null ? [] : strong.history.changesOf(node)),
    ];
    return commits
      .map((commit) => ({ commit, time: this.versions.timeOf(commit) }))
      .sort((a, b) => Number(b.time - a.time))
      .map(({ commit }) => commit);
  }
}
