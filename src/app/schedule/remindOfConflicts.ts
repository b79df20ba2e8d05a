/** Repeats open conflicts in code and settings, since programs go on reading those files. */
import { rethrowIfBug } from '../../core/errors.js';
import { stampTime, hlcMs } from '../../core/model/hlc.js';
import type { NodeId } from '../../core/model/ids.js';
import { say, printText } from '../../core/phrase.js';
import { readJsonCache, writeJsonCache } from '../../sync/remoteFiles.js';
import { sidesOfConflict } from '../../tree/conflicts/conflictSides.js';
import { conflictsInProgramFiles } from '../../tree/conflicts/programConflicts.js';
import { openConflictsText } from '../results/openConflicts.js';
import type { ConflictedFile } from '../results/notices.js';
import { notify } from '../trouble/notifications.js';
import { warnEvenIfQuiet, type Context } from '../workspace/context.js';
import type { Repository } from '../workspace/repository.js';

/** For each file, when a run last named it. */
const PATH = 'reminded-conflicts';
const WEEK_MS = 7 * 24 * 3_600_000;

/** If one file is due, names them all, so that cron sends one mail a week. `fresh` were just named. */
export async function remindOfConflicts(
  context: Context,
  repository: Repository,
  fresh: readonly ConflictedFile[] = [],
): Promise<void> {
  const { replica } = repository;
  const { storage } = replica.ports;
  const nowMs = context.clock.wallMs();
  const before = (await readJsonCache<Record<NodeId, number>>(storage, PATH)) ?? {};
  const conflicts = conflictsInProgramFiles(replica);
  const named = new Set(fresh.map(({ path }) => path));
  const toldMs: Record<NodeId, number> = {};
  for (const conflict of conflicts) {
    const { node, path } = conflict;
    const { shown, hidden } = sidesOfConflict(replica, conflict);
    // If another command has reported the conflict, its week began no earlier than its last write.
    const writtenMs = [...shown, ...hidden].reduce(
      (newest, at) => Math.max(newest, hlcMs(stampTime(at))),
      toldMs[node] ?? 0,
    );
    toldMs[node] = Math.min(nowMs, named.has(path) ? nowMs : (before[node] ?? writtenMs));
  }
  if (Object.values(toldMs).some((ms) => nowMs - ms >= WEEK_MS)) {
    const paths = conflicts.map(({ path }) => path);
    const text = openConflictsText(repository, paths);
    await warnEvenIfQuiet(context, say`wn: ${text}`);
    await notify(context, repository, printText(text));
    for (const { node } of conflicts) toldMs[node] = nowMs;
  }
  if (JSON.stringify(toldMs) !== JSON.stringify(before))
    await writeJsonCache(storage, PATH, toldMs).catch(rethrowIfBug);
}
