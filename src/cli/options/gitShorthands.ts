/** Rewrites the spellings of Git's flags that oclif's parser can't read. */
import type { FlagInput } from '@oclif/core/interfaces';

/** These flags may come without a value, which then is this one. */
const WITH_DEFAULT: Readonly<Record<string, string>> = {
  '--color': '--color=always',
  '--pretty': '--format=medium',
};
/** The value of these flags only adjusts how Git draws or guesses, so it is dropped. */
const WITH_IDLE_VALUE =
  /^(--(?:stat|decorate|find-renames|color-moved)(?==)|--word-diff(?==plain$)|-M(?=\d))/;

/** `-5` becomes `--max-count=5`. Leaves paths after `--` and the values of flags as they are. */
export function expandGitShorthands(argv: readonly string[], flags: FlagInput): string[] {
  const takingValue = new Set(
    Object.entries(flags).flatMap(([name, { type, char, aliases = [] }]) =>
      type === 'option' ? [`-${char}`, ...[name, ...aliases].map((word) => `--${word}`)] : [],
    ),
  );
  const expanded: string[] = [];
  for (const [at, word] of argv.entries()) {
    if (word === '--') return [...expanded, ...argv.slice(at)];
    const isValue = takingValue.has(expanded.at(-1) ?? '');
    expanded.push(...(isValue ? [word] : expand(word, 'max-count' in flags)));
  }
  return expanded;
}

function expand(word: string, takesCount: boolean): readonly string[] {
  if (takesCount && /^-\d+$/.test(word)) return [`--max-count=${word.slice(1)}`];
  if (word === '--word-diff=color') return ['--color-words'];
  // The parser would take the next word for the empty value.
  if (/^--(?:format|pretty)=$/.test(word)) return ['--format=tformat:'];
  if (Object.hasOwn(WITH_DEFAULT, word)) return [WITH_DEFAULT[word]!];
  return [WITH_IDLE_VALUE.exec(word)?.[1] ?? word];
}
