/** Shows the differences in one file as a unified diff. */
import type { Hunk } from '../../crdt/diff/diff.js';
import type { AttributeChange } from '../../tree/history/compare.js';
import { StyledText, type TextOutput } from '../output.js';
import { escapeTerminalMultiline } from '../../core/text/escapeTerminal.js';
import { countWithNoun } from '../../app/results/counted.js';
import type { FileDiffResult } from '../../app/results/fileDiff.js';

/** Programs that apply patches ignore the lines above the hunks. */
export function renderFileDiff(file: FileDiffResult, out: TextOutput): void {
  const { style } = out;
  out.line`${style.bold(`${file.change} ${file.from === undefined ? '' : `${file.from} -> `}${file.path}`)}`;
  for (const { field, from, to } of file.fields) {
    out.line`${style.cyan(field)}: ${valueText(from)} -> ${valueText(to)}`;
  }
  for (const change of file.attributes) out.line(attributeText(change));
  if (file.binary !== undefined) {
    const { from, to } = file.binary;
    out.line`binary: ${from === null ? 'none' : countWithNoun(from.size, 'byte')} -> ${to === null ? 'none' : countWithNoun(to.size, 'byte')}`;
  }
  if (file.hunks.length === 0) return;
  out.line`${style.bold(file.change === 'added' ? '--- /dev/null' : `--- a/${file.from ?? file.path}`)}`;
  out.line`${style.bold(file.change === 'deleted' ? '+++ /dev/null' : `+++ b/${file.path}`)}`;
  for (const hunk of file.hunks) renderHunk(hunk, out);
}

function renderHunk(
  { oldStart, oldLines, newStart, newLines, lines }: Hunk,
  out: TextOutput,
): void {
  const { style } = out;
  out.line`${style.cyan(`@@ -${rangeText(oldStart, oldLines)} +${rangeText(newStart, newLines)} @@`)}`;
  for (const line of lines) {
    // Escaped here, because a diff keeps its tabs.
    const safe = new StyledText(escapeTerminalMultiline(line), line.length);
    if (line.startsWith('+')) out.line`${style.green(safe)}`;
    else if (line.startsWith('-')) out.line`${style.red(safe)}`;
    else out.line`${safe}`;
  }
}

function rangeText(start: number, count: number): string {
  return count === 1 ? String(start) : `${start},${count}`;
}

function valueText(value: unknown): string {
  return value === null ? 'none' : JSON.stringify(value);
}

function attributeText({ attribute, from, to }: AttributeChange): string {
  return `${attribute}: ${String(from ?? 'none')} -> ${String(to ?? 'none')}`;
}
