/**
 * Merges two versions of structured data with a common base. Builds the result from pieces of their
 * texts.
 */
import { isInAllVersions } from '../common/records.js';
import {
  sideKeepingItem,
  type AlignedItem,
  type ItemAligner,
  type Unaligned,
} from './alignItems.js';
import type { CollectionNode, DataNode, KeyedValue, ValueInterner } from './dataTree.js';
import { CollectionLayout } from './layout.js';
import {
  latestVersionOf,
  mapVersions,
  winningSide,
  type Clash,
  type MergeSide,
  type TextMergeResult,
  type ThreeWay,
} from '../common/merged.js';

/** An `ItemAligner` that knows the rules of this merge. */
type Align = (
  versions: ThreeWay<CollectionNode>,
  key: string | undefined,
) => ReturnType<ItemAligner>;

export interface DataMergeResult extends TextMergeResult {
  /** Id of the value that the merged text must have. */
  readonly id: number;
}

/** Null if it is unclear which of several documents correspond. */
export function mergeDataTrees(
  versions: ThreeWay<CollectionNode>,
  ids: ValueInterner,
  align: Align,
): DataMergeResult | null {
  const writer = new TreeWriter('later', ids, align);
  const id = writer.writeRoot(versions);
  return typeof id !== 'number' ? null : { text: writer.text, clashes: writer.clashes, id };
}

/** Writes the merged text as it would be if one side won every conflict. */
class TreeWriter {
  readonly clashes: Clash[] = [];
  /** True if the winner affects the result. */
  isContested = false;
  private readonly parts: string[] = [];
  private length = 0;

  constructor(
    private readonly winner: MergeSide,
    private readonly ids: ValueInterner,
    private readonly align: Align,
  ) {}

  get text(): string {
    return this.parts.join('');
  }

  /** Returns the id of the merged value. Writes nothing if the items are unaligned. */
  writeRoot(versions: ThreeWay<CollectionNode>): number | Unaligned {
    const only = mapVersions(versions, ({ items }) => (items.length === 1 ? items[0] : undefined));
    if (!isInAllVersions(only)) return this.writeCollection(versions);
    // Always merged as the file's single value, however different the versions are.
    return this.writeUnits([only], versions, undefined);
  }

  private writeCollection(
    versions: ThreeWay<CollectionNode>,
    outer?: CollectionLayout,
    key?: string,
  ): number | Unaligned {
    const alignment = this.align(versions, key);
    if (!('units' in alignment)) return alignment;
    const { units, earlierOrder } = alignment;
    if (earlierOrder === undefined) return this.writeUnits(units, versions, outer);
    // Both sides moved an item to different positions, so the whole list is a conflict.
    const write = (winner: MergeSide, order: readonly AlignedItem[]) => {
      const writer = new TreeWriter(winner, this.ids, this.align);
      return { id: writer.writeUnits(order, versions, outer), text: writer.text };
    };
    const lost = write('earlier', earlierOrder);
    const kept = this.winner === 'earlier' ? lost : write('later', units);
    this.writeClash(kept.text, lost.text);
    return kept.id;
  }

  private writeUnits(
    units: readonly AlignedItem[],
    versions: ThreeWay<CollectionNode>,
    outer: CollectionLayout | undefined,
  ): number {
    const layout = new CollectionLayout(versions, outer);
    const entries: KeyedValue[] = [];
    const { base, earlier, later } = versions;
    const markedBy = winningSide({ base: base.mark, earlier: earlier.mark, later: later.mark });
    const { mark, open } = versions[markedBy];
    this.write(open);
    let previous: AlignedItem | undefined;
    let disputed: AlignedItem[] = [];
    for (const unit of [...units, undefined]) {
      if (unit !== undefined && sideKeepingItem(unit) !== 'both') {
        disputed.push(unit);
        const item = unit[this.winner];
        if (item !== undefined) entries.push(item);
        continue;
      }
      this.writeBetween(layout, previous, disputed, unit);
      if (unit !== undefined) {
        entries.push({
          key: latestVersionOf(unit).key,
          value: { id: this.writeItem(unit, layout) },
        });
      }
      previous = unit;
      disputed = [];
    }
    this.write(later.close);
    return this.ids.collection(later.kind, mark, entries);
  }

  /**
   * Writes the text from one item's value to the next item's key, with items that one side deleted.
   */
  private writeBetween(
    layout: CollectionLayout,
    previous: AlignedItem | undefined,
    disputed: readonly AlignedItem[],
    next: AlignedItem | undefined,
  ): void {
    const textIfWon = (winner: MergeSide): string => {
      let text = '';
      let last = previous;
      for (const unit of disputed) {
        const item = unit[winner];
        if (item === undefined) continue;
        text +=
          layout.between(last, unit, winner) + layout.place(item.name + item.value.text, winner);
        last = unit;
      }
      return text + layout.between(last, next, winner);
    };
    const text = textIfWon(this.winner);
    if (disputed.length === 0 && !layout.isContested) return this.write(text);
    layout.isContested = false;
    const [later, earlier] = [textIfWon('later'), textIfWon('earlier')];
    const start = commonStart(later, earlier);
    const [kept, lost] = [later.slice(start), earlier.slice(start)];
    const end = commonEnd(kept, lost);
    this.write(later.slice(0, start));
    this.writeClash(kept.slice(0, kept.length - end), lost.slice(0, lost.length - end));
    this.write(later.slice(later.length - end));
  }

  private writeItem(unit: AlignedItem, layout: CollectionLayout): number {
    const { base, earlier, later } = unit;
    this.write(layout.name(unit));
    if (earlier !== undefined && later !== undefined) {
      const values = { earlier: earlier.value, later: later.value };
      if (unit.isDisputed) return this.writeRivals(values, layout);
      return this.writeValue({ base: base?.value, ...values }, layout, later.key);
    }
    const { value } = latestVersionOf(unit);
    this.write(layout.place(value.text, earlier === undefined ? 'later' : 'earlier'));
    return value.id;
  }

  private writeValue(
    versions: ThreeWay<DataNode | undefined>,
    outer: CollectionLayout,
    key: string | undefined,
  ): number {
    const { base, earlier, later } = versions as ThreeWay<DataNode>;
    const keep = (side: MergeSide): number => {
      const { text, id } = side === 'later' ? later : earlier;
      this.write(outer.place(text, side));
      return id;
    };
    if (earlier.text === later.text || earlier.text === base?.text) return keep('later');
    if (later.text === base?.text) return keep('earlier');
    let unaligned: Unaligned = {};
    if (isCollection(earlier) && isCollection(later) && haveOneForm(earlier, later)) {
      const isOld = isCollection(base) && base.kind === later.kind;
      const id = isOld
        ? this.writeCollection({ base, earlier, later }, outer, key)
        : this.writeUnited(earlier, later, outer);
      if (typeof id === 'number') return id;
      unaligned = id;
    }
    if (earlier.id === later.id || earlier.id === base?.id) return keep('later');
    if (later.id === base?.id) return keep('earlier');
    return this.writeRivals({ earlier, later }, outer, unaligned);
  }

  /** Writes two values as one conflict. */
  private writeRivals(
    { earlier, later }: Readonly<Record<MergeSide, DataNode>>,
    outer: CollectionLayout,
    unaligned: Unaligned = {},
  ): number {
    const kept = outer.place(later.text, 'later');
    const lost = outer.place(earlier.text, 'earlier');
    // In YAML, the space before a value belongs to it.
    const space = /^ */.exec(kept)![0];
    const start = lost.startsWith(space) ? space.length : 0;
    this.write(kept.slice(0, start));
    this.writeClash(kept.slice(start), lost.slice(start), unaligned);
    return this.winner === 'later' ? later.id : earlier.id;
  }

  /** Unites two new maps if they agree on every common key. */
  private writeUnited(
    earlier: CollectionNode,
    later: CollectionNode,
    outer: CollectionLayout,
  ): number | Unaligned {
    if (later.kind === 'list') return {};
    const writer = new TreeWriter(this.winner, this.ids, this.align);
    const base: CollectionNode = { ...later, items: [], gap: undefined };
    const id = writer.writeCollection({ base, earlier, later }, outer);
    if (writer.isContested) return {};
    this.write(writer.text);
    return id;
  }

  private writeClash(later: string, earlier: string, cause: Unaligned = {}): void {
    if (later === earlier) return this.write(later);
    this.isContested = true;
    if (this.winner === 'earlier') return this.write(earlier);
    this.clashes.push({
      range: [this.length, this.length + later.length],
      lost: earlier,
      ...cause,
    });
    this.write(later);
  }

  private write(text: string): void {
    this.parts.push(text);
    this.length += text.length;
  }
}

function isCollection(node: DataNode | undefined): node is CollectionNode {
  return node !== undefined && node.kind !== 'scalar';
}

function haveOneForm(one: CollectionNode, other: CollectionNode): boolean {
  return one.kind === other.kind && one.separator === other.separator;
}

/** Length of the common beginning of two texts, in whole lines plus following spaces and commas. */
function commonStart(one: string, other: string): number {
  let end = 0;
  let isSpace = true;
  for (let at = 0; at < one.length && one[at] === other[at]; at += 1) {
    isSpace = one[at] === '\n' || (isSpace && /[\s,]/.test(one[at]!));
    if (isSpace) end = at + 1;
  }
  return end;
}

/** Length of the common end, measured in the same way. */
function commonEnd(one: string, other: string): number {
  const reverse = (text: string): string =>
    Array.from({ length: text.length }, (_, at) => text.at(-1 - at)).join('');
  return commonStart(reverse(one), reverse(other));
}
