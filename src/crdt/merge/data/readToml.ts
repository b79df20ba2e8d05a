/**
 * Reads TOML into a tree that keeps its text. The file is a map of keys and tables, with tables
 * under their full names. An array of tables is a list, and each element includes the tables that
 * belong to it.
 */
import { ParseError, parseTOML, type AST } from 'toml-eslint-parser';
import { DATA_DEPTH_MAX, DATA_TOML_TOKEN_CHARS_MAX } from '../../../core/limits.js';
import {
  UnsupportedDataError,
  MalformedDataError,
  type CollectionNode,
  type DataDocument,
  type DataNode,
  type ValueInterner,
} from './dataTree.js';
import {
  endOfLine,
  endOfWhitespace,
  NO_DELIMITERS,
  buildItemsWithComments,
  buildRootCollection,
  type ItemPosition,
} from './readItems.js';

/** Strings, comments, brackets, and other tokens without white space. */
const TOKENS =
  /"""[^]*?"""|'''[^]*?'''|"[^"\\\n]*(?:\\.[^"\\\n]*)*"|'[^'\n]*'|#[^\n]*|[[\]{}]|[^\s"'#[\]{},=]+/g;

/**
 * Limits nesting and token length, because the parser is recursive in both. Without limits, the
 * result would depend on each machine's stack size.
 */
function checkSizes(text: string, valuesMax: number): void {
  let depth = 0;
  let count = 0;
  for (const [token] of text.matchAll(TOKENS)) {
    if (token.startsWith('#')) continue;
    count += 1;
    if (token === '[' || token === '{') depth += 1;
    else if (token === ']' || token === '}') depth -= 1;
    const isLong = token.length > DATA_TOML_TOKEN_CHARS_MAX;
    // Each value has at most one key and two brackets.
    if (isLong || depth > DATA_DEPTH_MAX || count > 4 * valuesMax) throw new UnsupportedDataError();
  }
}

/** Throws `MalformedDataError`. */
export function readToml(text: string, ids: ValueInterner, valuesMax: number): DataDocument {
  return new TomlReader(text, ids, valuesMax).document();
}

class TomlReader {
  constructor(
    private readonly text: string,
    private readonly ids: ValueInterner,
    private valuesLeft: number,
  ) {}

  document(): DataDocument {
    const { body } = this.parse().body[0];
    const entries = body.filter((node) => node.type === 'TOMLKeyValue');
    const tables = body.filter((node) => node.type === 'TOMLTable');
    const parts = [...entries.map((entry) => this.entry(entry)), ...this.tables(tables, 0)];
    const value = this.lines('map', 0, parts);
    const part = { key: undefined, start: 0, valueStart: 0, ...value };
    return {
      root: buildRootCollection(this.text, [part], this.ids),
      isStrict: true,
      isUsual: true,
    };
  }

  private parse(): AST.TOMLProgram {
    checkSizes(this.text, this.valuesLeft);
    try {
      return parseTOML(this.text);
    } catch (error) {
      if (error instanceof ParseError) throw new MalformedDataError();
      throw error;
    }
  }

  /**
   * Reads the tables of a file or an array element. The first `depth` parts of their names belong
   * to the surrounding table.
   */
  private tables(tables: readonly AST.TOMLTable[], depth: number): readonly ItemPosition[] {
    const parts: ItemPosition[] = [];
    const arrays = new Set<string>();
    for (let at = 0; at < tables.length;) {
      const [table, name] = [tables[at]!, nameOf(tables[at]!, depth)];
      if (name === undefined) {
        parts.push(this.table(table, keyOf(table.resolvedKey.slice(depth)), []));
        at += 1;
        continue;
      }
      // Other tables may come between those of an array.
      if (arrays.has(name)) throw new UnsupportedDataError();
      arrays.add(name);
      let end = at + 1;
      while (end < tables.length && nameOf(tables[end]!, depth) === name) end += 1;
      parts.push(this.array(tables.slice(at, end), name, depth));
      at = end;
    }
    return parts;
  }

  private array(tables: readonly AST.TOMLTable[], name: string, outer: number): ItemPosition {
    const depth = tables[0]!.resolvedKey.findIndex(
      (part, at) => at >= outer && typeof part === 'number',
    );
    const elements: ItemPosition[] = [];
    for (let at = 0; at < tables.length;) {
      const first = tables[at]!;
      let end = at + 1;
      while (tables[end]?.resolvedKey[depth] === first.resolvedKey[depth]) end += 1;
      elements.push(
        this.table(first, undefined, this.tables(tables.slice(at + 1, end), depth + 1)),
      );
      at = end;
    }
    const start = elements[0]!.start;
    return { key: name, start, valueStart: start, ...this.lines('list', start, elements) };
  }

  private table(
    table: AST.TOMLTable,
    key: string | undefined,
    inner: readonly ItemPosition[],
  ): ItemPosition {
    const bracket = this.text.indexOf(']', table.key.range[1]);
    const valueStart = bracket + (table.kind === 'array' ? 2 : 1);
    const parts = [...table.body.map((entry) => this.entry(entry)), ...inner];
    const value = this.lines('map', valueStart, parts);
    return { key, start: table.range[0], valueStart, ...value };
  }

  private entry({ key, value, range: [start] }: AST.TOMLKeyValue): ItemPosition {
    const names = key.keys.map((part) => (part.type === 'TOMLBare' ? part.name : part.value));
    return this.part(keyOf(names), start, value);
  }

  private part(key: string | undefined, start: number, node: AST.TOMLContentNode): ItemPosition {
    const [valueStart, end] = node.range;
    return { key, start, valueStart, value: this.value(node), end };
  }

  private value(node: AST.TOMLContentNode): DataNode {
    if (this.valuesLeft === 0) throw new UnsupportedDataError();
    this.valuesLeft -= 1;
    if (node.type === 'TOMLArray') {
      const parts = node.elements.map((element) => this.part(undefined, element.range[0], element));
      return this.inline('list', node.range, parts);
    }
    if (node.type === 'TOMLInlineTable') {
      const parts = node.body.map((entry) => this.entry(entry));
      return this.inline('map', node.range, parts);
    }
    const text = this.text.slice(...node.range);
    return this.ids.scalar(text, () => (node.kind === 'string' ? `"${node.value}"` : text));
  }

  private inline(
    kind: 'map' | 'list',
    [start, end]: AST.Range,
    items: readonly ItemPosition[],
  ): CollectionNode {
    const parts = items.map((part) => ({ ...part, comma: this.commaAfter(part.end) }));
    const { gap, ...around } = buildItemsWithComments(this.text, start + 1, parts, end - 1);
    const text = this.text.slice(start, end);
    return {
      ...NO_DELIMITERS,
      ...around,
      kind,
      id: this.ids.collection(kind, '', around.items),
      text,
      separator: ',',
      open: text.slice(0, 1),
      close: text.slice(-1),
      // Lines of a multi-line string must keep their indentation.
      gap: /"""|'''/.test(text) ? undefined : gap,
    };
  }

  private commaAfter(end: number): number | undefined {
    for (let at = end; ; at = endOfLine(this.text, at)) {
      at = endOfWhitespace(this.text, at);
      if (this.text[at] !== '#') return this.text[at] === ',' ? at : undefined;
    }
  }

  /**
   * A collection whose keys, tables or elements each begin a line, up to the end of the last one.
   */
  private lines(
    kind: 'map' | 'list',
    start: number,
    parts: readonly ItemPosition[],
  ): Pick<ItemPosition, 'value' | 'end'> {
    const end = endOfLine(this.text, parts.at(-1)?.end ?? start);
    const around = buildItemsWithComments(this.text, start, parts, end);
    const id = this.ids.collection(kind, '', around.items);
    const text = this.text.slice(start, end);
    return { value: { ...NO_DELIMITERS, ...around, kind, id, text, gap: undefined }, end };
  }
}

function keyOf(names: readonly (string | number)[]): string {
  return names.length === 1 ? String(names[0]) : JSON.stringify(names);
}

/** The name of the array that a table belongs to. */
function nameOf({ resolvedKey }: AST.TOMLTable, depth: number): string | undefined {
  const name = resolvedKey.slice(depth);
  const length = name.findIndex((part) => typeof part === 'number');
  return length === -1 ? undefined : keyOf(name.slice(0, length));
}
