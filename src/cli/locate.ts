/**
 * Finds the command on a line. Global flags may precede its name (`wn -C dir status`), which has
 * one or two words. Translates Git's spellings, but doesn't parse the command's own arguments.
 */
import { isAbsolute } from 'node:path';
import { WnError } from '../core/errors.js';
import type { CommandTable } from './table.js';
import { answerGitLine, hasGitSpellings } from './git/lookUp.js';
import { GIT_FLAG_SYNONYMS } from './git/spellings.js';
import { unknownCommand, commandOfTwinTopic } from './unknownCommand.js';
import { hasFlag } from '../core/text/shellWords.js';
import { resolveTyped } from '../node/disk/nativePaths.js';
import type { UserText } from '../core/phrase.js';

export interface LocatedCommand {
  /** A key of the table. Undefined if the line names no command. */
  readonly id: string | undefined;
  /** Leading flags and all words after the name, for the command's own parser. */
  readonly argv: readonly string[];
  /** A warning for a line of Git's whose effect isn't quite the same here. */
  readonly differs?: UserText | undefined;
  /** The whole answer to a line of Git's that leaves nothing to do. */
  readonly says?: UserText;
}

const LEADING_WITH_VALUE = new Set(['-C', '--directory', '--lock-timeout', '--get']);
/** Git's flags before the command that turn the pager off. */
const NO_PAGER = new Set(['--no-pager', '-P']);
const LEADING = new Set([
  '--json',
  '-q',
  '--quiet',
  '--verbose',
  '--no-color',
  '-h',
  '--help',
  '--version',
]);

/** Throws `usage` for an unknown command or leading flag, and for a line of Git's that wn refuses. */
export function locateCommand(
  argv: readonly string[],
  table: CommandTable,
  cwd: string,
): LocatedCommand {
  const start = countLeading(argv);
  // A program may put its own `-C` before the words of a hint, which repeats that flag.
  const [own, again] = [argv.indexOf('-C'), argv.lastIndexOf('-C', start)];
  if (own < again && argv[own + 1] === argv[again + 1] && isAbsolute(argv[own + 1]!))
    return locateCommand(argv.toSpliced(again, 2), table, cwd);
  const first = argv[start];
  if (first === undefined || !hasGitSpellings(first)) return locateOwn(argv, table);
  if (hasFlag(argv, '--help', '-h')) {
    const isOwn = table.ids.has(first) || table.topics.has(first);
    return isOwn ? locateOwn(argv, table) : { id: 'help', argv: [first] };
  }
  const { globals, words, directory } = splitGlobalFlags(argv.toSpliced(start, 1));
  const answer = answerGitLine(first, words, resolveTyped(cwd, directory));
  if (answer === null) return locateOwn(argv, table);
  if ('says' in answer) return { id: first, argv: [], says: answer.says };
  return { ...locateOwn([...globals, ...answer.runs], table), differs: answer.differs };
}

export function refusesPager(argv: readonly string[]): boolean {
  return argv.slice(0, countLeading(argv)).some((word) => NO_PAGER.has(word));
}

/** The value of `-C`, for hints that come before a command has parsed its flags. */
export function typedDirectory(argv: readonly string[]): string | undefined {
  const { directory } = splitGlobalFlags(argv);
  return directory === '.' ? undefined : directory;
}

function splitGlobalFlags(argv: readonly string[]): {
  globals: string[];
  words: string[];
  directory: string;
} {
  const [globals, words]: [string[], string[]] = [[], []];
  let directory = '.';
  for (let at = 0; at < argv.length; at++) {
    const word = argv[at]!;
    if (word === '--') return { globals, words: [...words, ...argv.slice(at)], directory };
    // In `config --get user.name`, the flag is Git's.
    const hasValue =
      LEADING_WITH_VALUE.has(word) &&
      !(word === '--get' && /^(user|remote)\./.test(argv[at + 1] ?? ''));
    const value = hasValue ? argv.slice(at + 1, ++at + 1) : [];
    if (hasValue || LEADING.has(word) || isJoined(word)) globals.push(word, ...value);
    else if (!NO_PAGER.has(word)) words.push(word);
    const joined = /^(?:-C|--directory=?)(.*)/.exec(word)?.[1];
    if (joined !== undefined) directory = value[0] ?? joined;
  }
  return { globals, words, directory };
}

function locateOwn(argv: readonly string[], table: CommandTable): LocatedCommand {
  const start = countLeading(argv);
  const first = argv[start];
  if (first === undefined) return { id: undefined, argv };
  const second = argv[start + 1];
  const leading = argv.slice(0, start).filter((word) => !NO_PAGER.has(word));
  const id = commandId(table, first, second);
  if (id === undefined) {
    if (table.topics.has(first) && hasFlag(argv, '--help', '-h'))
      return { id: 'help', argv: [first] };
    throw unknownCommand(table, leading, argv.slice(start));
  }
  const rest = withSynonyms(id, argv.slice(start + (id === first ? 1 : 2)));
  if (start === 0) return { id, argv: rest };
  return { id, argv: [...leading, ...rest] };
}

function withSynonyms(id: string, words: readonly string[]): readonly string[] {
  const synonyms = GIT_FLAG_SYNONYMS[id];
  if (synonyms === undefined) return words;
  const end = words.includes('--') ? words.indexOf('--') : words.length;
  return words.flatMap((word, at) => (at < end ? synonyms.get(word) : undefined) ?? word);
}

function commandId(
  { ids, topics }: CommandTable,
  first: string,
  second: string | undefined,
): string | undefined {
  if (second !== undefined && topics.has(first)) {
    const pair = `${first} ${second}`;
    if (ids.has(pair)) return pair;
  }
  const isMistyped = topics.has(first) && commandOfTwinTopic(ids, first, second) !== undefined;
  return ids.has(first) && !isMistyped ? first : undefined;
}

function countLeading(argv: readonly string[]): number {
  let index = 0;
  for (;;) {
    const token = argv[index];
    if (token?.startsWith('-') !== true) return index;
    if (LEADING_WITH_VALUE.has(token)) {
      if (argv[index + 1] === undefined) throw new WnError('usage', `${token} expects a value`);
      index += 2;
    } else if (LEADING.has(token) || NO_PAGER.has(token) || isJoined(token)) index += 1;
    else {
      throw new WnError('usage', `unknown flag: ${token}`, {
        hint: 'only global flags stand before the command; see wn --help',
      });
    }
  }
}

/** A flag and its value in one word: `-Cdir`, `--lock-timeout=2s`. */
function isJoined(token: string): boolean {
  return /^(-C.|--directory=|--lock-timeout=|--get=)/.test(token);
}
