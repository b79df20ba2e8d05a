/**
 * Finds the command on a line. Global flags may precede its name (`wn -C dir status`), which has
 * one or two words. Doesn't parse the command's own arguments.
 */
import { WnError } from '../core/errors.js';
import type { CommandTable } from './table.js';
import { hintForGitCommand } from './gitHints.js';
import { didYouMeanHint } from './suggest.js';
import { hasFlag } from '../core/text/shellWords.js';

export interface LocatedCommand {
  /** A key of the table. Undefined if the line names no command. */
  readonly id: string | undefined;
  /** Leading flags and all words after the name, for the command's own parser. */
  readonly argv: readonly string[];
}

const LEADING_WITH_VALUE = new Set(['-C', '--directory', '--lock-timeout', '--get']);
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

/** Throws `usage` for an unknown command or leading flag. */
export function locateCommand(argv: readonly string[], table: CommandTable): LocatedCommand {
  const start = argv[0]?.startsWith('-') === true ? countLeading(argv) : 0;
  const first = argv[start];
  if (first === undefined) return { id: undefined, argv };
  // Git lists remotes with `remote -v`.
  const second = first === 'remote' && argv[start + 1] === '-v' ? 'list' : argv[start + 1];
  const id = commandId(table, first, second);
  if (id === undefined) {
    if (table.topics.has(first) && hasFlag(argv, '--help', '-h'))
      return { id: 'help', argv: [first] };
    throw unknownCommand(table, first, second);
  }
  const rest = argv.slice(start + (id === first ? 1 : 2));
  return { id, argv: start === 0 ? rest : [...argv.slice(0, start), ...rest] };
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
  return ids.has(first) ? first : undefined;
}

function countLeading(argv: readonly string[]): number {
  let index = 0;
  for (;;) {
    const token = argv[index];
    if (token?.startsWith('-') !== true) return index;
    if (LEADING_WITH_VALUE.has(token)) {
      if (argv[index + 1] === undefined) throw new WnError('usage', `${token} expects a value`);
      index += 2;
    } else if (LEADING.has(token) || isJoined(token)) index += 1;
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

function unknownCommand(table: CommandTable, first: string, second: string | undefined): WnError {
  const below = table.below(first);
  if (below.length > 0) {
    const message =
      second === undefined || second.startsWith('-')
        ? `wn ${first} needs one of: ${below.join(', ')}`
        : `no command: ${first} ${second}`;
    const hint = didYouMeanHint(second ?? '', below, `wn ${first} `, `see wn help ${first}`);
    return new WnError('usage', message, { hint });
  }
  if (first === 'update' || first === 'upgrade') {
    const hint = 'for the changes of others: wn sync; for a newer program: wn help update';
    return new WnError('usage', `no command: ${first}`, { hint });
  }
  const names = [...table.ids, ...table.topics];
  const hint =
    hintForGitCommand(first) ??
    didYouMeanHint(first, names, 'wn ', 'wn help --all lists the commands');
  return new WnError('usage', `no command: ${first}`, { hint });
}
