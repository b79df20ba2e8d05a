/** Makes a conflict of two entries with one name in a merged list or table, such as two rows with one id. */
import { lowerBound } from '../../../core/collections.js';
import { linesOf, withFinalNewline } from '../../diff/lines.js';
import {
  applyTextReplacements,
  byRange,
  lineReplacements,
  mapVersions,
  withMergedEnding,
  type Clash,
  type TextMergeResult,
  type ThreeWay,
} from '../common/merged.js';
import { wordSimilarity } from '../common/units.js';
import { streamCsv, type StreamedTable } from '../tables/readCsv.js';
import { lengthOfRow, valueAt } from '../tables/table.js';
import type { ListFormat } from './fileKinds.js';
import { namingFields, recordsByName } from './names.js';

interface ListEntry {
  readonly start: number;
  readonly text: string;
  readonly names: readonly string[];
}

/** The later side's entry stays, and the earlier side's becomes its other version. */
export function withNamesakesAsConflicts(
  merged: TextMergeResult,
  saved: ThreeWay<string>,
  format: ListFormat,
): TextMergeResult {
  const text = withFinalNewline(merged.text);
  const texts = mapVersions(saved, withFinalNewline);
  const rivals = rivalsIn({ ...merged, text }, texts, entryReader(texts, format));
  if (rivals.size === 0) return merged;
  const clashes = [
    ...merged.clashes,
    ...Array.from(rivals, ([kept, lost]): Clash => ({
      range: [kept.start, endOf(kept)],
      lost: lost.text,
    })),
  ];
  return withMergedEnding(without([...rivals.values()], { text, clashes }), saved);
}

const SAME_NAME = 'two new lines seem to have the same name; the file has both';

/**
 * Lists two entries with one name that were added at one place, and keeps both. Each text must end
 * with a line end. Null if there are no such entries, at one place or at different ones.
 */
export function withNamesakesListed(
  merged: TextMergeResult,
  texts: ThreeWay<string>,
  format: ListFormat,
): TextMergeResult | null {
  const { text } = merged;
  const read = entryReader(texts, format);
  const pairs = [...rivalsIn(merged, texts, read)]
    .map(([kept, lost]) => ({
      start: Math.min(kept.start, lost.start),
      end: Math.max(endOf(kept), endOf(lost)),
      kept: [kept],
      lost: [lost],
    }))
    .sort((a, b) => a.start - b.start);
  if (pairs.length === 0) return null;
  const added = lineReplacements(text, texts.base);
  // A run of new lines may also have old entries that were changed.
  const oldNames = new Set(read(texts.base).flatMap(({ names }) => names));
  const old = read(text).filter(({ names }) => names.some((name) => oldNames.has(name)));
  const places: typeof pairs = [];
  for (const pair of pairs) {
    const last = places.at(-1);
    const run = added[lowerBound(added.length, (at) => added[at]!.range[1] < pair.end)];
    const isFree = !merged.clashes.some(
      ({ range }) => range[0] < pair.end && pair.start < range[1],
    );
    if (run === undefined || run.range[0] > pair.start || !isFree) continue;
    const next = old[lowerBound(old.length, (at) => old[at]!.start <= pair.start)];
    if (run.by !== '' && next !== undefined && endOf(next) < pair.end) continue;
    if (last === undefined || last.end <= pair.start) places.push(pair);
    else {
      last.end = Math.max(last.end, pair.end);
      last.kept.push(...pair.kept);
      last.lost.push(...pair.lost);
    }
  }
  const listed = places.map(({ start, end, kept, lost }): Clash => {
    const lacking = (entries: readonly ListEntry[]): string =>
      applyTextReplacements(
        text.slice(start, end),
        entries.map((entry) => ({ range: [entry.start - start, endOf(entry) - start], by: '' })),
      );
    return {
      range: [start, end],
      lost: lacking(kept),
      keptOnly: lacking(lost),
      keptSide: 'later',
      reason: SAME_NAME,
    };
  });
  return { text, clashes: [...merged.clashes, ...listed].sort(byRange) };
}

type EntryReader = (text: string) => readonly ListEntry[];

function entryReader(texts: ThreeWay<string>, format: ListFormat): EntryReader {
  return format === 'table' ? rowReader(texts) : (text) => linesNamedBy(format, text);
}

/** For an entry of the later side, the earlier side's entry with its name. Skips those in conflicts. */
function rivalsIn(
  merged: TextMergeResult,
  texts: ThreeWay<string>,
  read: EntryReader,
): ReadonlyMap<ListEntry, ListEntry> {
  const { text } = merged;
  const byName = (each: string) => recordsByName(read(each), ({ names }) => names);
  const all = read(text);
  const allNames = all.flatMap(({ names }) => names);
  if (new Set(allNames).size === allNames.length) return new Map();
  const doubled = [...recordsByName(all, ({ names }) => names)].filter(
    ([, entries]) => entries.length === 2,
  );
  if (doubled.length === 0) return new Map();
  const [earlier, later] = [byName(texts.earlier), byName(texts.later)];
  const rivals = new Map<ListEntry, ListEntry>();
  const hidden = new Set<ListEntry>();
  const isFree = (entry: ListEntry): boolean =>
    !rivals.has(entry) &&
    !hidden.has(entry) &&
    !merged.clashes.some(({ range }) => range[0] < endOf(entry) && entry.start < range[1]);
  for (const [name, entries] of doubled) {
    const [one, other] = [earlier.get(name) ?? [], later.get(name) ?? []];
    if (one.length !== 1 || other.length !== 1 || !entries.every(isFree)) continue;
    // The merge may have given a row further columns.
    const likeness = (entry: ListEntry): number =>
      entry.text === other[0]!.text ? 2 : wordSimilarity(entry.text, other[0]!.text);
    const [kept, lost] = entries.toSorted((a, b) => likeness(b) - likeness(a));
    if (kept!.text === lost!.text) continue;
    rivals.set(kept!, lost!);
    hidden.add(lost!);
  }
  return rivals;
}

function endOf({ start, text }: ListEntry): number {
  return start + text.length;
}

/** Removes entries that are outside of all conflicts. */
function without(entries: ListEntry[], { text, clashes }: TextMergeResult): TextMergeResult {
  entries.sort((a, b) => a.start - b.start);
  const ends = [0, ...entries.map(endOf)];
  let [next, removed] = [0, 0];
  return {
    text: ends.map((end, at) => text.slice(end, entries[at]?.start)).join(''),
    clashes: clashes.toSorted(byRange).map((clash) => {
      const [start, end] = clash.range;
      while (next < entries.length && entries[next]!.start < start)
        removed += entries[next++]!.text.length;
      return { ...clash, range: [start - removed, end - removed] };
    }),
  };
}

function linesNamedBy(namesOf: (line: string) => readonly string[], text: string): ListEntry[] {
  let end = 0;
  return Array.from(linesOf(text), (line) => {
    end += line.length;
    return { start: end - line.length, text: line, names: namesOf(line) };
  });
}

/** Reads the rows of a version of a table, named by the columns that are unique on both sides. */
function rowReader(texts: ThreeWay<string>): EntryReader {
  const sides = [texts.earlier, texts.later].flatMap((text) => streamCsv(text) ?? []);
  const headings = sides[0]?.header.cells.map(({ value }) => value) ?? [];
  const candidates = namingFields(headings, () => []);
  const valuesBySide = sides.map((table) => {
    const columns = columnsOf(table, candidates);
    const values = columns.map((): string[] => []);
    for (const row of table.rows())
      columns.forEach((column, at) => values[at]!.push(valueAt(row, column)));
    return values;
  });
  const naming = namingFields(headings, (heading) =>
    valuesBySide.map((values) => values[candidates.indexOf(heading)]!),
  );
  return (text) => {
    const table = naming.length === 0 ? null : streamCsv(text);
    if (table === null) return [];
    const columns = columnsOf(table, naming);
    let end = 0;
    return Array.from(table.rows(), (row) => {
      const start = end;
      end += lengthOfRow(row, table.delimiter);
      const values = columns.map((column) => valueAt(row, column));
      const names = values.flatMap((value, at) => (value === '' ? [] : `${at} ${value}`));
      return { start, text: text.slice(start, end), names };
    });
  };
}

function columnsOf({ header }: StreamedTable, headings: readonly string[]): readonly number[] {
  return headings.map((heading) => header.cells.findIndex(({ value }) => value === heading));
}
