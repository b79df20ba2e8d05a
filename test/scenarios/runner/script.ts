/**
 * The notation of scenarios. A line such as `ann$ wn sync` is typed on the machine `ann`. The lines
 * below it are what it prints, with `[exit 14 conflict]` if it fails. Lines that begin with `# ` after
 * a blank line, or at the top, are comments. `UPDATE=1` rewrites the printed lines.
 *
 *     ann$ [VAR=value] wn …   may end with `> FILE` or `| LINE`
 *     ann$ mv a b                any other line must succeed; unless `utilities.ts` knows it, it needs
 *                                `sh`, and Windows skips the scenario
 *     @write ann FILE            writes the lines below into the file
 *     @use NAME                  runs `setups/NAME.txt`, whose commands must succeed; prints nothing
 *     @follow-hint [ben$] wn …   runs a command that the last command, or the last one that failed,
 *                                has named. A word in capitals in the hint stands for any word.
 *     @retry [WORD…]             runs the last command that failed again, with more words at its end
 *
 * The command of `@follow-hint` and `@retry` must succeed, even with `UPDATE=1`.
 *
 * These need the simulated world:
 *
 *     ann$ wn … &                starts a command, and shows what it prints at once
 *     @advance 11s               lets time pass, and shows what started commands print meanwhile
 *     @terminal [off]            from here on, a person types the commands in a window of 80 columns
 *     @answer y                  is that person's answer to the next question; the default is no
 *     @cut ann ben, @heal        drops packets between two machines, or to `storage`; ends all cuts
 *     @clock ann -2h             sets a machine's wall clock wrong
 *     @stop ann, @kill ann, @suspend ann, @resume ann, @wait ann
 *                                act on the last command that the machine started with `&`
 *     @log ann TEXT              shows the last line with that text in the log of that command
 *
 * Tokens, keys, ids and the like appear as `[TOKEN1]`, `[KEY1]` and `[ID1]`. Later lines can use those.
 */
import { readFileSync } from 'node:fs';
import { join, sep } from 'node:path';
import { VERSION } from '../../../src/core/version.js';

export const SCENARIOS = join(import.meta.dirname, '..');

export const readScript = (path: string, root = SCENARIOS): string =>
  readFileSync(join(root, path), 'utf8');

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
  ['REQUEST', /\bwn-request-1\.[\w-]+/g],
  ['TICKET', /\bwn-ticket-\d\.[\w-]+/g],
  ['SECRET', /\bwn[a-z]*\d*[:_.-]?[\w-]{80,}/g],
  ['KEY', /\bz6Mk\w{44}\b/g],
  ['TOKEN', /(?<=\btoken"?[ :]+)\d{6,}/g],
  ['CURSOR', /(?<=--after |"next":")[\w-]{20,}/g],
  ['SEAT', /(?<=\bstorage-)[0-9a-f]{8}\b/g],
  ['STAMP', /\b\d{13}\.\d+/g],
  ['ID', /\b(?!\d+\b)(?:[0-9a-hjkmnp-tv-z]{10}|[0-9a-hjkmnp-tv-z]{20,})\b/g],
];

/** The lines in which a new anchor prints its key with a secret. Anywhere else, a secret stays visible. */
const KEY_WITH_SECRET = /(?<=(?:^listening: .*|^ +wn anchors add )wn:\/\/)(z6Mk\w{44})(\w{26})\b/gm;

/** English words of ten letters that have only the letters of ids. */
const WORDS =
  /^(afterwards|agreements|attachment|characters|parameters|references|remembered|statements)$/;

/** Gives the paths below `root` in an output of Windows the form that scripts have. */
function asOnPosix(output: string, root: string): string {
  return [root, JSON.stringify(root).slice(1, -1), root.replaceAll(sep, '/')]
    .reduce((text, form) => text.replaceAll(form, '[ROOT]'), output)
    .replace(/\[ROOT\](\\+[\w.-]+)+/g, (path) => path.replace(/\\+/g, '/'))
    .replace(/(?<=^(?:hint:|there,) .*)(?<=: (?:wn|mv) .*)'(\[ROOT\][\w./-]*)'/gm, '$1');
}

/** Replaces what differs between runs by placeholders, and back. */
export class Placeholders {
  readonly #names = new Map<string, string>();
  /** By the anchor's key. A typed `wn://[KEY1]` has the secret, as it does if a user pastes it. */
  readonly #anchorSecrets = new Map<string, string>();

  constructor(private readonly root: string) {}

  hide(output: string): string {
    let text = (sep === '/' ? output : asOnPosix(output, this.root))
      .replaceAll(this.root, '[ROOT]')
      .replaceAll(`wn ${VERSION}`, 'wn [VERSION]')
      .replaceAll(`"version":"${VERSION}"`, '"version":"[VERSION]"')
      .replace(
        /\b\d{4}-\d\d-\d\d[T ]\d\d:\d\d(:\d\d(\.\d+)?)?(Z|[+-]\d\d:\d\d| [+-]\d{4})/g,
        '[TIME]',
      )
      .replace(/(?<=\baside\/)\d{4}-\d\d-\d\dT\d{6}Z/g, '[TIME]')
      .replace(/\b\d+(\.\d+)? (ms|MB|KiB|MiB)\b/g, '[N] $2')
      .replace(/(?<=^Saved \d+ commits? \()\d+(?= KB)/gm, '[N]')
      .replace(/(?<=^ended: )\w{8}(?=,)|(?<=^ended: ticket )\w+(?=,)/gm, '[NAME]')
      .replace(/(?<=^jobs\/\w+-)\w{8}(?=\.md)/gm, '[RANDOM]')
      .replace(/(?<=\bentry )\d+|(?<=, term )\d+/g, '[N]')
      .replace(/(\w)\1{39,}/g, '$1$1$1[…]')
      .replace(KEY_WITH_SECRET, (_, key, secret) => (this.#anchorSecrets.set(key, secret), key))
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
    let text = line.replaceAll('[ROOT]', this.root.replaceAll(sep, '/'));
    for (const [value, name] of this.#names) text = text.replaceAll(name, value);
    for (const [key, secret] of this.#anchorSecrets)
      text = text.replaceAll(`wn://${key}`, `wn://${key}${secret}`);
    return text;
  }

  #name(kind: string, value: string): string {
    const count = [...this.#names.values()].filter((name) => name.startsWith(`[${kind}`)).length;
    if (!this.#names.has(value)) this.#names.set(value, `[${kind}${count + 1}]`);
    return this.#names.get(value) ?? value;
  }
}
