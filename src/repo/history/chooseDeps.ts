/**
 * The rule for deps: a change names the tips, which have all other folded commits in their past.
 * Before format 4 it also names the logs that its deletes and revocations must count (`earlierDeps.ts`).
 */
import { DEPS_MAX } from '../../core/limits.js';
import type { CommitId, LogId } from '../../core/model/ids.js';
import { commitKey, type CommitRef, type History } from './history.js';

/** `previous` is the commit before the change, which needs no dep. */
export function depsOfChange(
  history: History,
  previous: CommitRef | null,
  logsBeforeFormat4: () => Iterable<LogId>,
): CommitRef[] {
  const logs = new Set(history.hasTeamFormat ? [] : logsBeforeFormat4());
  for (const log of history.causality.tipLogs()) logs.add(log);
  return Array.from(logs, (log) => ({ log, seq: history.log(log)!.folded })).filter(
    ({ log, seq }) => log !== previous?.log || seq > previous.seq,
  );
}

/**
 * The deps for a commit that is made again: those of the original that are folded. In format 4 a
 * pending dep may be the only way to folded commits, so those take its place.
 */
export function depsOfRepeat(history: History, deps: readonly CommitId[]): readonly CommitRef[] {
  const find = (ids: readonly CommitId[]): CommitRef[] =>
    ids.flatMap((id) => history.find(id) ?? []);
  const named = find(deps);
  if (!history.hasTeamFormat) return named.filter((ref) => history.isFolded(ref));
  const folded = new Map<LogId, number>();
  const reached = new Map(named.map((ref) => [commitKey(ref), ref]));
  for (const ref of reached.values()) {
    if (history.isFolded(ref)) {
      folded.set(ref.log, Math.max(folded.get(ref.log) ?? -1, ref.seq));
      continue;
    }
    const pending = history.commit(ref);
    for (const parent of [history.before(pending) ?? [], find(pending.header.deps)].flat())
      reached.set(commitKey(parent), parent);
  }
  return history.newestOf(folded).slice(-DEPS_MAX);
}
