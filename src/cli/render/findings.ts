/** Shows the list of findings: in `wn status`, and as the table of `wn doctor`. */
import type { CopyFinding, FindingKind } from '../../app/findings/finding.js';
import { groupSimilar, NAMES_SHOWN } from '../../app/findings/mergeEqual.js';
import { countWithNoun } from '../../app/results/counted.js';
import { namesInProse } from '../../app/results/inWords.js';
import { groupBy } from '../../core/collections.js';
import { pathAsShellArgument, withPathArgument } from '../../core/text/shellQuote.js';
import type { Style, TextOutput } from '../output.js';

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
/** One mistake, such as a wrong time server, can show on hundreds of devices. */
const OF_DEVICES: LineLimit = {
  linesMax: 8,
  more: (count) => `${count} more of this kind; to list all: wn status --all`,
};
const PATHS_PER_CAUSE_MAX = 5;
const LIMITS: Partial<Record<FindingKind, LineLimit>> = {
  denied: {
    linesMax: 5,
    more: (count) => `${countWithNoun(count, 'more change')} that can’t be committed`,
  },
  unwritten: UNWRITTEN,
  missing_content: UNWRITTEN,
  unwritten_elsewhere: OF_DEVICES,
  future_commits: OF_DEVICES,
  pending: OF_DEVICES,
};

/** The lines of `wn status`. Each path has its own, since this is where users look them up. */
export function renderFindingLines(
  findings: readonly CopyFinding[],
  out: TextOutput,
  showsAll: boolean,
): void {
  const shown = findings.filter(({ line }) => line !== null);
  for (const [kind, ofKind] of groupBy(shown, (each) => each.kind)) {
    const limit = showsAll ? undefined : LIMITS[kind];
    const group =
      out.style.isPlain && !showsAll
        ? withEachCauseOnce(ofKind, out.style)
        : ofKind.map((each) => fromCurrentFolder(each, out.style));
    for (const { line, message } of group.slice(0, limit?.linesMax)) {
      const mark = kind === 'pending' && line === message ? '' : (MARKS[kind] ?? '!');
      if (mark === '') out.prose`${line}`;
      else out.prose`${out.style.yellow(mark)} ${line}`;
    }
    if (limit !== undefined && group.length > limit.linesMax)
      out.line`… and ${limit.more(group.length - limit.linesMax)}`;
  }
}

/** Rewrites the path of a finding where it begins the line, and where a command names it. */
function replacePath(
  { check, subject, line }: CopyFinding,
  first: string,
  inCommand: string,
): string {
  if (check !== 'files' || subject === '' || !line?.startsWith(subject)) return line ?? '';
  return first + withPathArgument(line.slice(subject.length), subject, inCommand);
}

function fromCurrentFolder(finding: CopyFinding, style: Style): CopyFinding {
  const path = finding.check === 'files' ? style.path(finding.subject) : finding.subject;
  if (path === finding.subject) return finding;
  return { ...finding, line: replacePath(finding, path, pathAsShellArgument(path)) };
}

/** Files with the same trouble share a line. */
function withEachCauseOnce(findings: readonly CopyFinding[], style: Style): readonly CopyFinding[] {
  const groups = groupBy(findings, (each) => replacePath(each, '', 'PATH'));
  return [...groups.values()].map((group) => {
    const first = group[0]!;
    if (group.length === 1) return fromCurrentFolder(first, style);
    const paths = group.map(({ subject }) => style.path(subject));
    const more = paths.length > PATHS_PER_CAUSE_MAX ? '; to list all: wn status --all' : '';
    const line = replacePath(first, namesInProse(paths, PATHS_PER_CAUSE_MAX), 'PATH');
    return { ...first, line: line + more };
  });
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

/** Unless `showsAll`, similar findings share a row. */
export function renderFindingTable(
  findings: readonly TableRow[],
  out: TextOutput,
  showsAll: boolean,
): void {
  const groups = showsAll
    ? findings.map((shown) => ({ shown, count: 1, rest: null }))
    : groupSimilar(findings);
  let isCut = groups.some(({ rest }) => rest !== null);
  for (const [check, rows] of groupBy(groups, ({ shown }) => shown.check)) {
    const bad = rows.filter(({ shown }) => shown.level !== 'ok');
    const worstFirst = bad.toSorted((a, b) => a.shown.level.localeCompare(b.shown.level));
    const hidden = new Set(showsAll ? [] : worstFirst.slice(ROWS_PER_CHECK_MAX));
    for (const { shown, count, rest } of rows.filter((row) => !hidden.has(row))) {
      const { level, message, repair } = shown;
      // With this, the rows add up to the number that the summary gives.
      const tally = count > 1 && level !== 'ok' ? ` (${countWithNoun(count, level)})` : '';
      const text = out.style.isPlain ? message + tally : message;
      out.fittedTable([[out.style[COLOURS[level]](level.padEnd(7)), check.padEnd(8), text]]);
      if (repair !== undefined && out.style.isPlain) out.prose`  repair: ${repair}`;
      else if (repair !== undefined) out.line`         repair:   ${repair}`;
      if (rest !== null) out.line`         … and ${rest}`;
    }
    const more = [...hidden].reduce((sum, { count }) => sum + count, 0);
    if (more > 0) out.line`         … and ${more} more`;
    isCut ||= hidden.size > 0;
  }
  // Only then can a shared row lack some of its names.
  if (isCut || findings.length - groups.length >= NAMES_SHOWN)
    out.line('to list each finding by itself: wn doctor --all');
}
