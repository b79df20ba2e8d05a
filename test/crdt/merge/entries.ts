/** Files of entries that share lines, in many formats, and random changes to them. */
import type { Seeded } from '../../sim/random.js';

export interface EntryFormat {
  readonly path: string;
  /** `@` stands for the entry's own name, `%` for a value that entries share, and `|` for a line end. */
  readonly entry: string;
  readonly head?: string;
  readonly foot?: string;
}

// prettier-ignore
export const ENTRY_FORMATS: readonly EntryFormat[] = [
  { path: 'journal.md', head: '# Journal|', entry: '|## Day @||Mood: %||- walked|- slept well|' },
  { path: 'addresses.md', head: '# People|', entry: '|Name @|High Street|%|England|' },
  { path: 'shopping.md', head: '# Shop|', entry: '|For @:|- milk|- %|' },
  { path: 'tasks.md', entry: '- [ ] visit @|  - by train|  - %|' },
  { path: 'letters.md', head: '# Letters|', entry: '|---||Dear @,||We met in %.||Kind regards|' },
  { path: 'snippets.md', head: '# Code|', entry: '|```sh|cd work||# build|make @|echo %|```|' },
  { path: 'minutes.md', entry: '## Meeting|Who: @|Where: %|- no news||', foot: '## Archive|' },
  { path: 'inbox.org', head: '* Inbox|', entry: '** NEXT Call @|DEADLINE: <2026-03-05 Thu>|:PROPERTIES:|:CITY: %|:END:|' },
  { path: 'paper.tex', head: '\\begin{document}||', entry: '\\begin{itemize}|\\item @|\\item %|\\end{itemize}||', foot: '\\end{document}|' },
  { path: 'list.xml', head: '<list>|', entry: '  <item>|    <kind>shop</kind>|    <name>@</name>|    <city>%</city>|  </item>|', foot: '</list>|' },
  { path: 'people.vcf', entry: 'BEGIN:VCARD|VERSION:3.0|FN:@|ORG:Acme|ADR:%|END:VCARD|' },
  { path: 'money.ledger', entry: '2026-03-01 @|    Expenses:%  5 EUR|    Assets:Cash||' },
  { path: 'books.bib', entry: 'book{@,|  year = {2001},|  address = {%}|}||' },
  { path: 'code.js', entry: '/**| * Exported.| */|function @() {|  if (ready) {|    go(%);|  }||  return null;|}||' },
  { path: 'code.py', head: 'class Trips:|', entry: '|    # Cached.|    def @(self):|        city = %|        return city|' },
];

export interface NamedEntry {
  readonly name: string;
  readonly value: string;
}

export function printEntry({ entry }: EntryFormat, { name, value }: NamedEntry): string {
  return entry.replace('@', name).replace('%', value).replaceAll('|', '\n');
}

export function printEntries(format: EntryFormat, entries: readonly NamedEntry[]): string {
  const body = entries.map((entry) => printEntry(format, entry)).join('');
  return `${format.head ?? ''}${body}${format.foot ?? ''}`.replaceAll('|', '\n');
}

export function newEntries(random: Seeded, author: string, count: number): NamedEntry[] {
  return Array.from({ length: count }, (_, at) => ({
    name: `${author}${at}`,
    value: random.pick(['London', 'London', 'Leeds']),
  }));
}

/** Adds one or two entries, mostly at the end. */
export function withAdditions(
  random: Seeded,
  entries: readonly NamedEntry[],
  author: string,
): NamedEntry[] {
  const at = random.bool() ? entries.length : random.int(0, entries.length);
  return entries.toSpliced(at, 0, ...newEntries(random, author, random.int(1, 2)));
}

/** Edits, deletes or moves one entry. */
export function withChange(
  random: Seeded,
  entries: readonly NamedEntry[],
  author: string,
): NamedEntry[] {
  const at = random.int(0, entries.length - 1);
  const [entry, rest] = [entries[at]!, entries.toSpliced(at, 1)];
  return random.pick([
    entries.with(at, { ...entry, value: `${author}ville` }),
    rest,
    rest.toSpliced(random.int(0, rest.length), 0, entry),
  ]);
}
