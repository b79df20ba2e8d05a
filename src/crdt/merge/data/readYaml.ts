/** Reads YAML into a tree that keeps its text. */
import { Composer, CST, Lexer, Parser } from 'yaml';
import { DATA_DEPTH_MAX } from '../../../core/limits.js';
import {
  UnsupportedDataError,
  MalformedDataError,
  type CollectionNode,
  type DataDocument,
  type ValueInterner,
  type ScalarNode,
} from './dataTree.js';
import {
  endOfLine,
  endOfWhitespace,
  buildItemsWithComments,
  buildRootCollection,
  type ItemPosition,
} from './readItems.js';

/** Plain text that no YAML version reads as a number, date, boolean or null. */
const TEXT = /^(?!(?:true|false|yes|no|on|off|y|n|null)$)(?:[a-z_/]|[^\0-\x7f])/i;
const NULL = /^(?:~|null|Null|NULL|)$/;

/** Throws `MalformedDataError`. */
export function readYaml(text: string, ids: ValueInterner, valuesMax: number): DataDocument {
  return new YamlReader(text, ids, valuesMax).document();
}

/** The position of a value. */
interface Place {
  /** The position after the colon or dash. */
  readonly start: number;
  /** Anchor and tag. */
  readonly marks: readonly CST.SourceToken[];
  /** The indentation of the item that has this value; -1 for a whole document. */
  readonly column: number;
  readonly depth: number;
}

type Value = Pick<ItemPosition, 'value' | 'end'>;

class YamlReader {
  private hasUniqueKeys = true;

  constructor(
    private readonly text: string,
    private readonly ids: ValueInterner,
    private valuesLeft: number,
  ) {}

  document(): DataDocument {
    const tokens = this.parse();
    if (tokens.some(({ type }) => type === 'doc-end')) throw new UnsupportedDataError();
    const documents = tokens.filter((token) => token.type === 'document');
    const parts = documents.map((token) => this.documentPart(token));
    if (parts.length === 0) parts.push(this.nothing());
    const root = buildRootCollection(this.text, parts, this.ids);
    return { root, isStrict: this.hasUniqueKeys, isUsual: this.hasUniqueKeys };
  }

  private parse(): readonly CST.Token[] {
    const parser = new Parser();
    const tokens: CST.Token[] = [];
    const anchors = new Set<string>();
    let isText = false;
    let texts = 0;
    for (const lexeme of new Lexer().lex(this.text)) {
      for (const token of parser.next(lexeme)) tokens.push(token);
      if (parser.stack.length > DATA_DEPTH_MAX) throw new UnsupportedDataError();
      if (lexeme === CST.DOCUMENT) anchors.clear();
      if (!isText && lexeme.startsWith('&')) anchors.add(lexeme.slice(1));
      const isAlias = !isText && lexeme.startsWith('*');
      if (isAlias && !anchors.has(lexeme.slice(1))) throw new MalformedDataError();
      isText = lexeme === CST.SCALAR;
      if (isText) texts += 1;
      // Counts keys and values.
      if (texts > 2 * this.valuesLeft) throw new UnsupportedDataError();
    }
    for (const token of parser.end()) tokens.push(token);
    const options = { uniqueKeys: false, schema: 'failsafe', logLevel: 'error' } as const;
    for (const { errors } of new Composer(options).compose(tokens)) {
      if (errors.length > 0) throw new MalformedDataError();
    }
    return tokens;
  }

  /** A file that has only comments. */
  private nothing(): ItemPosition {
    const place = { start: 0, marks: [] };
    const value = this.scalar('null', place, this.text.trimEnd().length);
    return { key: undefined, start: 0, valueStart: 0, ...value };
  }

  private documentPart({ start: before, value }: CST.Document): ItemPosition {
    const marker = before.find(({ type }) => type === 'doc-start');
    // Comments above the first key belong to that key.
    const isBlock = value?.type === 'block-map' || value?.type === 'block-seq';
    const start = marker?.offset ?? (value === undefined || isBlock ? 0 : startOf(before, value));
    const valueStart = marker === undefined ? start : endOf(marker);
    const place = { start: valueStart, marks: before.filter(isMark), column: -1, depth: 0 };
    return { key: undefined, start, valueStart, ...this.value(value, place) };
  }

  private value(token: CST.Token | null | undefined, place: Place): Value {
    if (this.valuesLeft === 0) throw new UnsupportedDataError();
    this.valuesLeft -= 1;
    switch (token?.type) {
      case 'block-map':
      case 'block-seq':
        return this.block(token, place);
      case 'flow-collection':
        return this.flow(token, place);
      case undefined:
        return this.scalar('null', place, endOfAll(place.marks, place.start));
      case 'block-scalar': {
        const end = endOfAll(token.props as CST.SourceToken[], 0) + token.source.length;
        const isEnded = this.text[end - 1] === '\n';
        return this.scalar(meaningOf(token), place, isEnded ? end - 1 : end);
      }
      case 'alias':
      case 'scalar':
      case 'single-quoted-scalar':
      case 'double-quoted-scalar': {
        const end = token.source === '' ? endOfAll(place.marks, place.start) : endOf(token);
        return this.scalar(meaningOf(token), place, end);
      }
      default:
        throw new UnsupportedDataError();
    }
  }

  private scalar(
    meaning: string,
    { start, marks }: Pick<Place, 'start' | 'marks'>,
    end: number,
  ): Value {
    const text = this.text.slice(start, end);
    return { value: this.ids.scalar(text, () => sourceOf(marks) + meaning), end };
  }

  private block(token: CST.BlockMap | CST.BlockSequence, place: Place): Value {
    const kind = token.type === 'block-map' ? 'map' : 'list';
    const parts: ItemPosition[] = [];
    let column = 0;
    for (const item of token.items) {
      // The parser may return comments as separate items.
      if (kind === 'map' ? item.key === undefined : !item.start.some(isDash)) continue;
      const start =
        kind === 'map' ? startOf(item.start, item.key) : item.start.find(isDash)!.offset;
      if (parts.length === 0) column = this.columnOf(start);
      parts.push(this.item(item, kind, start, { column, depth: place.depth + 1 }));
    }
    const end = this.endOfBlock(parts.at(-1)!.end, column, place.column);
    const brackets = [endOfAll(place.marks, place.start), end, end] as const;
    return this.collection(kind, parts, place, brackets, `\n${' '.repeat(column)}`);
  }

  private flow(token: CST.FlowCollection, place: Place): Value {
    const kind = token.start.type === 'flow-map-start' ? 'map' : 'list';
    const parts: ItemPosition[] = [];
    for (const item of token.items) {
      const comma = item.start.find(({ type }) => type === 'comma')?.offset;
      if (comma !== undefined) parts.push({ ...parts.pop()!, comma });
      if (item.key === undefined && item.value === undefined) continue;
      const start = startOf(item.start, item.key ?? item.value);
      const isPair = kind === 'list' && item.key !== undefined;
      const part = this.item(item, isPair ? 'map' : kind, start, {
        column: 0,
        depth: place.depth + 1,
      });
      parts.push(isPair ? this.pair(part) : part);
    }
    const end = token.end[0]!.offset;
    return this.collection(kind, parts, place, [endOf(token.start), end, end + 1], ' ');
  }

  /** `[a: 1]` is a list that contains a map. The map merges as a single value. */
  private pair(part: ItemPosition): ItemPosition {
    const text = this.text.slice(part.start, part.end);
    const value: ScalarNode = { kind: 'scalar', id: this.ids.collection('map', '', [part]), text };
    return { ...part, key: undefined, valueStart: part.start, value };
  }

  private item(
    { start: before, key, sep = [], value }: CST.CollectionItem,
    kind: 'map' | 'list',
    start: number,
    place: Pick<Place, 'column' | 'depth'>,
  ): ItemPosition {
    const around = kind === 'map' ? sep : before;
    const sign = around.findIndex(
      ({ type }) => type === 'map-value-ind' || type === 'seq-item-ind',
    );
    const marks = around.slice(sign + 1).filter(isMark);
    let valueStart = sign === -1 ? start : endOf(around[sign]!);
    let name: string | undefined;
    if (kind === 'map') {
      if (!isScalar(key)) throw new UnsupportedDataError();
      name = key.type === 'alias' ? key.source : CST.resolveAsScalar(key).value;
      if (sign === -1) valueStart = endOf(key);
    }
    const read = this.value(value, { ...place, start: valueStart, marks });
    return { key: name, start, valueStart, ...read };
  }

  /** `ends` has the end of the opening bracket, and the start and end of the closing one. */
  private collection(
    kind: 'map' | 'list',
    parts: readonly ItemPosition[],
    { start, marks }: Place,
    [opened, closed, end]: readonly [number, number, number],
    usualGap: string,
  ): Value {
    const { gap = usualGap, ...around } = buildItemsWithComments(this.text, opened, parts, closed);
    const keys = parts.map(({ key }) => key);
    if (kind === 'map' && new Set(keys).size < keys.length) this.hasUniqueKeys = false;
    const mark = sourceOf(marks);
    const value: CollectionNode = {
      kind,
      id: this.ids.collection(kind, mark, around.items),
      text: this.text.slice(start, end),
      separator: closed === end ? '' : ',',
      mark,
      open: this.text.slice(start, opened),
      close: this.text.slice(closed, end),
      // An empty block collection needs brackets, or it would be null.
      empty: closed < end ? '' : kind === 'map' ? ' {}' : ' []',
      gap,
      ...around,
    };
    return { value, end };
  }

  /** Comments below the last item belong to the collection if they are indented like its items. */
  private endOfBlock(endOfItem: number, column: number, outer: number): number {
    let end = endOfLine(this.text, endOfItem);
    for (;;) {
      const next = endOfWhitespace(this.text, end);
      const indentation = this.columnOf(next);
      if (this.text[next] !== '#' || indentation < column || indentation <= outer) return end;
      end = endOfLine(this.text, next);
    }
  }

  private columnOf(at: number): number {
    return at === 0 ? 0 : at - (this.text.lastIndexOf('\n', at - 1) + 1);
  }
}

/**
 * The value of a scalar, independent of its notation. A number differs from the same text in
 * quotes.
 */
function meaningOf(token: CST.FlowScalar | CST.BlockScalar): string {
  if (token.type === 'alias') return token.source;
  const { value } = CST.resolveAsScalar(token);
  if (token.type !== 'scalar' || TEXT.test(value)) return `"${value}"`;
  return NULL.test(value) ? 'null' : value;
}

function isScalar(token: CST.Token | null | undefined): token is CST.FlowScalar {
  return ['alias', 'scalar', 'single-quoted-scalar', 'double-quoted-scalar'].includes(
    token?.type ?? '',
  );
}

function isMark({ type }: CST.SourceToken): boolean {
  return type === 'anchor' || type === 'tag';
}

function isDash({ type }: CST.SourceToken): boolean {
  return type === 'seq-item-ind';
}

function sourceOf(marks: readonly CST.SourceToken[]): string {
  return marks.map(({ source }) => `${source} `).join('');
}

/** The start of a key or value, including its anchor and tag. */
function startOf(before: readonly CST.SourceToken[], token: CST.Token | null | undefined): number {
  const first = before.find((one) => isMark(one) || one.type === 'explicit-key-ind') ?? token;
  if (first == null) throw new UnsupportedDataError();
  return first.offset;
}

function endOf({ offset, source }: { readonly offset: number; readonly source: string }): number {
  return offset + source.length;
}

function endOfAll(tokens: readonly CST.SourceToken[], start: number): number {
  const last = tokens.at(-1);
  return last === undefined ? start : endOf(last);
}
