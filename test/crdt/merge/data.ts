/** Random structured data, and random edits that are marked with their author. */
import * as fc from 'fast-check';

export type Data = string | readonly Data[] | { readonly [key: string]: Data };

interface Edit {
  /** Index among all places in the data, counted from its root. */
  readonly place: number;
  readonly kind: 'change' | 'add' | 'delete' | 'move';
}

const tree = fc.letrec<{ node: Shape; inList: Shape; list: Shape; map: Shape; leaf: Shape }>(
  (tie) => ({
    leaf: fc.constant('leaf' as const),
    list: fc.array(tie('inList'), { maxLength: 5 }),
    map: fc
      .array(tie('node'), { maxLength: 5 })
      .map((values) => Object.fromEntries(values.map((value, at) => [`key${at}`, value]))),
    node: fc.oneof({ maxDepth: 4, withCrossShrink: true }, tie('leaf'), tie('map'), tie('list')),
    // A list within a list has no name, so an edited one may count as new.
    inList: fc.oneof({ maxDepth: 4, withCrossShrink: true }, tie('leaf'), tie('map')),
  }),
);

type Shape = 'leaf' | Shape[] | { [key: string]: Shape };

const edits = fc.array(
  fc.record<Edit>({
    place: fc.nat(100),
    kind: fc.constantFrom('change', 'add', 'delete', 'move'),
  }),
  { maxLength: 4 },
);

/** Three versions. Equal texts always come from the common version. */
export const versions = fc
  .record({ shape: fc.oneof(tree.map, tree.list), earlier: edits, later: edits })
  .map(({ shape, earlier, later }) => {
    const base = named(shape, '', counter('base'));
    return { base, earlier: edited(base, earlier, 'earlier'), later: edited(base, later, 'later') };
  });

function counter(author: string): () => string {
  let count = 0;
  return () => `${author}${(count += 1)}.`;
}

/** Adds an id to each object in a list. */
function named(shape: Shape, id: string, next: () => string): Data {
  if (shape === 'leaf') return next();
  if (Array.isArray(shape)) return shape.map((item) => named(item, next(), next));
  const fields = Object.entries(shape).map(([key, value]) => [key, named(value, '', next)]);
  return Object.fromEntries(id === '' ? fields : [['id', id], ...fields]);
}

function edited(data: Data, edits: readonly Edit[], author: string): Data {
  const next = counter(author);
  const result = structuredClone(data) as Mutable;
  for (const { place, kind } of edits) {
    const places = [...placesIn(result)];
    const found = places[place % (places.length || 1)];
    if (found !== undefined) edit(found, kind, next);
  }
  return result;
}

type Mutable = string | Mutable[] | { [key: string]: Mutable };
type Place = readonly [within: Exclude<Mutable, string>, key: string];

function* placesIn(data: Mutable): Iterable<Place> {
  if (typeof data === 'string') return;
  for (const [key, value] of Object.entries(data)) {
    if (key === 'id') continue;
    yield [data, key];
    yield* placesIn(value);
  }
}

function edit([within, key]: Place, kind: Edit['kind'], next: () => string): void {
  if (Array.isArray(within)) {
    const at = Number(key);
    if (kind === 'change') within[at] = changed(within[at]!, next);
    else if (kind === 'add') within.splice(at, 0, next());
    else {
      const [item] = within.splice(at, 1);
      if (kind === 'move') within.splice((at * 7) % (within.length + 1), 0, item!);
    }
  } else if (kind === 'delete') delete within[key];
  else if (kind === 'add') within[next()] = next();
  else within[key] = changed(within[key]!, next);
}

/** Changes only texts. Lists and maps are edited inside. */
function changed(data: Mutable, next: () => string): Mutable {
  return typeof data === 'string' ? next() : data;
}

/** The texts in the data, without keys. */
export function textsIn(data: Data): readonly string[] {
  return typeof data === 'string' ? [data] : Object.values(data).flatMap(textsIn);
}

/** The data as text, with lists in a normalised order. */
export function unordered(data: Data): string {
  if (typeof data === 'string') return JSON.stringify(data);
  if (Array.isArray(data)) return `[${data.map(unordered).sort().join()}]`;
  const entries = Object.entries(data).map(([key, value]) => `${key}:${unordered(value)}`);
  return `{${entries.sort().join()}}`;
}
