/** What the passes of `materialise.ts` over all batches did, and what they left. */
import type { BlockedIncomingChange, WritePlan } from './plan.js';
import type { UnwrittenPath } from '../paths/holds.js';

export type PassTotals = ReturnType<typeof emptyOutcome>;

export function emptyOutcome() {
  return {
    written: 0,
    removed: 0,
    faults: new Map<string, UnwrittenPath>(),
    /** By path, because a folder is a part of several batches. */
    crossings: new Map<string, BlockedIncomingChange>(),
    merged: new Set<string>(),
    unsynced: new Set<string>(),
    overtaken: new Set<string>(),
    waiting: new Set<string>(),
    incomplete: new Set<string>(),
    withheld: new Set<string>(),
  };
}

const PATH_LISTS = [
  'merged',
  'unsynced',
  'overtaken',
  'waiting',
  'incomplete',
  'withheld',
] as const;

type FinishedPass = Pick<WritePlan, 'faults' | 'crossings'> &
  Pick<PassTotals, 'written' | 'removed'> &
  Record<(typeof PATH_LISTS)[number], Iterable<string>>;

export function addPass(outcome: PassTotals, pass: FinishedPass): void {
  outcome.written += pass.written;
  outcome.removed += pass.removed;
  for (const [path, fault] of pass.faults) outcome.faults.set(path, fault);
  for (const crossing of pass.crossings) outcome.crossings.set(crossing.path, crossing);
  for (const list of PATH_LISTS) for (const path of pass[list]) outcome[list].add(path);
}
