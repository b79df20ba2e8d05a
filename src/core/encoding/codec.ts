/**
 * Declarative codecs for CBOR formats. A record is described by a table of its fields, and is
 * encoded as a list of their values in that order. One table serves for encoding and decoding, so
 * the two can't disagree. `canonical.ts` defines the CBOR values.
 */
import { asArray, asBytes, asText, asUint, type Canonical } from './canonical.js';
import { fromHex, cachedFromHex, cachedToHex, toHex } from '../bytes.js';
import { WnError } from '../errors.js';

interface AnyCodec {
  readonly encode: (value: never) => Canonical;
  readonly decode: (value: Canonical | undefined) => unknown;
  /**
   * Set if the field may be missing at the end of an encoded record. The decoded object then has
   * the property as `undefined`, or lacks it (`left out`).
   */
  readonly absent?: 'undefined' | 'left out';
}

export interface Codec<T> extends AnyCodec {
  readonly encode: (value: T) => Canonical;
  /** Throws `invalid`. */
  readonly decode: (value: Canonical | undefined) => T;
}

type Fields = Readonly<Record<string, AnyCodec>>;
interface LeftOut {
  readonly absent: 'left out';
}

/** The type that a codec, or a table of fields, stands for. */
export type Decoded<Of extends AnyCodec> = ReturnType<Of['decode']>;
export type DecodedFields<Of extends Fields> = Flat<
  {
    readonly [Name in keyof Of as Of[Name] extends LeftOut ? never : Name]: Decoded<Of[Name]>;
  } & {
    readonly [Name in keyof Of as Of[Name] extends LeftOut ? Name : never]?: Decoded<Of[Name]>;
  }
>;
type Flat<T> = { readonly [Name in keyof T]: T[Name] };

/** A codec for values that need no conversion to be encoded. `decode` validates them. */
export function identityCodec<T extends Canonical>(decode: Codec<T>['decode']): Codec<T> {
  return { encode: (value) => value, decode };
}

export const flag: Codec<boolean> = identityCodec((value) => value === true);
export const uint = (what: string): Codec<number> => identityCodec((value) => asUint(value, what));
export const text = (what: string): Codec<string> => identityCodec((value) => asText(value, what));
export const bytes = (what: string, length?: number): Codec<Uint8Array> =>
  identityCodec((value) => asBytes(value, what, length));

/** An id that is used repeatedly, kept as hex. The conversions are cached. */
export function id(what: string, length = 32): Codec<string> {
  return { encode: cachedFromHex, decode: (value) => cachedToHex(asBytes(value, what, length)) };
}

/** Bytes that are rarely seen twice, such as a hash, kept as hex. */
export function hex(what: string, length = 32): Codec<string> {
  return { encode: fromHex, decode: (value) => toHex(asBytes(value, what, length)) };
}

/** One of these words, encoded as its position. */
export function enumByIndex<const T extends string>(what: string, words: readonly T[]): Codec<T> {
  return {
    encode: (value) => words.indexOf(value),
    decode: (value) => words[asUint(value, what)] ?? unknown(what),
  };
}

/** One of these words, encoded as text. */
export function enumByName<const T extends string>(what: string, names: readonly T[]): Codec<T> {
  return identityCodec((value) => names.find((name) => name === value) ?? unknown(what));
}

function unknown(what: string): never {
  throw new WnError('invalid', `an unknown ${what}`);
}

export function nullable<T>({ encode, decode }: Codec<T>): Codec<T | null> {
  return {
    encode: (value) => (value === null ? null : encode(value)),
    decode: (value) => (value === null ? null : decode(value)),
  };
}

/** A codec for lists of `least` to `most` items. Checks the length before decoding any item. */
export function list<T>(
  what: string,
  { encode, decode }: Codec<T>,
  most = Infinity,
  least = 0,
): Codec<readonly T[]> {
  return {
    encode: (items) => items.map(encode),
    decode: (value) => {
      const items = asArray(value, what);
      if (items.length >= least && items.length <= most) return items.map(decode);
      throw new WnError('invalid', `${items.length} ${what} at once`);
    },
  };
}

/** A field that may be missing, at the end of its record. */
export function optional<T>(codec: Codec<T>): Codec<T> & LeftOut {
  return { ...codec, absent: 'left out' };
}

/**
 * Adds a check to a codec: decoding throws `invalid` with the message `why` unless `fits` passes.
 */
export function validated<T>(codec: Codec<T>, fits: (value: T) => boolean, why: string): Codec<T> {
  const decode = (value: Canonical | undefined): T => {
    const decoded = codec.decode(value);
    if (fits(decoded)) return decoded;
    throw new WnError('invalid', why);
  };
  return { ...codec, decode };
}

export interface RecordCodec<T> extends Codec<T> {
  readonly encode: (value: T) => readonly Canonical[];
}

export function record<Of extends Fields>(
  what: string,
  fields: Of,
): RecordCodec<DecodedFields<Of>> {
  // Made at the first use, because a command loads many more codecs than it uses.
  let list: ReturnType<typeof places> | undefined;
  return {
    encode: (value) => (list ??= places(what, fields, {})).put([], value),
    decode: (value) => (list ??= places(what, fields, {})).take(value) as DecodedFields<Of>,
  };
}

type Variants = Readonly<Record<string, Fields>>;
type Tagged<Tag extends string, Of extends Variants> = {
  [Kind in keyof Of]: Flat<{ readonly [Name in Tag]: Kind } & DecodedFields<Of[Kind]>>;
}[keyof Of];

/**
 * Records of several kinds, told apart by the field `tag`. A list begins with its kind's number:
 * the position in the table, counted from `first`. At a kind in `jumps`, the count goes on from the
 * number given there.
 */
export function union<Tag extends string, Of extends Variants>(
  what: string,
  tag: Tag,
  variants: Of,
  first = 0,
  jumps: Partial<Record<keyof Of, number>> = {},
): Codec<Tagged<Tag, Of>> & { readonly kindOf: (number: number) => keyof Of | undefined } {
  const names: string[] = [];
  const kinds: ReturnType<typeof places>[] = [];
  for (const [name, fields] of Object.entries(variants)) {
    const number = jumps[name] ?? Math.max(first, names.length);
    names[number] = name;
    kinds[number] = places(`${name} (${what})`, fields, { [tag]: name });
  }
  return {
    kindOf: (number) => names[number],
    encode(value) {
      const number = names.indexOf(value[tag] as string);
      return kinds[number]?.put([number], value) ?? unknown(what);
    },
    decode(value) {
      const number = asUint(asArray(value, what)[0], `kind of ${what}`);
      return (kinds[number]?.take(value) ?? unknown(what)) as Tagged<Tag, Of>;
    },
  };
}

/**
 * Converts between an object and the list of its fields' values. With a `tag`, the list begins with
 * the variant's number.
 */
function places(what: string, fields: Fields, tag: Readonly<Record<string, string>>) {
  const codecs = Object.entries(fields).map(([name, codec]) => ({ name, ...codec }));
  const head = Object.keys(tag).length;
  const most = head + codecs.length;
  const least = most - codecs.filter(({ absent }) => absent !== undefined).length;
  // V8 fills a copy of an object much faster than it adds fields to one.
  const always = codecs.filter(({ absent }) => absent !== 'left out');
  const blank = { ...tag, ...Object.fromEntries(always.map(({ name }) => [name, undefined])) };
  return {
    put(parts: Canonical[], value: object): readonly Canonical[] {
      for (const { name, encode, absent } of codecs) {
        const part = (value as Readonly<Record<string, never>>)[name] as never;
        if (absent === undefined || part !== undefined) parts.push(encode(part));
      }
      return parts;
    },
    take(value: Canonical | undefined): object {
      const { length } = asArray(value, what);
      const parts = asArray(value, what, length === least ? least : most);
      const made: Record<string, unknown> = { ...blank };
      for (let at = head; at < length; at++) {
        const codec = codecs[at - head];
        if (codec !== undefined) made[codec.name] = codec.decode(parts[at]);
      }
      return made;
    },
  };
}
