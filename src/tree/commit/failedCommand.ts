/** Hints that repeat a failed strong commit. Their commands keep its conditions, and work in its folder. */
import { WnError, type ErrorCode, type WnErrorOptions } from '../../core/errors.js';
import { pathAsShellArgument, shellQuoteIfNeeded } from '../../core/text/shellQuote.js';
import { parentPath } from '../paths/names.js';

/** `--token` and `--expect`. Without them, a new try could write after the claim has ended. */
export interface CommitConditions {
  readonly token?: number | undefined;
  readonly expect?: readonly string[];
}

export interface FailedCommand extends CommitConditions {
  /** Where it ran. Paths are relative to this folder. */
  readonly folder: string;
  /** After a lost race, replaces the advice to keep the user's version. */
  readonly mine?: string | undefined;
}

export const AT_TOP: FailedCommand = { folder: '' };

/** Its hint has paths from the workspace's top and no conditions, until `after` adds them. */
export class StrongCommitError extends WnError {
  readonly #choices: (command: FailedCommand) => string;

  constructor(
    code: ErrorCode,
    message: string,
    choices: (command: FailedCommand) => string,
    options: WnErrorOptions = {},
  ) {
    super(code, message, { ...options, hint: `nothing was changed; ${choices(AT_TOP)}` });
    this.#choices = choices;
  }

  /** The same error, with a hint that fits the command. */
  after(command: FailedCommand): WnError {
    const { code, message, details, cause } = this;
    const hint = `nothing was changed; ${this.#choices(command)}`;
    return new WnError(code, message, { hint, details, cause });
  }
}

/** `words` are flags and arguments, quoted for the shell. */
export function strongCommitLine(conditions: CommitConditions, ...words: string[]): string {
  const expects = (conditions.expect ?? []).map((each) => ` --expect ${shellQuoteIfNeeded(each)}`);
  return ['wn commit --strong', ...words].join(' ') + tokenFlagOf(conditions) + expects.join('');
}

/** Begins with a space, unless it is empty. */
export function tokenFlagOf({ token }: CommitConditions): string {
  return token === undefined ? '' : ` --token ${token}`;
}

export function pathArgument({ folder }: FailedCommand, path: string): string {
  return pathAsShellArgument(pathFrom(folder, path));
}

function pathFrom(folder: string, path: string): string {
  if (folder === '') return path;
  if (path.startsWith(`${folder}/`)) return path.slice(folder.length + 1);
  return `../${pathFrom(parentPath(folder), path)}`;
}
