/**
 * Parses a command's line with oclif's parser. The parser's cost grows with the number of flags: 65
 * µs for a dozen, 10 µs for none. A batch parses thousands of lines per second, so the parser only
 * gets flags that the line can mention. The others get their defaults, and a line without flags
 * skips the parser.
 *
 * Three defaults of the parser are turned off. It never reads a missing argument from stdin, a
 * repeatable flag takes one value each time, and `--constructor` isn't a flag.
 */
import { parse as oclifParse } from '@oclif/core/parser';
import type { ArgInput, FlagInput } from '@oclif/core/interfaces';
import { toUsageError } from './usageError.js';
import { WnError } from '../core/errors.js';

export interface ParsableCommand {
  id: string;
  readonly args: ArgInput;
  readonly flags: FlagInput;
  readonly baseFlags: FlagInput;
}

export interface ParsedCommandLine {
  readonly args: Record<string, unknown>;
  readonly flags: Readonly<Record<string, unknown>>;
}

interface Spec {
  readonly args: ArgInput;
  readonly flags: FlagInput;
  /** Flags that the parser always needs: required ones and those with rules. */
  readonly always: readonly string[];
  readonly byChar: ReadonlyMap<string, string>;
  readonly byWord: ReadonlyMap<string, string>;
  readonly defaults: readonly (readonly [name: string, value: unknown])[];
  /** The flags of a line without any. All such lines share this object. */
  readonly unset: Readonly<Record<string, unknown>>;
  /** The arguments, if each is a plain word or a list of words. Otherwise null. */
  readonly words: readonly (readonly [name: string, arg: ArgInput[string]])[] | null;
}

const specs = new WeakMap<ParsableCommand, Spec>();

function buildSpec(command: ParsableCommand): Spec {
  const args: ArgInput = {};
  for (const [name, arg] of Object.entries(command.args)) {
    args[name] = { ...arg, ignoreStdin: true };
  }
  // Has no prototype, because the parser looks up flags by words from the line.
  const flags = Object.create(null) as FlagInput;
  const always: string[] = [];
  const byChar = new Map<string, string>();
  const byWord = new Map<string, string>();
  const defaults: [string, unknown][] = [];
  for (const [name, flag] of Object.entries({ ...command.baseFlags, ...command.flags })) {
    flags[name] = flag.type === 'option' ? { ...flag, multipleNonGreedy: true } : { ...flag };
    for (const char of [flag.char, ...(flag.charAliases ?? [])]) {
      if (char !== undefined) byChar.set(char, name);
    }
    for (const word of [name, ...(flag.aliases ?? [])]) byWord.set(word, name);
    if (
      flag.required === true ||
      flag.exactlyOne !== undefined ||
      flag.atLeastOne !== undefined ||
      flag.env !== undefined ||
      typeof flag.default === 'function'
    ) {
      always.push(name);
    } else if (flag.default !== undefined) {
      defaults.push([name, flag.default]);
    } else if (flag.type === 'boolean' && !flag.allowNo) {
      defaults.push([name, false]);
    }
  }
  const unset = Object.freeze(Object.fromEntries(defaults));
  const words = Object.entries(args);
  const arePlain = words.every(([, arg]) => arg.options === undefined && arg.default === undefined);
  return { args, flags, always, byChar, byWord, defaults, unset, words: arePlain ? words : null };
}

/**
 * Parses a line without flags. Null if the line needs the parser or is invalid. In that case, the
 * parser gives the error.
 */
function plainArgs(
  { always, words }: Spec,
  argv: readonly string[],
): Record<string, unknown> | null {
  if (words === null || always.length > 0 || argv.some((token) => token.startsWith('-'))) {
    return null;
  }
  const args: Record<string, unknown> = {};
  let next = 0;
  for (const [name, { required, multiple }] of words) {
    const given = multiple ? argv.slice(next) : argv.slice(next, next + 1);
    if (given.length === 0 && required) return null;
    if (given.length > 0) args[name] = multiple ? given : given[0];
    next += given.length;
  }
  return next === argv.length ? args : null;
}

/** The flags that a line may mention. Extra ones do no harm. */
function mentioned(spec: Spec, argv: readonly string[]): FlagInput {
  const flags = Object.create(null) as FlagInput;
  const add = (name: string | undefined): void => {
    const flag = name === undefined ? undefined : spec.flags[name];
    if (name !== undefined && flag !== undefined) flags[name] = flag;
  };
  for (const name of spec.always) add(name);
  for (const token of argv) {
    if (!token.startsWith('-')) continue;
    if (token.startsWith('--')) {
      const end = token.indexOf('=');
      const word = token.slice(2, end === -1 ? undefined : end);
      add(spec.byWord.get(word));
      if (word.startsWith('no-')) add(spec.byWord.get(word.slice(3)));
    } else {
      // A cluster such as `-qm` contains several flags.
      for (const char of token.slice(1)) add(spec.byChar.get(char));
    }
  }
  return flags;
}

/** Rejects names like `--constructor`, which the parser would find in its plain objects. */
function rejectPrototypeNames(argv: readonly string[]): void {
  for (const token of argv) {
    if (token === '--') return;
    const name = token.startsWith('--') ? token.slice(2).split('=', 1)[0] : undefined;
    if (name !== undefined && name in Object.prototype) {
      throw Object.assign(new Error('unknown flag'), { flags: [token] });
    }
  }
}

/** The parser would take the value of `--word-diff=porcelain` for an argument. */
function rejectValuesOfSwitches({ flags, byWord, byChar }: Spec, argv: readonly string[]): void {
  const typeOf = (token: string): string | undefined =>
    flags[(token.startsWith('--') ? byWord.get(token.slice(2)) : byChar.get(token.slice(1))) ?? '']
      ?.type;
  for (const [at, token] of argv.entries()) {
    if (token === '--') return;
    const [, name = '', value] = /^(--[^=]+)=(.*)$/s.exec(token) ?? [];
    const before = argv[at - 1] ?? '';
    if (typeOf(name) !== 'boolean' || (before.startsWith('-') && typeOf(before) === 'option'))
      continue;
    throw new WnError('usage', `wn has the flag ${name}, but not its value “${value}”`, {
      hint: `write ${name} without a value`,
    });
  }
}

/** Synchronous for a line without flags. Throws `usage`, or the error of a flag's own `parse`. */
export function parseCommandLine(
  command: ParsableCommand,
  argv: readonly string[],
): ParsedCommandLine | Promise<ParsedCommandLine> {
  const spec = specs.getOrInsertComputed(command, () => buildSpec(command));
  const plain = plainArgs(spec, argv);
  return plain === null ? parseFlags(command, spec, argv) : { args: plain, flags: spec.unset };
}

async function parseFlags(
  command: ParsableCommand,
  spec: Spec,
  argv: readonly string[],
): Promise<ParsedCommandLine> {
  let parsed;
  try {
    rejectPrototypeNames(argv);
    rejectValuesOfSwitches(spec, argv);
    parsed = await oclifParse([...argv], {
      args: spec.args,
      flags: mentioned(spec, argv),
      strict: true,
    });
  } catch (error) {
    const words = [...spec.byWord.keys()].map((word) => `--${word}`);
    const required = Object.keys(spec.args).filter((name) => spec.args[name]!.required);
    throw toUsageError(error, command.id, words, required);
  }
  const flags: Record<string, unknown> = parsed.flags;
  for (const [name, value] of spec.defaults) {
    if (flags[name] === undefined) flags[name] = value;
  }
  return { args: parsed.args, flags };
}
