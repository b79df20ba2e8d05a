/** Names the versions of files that damaged chunks make unreadable, also as the bases of deltas. */
import { pushTo } from '../../core/collections.js';
import { isDamagedDataError } from '../../core/errors.js';
import { showTime, hlcFromMs } from '../../core/model/hlc.js';
import type { NodeId } from '../../core/model/ids.js';
import type { Path } from '../../core/ports.js';
import { CHUNKS_FOLDER, indexedChunksIn } from '../blobs/packs.js';
import { chunkHashesOfBlobs } from '../blobs/wanted.js';
import { REPAIR_REMEDY, type LogProblem } from '../log/check.js';
import type { Replica } from '../replica.js';
import { allBlobWrites } from './largeFiles.js';

/** One problem for each file. `files` are those of chunks in which a check has found a fault. */
export async function damagedVersions(
  replica: Replica,
  files: ReadonlySet<Path>,
): Promise<readonly LogProblem[]> {
  const { blobs, view } = replica;
  const lost = unreadableChunks(replica, files);
  const timesByNode = new Map<NodeId, string[]>();
  try {
    for await (const { node, ref, timeMs } of allBlobWrites(replica)) {
      if ([...chunkHashesOfBlobs(blobs, [ref])].some((hash) => lost.has(hash)))
        pushTo(timesByNode, node, showTime(hlcFromMs(timeMs)));
    }
  } catch (error) {
    // The check of the logs reports their damage.
    if (!isDamagedDataError(error)) throw error;
  }
  return [...timesByNode].map(([node, times]) => {
    const path = view.pathOf(node) ?? view.record(node).placed?.name;
    const versions = times.length === 1 ? 'the version' : `the ${times.length} versions`;
    const what = `${path} can’t be read in ${versions} of ${times.join(', ')}`;
    return { file: CHUNKS_FOLDER, offset: 0, what, remedy: REPAIR_REMEDY };
  });
}

function unreadableChunks(replica: Replica, files: ReadonlySet<Path>): ReadonlySet<string> {
  const { blobs, tables, knownDamage } = replica;
  const lost = new Set(Object.keys(knownDamage.state.chunks));
  for (const { hash } of indexedChunksIn(tables, files))
    if (blobs.read(hash) === null) lost.add(hash);
  // A base has fewer deltas than each chunk that depends on it.
  for (const delta of blobs.chains.allDeltas().toSorted((a, b) => a.form!.deltas - b.form!.deltas))
    if (blobs.chains.basesOf(delta).some((base) => lost.has(base))) lost.add(delta.hash);
  return lost;
}
