/** Sorts the words of a command line, so that a hint can repeat the line with one part changed. */
import type { TypedCommandLine, TypedPart } from '../core/phrase.js';

interface FlagSpelling {
  readonly type: string;
  readonly char?: string | undefined;
  readonly aliases?: readonly string[] | undefined;
  readonly charAliases?: readonly string[] | undefined;
}

/** Accepts any line, since the parser may have refused it. An unknown flag counts as a switch. */
export function splitTypedLine(
  argv: readonly string[],
  flags: Readonly<Record<string, FlagSpelling>>,
): TypedCommandLine {
  const names = new Map<string, string>();
  for (const [name, { char, aliases = [], charAliases = [] }] of Object.entries(flags)) {
    for (const word of [name, ...aliases]) names.set(`--${word}`, name);
    for (const letter of [char ?? [], charAliases].flat()) names.set(`-${letter}`, name);
  }
  const parts: TypedPart[] = [];
  const rest = [...argv];
  for (let word = rest.shift(); word !== undefined && word !== '--'; word = rest.shift()) {
    if (!/^-./.test(word)) {
      parts.push({ flag: null, words: [word] });
      continue;
    }
    const isLong = word.startsWith('--');
    const spelling = isLong ? word.split('=', 1)[0]! : word.slice(0, 2);
    const attached = word.slice(spelling.length);
    const name = names.get(spelling);
    const flag = name ?? spelling;
    if (name !== undefined && flags[name]!.type === 'option') {
      const words = attached === '' ? [word, ...rest.splice(0, 1)] : [word];
      parts.push({ flag, words, value: words[1] ?? attached.replace(/^=/, '') });
    } else if (name !== undefined && !isLong && attached !== '') {
      // A cluster such as `-qm` contains several flags.
      parts.push({ flag, words: [spelling] });
      rest.unshift(`-${attached}`);
    } else parts.push({ flag, words: [word] });
  }
  return { parts, trailing: rest };
}
