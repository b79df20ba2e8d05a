/**
 * Draws the graph beside `wn log`, with a column for each log and a star for each commit. Lines
 * lead to other logs if the commit's author had received something new from them. A column ends
 * with its log's first commit.
 */
import type { LogId } from '../../core/model/ids.js';

export interface GraphRow {
  readonly log: LogId;
  /**
   * The logs of the commit's dependencies, and that of the previous commit if it is in another log.
   */
  readonly parents: readonly LogId[];
  /** True for the first commit of its log. */
  readonly first: boolean;
}

/** One text per row, newest first. */
export function drawGraphRows(rows: readonly GraphRow[]): readonly string[] {
  const lanes: (LogId | null)[] = [];
  return rows.map(({ log, parents, first }) => {
    const own = laneOf(lanes, log);
    const others = parents
      .filter((parent) => parent !== log)
      .map((parent) => laneOf(lanes, parent));
    const [from, to] = [Math.min(own, ...others), Math.max(own, ...others)];
    const cells = lanes.map((lane, index) => {
      const dash = index >= from && index < to ? '-' : ' ';
      if (index === own) return `*${dash}`;
      if (others.includes(index)) return `+${dash}`;
      return (lane === null ? dash : '|') + dash;
    });
    if (first) lanes[own] = null;
    return cells.join('').trimEnd();
  });
}

/** A log's column. A new log gets the first free one. */
function laneOf(lanes: (LogId | null)[], log: LogId): number {
  const known = lanes.indexOf(log);
  if (known >= 0) return known;
  const free = lanes.indexOf(null);
  const lane = free >= 0 ? free : lanes.length;
  lanes[lane] = log;
  return lane;
}
