/**
 * Structured data with its original text. Each value keeps the white space and comments around it,
 * so that a merged file can be built from pieces of its versions. The readers (`readJson.ts`, …)
 * create these trees.
 */

import { internKey } from '../../../core/collections.js';
import { nullIfThrows } from '../../../core/errors.js';

export type DataNode = ScalarNode | CollectionNode;

export interface ScalarNode {
  readonly kind: 'scalar';
  /** Equal values have equal ids, regardless of their notation. */
  readonly id: number;
  readonly text: string;
}

/** Its text has the form `open head item (, gap item)* end close`. */
export interface CollectionNode {
  readonly kind: 'map' | 'list';
  readonly id: number;
  readonly text: string;
  /** The text between items: a comma, or nothing if each begins a line. */
  readonly separator: ',' | '';
  /** Anchor and tag in YAML. */
  readonly mark: string;
  /** Everything before `head`, including the mark. */
  readonly open: string;
  /** The text before the first item and its comments. */
  readonly head: string;
  readonly items: readonly DataItem[];
  /** The text after the last item. */
  readonly end: string;
  readonly close: string;
  /** The text between `open` and `close` if there are no items. */
  readonly empty: string;
  /** True if a separator follows the last item. */
  readonly isTrailed: boolean;
  /** The usual text between two items. Undefined if there is no example. */
  readonly gap: string | undefined;
}

export interface DataItem {
  /** The key of a map's item, without regard to quotes. */
  readonly key: string | undefined;
  /** White space after the previous item. Undefined for the first item. */
  readonly gap: string | undefined;
  /** Comments directly above the item. */
  readonly above: string;
  /** The key as written, with everything up to the value. */
  readonly name: string;
  readonly value: DataNode;
  /** The text between the value and the separator. */
  readonly middle: string;
  /** Comments and spaces after the item, up to the end of its line. */
  readonly tail: string;
}

export function fieldsOf({ value }: DataItem): readonly DataItem[] {
  return value.kind === 'map' ? value.items : [];
}

export function valueIn(node: DataNode | undefined, field: string): DataNode | undefined {
  return node?.kind === 'map' ? node.items.find(({ key }) => key === field)?.value : undefined;
}

/** Empty if the field has no scalar. */
export function scalarIn(node: DataNode | undefined, field: string): string {
  const value = valueIn(node, field);
  return value?.kind === 'scalar' ? unquoted(value) : '';
}

export function unquoted({ text }: DataNode): string {
  return text.trim().replace(/^["']|["']$/g, '');
}

export interface DataDocument {
  /** A list of the file's values. Only YAML allows several. */
  readonly root: CollectionNode;
  /** True if the text strictly follows its format. */
  readonly isStrict: boolean;
  /** True if most programs for this format accept the text. */
  readonly isUsual: boolean;
}

/** Thrown if the text isn't valid in its format. */
export class MalformedDataError extends Error {}

/**
 * Thrown if the text may be valid but isn't supported here, because it is too large or very
 * unusual.
 */
export class UnsupportedDataError extends MalformedDataError {}

/** The document that `read` returns. Null if the text can't be read. */
export function readOrNull(read: () => DataDocument): DataDocument | null {
  return nullIfThrows((error) => error instanceof MalformedDataError, read);
}

/** The parts of an item that determine a value's id. */
export interface KeyedValue {
  readonly key: string | undefined;
  readonly value: { readonly id: number };
}

/**
 * Assigns ids to values: two values have the same id only if they are equal. Also caches scalars
 * and small collections by their text, so that versions share common parts.
 */
export class ValueInterner {
  readonly collections = new Map<string, CollectionNode>();
  private readonly scalars = new Map<string, ScalarNode>();
  private readonly ids = new Map<string, number>();
  private readonly keys = new Map<string, number>();

  /** `valueOf` returns the value as text. Only strings are in quotes. */
  scalar(text: string, valueOf: () => string): ScalarNode {
    const make = (): ScalarNode => ({ kind: 'scalar', id: internKey(valueOf(), this.ids), text });
    return this.scalars.getOrInsertComputed(text, make);
  }

  /** Ignores the order of a map's keys. A key may occur twice. */
  collection(kind: 'map' | 'list', mark: string, entries: readonly KeyedValue[]): number {
    const parts = entries.map(({ key = '', value }) =>
      kind === 'map' ? `${internKey(key, this.keys)}:${value.id}` : `${value.id}`,
    );
    if (kind === 'map') parts.sort();
    return internKey(`${kind === 'map' ? '{' : '['}${mark} ${parts.join()}`, this.ids);
  }
}
