/**
 * Matches a command line against a pattern of `spellings.ts`. After the command, a pattern has:
 *
 *     list|show     one of these words; `alias.*` is any word with that beginning
 *     -b|-B         one of these flags, anywhere before `--`, also in a cluster such as `-fb`
 *     -t|--tool=NAME  such a flag with a value, in the same word or the next
 *     REV           any word; FILE is a word that names something on disk
 *     PATH…         one or more such words
 *     [--]          an optional part
 *     …             any other words and flags
 */

export interface GitLine {
  /** The words after the command, without wn's global flags. */
  readonly words: readonly string[];
  readonly exists: (path: string) => boolean;
}

/** The words of the line, by the placeholder that they stand for. */
export type Captures = ReadonlyMap<string, readonly string[]>;

const ANY_REST = '…';

function isFlag(word: string): boolean {
  return /^-./.test(word) && word !== '--';
}

function withoutBrackets(part: string): string {
  return part.replace(/^\[(.*)\]$/, '$1');
}

function flagNames(word: string): readonly string[] {
  if (/^-[a-z]+$/i.test(word)) return Array.from(word.slice(1), (char) => `-${char}`);
  return word.split('=', 1);
}

/** Null if the line doesn't match. The caller has compared the command. */
export function matchPattern(pattern: string, line: GitLine): Captures | null {
  const [part, flags, name] = / (-\S+)=([A-Z]+)\b/.exec(pattern) ?? [];
  if (part === undefined) return matchWords(pattern, line);
  const words = line.words.flatMap((word) => /^(--[a-z-]+)=(.*)$/s.exec(word)?.slice(1) ?? word);
  const at = words.findIndex((word) => flags!.split('|').includes(word));
  const value = at < 0 ? undefined : words[at + 1];
  if (value === undefined) return null;
  const rest = matchWords(pattern.replace(part, ''), { ...line, words: words.toSpliced(at, 2) });
  return rest && new Map([[name!, [value]], ...rest]);
}

function matchWords(pattern: string, { words, exists }: GitLine): Captures | null {
  const parts = pattern.split(' ').slice(1);
  const end = words.includes('--') ? words.indexOf('--') : words.length;
  const flags = new Set(words.slice(0, end).filter(isFlag).flatMap(flagNames));
  const isFlagPart = (part: string): boolean => isFlag(withoutBrackets(part));
  for (const part of parts.filter(isFlagPart)) {
    const given = withoutBrackets(part)
      .split('|')
      .filter((flag) => flags.delete(flag));
    if (given.length === 0 && !part.startsWith('[')) return null;
  }
  if (flags.size > 0 && !parts.includes(ANY_REST)) return null;
  const operands = words.filter((word, at) => at >= end || !isFlag(word));
  return matchOperands(
    parts.filter((part) => !isFlagPart(part)),
    operands,
    exists,
  );
}

function matchOperands(
  [part, ...parts]: readonly string[],
  operands: readonly string[],
  exists: GitLine['exists'],
): Captures | null {
  if (part === ANY_REST) return new Map();
  if (part === undefined) return operands.length === 0 ? new Map() : null;
  const name = withoutBrackets(part);
  const taken = name.endsWith('…') ? operands : operands.slice(0, 1);
  const isMatch = taken.length > 0 && taken.every((word) => fits(name, word, exists));
  const rest = isMatch ? matchOperands(parts, operands.slice(taken.length), exists) : null;
  if (rest !== null) return new Map([[name, taken], ...rest]);
  return name === part ? null : matchOperands(parts, operands, exists);
}

function fits(part: string, word: string, exists: GitLine['exists']): boolean {
  if (/^FILE…?$/.test(part)) return exists(word);
  if (/^(?!HEAD)[A-Z]+…?$/.test(part)) return word !== '--';
  return part
    .split('|')
    .some((each) => (each.endsWith('*') ? word.startsWith(each.slice(0, -1)) : word === each));
}
