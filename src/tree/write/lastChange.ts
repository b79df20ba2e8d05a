/**
 * The time at which a file's content last changed. It is the modification time that the author's
 * commit names. A change that came from no file, or from an earlier wn, has the time of its commit.
 */
import { hlcMs, stamp, stampTime } from '../../core/model/hlc.js';
import type { NodeId } from '../../core/model/ids.js';
import { isContentField } from '../../core/model/modifiedTimes.js';
import { isNote } from '../../crdt/merge/cautious/fileKinds.js';
import { settingOf } from '../../repo/config/api.js';
import type { CommitRef } from '../../repo/history/api.js';
import type { Replica } from '../../repo/replica.js';
import { isMedia } from '../scan/largeFiles.js';
import { isProgramContent } from '../text/programContent.js';
import type { RenderedNode } from '../text/renderFile.js';
import type { WorkDir } from '../../core/ports.js';
import { joinPath, parentPath } from '../paths/names.js';
import { statIfReadable } from './onDisk.js';
import type { WritePlanInput } from './plan.js';

/**
 * A merged file is dated this much after the newer of its sides. The author of that side has a file
 * of that side's time, and the editor there must see that the file has changed again.
 */
export const MERGE_DELAY_MS = 1_000;

/** Notes programs list these among the notes. */
const DRAWING = /\.(?:canvas|excalidraw|tldr|drawio)$/i;

/** The names that GNU make looks for. */
const MAKEFILES = ['GNUmakefile', 'makefile', 'Makefile'];

/** Makes the test whether a folder, or one above it in the workspace, has a Makefile on disk. */
export function makefileTest(dir: WorkDir): (folder: string) => boolean {
  const known = new Map<string, boolean>();
  const isBelow = (folder: string): boolean =>
    known.getOrInsertComputed(
      folder,
      () =>
        MAKEFILES.some((name) => statIfReadable(dir, joinPath(folder, name)) !== null) ||
        (folder !== '' && isBelow(parentPath(folder))),
    );
  return isBelow;
}

/**
 * False if the file gets the time of its arrival. People sort notes, documents and photos by the time
 * of their edit. Any other file may be the input of a build, and `make` would miss a change that was
 * edited before the last build and has arrived after it. Below a Makefile, so may a note.
 */
export function keepsTimeOfEdit(
  { replica, schema, isBelowMakefile }: WritePlanInput,
  path: string,
  shown: RenderedNode,
): boolean {
  const setting = settingOf(replica.config, 'receive.fileTime');
  if (setting !== 'auto') return setting === 'edit';
  if (isNote(path) && isBelowMakefile?.(parentPath(path)) === true) return false;
  if (isMedia(path) || DRAWING.test(path)) return true;
  if (!isNote(path)) return false;
  if (shown.type !== 'file' || shown.base === null) return true;
  // Some settings are named like notes, such as the zone `example.org`.
  return !isProgramContent(path, shown.read(), { schema, isExecutable: false });
}

/** In milliseconds since 1970. Equal on all devices that have the same commits. */
export function lastChangeMs(replica: Replica, node: NodeId): number {
  const { history, view } = replica;
  const { touches, strong, created, contentMs: knownMs } = view.record(node);
  if (knownMs !== null) return knownMs;
  const sides: { readonly ref: CommitRef; readonly ms: number }[] = [];
  const isKnown = (other: CommitRef): boolean =>
    sides.some(({ ref }) =>
      ref.log === other.log ? ref.seq >= other.seq : history.inPast(other, ref),
    );
  let newestAt = '';
  for (const { time, log, seq, contentMs } of replica.index.newestOpRefs(node)) {
    const ref = { log: history.logOfNumber(log), seq };
    if (contentMs === null || history.record(ref)?.state !== 'live' || isKnown(ref)) continue;
    sides.push({ ref, ms: contentMs });
    newestAt ||= stamp(time, ref.log);
    if ([...touches].every(([log, seq]) => isKnown({ log, seq }))) break;
  }
  const decided = [...(strong?.fields.values() ?? [])].filter(({ path }) => isContentField(path));
  const decidedAt =
    decided
      .map(({ at }) => at)
      .sort()
      .at(-1) ??
    created?.at ??
    '';
  if (decidedAt > newestAt) return hlcMs(stampTime(decidedAt));
  return Math.max(0, ...sides.map(({ ms }) => ms)) + (sides.length > 1 ? MERGE_DELAY_MS : 0);
}
