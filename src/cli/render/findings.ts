/** Shows the list of findings: in `wn status`, and as the table of `wn doctor`. */
import type { CopyFinding, FindingKind } from '../../app/findings/finding.js';
import { mergeEqual } from '../../app/findings/mergeEqual.js';
import { countWithNoun } from '../../app/results/counted.js';
import { groupBy } from '../../core/collections.js';
import type { TextOutput } from '../output.js';

/** Other lines begin with `!`. */
const MARKS: Partial<Record<FindingKind, string>> = {
  ambiguous_move: '?',
  conflicts: '',
  needs_newer_wn: '',
};

interface LineLimit {
  readonly linesMax: number;
  readonly more: (count: number) => string;
}

/** An interrupted pull can leave a whole tree unwritten. */
const UNWRITTEN: LineLimit = { linesMax: 10, more: (count) => countWithNoun(count, 'more path') };
const LIMITS: Partial<Record<FindingKind, LineLimit>> = {
  denied: {
    linesMax: 5,
    more: (count) => `${countWithNoun(count, 'more change')} that can’t be committed`,
  },
  unwritten: UNWRITTEN,
  missing_content: UNWRITTEN,
};

/** The lines of `wn status`. Each path has its own, since this is where users look them up. */
export function renderFindingLines(findings: readonly CopyFinding[], out: TextOutput): void {
  const shown = findings.filter(({ line }) => line !== null);
  for (const [kind, group] of groupBy(shown, (each) => each.kind)) {
    const limit = LIMITS[kind];
    for (const { line, message } of group.slice(0, limit?.linesMax)) {
      const mark = kind === 'pending' && line === message ? '' : (MARKS[kind] ?? '!');
      if (mark === '') out.line`${line}`;
      else out.line`${out.style.yellow(mark)} ${line}`;
    }
    if (limit !== undefined && group.length > limit.linesMax)
      out.line`… and ${limit.more(group.length - limit.linesMax)}`;
  }
}

interface TableRow {
  readonly check: string;
  readonly level: keyof typeof COLOURS;
  readonly subject?: string;
  readonly message: string;
  readonly repair?: string;
}

const COLOURS = { ok: 'green', warning: 'yellow', problem: 'red' } as const;
const ROWS_PER_CHECK_MAX = 10;

/** Equal findings share a row. */
export function renderFindingTable(findings: readonly TableRow[], out: TextOutput): void {
  for (const [check, rows] of groupBy(mergeEqual(findings), (each) => each.check)) {
    const bad = rows.filter(({ level }) => level !== 'ok');
    const worstFirst = bad.toSorted((a, b) => a.level.localeCompare(b.level));
    const hidden = new Set(worstFirst.slice(ROWS_PER_CHECK_MAX));
    for (const { level, message, repair } of rows.filter((row) => !hidden.has(row))) {
      out.line`${out.style[COLOURS[level]](level.padEnd(7))}  ${check.padEnd(8)}  ${message}`;
      if (repair !== undefined) out.line`         repair:   ${repair}`;
    }
    if (hidden.size > 0)
      out.line`         … and ${hidden.size} more; to list all: wn doctor --json`;
  }
}
