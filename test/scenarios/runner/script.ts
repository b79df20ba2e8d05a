/**
 * The notation of scenarios. A line such as `ann$ wn sync` is typed on the machine `ann`. The lines
 * below it are what it prints, with `[exit N]` if it fails. Lines that begin with `# ` between blank
 * lines, or at the top, are comments. `UPDATE=1` rewrites the printed lines.
 *
 *     ann$ [VAR=value] wn …    also cat, cd, cp, echo … > FILE, ls, mkdir, mv, rm
 *     @write ann FILE          writes the lines below into the file
 *     @use NAME                runs `setups/NAME.txt`, whose commands must succeed, and prints nothing
 *     @follow-hint [N] [A=b…]  runs the Nth command that the last hint names, with `b` for the word
 *                              `A`. The command must succeed, even with `UPDATE=1`.
 *
 * These need the simulated world:
 *
 *     ann$ wn … &              starts a command, and shows what it prints at once
 *     @advance 11s             lets time pass, and shows what started commands print meanwhile
 *     @cut ann ben, @heal      drops packets between two machines, or to `storage`; ends all cuts
 *     @clock ann -2h           sets a machine's wall clock wrong
 *     @stop ann, @kill ann, @suspend ann, @resume ann, @wait ann
 *                              act on the last command that the machine started with `&`
 *
 * Tokens, keys and ids appear as `[TOKEN1]`, `[KEY1]` and `[ID1]`, and later lines can use those.
 */

export interface ScriptStep {
  /** Comments and blank lines before the step. */
  readonly before: string;
  readonly line: string;
  /** The expected output, or the content for `@write`. */
  readonly below: string;
}

const STEP = /((?:^\n|(?:(?<=\n\n)|(?<![^]))(?:^#.*\n)+)*)^((?:[\w-]+\$ |@[a-z]).*)\n/m;

export function parseScript(text: string): ScriptStep[] {
  const [start, ...parts] = text.replace(/\n*$/, '\n').split(STEP);
  if (start !== '') throw new Error(`a script begins with a comment or a step, not: ${start}`);
  return Array.from({ length: parts.length / 3 }, (_, step) => {
    const [before = '', line = '', below = ''] = parts.slice(3 * step);
    return { before, line, below };
  });
}

/** Values that differ between runs, and that later lines may need. */
const NUMBERED: readonly (readonly [name: string, pattern: RegExp])[] = [
  ['SECRET', /\bwn[a-z]*\d*[:_.-]?[\w-]{80,}/g],
  ['KEY', /\bz6Mk\w{44}\b/g],
  ['TOKEN', /(?<=\btoken"?[ :]+)\d{6,}/g],
  ['ID', /\b(?![0-9]{11,}\b)(?:[0-9a-hjkmnp-tv-z]{10}|[0-9a-hjkmnp-tv-z]{20,})\b/g],
];

/** English words of ten letters that have only the letters of ids. */
const WORDS = /^(afterwards|agreements|attachment|parameters|references|remembered|statements)$/;

/** Replaces what differs between runs by placeholders, and back. */
export class Placeholders {
  readonly #names = new Map<string, string>();

  constructor(private readonly root: string) {}

  hide(output: string): string {
    let text = output
      .replaceAll(this.root, '[ROOT]')
      .replace(/\b\d{4}-\d\d-\d\d[T ]\d\d:\d\d(:\d\d(\.\d+)?)?Z/g, '[TIME]')
      .replace(/\b\d+(\.\d+)? (ms|kB|MB|KiB|MiB)\b/g, '[N] $2')
      .replace(/ +$/gm, '');
    for (const [kind, pattern] of NUMBERED) {
      text = text.replace(pattern, (value) =>
        WORDS.test(value) ? value : this.#name(kind, value),
      );
    }
    return text;
  }

  /** After a setup, so that a change there doesn't renumber the ids of all scenarios. */
  forgetIds(): void {
    for (const [value, name] of this.#names) if (name.startsWith('[ID')) this.#names.delete(value);
  }

  /** Fills in the placeholders of a typed line. */
  reveal(line: string): string {
    let text = line.replaceAll('[ROOT]', this.root);
    for (const [value, name] of this.#names) text = text.replaceAll(name, value);
    return text;
  }

  #name(kind: string, value: string): string {
    const count = [...this.#names.values()].filter((name) => name.startsWith(`[${kind}`)).length;
    if (!this.#names.has(value)) this.#names.set(value, `[${kind}${count + 1}]`);
    return this.#names.get(value) ?? value;
  }
}
