/** Splits an addition into entries, the parts that make sense alone: sections, paragraphs and items. */
import { BODY_RANK, Outline } from '../outline/outline.js';
import { hasWords, isBlank, keySetBy, type LineSyntax } from '../outline/syntax.js';

export interface AddedEntry {
  /** A `block` is code with indented or enclosed lines. */
  readonly kind: 'section' | 'item' | 'block' | 'paragraph';
  readonly rank: number;
  /** Its first line that isn't blank. */
  readonly head: string;
  /** With the blank lines that separate it, above or below as in the whole addition. */
  readonly text: string;
}

interface Part extends Pick<AddedEntry, 'kind' | 'rank'> {
  readonly start: number;
}

/** `mayJoinList` is false if a list at the start of the addition is a group of its own. */
export function entriesOf(
  text: string,
  syntax: LineSyntax,
  mayJoinList: boolean,
): readonly AddedEntry[] {
  const outline = new Outline(text, syntax);
  const { lines } = outline;
  const parts: Part[] = [];
  let isInList = mayJoinList;
  for (const run of runsOf(outline)) {
    const [first, last] = [run[0]!, parts.at(-1)];
    if (last !== undefined && isBlank(lines[first.start - 1])) isInList = false;
    const standsAlone = ({ kind }: Part): boolean =>
      kind === 'item' ? isInList : kind !== 'paragraph';
    // A rule or an anchor above a heading belongs to the section below it.
    const isPrefix =
      first.kind === 'section' &&
      last?.kind === 'paragraph' &&
      DECORATION.test(outline.slice(last.start, first.start));
    if (isPrefix) parts[parts.length - 1] = { ...last, rank: first.rank };
    else if (run.every(standsAlone)) for (const part of run) parts.push(part);
    else parts.push({ ...first, kind: 'paragraph' });
  }
  const isGapBelow = !isBlank(lines[0]) && isBlank(lines.at(-1));
  const starts = parts.map(({ start }) => {
    let at = start;
    while (!isGapBelow && at > 0 && isBlank(lines[at - 1])) at -= 1;
    return at;
  });
  return parts.map(({ kind, rank, start }, at) => ({
    kind,
    rank,
    head: lines[start]!,
    text: outline.slice(starts[at]!, starts[at + 1]),
  }));
}

const DECORATION = /^(?:[-*_=]{3,}|\[.*\]|<.*>)\s*$/;

/** The outermost lines, in runs of one rank without a blank line. Each section is a run. */
function runsOf(outline: Outline): readonly (readonly Part[])[] {
  const { lines, syntax } = outline;
  const runs: Part[][] = [];
  lines.forEach((line, start) => {
    if (isBlank(line)) return;
    const [rank, run] = [outline.rankOf(start), runs.at(-1) ?? []];
    const last = run.at(-1);
    if (last !== undefined && (rank > last.rank || outline.depthAbove(start) > 0)) {
      if (last.kind === 'paragraph' && !syntax.prose)
        run[run.length - 1] = { ...last, kind: 'block' };
      return;
    }
    const isItem = syntax.isItem(line) && hasWords(line);
    const kind = rank < BODY_RANK ? 'section' : isItem ? 'item' : 'paragraph';
    if (kind !== 'section' && last?.rank === rank && !isBlank(lines[start - 1]))
      run.push({ kind, rank, start });
    else runs.push([{ kind, rank, start }]);
  });
  return runs;
}

/** First lines that many blocks have: tags, dates, list items, `BEGIN:` and statements. */
const ANONYMOUS = /^\s*(?:[<\d\\-]|\[\[|BEGIN\b|(?:if|else|for|while|do|try|with|switch)\b)/;

/** Checks whether a new section or block is the same as another one with its first line. */
export function isNamedByHead(text: string, base: Outline): boolean {
  const [head = '', ...body] = text.split('\n').filter((line) => !isBlank(line));

  // A section that begins with `Key: value` is a record, whose heading may come from a template.
  const isRecord = base.syntax.prose && keySetBy(body[0] ?? '') !== undefined;
  if (isRecord || !hasWords(head) || ANONYMOUS.test(head)) return false;
  return base.count(head) === 0 || CHANGELOG_HEADING.test(head);
}

/** These repeat in a changelog, but each release has them once. */
const CHANGELOG_HEADING = /^#+ (?:Added|Changed|Deprecated|Removed|Fixed|Security)\s*$/;
