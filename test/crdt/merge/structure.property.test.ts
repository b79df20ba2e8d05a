/**
 * One side moves, sorts and deletes in a list, a document or a table, and the other side adds to it.
 * Every addition must end under its own parent or heading, and only a deleted parent may cause a
 * conflict. MERGE_RUNS=1000 runs more merges of each kind.
 */
import assert from 'node:assert/strict';
import { Seeded } from '../../sim/random.js';
import { mergeFile } from './inOrder.js';

const RUNS = Number(process.env['MERGE_RUNS'] ?? 100);
const WORDS = 'buy call fix Ann Bo tea the rent door milk plan trip ask send old new'.split(' ');

interface Node {
  readonly text: string;
  readonly kind: 'heading' | 'paragraph' | 'item';
  children: Node[];
}

const all = (node: Node): Node[] => [node, ...node.children.flatMap(all)];

/** Makes texts that share many words. Only `done` and `Notes` occur more than once. */
function namer(random: Seeded): () => string {
  const used = new Set<string>();
  return function name(): string {
    const text = Array.from({ length: random.int(1, 4) }, () => random.pick(WORDS)).join(' ');
    return used.has(text) ? name() : (used.add(text), text);
  };
}

function items(random: Seeded, name: () => string, depth: number): Node[] {
  const count = depth === 0 ? random.int(3, 6) : depth < 3 ? random.int(-2, 3) : 0;
  const made = Array.from({ length: Math.max(0, count) }, (): Node => {
    return { text: name(), kind: 'item', children: items(random, name, depth + 1) };
  });
  const repeated: Node = { text: 'done', kind: 'item', children: [] };
  return depth > 0 && random.chance(0.2) ? [...made, repeated] : made;
}

function sections(random: Seeded, name: () => string, depth: number): Node[] {
  const count = depth === 0 ? random.int(3, 5) : depth === 1 ? random.int(0, 2) : 0;
  return Array.from({ length: count }, (_, at): Node => {
    const body = random.bool()
      ? items(random, name, 2)
      : Array.from({ length: random.int(0, 3) }, (): Node => paragraph(name()));
    const text = depth === 1 && at === 0 && random.bool() ? 'Notes' : name();
    return { text, kind: 'heading', children: [...body, ...sections(random, name, depth + 1)] };
  });
}

const paragraph = (text: string): Node => ({ text: `${text}.`, kind: 'paragraph', children: [] });

function print(root: Node, isNumbered: boolean): string {
  const lines: string[] = [];
  const visit = ({ children }: Node, level: number, indent: string): void => {
    children.forEach((node, at) => {
      const isInList = node.kind === 'item' && (indent !== '' || children[at - 1]?.kind === 'item');
      if (!isInList && lines.length > 0) lines.push('');
      const bullet = `${indent}${isNumbered ? `${at + 1}.` : '-'} `;
      const mark = { heading: `${'#'.repeat(level)} `, paragraph: '', item: bullet }[node.kind];
      lines.push(mark + node.text);
      visit(node, level + 1, node.kind === 'item' ? `${indent}    ` : '');
    });
  };
  visit(root, 1, '');
  return lines.map((line) => `${line}\n`).join('');
}

/** Reads each line with its ancestors, as `a > b > c`. */
function pathsIn(text: string): string[] {
  const open: { rank: number; text: string }[] = [];
  return text.split('\n').flatMap((line) => {
    if (line === '') return [];
    const [, signs, indent = '', words = ''] = /^(?:(#+) |( *)(?:- |\d+\. )?)(.*)/.exec(line)!;
    const rank = signs?.length ?? 10 + indent.length;
    while (open.length > 0 && open.at(-1)!.rank >= rank) open.pop();
    open.push({ rank, text: words });
    return open.map(({ text }) => text).join(' > ');
  });
}

function rearrange(root: Node, random: Seeded): void {
  const parent = random.pick(all(root).filter(({ children }) => children.length > 0));
  const node = random.pick(parent.children);
  const what = random.pick(['move', 'move', 'sort', 'delete', 'adopt']);
  const isRepeated = node.text === 'done' || node.text === 'Notes';
  const others = all(root).filter(({ kind }) => kind === 'heading' || kind === node.kind);
  const targets = others.filter((other) => other.kind !== 'paragraph' && other.text !== 'done');
  const outside = targets.filter((other) => !all(node).includes(other));
  const target =
    what === 'adopt' && !isRepeated && outside.length > 0 ? random.pick(outside) : parent;
  if (what === 'sort') parent.children.sort((a, b) => (a.text < b.text ? -1 : 1));
  else if (all(root).length > all(node).length + 1) {
    parent.children.splice(parent.children.indexOf(node), 1);
    if (what !== 'delete') target.children.splice(random.int(0, target.children.length), 0, node);
  }
  headingsLast(target);
}

function headingsLast({ children }: Node): void {
  children.sort((a, b) => Number(a.kind === 'heading') - Number(b.kind === 'heading'));
}

function playOutline(seed: number, make: typeof items): void {
  const random = new Seeded(seed);
  const name = namer(random);
  const base: Node = { text: '', kind: 'item', children: make(random, name, 0) };
  const [moved, grown] = [structuredClone(base), structuredClone(base)];
  const counterpart = new Map(all(grown).map((node, at) => [node, all(moved)[at]!]));
  for (let step = random.int(1, 3); step > 0; step -= 1) rearrange(moved, random);
  const parents = all(grown).filter(({ kind, text }) => kind !== 'paragraph' && text !== 'done');
  const left = new Set(all(moved));
  const orphans: string[] = [];
  for (const parent of random.shuffle(parents.slice(1)).slice(0, random.int(1, 3))) {
    const isItem = parent.kind === 'item' || random.bool();
    const added: Node = isItem ? { text: name(), kind: 'item', children: [] } : paragraph(name());
    parent.children.splice(random.int(0, parent.children.length), 0, added);
    headingsLast(parent);
    const target = counterpart.get(parent)!;
    if (left.has(target)) target.children.unshift(added);
    else orphans.push(`${parent.text} > ${added.text}`);
  }
  const isNumbered = random.chance(0.2);
  const wanted = pathsIn(print(moved, false));
  const isNew = new Set(all(grown).filter((node) => !counterpart.has(node)));
  for (const node of all(moved)) node.children = node.children.filter((child) => !isNew.has(child));
  const [was, ...sides] = [base, ...random.shuffle([moved, grown])].map((root) =>
    print(root, isNumbered),
  );
  const { text, clashes } = mergeFile('notes.md', was!, sides[0]!, sides[1]!);
  const story = [was, ...sides, text].join('=====\n');
  const found = pathsIn(text);
  for (const orphan of orphans) {
    assert.ok(
      found.some((path) => path.endsWith(orphan)),
      `${orphan} is missing:\n${story}`,
    );
  }
  if (orphans.length > 0) assert.ok(clashes.length > 0, `no conflict:\n${story}`);
  else if (clashes.length === 0) assert.deepEqual(found.sort(), wanted.sort(), story);
  else
    assert.deepEqual(
      wanted.filter((path) => !found.includes(path)),
      [],
      story,
    );
}

interface Sheet {
  columns: string[];
  rows: Record<string, string>[];
}

const FORMS = ['md', 'padded', ',', ';', '\t'] as const;

function printSheet({ columns, rows }: Sheet, form: (typeof FORMS)[number]): string {
  const lines = [columns, ...rows.map((row) => columns.map((column) => row[column] ?? ''))];
  if (form.length === 1) {
    const quoted = (cell: string) =>
      cell.includes(form) || /["\n]/.test(cell) ? `"${cell.replaceAll('"', '""')}"` : cell;
    return lines.map((cells) => `${cells.map(quoted).join(form)}\n`).join('');
  }
  lines.splice(
    1,
    0,
    columns.map(() => '---'),
  );
  const widths = columns.map((_, at) => Math.max(...lines.map((cells) => cells[at]!.length)));
  const padded = (cell: string, at: number) => (form === 'md' ? cell : cell.padEnd(widths[at]!));
  return lines.map((cells) => `| ${cells.map(padded).join(' | ')} |\n`).join('');
}

/** Each row as its filled cells with their headings. */
function rowsIn(text: string, form: string): string[] {
  const cell =
    form.length === 1 ? `("(?:[^"]|"")*"|[^${form}\\n]*)([${form}\\n])` : '([^|\\n]*)\\|(\\n?)';
  const lines: string[][] = [[]];
  for (const [, value = '', end] of text.replace(/^\|/gm, '').matchAll(new RegExp(cell, 'g'))) {
    lines.at(-1)!.push(
      value
        .trim()
        .replace(/^"([^]*)"$/, '$1')
        .replaceAll('""', '"'),
    );
    if (end === '\n') lines.push([]);
  }
  const [header = [], ...rows] = lines.slice(0, -1).filter(([first]) => first !== '---');
  for (const row of rows) assert.equal(row.length, header.length, text);
  return rows
    .map((row) =>
      row
        .map((value, at) => `${header[at]}=${value}`)
        .sort()
        .join(),
    )
    .sort();
}

function playTable(seed: number): void {
  const random = new Seeded(seed);
  const name = namer(random);
  const form = random.pick(FORMS);
  const odd = form.length === 1 ? ['3,50', 'a;b', 'say "hi"', 'two\nlines'] : ['a, b', '`x`'];
  const value = (): string => random.pick([...odd, '', 'yes', 'no', '1', '2', '3', name()]);
  const rowFor = (columns: string[]) =>
    Object.fromEntries(columns.map((column) => [column, column === 'name' ? name() : value()]));
  const columns = ['name', 'qty', 'price', 'note'].slice(0, random.int(2, 4));
  const base: Sheet = {
    columns,
    rows: Array.from({ length: random.int(1, 7) }, () => rowFor(columns)),
  };
  const [moved, grown] = [structuredClone(base), structuredClone(base)];
  const insert = <T>(list: T[], item: T) => list.splice(random.int(0, list.length), 0, item);
  if (random.bool()) moved.rows = random.shuffle(moved.rows);
  if (random.chance(0.3)) moved.columns = random.shuffle(moved.columns);
  if (random.chance(0.3)) moved.rows.pop();
  if (random.bool()) {
    insert(moved.columns, 'unit');
    for (const row of moved.rows) row['unit'] = random.pick(['', 'kg', 'box']);
  }
  const gone = random.chance(0.2) ? random.pick(columns.slice(1)) : undefined;
  if (moved.columns.length > 2) moved.columns = moved.columns.filter((column) => column !== gone);
  const added = Array.from({ length: random.int(1, 2) }, () => rowFor(columns));
  const wanted: Sheet = structuredClone({ ...moved, rows: [...moved.rows, ...added] });
  const isKept = (column: string) => moved.columns.includes(column);
  let isContested = added.some((row) => columns.some((at) => !isKept(at) && row[at] !== ''));
  if (random.bool()) {
    const [row, column] = [random.pick(grown.rows), random.pick(columns.slice(1))];
    row[column] = name();
    const same = wanted.rows.find((other) => other['name'] === row['name']);
    if (same === undefined || !isKept(column)) isContested = true;
    else same[column] = row[column];
  }
  for (const row of added) insert(grown.rows, row);
  const movedForm =
    form.length === 1 ? random.pick([form, ';'] as const) : random.pick(['md', 'padded'] as const);
  const was = printSheet(base, form);
  const sides = random.shuffle([printSheet(moved, movedForm), printSheet(grown, form)]);
  const { text, clashes } = mergeFile(
    form.length === 1 ? 't.csv' : 't.md',
    was,
    sides[0]!,
    sides[1]!,
  );
  const story = [was, ...sides, text].join('=====\n');
  assert.equal(clashes.length > 0, isContested, story);
  if (!isContested)
    assert.deepEqual(
      rowsIn(text, movedForm),
      rowsIn(printSheet(wanted, movedForm), movedForm),
      story,
    );
}

describe('merging rearrangements with additions', function () {
  this.timeout(600_000);
  const kinds: Record<string, (seed: number) => void> = {
    'nested lists': (seed) => playOutline(seed, items),
    sections: (seed) => playOutline(seed, sections),
    tables: playTable,
  };
  for (const [kind, play] of Object.entries(kinds)) {
    it(`keeps additions in their place in ${kind}`, () => {
      const failures = Array.from({ length: RUNS }, (_, seed) => seed + 1).flatMap((seed) => {
        try {
          play(seed);
          return [];
        } catch (error) {
          return `seed ${seed}: ${(error as Error).message}`;
        }
      });
      const [shortest] = failures.toSorted((a, b) => a.length - b.length);
      assert.equal(failures.length, 0, `${failures.length} of ${RUNS} fail, such as ${shortest}`);
    });
  }
});
