/** Converts errors of oclif's parser to usage errors with a hint. */
import { needsCopyError } from '../app/runner/access.js';
import { WnError } from '../core/errors.js';
import { hintForGitFlag, hintForOtherFlag } from './git/lookUp.js';
import { nearestWord } from './suggest.js';
import { commandName, unfinished } from '../core/hints/commandName.js';
import { wn, type CommandName } from '../core/hints/commandLine.js';
import { say, type UserText } from '../core/phrase.js';

/** The properties that distinguish oclif's parse errors. oclif doesn't export their classes. */
interface ParseError extends Error {
  readonly args?: readonly (string | { readonly name: string })[];
  readonly flags?: readonly string[];
}

/**
 * Converts errors that the parser threw: its own, and those of a flag's `parse`, whose message it
 * has changed. A TypeError or RangeError is a bug and stays as it is.
 */
export function toUsageError(
  error: unknown,
  command: string,
  flags: readonly string[],
  requiredArgs: readonly string[],
): unknown {
  if (!(error instanceof Error)) return error;
  if (error instanceof TypeError || error instanceof RangeError) return error;
  const hint = say`see ${unfinished(command as CommandName, { help: true })}`;
  const { args, flags: unknownFlags } = error as ParseError;
  if (unknownFlags !== undefined) {
    const [unknown = ''] = unknownFlags;
    if (/^--ticket(=|$)/.test(unknown) && command !== 'join')
      return needsCopyError(commandName(command as CommandName));
    const habit = hintForGitFlag(command, unknown);
    if (habit !== undefined)
      return new WnError('usage', `unknown flag: ${unknown}`, { hint: habit });
    const guess = nearestWord(unknown, flags);
    return new WnError('usage', `unknown flag: ${unknownFlags.join(', ')}`, {
      hint: guess === undefined ? hintForOtherFlag(command) : say`did you mean ${guess}? ${hint}`,
    });
  }
  if (args !== undefined) {
    const what = typeof args[0] === 'string' ? 'unexpected' : 'missing';
    // People type from the left, but the parser fills the arguments after a list first.
    const names =
      what === 'missing'
        ? requiredArgs.slice(-args.length).map((name) => name.toUpperCase())
        : args.filter((arg) => typeof arg === 'string');
    const noun = args.length === 1 ? 'argument' : 'arguments';
    const meant = what === 'unexpected' ? hintForPersonName(command, names) : undefined;
    return new WnError('usage', `${what} ${noun}: ${names.join(', ')}`, { hint: meant ?? hint });
  }
  if (error instanceof WnError && error.code !== 'usage')
    return Object.assign(error, { message: cleanMessage(error.message) });
  const own = error instanceof WnError ? error.wording.hint : undefined;
  return new WnError('usage', cleanMessage(error.message), { hint: own ?? hint, cause: error });
}

function hintForPersonName(command: string, [word = '']: readonly string[]): UserText | undefined {
  if (command === 'invite')
    return say`to invite a person: ${wn('member add', [word], { out: 'FILE' })}`;
  if (command !== 'member add') return undefined;
  return say`a name is one word, such as ben.smith: ${wn('member add', ['NAME'], { out: 'FILE' })}`;
}

/** oclif's message without colours, line breaks and oclif's own hint. */
function cleanMessage(message: string): string {
  const text = message
    // eslint-disable-next-line no-control-regex -- the escape character starts a colour
    .replace(/\u001b\[[0-9;]*m/g, '')
    .replace(/\n?See more help with --help/, '')
    .replace(/^Parsing (--\S+)\s+/, '$1: ')
    .replace(/^The following errors? occurred:\s*/, '')
    .trim()
    .replace(/\s*\n\s*/g, '; ');
  return text.charAt(0).toLowerCase() + text.slice(1);
}
