/** Finds the stored spelling of a typed path, name by name. An exact name wins over one with its key. */
import { mayHaveOtherSpelling, nameKey, usualSpellings } from '../core/text/nameKey.js';
import type { View, ViewEntry } from './view.js';

/** A tree of names, such as a view or the disk. Folders are paths, and '' is the top. */
export interface NameTree {
  /** The object that the names come from. Listings are remembered while it lives. */
  readonly source: object;
  /** True if `has` accepts any spelling, so that only a listing tells the stored one. */
  readonly acceptsAnySpelling?: boolean;
  has(folder: string, name: string): boolean;
  list(folder: string): readonly string[];
}

export interface Spelling {
  /** From the first missing name on, the path is as it was typed. */
  readonly path: string;
  readonly exists: boolean;
}

export function namesInView(view: View): NameTree {
  return {
    source: view,
    has: (folder, name) => view.entry(below(folder, name)) !== null,
    list: (folder) => (view.children(folder) ?? []).map(({ name }) => name),
  };
}

export function spellingInView(view: View, typed: string): string {
  return mayHaveOtherSpelling(typed) ? spellingIn([namesInView(view)], typed).path : typed;
}

/** Like `View.entry`, for a typed path. */
export function entryByKey(view: View, typed: string): ViewEntry | null {
  return view.entry(spellingInView(view, typed));
}

/** Of several other spellings, that of the first tree counts. */
export function spellingIn(trees: readonly NameTree[], typed: string): Spelling {
  const names = typed.split('/');
  let path = '';
  for (const [at, name] of names.entries()) {
    const stored = bestSpelling(trees, path, name);
    if (stored === undefined)
      return { path: below(path, names.slice(at).join('/')), exists: false };
    path = below(path, stored);
  }
  return { path, exists: true };
}

function bestSpelling(
  trees: readonly NameTree[],
  folder: string,
  name: string,
): string | undefined {
  let other: string | undefined;
  for (const tree of trees) {
    const [first] = spellingsOfName(tree, folder, name);
    if (first === name) return name;
    other ??= first;
  }
  return other;
}

/** All paths in a tree that have the key of `typed`. Exact names come first. */
export function allSpellingsIn(tree: NameTree, typed: string): readonly string[] {
  let paths = [''];
  for (const name of typed.split('/')) {
    paths = paths.flatMap((folder) =>
      [...spellingsOfName(tree, folder, name)].map((stored) => below(folder, stored)),
    );
  }
  return paths;
}

/** The exact name comes first. The folder is listed only if the caller reads past the usual spellings. */
function* spellingsOfName(tree: NameTree, folder: string, name: string): Generator<string> {
  const isHere = (each: string): boolean => tree.has(folder, each);
  if (!mayHaveOtherSpelling(name)) {
    if (isHere(name)) yield name;
  } else if (tree.acceptsAnySpelling === true) {
    if (isHere(name)) yield* listedWithKey(tree, folder, name, true);
  } else {
    const usual = usualSpellings(name);
    for (const each of usual) if (isHere(each)) yield each;
    yield* listedWithKey(tree, folder, name).filter(
      (each) => !usual.includes(each) && isHere(each),
    );
  }
}

/**
 * A listing serves one more look-up for each so many names in it. Otherwise a command with
 * thousands of new names would list their folder thousands of times.
 */
const NAMES_PER_LOOK_UP = 64;

interface Listing {
  readonly byKey: ReadonlyMap<string, readonly string[]>;
  lookUpsLeft: number;
}

const LISTINGS = new WeakMap<object, Map<string, Listing>>();

/** `isExpected` lists the folder again if a remembered listing lacks the name. */
function listedWithKey(
  tree: NameTree,
  folder: string,
  name: string,
  isExpected = false,
): readonly string[] {
  const listings = LISTINGS.getOrInsertComputed(tree.source, () => new Map<string, Listing>());
  let listing = listings.get(folder);
  if (listing === undefined || (isExpected && !listing.byKey.has(nameKey(name)))) {
    const names = tree.list(folder);
    const byKey = Map.groupBy(names.filter(mayHaveOtherSpelling), nameKey);
    listing = { byKey, lookUpsLeft: Math.floor(names.length / NAMES_PER_LOOK_UP) };
  }
  if (listing.lookUpsLeft-- > 0) listings.set(folder, listing);
  else listings.delete(folder);
  return listing.byKey.get(nameKey(name)) ?? [];
}

function below(folder: string, name: string): string {
  return folder === '' ? name : `${folder}/${name}`;
}
