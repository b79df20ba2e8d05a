/** What the check reports. */
import { linesOf } from '../../diff/lines.js';

/** Something wrong in a merged text. Says whether some changed lines may have caused it. */
export type MergeFault = (lines: string) => boolean;

/** A fault of all lines that have one of the `wrong` parts. Null if there are none. */
export function faultOf(
  wrong: readonly string[],
  partsOf: (line: string) => readonly string[] = (line) => [line.trim()],
): MergeFault | null {
  const parts = new Set(wrong);
  if (parts.size === 0) return null;
  return (lines) =>
    [...linesOf(lines)].some((line) => partsOf(line).some((part) => parts.has(part)));
}
