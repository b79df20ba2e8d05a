/**
 * Merges what two sides added at one place. Each addition stays in one piece, with the later one
 * first: people chose that order more often in real merges. Only whole entries become one.
 */
import type { Outline } from '../outline/outline.js';
import { isBlank, keySetBy, labelsDefinedBy, type LineSyntax } from '../outline/syntax.js';
import { entriesOf, isNamedByHead, type AddedEntry } from './entries.js';
import type { UnitMerger } from './unitMerger.js';
import { collapseWhitespace } from '../common/units.js';

export interface AdditionPlace {
  readonly base: Outline;
  readonly syntax: LineSyntax;
  /** The two units above the place. */
  readonly above: readonly string[];
  /** True if the earlier side's addition is part of its edit of the lines above. */
  readonly isEarlierAttached: boolean;
}

const TABLE_DASHES = /^[ \t]*\|[ :]*-[-|: ]*$/m;

/** Both additions consist of whole lines. */
export function mergeAdditions(
  output: UnitMerger,
  earlier: string,
  later: string,
  place: AdditionPlace,
): void {
  const longer = extensionOf(earlier, later);
  if (longer !== undefined) return output.keep(longer);
  const order = isEarlierFirst(earlier, later, place) ? [earlier, later] : [later, earlier];
  if (order.some(isBlank)) return output.keep(order.join(''));
  const [one, other] = [earlier, later].map((text) =>
    entriesOf(text, place.syntax, mayJoinList(text, place)),
  ) as [AddedEntry[], AddedEntry[]];
  const twins = twinsOf(one, other, place);
  const united = new Set(twins.values());
  if (twins.size === other.length && [...twins].every(([a, b]) => plain(a.text) === plain(b.text)))
    return output.keep(earlier);
  // Lists with a common item become one list.
  const isOneList = [...united].some(({ kind }) => kind === 'item');
  const rest = one
    .filter((entry) => !united.has(entry))
    .map((entry) =>
      isOneList && entry.kind === 'item'
        ? { ...entry, text: entry.text.replace(/^\s*\n/, '') }
        : entry,
    );
  const entries =
    order[0] === earlier && twins.size === 0 ? [...rest, ...other] : [...other, ...rest];
  // What belongs to the list or section above must come before the other side's new section.
  const isInList = ({ kind }: AddedEntry): number =>
    Number(kind === 'item' && place.syntax.prose && place.syntax.isItem(place.above.at(-1) ?? ''));
  for (const entry of entries.sort((a, b) => b.rank - a.rank || isInList(b) - isInList(a))) {
    const twin = twins.get(entry);
    const whole = twin === undefined ? entry.text : extensionOf(twin.text, entry.text);
    if (whole !== undefined) output.keep(whole);
    else if (entry.kind === 'section') mergeSections(output, twin!, entry, place);
    else output.clash(entry.text, twin!.text);
  }
}

/** The text that begins with all lines of the other text, if there is one. */
function extensionOf(earlier: string, later: string): string | undefined {
  const [one, other] = [plain(earlier), plain(later)];
  if (other.startsWith(one)) return later;
  return one.startsWith(other) ? earlier : undefined;
}

function plain(text: string): string {
  return `${text.trim().split('\n').map(collapseWhitespace).join('\n')}\n`;
}

/** An addition without a blank line at one end stays in the paragraph that it touches there. */
function isEarlierFirst(
  earlier: string,
  later: string,
  { above, isEarlierAttached }: AdditionPlace,
): boolean {
  if (isBlank(above.at(-1))) return gapBelow(earlier) !== '' && gapBelow(later) === '';
  return !hasGapAbove(earlier) && (hasGapAbove(later) || isEarlierAttached);
}

function hasGapAbove(text: string): boolean {
  return /^[^\S\n]*\n/.test(text);
}

function gapBelow(text: string): string {
  return text.slice(text.indexOf('\n', text.trimEnd().length) + 1);
}

/** A new table is a group of its own. So are items between blank lines, unless they begin a section. */
function mayJoinList(text: string, { above, syntax }: AdditionPlace): boolean {
  if (TABLE_DASHES.test(text)) return false;
  const isApart = hasGapAbove(text) || (isBlank(above.at(-1)) && gapBelow(text) !== '');
  return !isApart || syntax.heading.test(above.findLast((unit) => !isBlank(unit)) ?? '');
}

/** For entries of the later side, the same entry on the earlier side, perhaps with other contents. */
function twinsOf(
  earlier: readonly AddedEntry[],
  later: readonly AddedEntry[],
  place: AdditionPlace,
): ReadonlyMap<AddedEntry, AddedEntry> {
  const twins = new Map<AddedEntry, AddedEntry>();
  const [one, other] = [earlier, later].map((all) =>
    Map.groupBy(all, (entry) => nameOf(entry, all.length, place)),
  );
  for (const [name, entries] of other!) {
    const same = one!.get(name);
    if (name !== undefined && entries.length === 1 && same?.length === 1)
      twins.set(entries[0]!, same[0]!);
  }
  // Below two different new sections, `Notes` is about two different things.
  const above = new Map(
    [earlier, later].flatMap((all) => all.map((entry, at) => [entry, all[at - 1]] as const)),
  );
  for (const [entry, twin] of twins) {
    const [own, others] = [above.get(entry), above.get(twin)];
    if (
      place.syntax.prose &&
      own?.kind === 'section' &&
      others?.kind === 'section' &&
      twins.get(own) !== others
    )
      twins.delete(entry);
  }
  if (twins.size > 0) return twins;
  // Other entries may be parts of something longer, so they become one only if a side has no more.
  const isEarlierShorter = earlier.length < later.length;
  const [few, many] = (isEarlierShorter ? [earlier, later] : [later, earlier]).map((all) =>
    all.map(({ text }) => plain(text)),
  ) as [string[], string[]];
  const start = many.indexOf(few[0]!);
  if (!few.every((text, at) => text === many[start + at])) return twins;
  const [from, to] = isEarlierShorter ? [0, start] : [start, 0];
  return new Map(few.map((_, at) => [later[to + at]!, earlier[from + at]!]));
}

/** What identifies an entry among its siblings. A first line or key that the base has too doesn't. */
function nameOf(
  { kind, head, text }: AddedEntry,
  count: number,
  { base }: AdditionPlace,
): string | undefined {
  if (kind === 'section' || kind === 'block')
    return isNamedByHead(text, base) ? `head ${plain(head)}` : undefined;
  const label = labelsDefinedBy(head).find((each) => head.startsWith(each));
  const isOneLine = plain(text) === plain(head);
  if (label !== undefined && (isOneLine || kind === 'item')) return `label ${label}`;
  const key = kind === 'item' || (isOneLine && count === 1) ? keySetBy(head) : undefined;
  // `Name: Ann` may begin one of many records, but a section has `port = 22` only once.
  if (key !== undefined)
    return (base.syntax.prose || !head.includes('=')) && base.hasKey(key)
      ? undefined
      : `key ${key}`;
  // Numbered steps depend on those above them.
  return kind === 'item' && !/^\s*\d+[.)]\s/.test(head) ? `item ${plain(text)}` : undefined;
}

/** A heading that both sides added appears once, with the contents of both. */
function mergeSections(
  output: UnitMerger,
  earlier: AddedEntry,
  later: AddedEntry,
  place: AdditionPlace,
): void {
  const startOf = ({ head, text }: AddedEntry): number => text.indexOf(head) + head.length;
  const bodyOf = (entry: AddedEntry): string =>
    entry.text.slice(startOf(entry), entry.text.length - gapBelow(entry.text).length);
  output.keep(later.text.slice(0, startOf(later)));
  mergeAdditions(output, bodyOf(earlier), bodyOf(later), {
    ...place,
    above: [later.head],
    isEarlierAttached: false,
  });
  output.keep(gapBelow(later.text));
}
