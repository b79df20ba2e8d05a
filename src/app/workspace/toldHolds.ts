/**
 * Remembers the holds that the user has heard of, and that may be meant to last. A plugin with a `.git`
 * of its own fails only one command, or `wn commit && wn sync` would never get to its sync. A file that
 * the user's own rule keeps out fails none, and is named once.
 */
import type { Replica } from '../../repo/replica.js';
import { HOLDS, isKeptOutByRule, type HeldPath } from '../../tree/paths/holds.js';
import { matchesPathFilter } from '../../tree/paths/names.js';
import { readToldHolds, storeUntold } from './untoldFile.js';

export interface HoldsToReport {
  readonly refused: readonly HeldPath[];
  /** The part of `refused` that a rule keeps out, and that is news or was given to the command. */
  readonly keptOut: readonly HeldPath[];
}

/**
 * Marks the holds that an earlier result has listed. Call it once for a commit's result. `under` has the
 * paths that the command was given. Only a commit that the user has started `countsAsReport`: one that
 * throws, or that nobody watches, must not use up the failure.
 */
export async function withToldHolds(
  replica: Replica,
  refused: readonly HeldPath[],
  countsAsReport: boolean,
  under?: readonly string[],
): Promise<HoldsToReport> {
  // Other devices still have what is committed at such a path, so its edits must not go unnoticed.
  const failsOnce = ({ path, reason }: HeldPath): boolean =>
    HOLDS[reason].fails === 'first' && !replica.view.entry(path);
  const told = readToldHolds(replica);
  const lasting = refused.filter((held) => isKeptOutByRule(held) || failsOnce(held));
  const paths = new Set(lasting.map(({ path }) => path));
  const ended = [...told].filter((path) => matchesPathFilter(path, under) && !paths.has(path));
  const news = lasting.flatMap((held) =>
    countsAsReport && failsOnce(held) && !told.has(held.path) ? held.path : [],
  );
  await storeUntold(replica, 'lastingTold', news, [...news, ...ended]);
  const isReported = (held: HeldPath): boolean =>
    told.has(held.path) &&
    (isKeptOutByRule(held) || (countsAsReport && failsOnce(held))) &&
    !isGiven(held, under);
  return {
    refused: refused.map((held) => (isReported(held) ? { ...held, reported: true } : held)),
    keptOut: refused.filter((held) => isKeptOutByRule(held) && !isReported(held)),
  };
}

/** Whether the command was given this path, or one below it. */
export function isGiven({ path }: HeldPath, under: readonly string[] | undefined): boolean {
  return under?.some((given) => matchesPathFilter(given, [path])) ?? false;
}
