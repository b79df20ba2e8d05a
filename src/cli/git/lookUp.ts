/** Looks up a command line in the table of Git's spellings. */
import { lstatSync } from 'node:fs';
import { resolve } from 'node:path';
import { tryOr, WnError } from '../../core/errors.js';
import { matchPattern, type Captures } from './pattern.js';
import { GIT_FLAGS, GIT_SPELLINGS, type RowText } from './spellings.js';
import { wn, type CommandName } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import { unfinished } from '../../core/hints/commandName.js';

export type GitAnswer =
  | { readonly runs: readonly string[]; readonly differs: UserText | undefined }
  | { readonly says: UserText };

const PATTERNS = Map.groupBy(
  Object.values(GIT_SPELLINGS)
    .flat()
    .flatMap((row) => ('native' in row ? [] : row.git.map((pattern) => ({ pattern, row })))),
  ({ pattern }) => pattern.split(' ')[0]!,
);

/** More words than this would bury the hint, so it keeps its placeholder. */
const WORDS_IN_HINT_MAX = 5;

export function hasGitSpellings(command: string): boolean {
  return PATTERNS.has(command);
}

/**
 * `words` follow the command, and have none of wn's global flags. Null if no row matches. Throws
 * `usage` for a line that wn refuses.
 */
export function answerGitLine(
  command: string,
  words: readonly string[],
  cwd: string,
): GitAnswer | null {
  const exists = (path: string): boolean =>
    tryOr(null, () => lstatSync(resolve(cwd, path))) !== null;
  for (const { pattern, row } of PATTERNS.get(command) ?? []) {
    const captures = matchPattern(pattern, { words, exists });
    if (captures === null) continue;
    if ('runs' in row) return { runs: filledLine(row.runs, captures), differs: row.differs };
    if ('says' in row) return { says: filledText(row.says, captures) };
    throw new WnError('usage', row.why, {
      hint: filledText(row.hint, captures),
    });
  }
  return null;
}

function filledLine(template: string, captures: Captures): readonly string[] {
  return template
    .split(' ')
    .flatMap((part) => (/^[A-Z]/.test(part) ? (captures.get(part) ?? []) : part));
}

export function filledText(text: RowText, captures: Captures = new Map()): UserText {
  if (typeof text !== 'function') return text;
  return text((placeholder) => {
    const [first, ...rest] = captures.get(placeholder) ?? [];
    return first === undefined || rest.length >= WORDS_IN_HINT_MAX
      ? [placeholder]
      : [first, ...rest];
  });
}

/** Commands of wn that Git has, too. Their unknown flags are likely to be Git's. */
const SHARED =
  /^(?:blame|clone|commit|config|diff|difftool|fsck|gc|init|log|mv|pull|push|remote .*|restore|rev-parse|rm|show|status|tag)$/;

/** The hint for an unknown flag that is neither in the table nor a typing error. */
export function hintForOtherFlag(command: string): UserText {
  const help = unfinished(command as CommandName, { help: true });
  return SHARED.test(command)
    ? say`leave it out, or choose from: ${help}; for Git’s spellings: ${wn('help', ['git'])}`
    : say`see ${help}`;
}

/** `flag` is the flag as it was typed. `-sb` is looked up as `-s`. */
export function hintForGitFlag(command: string, flag: string): UserText | undefined {
  const name = flag.startsWith('--') ? flag.split('=')[0]! : flag.slice(0, 2);
  return GIT_FLAGS.find(
    ({ commands, flags }) =>
      commands.split(' ').includes(command) && flags.split(' ').includes(name),
  )?.hint;
}
