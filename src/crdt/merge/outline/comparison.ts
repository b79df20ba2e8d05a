/** Three versions of a text, and the lines that each side has changed. */
import { lowerBound } from '../../../core/collections.js';
import { MERGE_RULES } from '../../../core/model/op.js';
import { mapVersions, type MergeSide, type ThreeWay } from '../common/merged.js';
import { regionsOf, type LineSpan, type Region } from '../common/regions.js';
import { diffOutlines, type LineEdit } from './diffOutlines.js';
import { Outline } from './outline.js';
import { syntaxOf } from './syntax.js';

export class LineComparison {
  readonly versions: ThreeWay<Outline>;
  readonly changes: Readonly<Record<MergeSide, LineChanges>>;
  readonly regions: readonly Region[];

  /** Each text must end with a line end. `rules` are the `MERGE_RULES` by which the texts merge. */
  constructor(
    readonly path: string,
    readonly texts: ThreeWay<string>,
    readonly rules: number = MERGE_RULES.checked,
  ) {
    const syntax = syntaxOf(path);
    this.versions = mapVersions(texts, (text) => new Outline(text, syntax));
    const { base, earlier, later } = this.versions;
    this.changes = { earlier: new LineChanges(base, earlier), later: new LineChanges(base, later) };
    this.regions = [...regionsOf(this.changes.earlier.edits, this.changes.later.edits)];
  }

  /** Compares other versions of the same file. */
  withTexts(texts: ThreeWay<string>): LineComparison {
    return texts === this.texts ? this : new LineComparison(this.path, texts, this.rules);
  }

  textsIn(region: Region): ThreeWay<string> {
    return mapVersions(this.versions, (version, name) => version.slice(...region[name]));
  }

  /** Whether both sides changed a region, in different ways. */
  readonly isContested = (region: Region): boolean =>
    new Set(Object.values(this.textsIn(region))).size === 3;
}

export class LineChanges {
  readonly edits: readonly LineEdit[];
  /** The lines of the base that this side has deleted or changed, each with its edit. */
  readonly removed = new Map<number, LineEdit>();
  /** The new and the changed lines of this side, each with its edit. */
  readonly added = new Map<number, LineEdit>();

  constructor(
    readonly base: Outline,
    readonly side: Outline,
  ) {
    this.edits = diffOutlines(base, side);
    for (const edit of this.edits) {
      for (let at = edit.aStart; at < edit.aEnd; at += 1) this.removed.set(at, edit);
      for (let at = edit.bStart; at < edit.bEnd; at += 1) this.added.set(at, edit);
    }
  }

  get removedLines(): readonly string[] {
    return Array.from(this.removed.keys(), (at) => this.base.lines[at]!);
  }

  get addedLines(): readonly string[] {
    return Array.from(this.added.keys(), (at) => this.side.lines[at]!);
  }

  /** The edits within a region's lines of the base. */
  editsIn([start, end]: LineSpan): readonly LineEdit[] {
    const { edits } = this;
    const firstFrom = (line: number): number =>
      lowerBound(edits.length, (at) => edits[at]!.aStart < line);
    return edits.slice(firstFrom(start), firstFrom(end + 1));
  }

  /** The position on this side of a line that it has kept. */
  placeOf(at: number): number {
    const { edits } = this;
    const above = edits[lowerBound(edits.length, (edit) => edits[edit]!.aEnd <= at) - 1];
    return above === undefined ? at : at + above.bEnd - above.aEnd;
  }
}
