/** Finds the words that Tab offers at the end of a command line. */
import { tryOr } from '../../core/errors.js';
import { splitWords } from '../../core/text/shellWords.js';
import { SETTINGS } from '../../repo/config/api.js';
import type { CommandDescription, FlagDescription } from './describe.js';
import { isGlobalFlag, TOPIC_SUMMARIES } from './help.js';

export type TabOffer = readonly [word: string, summary?: string | undefined];
export type NameKind = 'remote' | 'tag' | 'member' | 'device';
/** Reads names from the workspace. `directory` is the value of `-C`. */
type NameReader = (kind: NameKind, directory: string) => Promise<readonly string[]>;

export interface TypedLine {
  /** The finished words after the program's name, without their quotes. */
  readonly words: readonly string[];
  readonly current: string;
  readonly openQuote: string;
}

export function readTypedLine(line: string): TypedLine {
  for (const openQuote of ['', "'", '"']) {
    // The added letter makes a last word even after a space.
    const words = tryOr([], () => splitWords(`${line}x${openQuote}`));
    const last = words.at(-1);
    if (last !== undefined)
      return { words: words.slice(1, -1), current: last.slice(0, -1), openQuote };
  }
  return { words: [], current: '', openQuote: '' };
}

/** The keys are an argument's or flag's name, with or without its command, or a flag's value. */
const NAME_KINDS: Readonly<Record<string, readonly NameKind[]>> = {
  remote: ['remote'],
  REMOTE: ['remote'],
  'remote get-url name': ['remote'],
  'remote set-url name': ['remote'],
  'remote remove name': ['remote'],
  rev: ['tag'],
  REV: ['tag'],
  'tag name': ['tag'],
  member: ['member'],
  'member invite name': ['member'],
  'member list text': ['member'],
  device: ['device'],
  DEVICE: ['device'],
  'device list text': ['device'],
  'anchor owner device': [],
  'anchors remove device': ['device', 'remote'],
  author: ['member', 'device'],
};

interface LinePosition {
  readonly command: CommandDescription | undefined;
  readonly flags: readonly FlagDescription[];
  /** All words but flags and their values, beginning with the command's name. */
  readonly names: readonly string[];
  readonly directory: string;
  /** The flag whose value comes next. */
  readonly openFlag: FlagDescription | undefined;
}

function positionAfter(words: readonly string[], all: readonly CommandDescription[]): LinePosition {
  const names: string[] = [];
  let command: CommandDescription | undefined;
  let openFlag: FlagDescription | undefined;
  let flags: readonly FlagDescription[] = all[0]!.flags.filter(isGlobalFlag);
  let directory = '.';
  for (const word of words.flatMap(splitAttachedValue)) {
    if (openFlag !== undefined) {
      if (openFlag.name === 'directory') directory = word;
      openFlag = undefined;
    } else if (word.startsWith('-')) {
      openFlag = flags.find((flag) => flag.type === 'option' && flagWords(flag).includes(word));
    } else {
      names.push(word);
      if (names.length <= 2) command = all.find(({ id }) => id === names.join(' ')) ?? command;
      flags = command?.flags ?? flags;
    }
  }
  return { command, flags, names, directory, openFlag };
}

/** Splits `--at=v1` and `-Cnotes`. */
function splitAttachedValue(word: string): string[] {
  return /^(--[^=]+(?==)|-C(?=.))=?(.*)$/.exec(word)?.slice(1) ?? [word];
}

function flagWords(flag: FlagDescription): string[] {
  const words = [`--${flag.name}`];
  if (flag.allowNo === true) words.push(`--no-${flag.name}`);
  if (flag.char !== undefined) words.push(`-${flag.char}`);
  return words;
}

/** The words that can follow `names` in a command's name. */
function commandWords(names: readonly string[], all: readonly CommandDescription[]): TabOffer[] {
  const start = names.map((name) => `${name} `).join('');
  return all
    .filter(({ id, hidden }) => !hidden && id.startsWith(start))
    .map(({ id }) => id.split(' ')[names.length]!)
    .map((word) => [word, all.find(({ id }) => id === start + word)?.summary]);
}

async function offersAt(
  { command, names, directory, openFlag }: LinePosition,
  all: readonly CommandDescription[],
  readNames: NameReader,
): Promise<readonly TabOffer[]> {
  const { id = '', args = [] } = command ?? {};
  const operands = names.slice(id.split(' ').length);
  const slot = openFlag ?? args[operands.length] ?? args.find(({ multiple }) => multiple);
  if (slot === undefined) return commandWords(names, all);
  const key = `${id} ${slot.name}`;
  if (key === 'help command')
    return [...(operands.length === 0 ? TOPIC_SUMMARIES : []), ...commandWords(operands, all)];
  const words = key === 'config key' ? Object.keys(SETTINGS) : (slot.options ?? []);
  const kinds = NAME_KINDS[key] ?? NAME_KINDS[slot.name] ?? NAME_KINDS[openFlag?.helpValue ?? ''];
  const lists = [words];
  for (const kind of kinds ?? []) lists.push(await readNames(kind, directory));
  return lists.flat().map((word) => [word]);
}

/** Returns nothing where the shell should complete a path. */
export async function findOffers(
  { words, current }: TypedLine,
  all: readonly CommandDescription[],
  readNames: NameReader,
): Promise<readonly TabOffer[]> {
  if (words.includes('--') || /[<>]$/.test(words.at(-1) ?? '')) return [];
  const [attached = '', ...flag] = /^(--[^=]+)=/.exec(current) ?? [];
  const position = positionAfter([...words, ...flag], all);
  const offers =
    position.openFlag === undefined && current.startsWith('-')
      ? position.flags.flatMap((one) =>
          flagWords(one).map((word): TabOffer => [word, one.description]),
        )
      : (await offersAt(position, all, readNames)).map(([word, text]): TabOffer => [
          attached + word,
          text,
        ]);
  // Other people choose names, and a control character in one would reach the terminal.
  const fitting = offers.filter(([word]) => word.startsWith(current) && !/\p{Cc}/u.test(word));
  return [...new Map(fitting.map(([word, summary]) => [word, summary?.split('\n')[0]]))];
}
