/**
 * One change may consist of several commits. All but the last have the kind `part` (docs/design/format.md).
 */
import type { Frontier } from './frontier.js';
import type { CommitRef, History } from './history.js';

type Records = Pick<History, 'record'>;
type CommitRange = Pick<CommitRef, 'log'> & Readonly<Record<'first' | 'last', number>>;

/** All commits of the change that a commit belongs to, in order. */
export function commitsOfChange(history: Records, { log, seq }: CommitRef): readonly CommitRef[] {
  const isPart = (at: number): boolean => history.record({ log, seq: at })?.part === true;
  let [first, last] = [seq, seq];
  while (isPart(first - 1)) first -= 1;
  while (isPart(last)) last += 1;
  return commitsInRange({ log, first, last });
}

/** Leaves out each change of which the frontier has only the first parts. Those give half of a file. */
export function withoutHalfChanges(history: Records, frontier: Frontier): Frontier {
  const whole = new Map(frontier);
  for (const [log, seq] of frontier) {
    if (history.record({ log, seq })?.part !== true) continue;
    const before = commitsOfChange(history, { log, seq })[0]!.seq - 1;
    if (history.record({ log, seq: before }) === null) whole.delete(log);
    else whole.set(log, before);
  }
  return whole;
}

/** Oldest first. */
export function commitsInRange({ log, first, last }: CommitRange): readonly CommitRef[] {
  return Array.from({ length: last - first + 1 }, (_, index) => ({ log, seq: first + index }));
}

/** Checks whether two commits belong to one change. */
export function belongToSameChange(history: Records, a: CommitRef, b: CommitRef): boolean {
  if (a.log !== b.log) return false;
  for (let seq = Math.min(a.seq, b.seq); seq < Math.max(a.seq, b.seq); seq++)
    if (history.record({ log: a.log, seq })?.part !== true) return false;
  return true;
}
