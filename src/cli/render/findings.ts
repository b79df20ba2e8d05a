/** Shows the list of findings: in `wn status`, and as the table of `wn doctor`. */
import type { CopyFinding, FindingKind } from '../../app/findings/finding.js';
import { groupSimilar, NAMES_SHOWN, type Mergeable } from '../../app/findings/mergeEqual.js';
import { countWithNoun } from '../../app/results/counted.js';
import { namesInProse } from '../../app/results/inWords.js';
import { wn } from '../../core/hints/commandLine.js';
import { printText, say, type UserText } from '../../core/phrase.js';
import type { TextOutput } from '../output.js';

/** Other lines begin with `!`. */
const MARKS: Partial<Record<FindingKind, string>> = {
  ambiguous_move: '?',
  conflicts: '',
  needs_newer_wn: '',
};

interface LineLimit {
  readonly linesMax: number;
  readonly more: (count: number) => UserText;
}

/** An interrupted pull can leave a whole tree unwritten. */
const UNWRITTEN: LineLimit = { linesMax: 10, more: (count) => countWithNoun(count, 'more path') };
/** One mistake, such as a wrong time server, can show on hundreds of devices. */
const OF_DEVICES: LineLimit = {
  linesMax: 8,
  more: (count) => say`${count} more of this kind; to list all: ${wn('status', { all: true })}`,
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
  server_silent: OF_DEVICES,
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
  for (const [kind, ofKind] of Map.groupBy(shown, (each) => each.kind)) {
    const limit = out.style.isTerminal && !showsAll ? LIMITS[kind] : undefined;
    const group =
      out.style.isPlain && !showsAll
        ? withEachCauseOnce(ofKind, out)
        : ofKind.map((each) => fromCurrentFolder(each, out));
    for (const { line, message } of group.slice(0, limit?.linesMax)) {
      const mark = kind === 'pending' && line === out.printed(message) ? '' : (MARKS[kind] ?? '!');
      if (mark === '') out.prose`${line}`;
      else out.prose`${out.style.yellow(mark)} ${line}`;
    }
    if (limit !== undefined && group.length > limit.linesMax)
      out.line`… and ${limit.more(group.length - limit.linesMax)}`;
  }
}

type PrintedFinding = CopyFinding & { readonly line: string };

function fromCurrentFolder(finding: CopyFinding, out: TextOutput): PrintedFinding {
  const nameOf = finding.check === 'files' ? out.style.path : undefined;
  return { ...finding, line: printText(finding.line ?? '', { ...out.invocation, nameOf }) };
}

/** The line with `names` in place of its path, and with a placeholder for that in its commands. */
function lineFor({ check, subject, line }: CopyFinding, names: string, out: TextOutput): string {
  if (check !== 'files') return out.printed(line ?? '');
  const { pathFromHere: here = String } = out.invocation;
  const pathFromHere = (path: string): string => (path === subject ? 'PATH' : here(path));
  return printText(line ?? '', { ...out.invocation, pathFromHere, nameOf: () => names });
}

/** Files with the same trouble share a line. */
function withEachCauseOnce(
  findings: readonly CopyFinding[],
  out: TextOutput,
): readonly PrintedFinding[] {
  const groups = Map.groupBy(findings, (each) => lineFor(each, '', out));
  return [...groups.values()].map((group) => {
    const first = group[0]!;
    if (group.length === 1) return fromCurrentFolder(first, out);
    const paths = group.map(({ subject }) => out.style.path(subject));
    const all = out.printed(wn('status', { all: true }));
    const more = paths.length > PATHS_PER_CAUSE_MAX ? `; to list all: ${all}` : '';
    return { ...first, line: lineFor(first, namesInProse(paths, PATHS_PER_CAUSE_MAX), out) + more };
  });
}

interface TableRow extends Mergeable {
  readonly level: keyof typeof COLOURS;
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
  for (const [check, rows] of Map.groupBy(groups, ({ shown }) => shown.check)) {
    const bad = rows.filter(({ shown }) => shown.level !== 'ok');
    const worstFirst = bad.toSorted((a, b) => a.shown.level.localeCompare(b.shown.level));
    const hidden = new Set(showsAll ? [] : worstFirst.slice(ROWS_PER_CHECK_MAX));
    for (const { shown, count, rest } of rows.filter((row) => !hidden.has(row))) {
      const { level, message, repair } = shown;
      // With this, the rows add up to the number that the summary gives.
      const tally = count > 1 && level !== 'ok' ? ` (${countWithNoun(count, level)})` : '';
      const text = out.printed(message) + (out.style.isPlain ? tally : '');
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
    out.line`to list each finding by itself: ${wn('doctor', { all: true })}`;
}
