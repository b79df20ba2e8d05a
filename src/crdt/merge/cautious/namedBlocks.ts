/**
 * The blocks of a text in a format that has no reader here, known only by brackets, indentation and
 * headings. That proves nothing, so these blocks only ever add conflicts, or widen them.
 */
import { lowerBound } from '../../../core/collections.js';
import { enclosingLine } from '../check/labels.js';
import type { LineSpan } from '../common/regions.js';
import { collapseWhitespace } from '../common/units.js';
import type { LineChanges } from '../outline/comparison.js';
import type { Outline } from '../outline/outline.js';
import { hasWords, keySetBy } from '../outline/syntax.js';

const COMMENT = /^\s*(?:$|[#;]|\/[/*])/;
/** A line that names the block around it. */
const NAMING_LINE = /^\s*(?:name|id|uid|fn|summary|server_?name)[\s:;=]/i;
/** Many blocks may begin with such a line: `server {`, `[[peer]]`, `BEGIN:VCARD`, or WireGuard's `[Peer]`. */
const UNNAMED_HEAD = /^(?:[\w-]*\s*\{|\[\[.*|\[Peer\]|BEGIN:.*)$/;
/** The command in a line of a crontab. */
const CRON_JOB = /^(?:[\d*]\S*(?: \S+){4}|@\w+) (.+)/;

export class NamedBlocks {
  /** For each line, the line after its last descendant. */
  private readonly ends: Int32Array;

  constructor(private readonly text: Outline) {
    this.ends = Int32Array.from(text.lines, (_, at) => at + 1);
    for (let at = text.lines.length - 1; at >= 0; at -= 1) {
      const head = enclosingLine(text, at);
      if (head >= 0) this.ends[head] = Math.max(this.ends[head]!, this.ends[at]!);
    }
  }

  /** The block that a line begins or names. */
  namedBy(at: number): LineSpan | undefined {
    const line = this.text.lines[at]!;
    if (COMMENT.test(line)) return undefined;
    if (this.ends[at]! > at + 1) return [at, this.ends[at]!];
    const head = NAMING_LINE.test(line) ? enclosingLine(this.text, at) : -1;
    return head < 0 ? undefined : [head, this.ends[head]!];
  }

  /** The names by which a setting or a block differs from its siblings. */
  namesOf(at: number): readonly string[] {
    const line = withoutComment(this.text.lines[at]!);
    if (COMMENT.test(line) || !hasWords(line)) return [];
    if (this.ends[at] === at + 1) {
      const name =
        CRON_JOB.exec(line)?.[1] ?? keySetBy(line) ?? /^[a-z][\w.-]*(?= )/i.exec(line)?.[0];
      return name === undefined ? [] : [name.replace(/^export /, '')];
    }
    if (!UNNAMED_HEAD.test(line)) return [line];
    return this.text.lines
      .slice(at + 1, this.ends[at])
      .filter((each, index) => NAMING_LINE.test(each) && this.headOf(at + 1 + index) === at)
      .map((each) => `${line} ${withoutComment(each)}`);
  }

  headOf(at: number): number {
    return enclosingLine(this.text, at);
  }
}

/** The blocks of the base whose first line or name a side has changed or deleted. */
export function renamedBlocks(
  { base, side, removed }: LineChanges,
  blocks: NamedBlocks,
): LineSpan[] {
  const written = new Map<unknown, ReadonlySet<string>>();
  return [...removed].flatMap(([at, edit]) => {
    const block = blocks.namedBy(at);
    if (block === undefined) return [];
    if (!written.has(edit))
      written.set(edit, new Set(side.lines.slice(edit.bStart, edit.bEnd).map(withoutComment)));
    return written.get(edit)!.has(withoutComment(base.lines[at]!)) ? [] : [block];
  });
}

/**
 * The settings and blocks that a side has added to an old block, each with the line of the base at
 * which its edit begins. A name that the side has repeated in that block is left out.
 */
export function newNamesOf({ side, added, edits }: LineChanges): ReadonlyMap<string, number> {
  const blocks = new NamedBlocks(side);
  const inBase = (at: number): number => {
    const above = edits[lowerBound(edits.length, (edit) => edits[edit]!.bEnd <= at) - 1];
    return above === undefined ? at : at + above.aEnd - above.bEnd;
  };
  const [found, seen] = [new Map<string, number>(), new Set<string>()];
  for (const at of side.lines.keys()) {
    const head = blocks.headOf(at);
    if (added.has(head)) continue;
    for (const name of blocks.namesOf(at).map((each) => `${inBase(head)} ${each}`)) {
      const edit = added.get(at);
      if (seen.has(name)) found.delete(name);
      else if (edit !== undefined) found.set(name, edit.aStart);
      seen.add(name);
    }
  }
  return found;
}

function withoutComment(line: string): string {
  return collapseWhitespace(line).replace(/ (?:#|\/\/).*/, '');
}
