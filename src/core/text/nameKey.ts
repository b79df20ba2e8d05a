/**
 * The key by which a typed name is compared with a stored one. A keyboard gives `ä` as one character,
 * and macOS stores it as `a` and a separate accent. Both have one key. Case still counts.
 */

/** All characters below the combining accents are their own key. */
const MAY_COMPOSE = /[\u0300-\uffff]/;
const NOT_ASCII = /[\u0080-\uffff]/;

/** Also takes a path or a pattern. */
export function nameKey(name: string): string {
  return MAY_COMPOSE.test(name) ? name.normalize('NFC') : name;
}

/** False for ASCII, for which no caller needs to look any further. */
export function mayHaveOtherSpelling(name: string): boolean {
  return NOT_ASCII.test(name);
}

/** The name itself, then as a keyboard gives it, then as macOS stores it. Rarer mixtures exist. */
export function usualSpellings(name: string): readonly string[] {
  return [...new Set([name, name.normalize('NFC'), name.normalize('NFD')])];
}

/** For two paths, or two keys. */
export function isAtOrIn(path: string, top: string): boolean {
  return top === '' || path === top || path.startsWith(`${top}/`);
}
