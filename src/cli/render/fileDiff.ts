/** Shows the differences in one file as a unified diff. */
import { splitAtChangedWords } from '../../crdt/diff/changedWords.js';
import { hunkHeader, type Hunk } from '../../crdt/diff/diff.js';
import { diffStringLists } from '../../crdt/diff/myers.js';
import type { AttributeChange } from '../../tree/history/compare.js';
import { lineOfFile, PLAIN_STYLE, StyledText, type Style, type TextOutput } from '../output.js';
import { countWithNoun } from '../../app/results/counted.js';
import type { FileDiffResult } from '../../app/results/fileDiff.js';
import type { PatchView } from './changeView.js';

/** The path, or `old -> new`. */
export function movedPathText(
  { path, from }: Pick<FileDiffResult, 'path' | 'from'>,
  style: Style,
): string {
  return (from === undefined ? '' : `${style.path(from)} -> `) + style.path(path);
}

/** Programs that apply patches ignore these lines. */
export function renderFileHeading(file: FileDiffResult, out: TextOutput): void {
  const { style } = out;
  out.line`${style.bold(`${file.change} ${movedPathText(file, style)}`)}`;
  for (const { field, from, to } of file.fields) {
    out.line`${style.cyan(field)}: ${valueText(from)} -> ${valueText(to)}`;
  }
  for (const change of file.attributes) out.line(attributeText(change));
  if (file.binary !== undefined) {
    const { from, to } = file.binary;
    const kind = from?.isMissing || to?.isMissing ? 'content not downloaded' : 'binary';
    out.line`${kind}: ${from === null ? 'none' : countWithNoun(from.size, 'byte')} -> ${to === null ? 'none' : countWithNoun(to.size, 'byte')}`;
  }
}

export function renderFileDiff(
  file: FileDiffResult,
  out: TextOutput,
  words?: PatchView['words'],
): void {
  const { style } = out;
  renderFileHeading(file, out);
  if (file.hunks.length === 0) return;
  out.line`${style.bold(file.change === 'added' ? '--- /dev/null' : `--- a/${file.from ?? file.path}`)}`;
  out.line`${style.bold(file.change === 'deleted' ? '+++ /dev/null' : `+++ b/${file.path}`)}`;
  for (const hunk of file.hunks) {
    out.line`${style.cyan(hunkHeader(hunk))}`;
    if (words === undefined) renderHunk(hunk, out);
    else renderHunkByWords(hunk, words === 'marks', out);
  }
}

/** Prints the new lines, with the removed words among them. */
function renderHunkByWords({ lines }: Hunk, hasMarks: boolean, out: TextOutput): void {
  const { red, green } = out.style;
  const wordsWithout = (sign: string): string[] =>
    lines
      .filter((line) => !line.startsWith(sign) && !line.startsWith('\\'))
      .flatMap((line) => [...(line.slice(1).match(/\s+|\S+/g) ?? []), '\n']);
  const [before, after] = [wordsWithout('+'), wordsWithout('-')];
  const text = (words: string[], from: number, to?: number): string =>
    lineOfFile(words.slice(from, to).join('')).text;
  const marked = (part: string, paint: typeof red, open: string, close: string): string =>
    part.replace(
      /[^\n]+/g,
      (line) => paint(new StyledText(hasMarks ? open + line + close : line)).text,
    );
  let at = 0;
  for (const { aStart, aEnd, bStart, bEnd } of diffStringLists(before, after)) {
    out.raw(text(before, at, aStart));
    out.raw(marked(text(before, aStart, aEnd), red, '[-', '-]'));
    out.raw(marked(text(after, bStart, bEnd), green, '{+', '+}'));
    at = aEnd;
  }
  out.raw(text(before, at));
}

function renderHunk(hunk: Hunk, out: TextOutput): void {
  const { style } = out;
  if (style === PLAIN_STYLE) return out.block(hunk.lines.join('\n'));
  for (const [at, parts] of splitAtChangedWords(hunk.lines).entries()) {
    const line = hunk.lines[at]!;
    const marked = parts
      .map(lineOfFile)
      .map((part, n) => (n % 2 === 1 ? style.inverse(part) : part));
    const whole = new StyledText(line.charAt(0) + marked.map(({ text }) => text).join(''));
    if (line.startsWith('+')) out.line(style.green(whole));
    else out.line(line.startsWith('-') ? style.red(whole) : whole);
  }
}

function valueText(value: unknown): string {
  return value === null ? 'none' : JSON.stringify(value);
}

function attributeText({ attribute, from, to }: AttributeChange): string {
  return `${attribute}: ${String(from ?? 'none')} -> ${String(to ?? 'none')}`;
}
