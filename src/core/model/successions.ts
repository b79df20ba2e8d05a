/**
 * Recoveries of a workspace's consensus group, as pure data. `consensus` decides whether they are
 * valid. `sync` compares them with a peer's before either side sends its strong log.
 */
import { flag, id, list, record, uint, validated, type Decoded } from '../encoding/codec.js';

/** A recovery: the group continued under a new id after it had lost its majority. */
const SUCCESSION = record('recovery', {
  /**
   * Index of the entry that records the recovery. It is the old group's last one, certified by the
   * new group.
   */
  index: uint('index'),
  /** The new group. */
  group: id('group'),
  /** True if the recovery key signed it; false if the workspace's creator did. */
  chosen: flag,
});
export type Succession = Decoded<typeof SUCCESSION>;

export const { encode: encodeSuccessions, decode: decodeSuccessions } = validated(
  list('recoveries', SUCCESSION),
  (all) => all.every(({ index }, at) => index > (all[at - 1]?.index ?? 0)),
  'recoveries out of order',
);

/**
 * The comparison of two strong logs of one workspace: the last entry that they surely share, and
 * the log that counts.
 */
export interface SuccessionComparison {
  readonly upTo: number;
  readonly counts: 'ours' | 'theirs' | 'both';
}

/**
 * Compares two histories of recoveries. A recovered group takes precedence over the old majority.
 * Of two recovered groups, one chosen by the recovery key wins, else the one that kept more
 * entries.
 */
export function compareSuccessions(
  ours: readonly Succession[],
  theirs: readonly Succession[],
): SuccessionComparison {
  let at = 0;
  while (at < ours.length && ours[at]?.group === theirs[at]?.group) at += 1;
  const [own, other] = [ours.slice(at), theirs.slice(at)];
  const [first, second] = [own[0], other[0]];
  if (first === undefined && second === undefined) return { upTo: Infinity, counts: 'both' };
  const upTo = Math.min(first?.index ?? Infinity, second?.index ?? Infinity) - 1;
  return { upTo, counts: precedenceKey(own) > precedenceKey(other) ? 'ours' : 'theirs' };
}

/**
 * Sort key, compared as text: first signed by the recovery key, then most entries kept, then the
 * group's id.
 */
function precedenceKey(successions: readonly Succession[]): string {
  const [first] = successions;
  if (first === undefined) return '';
  const chosen = successions.some((one) => one.chosen) ? '1' : '0';
  return `${chosen} ${String(first.index).padStart(16, '0')} ${first.group}`;
}
