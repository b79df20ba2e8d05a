/**
 * A command of `wn` that a hint names. An unknown command or flag, or a missing argument, doesn't compile.
 * Printing it quotes its words, and makes it work in the user's folder and with the user's flags.
 */
import { shellQuoteForScreen, shellQuoteLiteral } from '../text/shellQuote.js';
import {
  boundTo,
  Phrase,
  printText,
  say,
  type Invocation,
  type Subject,
  type TypedCommandLine,
  type UserText,
} from '../phrase.js';
import { SHARED_FLAGS, type Signatures } from './signatures.js';

/** In a sentence, it is a word for another program, such as `chmod`, which knows nothing of `-C`. */
class WorkspacePath extends Phrase {
  constructor(private readonly path: string) {
    super();
  }

  argument({ pathFromHere = String }: Invocation): string {
    return pathForShell(pathFromHere(this.path) || '.');
  }

  print({ directory, pathFromHere = String }: Invocation): string {
    const path = pathFromHere(this.path) || '.';
    return pathForShell(
      directory === undefined ? path : `${directory.replace(/\/+$/, '')}/${path}`,
    );
  }
}

export type PathArgument = WorkspacePath | { readonly asTyped: string };
export type Word = string | number | PathArgument | Subject;

/** A path from the workspace's top. It is printed from the current folder. */
export function workspacePath(path: string): WorkspacePath {
  return new WorkspacePath(path);
}

/** A path that is printed as it is: one that the user has typed, or a placeholder such as `PATH`. */
export function asTyped(path: string): PathArgument {
  return { asTyped: path };
}

/** A path for another program that doesn't depend on the workspace, such as an absolute one. */
export function pathForShell(path: string): string {
  // `./` keeps the path from being taken for a flag, or for a home folder.
  return shellQuoteForScreen(/^[-~]/.test(path) ? `./${path}` : path);
}

export type CommandName = keyof Signatures;

/** `{ attached: 'x' }` is printed as `--flag=x`. Null keeps the user's flag from being repeated. */
type FlagValue = Word | { readonly attached: string } | readonly Word[] | null | undefined;

/** They are printed in their order. `'--'` has the words after two dashes. */
export type CommandFlags<Name extends CommandName> = {
  readonly [Flag in Signatures[Name]['switches'] | Signatures['']['switches']]?:
    | boolean
    | undefined;
} & {
  readonly [Flag in Signatures[Name]['options'] | Signatures['']['options'] | '--']?: FlagValue;
};

type Arguments<Name extends CommandName> = Readonly<Signatures[Name]['args']>;

type Words<Name extends CommandName> =
  | readonly [args: Arguments<Name>, flags?: CommandFlags<Name>]
  | readonly [before: CommandFlags<Name>, args: Arguments<Name>, after?: CommandFlags<Name>]
  | ([] extends Signatures[Name]['args'] ? readonly [flags?: CommandFlags<Name>] : never);

type AnyFlags = Readonly<Record<string, FlagValue | boolean>>;

/** `wn('tag', { force: true }, ['live'])` is `wn tag --force live`. */
export function wn<Name extends Exclude<CommandName, ''>>(
  name: Name,
  ...words: Words<Name>
): Phrase {
  const parts = words as readonly unknown[];
  const [before = {}, args = [], after = {}] = Array.isArray(parts[0]) ? [{}, ...parts] : parts;
  return new CommandLine(name, before as AnyFlags, args as readonly Word[], after as AnyFlags);
}

class CommandLine extends Phrase {
  constructor(
    private readonly name: string,
    private readonly before: AnyFlags,
    private readonly args: readonly (Word | undefined)[],
    private readonly after: AnyFlags,
    /** The arguments and flags of a corrected line, in the order in which the user has typed them. */
    private readonly typed?: readonly Word[],
  ) {
    super();
  }

  print(given: Invocation): string {
    const own = { ...this.before, ...this.after };
    // A command with a folder of its own is about another workspace.
    const folder = own['C'] === undefined ? own['directory'] : own['C'];
    const invocation = folder === undefined ? given : {};
    const directory = (folder ?? invocation.directory) as Word | null | undefined;
    const print = (word: Word): string =>
      this.typed !== undefined && typeof word === 'string'
        ? printTypedWord(word)
        : printWord(word, invocation);
    const flagsOf = (flags: AnyFlags): readonly string[] =>
      Object.entries(flags).flatMap(([flag, value]) => printFlag(flag, value, print));
    const [before, after] = [this.before, { ...this.after, ...this.repeated(own, invocation) }];
    const args = this.args.filter((word) => word !== undefined).map(print);
    const trailing = [own['--'] ?? []].flat().map((word) => print(word as Word));
    // Such a word would be taken for a flag.
    const dashed = args.findIndex((word) => /^(\$?')?-./.test(word));
    if (dashed >= 0) trailing.unshift(...args.splice(dashed));
    const line = [
      'wn',
      ...(directory == null ? [] : ['-C', printWord(directory, invocation)]),
      this.name,
      ...flagsOf(before),
      ...args,
      ...(this.typed ?? []).map(print),
      ...flagsOf(after),
      ...(trailing.length > 0 ? ['--', ...trailing] : []),
    ].join(' ');
    given.onCommand?.(line);
    return line;
  }

  /** The user's flags that mean the same for this command, and that go with its own flags. */
  private repeated(own: AnyFlags, { command = '', flags = {} }: Invocation): AnyFlags {
    const isRepeated = (name: string): boolean =>
      SHARED_FLAGS.some(({ flag }) => flag === name && flags[flag]);
    const applies = ({ flag, commands, needs, excludedBy }: SharedFlag): boolean =>
      own[flag] === undefined &&
      commands.includes(command) &&
      commands.includes(this.name) &&
      needs.every((other) => (other in own ? own[other] : isRepeated(other))) &&
      !excludedBy.some(
        (other) => other.startsWith(`${this.name} --`) && own[other.split(' --')[1]!],
      );
    return Object.fromEntries(SHARED_FLAGS.filter(applies).map(({ flag }) => [flag, flags[flag]]));
  }
}

/** What the user has typed. `valuesOf` takes a flag's long name. */
interface TypedWords {
  readonly args: readonly string[];
  readonly trailing: readonly string[];
  readonly valuesOf: (flag: string) => readonly string[];
}

interface Correction<Name extends CommandName> {
  /** Replace the typed arguments, and the words after `--`. */
  readonly args?: readonly Word[];
  /** Each replaces the typed flag of that long name. Null or false removes the flag. */
  readonly flags?: CommandFlags<Name>;
}

/**
 * The user's whole line with a correction, as in `corrected('init', { flags: { here: true } })`. A line
 * that lacked the other words would do something else than the user meant. If another command or the
 * library has led here, the line has only the correction.
 */
export function corrected<Name extends Exclude<CommandName, ''>>(
  name: Name,
  correction: Correction<Name> | ((typed: TypedWords) => Correction<Name>),
): Phrase {
  const correct = typeof correction === 'function' ? correction : () => correction;
  return new CorrectedLine(name, correct);
}

/** The user's line with the command `name` in place of a word that is no command. */
export function withCommandName(name: string, typed: TypedCommandLine): Phrase {
  return new CorrectedLine(name, () => ({}), typed);
}

class CorrectedLine extends Phrase {
  constructor(
    private readonly name: string,
    private readonly correct: (typed: TypedWords) => {
      readonly args?: readonly Word[];
      readonly flags?: AnyFlags;
    },
    private readonly typed?: TypedCommandLine,
  ) {
    super();
  }

  print(invocation: Invocation): string {
    const typed =
      this.typed ?? (invocation.command === this.name ? invocation.typedLine?.() : undefined);
    const { parts = [], trailing = [] } = typed ?? {};
    const { args, flags = {} } = this.correct({
      args: parts.flatMap(({ flag, words }) => (flag === null ? words : [])),
      trailing,
      valuesOf: (name) => parts.flatMap(({ flag, value = '' }) => (flag === name ? [value] : [])),
    });
    const after: Record<string, FlagValue | boolean> = { ...flags };
    if (args === undefined) after['--'] ??= trailing;
    const words: Word[] = [];
    // New arguments take the place of the first typed one.
    const newArgs = [...(args ?? [])];
    for (const { flag, words: typedWords } of parts) {
      if (flag === null) words.push(...(args === undefined ? typedWords : newArgs.splice(0)));
      // `-C` is printed before the command's name, as in all hints.
      else if (flag !== 'directory' && (flags[flag] === undefined || flags[flag] === true)) {
        words.push(...typedWords);
        delete after[flag];
      }
    }
    // The typed line has the flags that other hints repeat.
    const given = typed === undefined ? invocation : { ...invocation, flags: {} };
    return new CommandLine(this.name, {}, [], after, [...words, ...newArgs]).print(given);
  }
}

type SharedFlag = (typeof SHARED_FLAGS)[number];

function printFlag(
  flag: string,
  value: FlagValue | boolean,
  print: (word: Word) => string,
): readonly string[] {
  if (value == null || value === false || ['C', 'directory', '--'].includes(flag)) return [];
  const name = flag.length === 1 ? `-${flag}` : `--${flag}`;
  if (value === true) return [name];
  if (typeof value === 'object' && 'attached' in value) return [`${name}=${print(value.attached)}`];
  return [value].flat().map((each) => {
    const word = print(each);
    return flag.length > 1 && /^(\$?')?-./.test(word) ? `${name}=${word}` : `${name} ${word}`;
  });
}

/** CI keeps hints in its logs, so they never have a ticket. */
const TICKET = /wn-ticket-\d+\.[\w-]{20,}/;

/** A `~` that has reached wn was in quotes, and the shell must not expand it next time either. */
function printTypedWord(word: string): string {
  const text = word.split(TICKET).join('TICKET');
  const printed = shellQuoteForScreen(text);
  return printed.startsWith('~') ? shellQuoteLiteral(text) : printed;
}

function printWord(word: Word, invocation: Invocation): string {
  if (word instanceof WorkspacePath) return word.argument(invocation);
  if (word instanceof Phrase) return shellQuoteForScreen(word.print(invocation));
  const text = typeof word === 'object' ? word.asTyped : String(word);
  if (TICKET.test(text)) return 'TICKET';
  if (/^[A-Z]+…$/.test(text)) return text;
  return typeof word === 'object' ? pathForShell(text) : shellQuoteForScreen(text);
}

/** A text whose commands run on another machine or in another copy, without this user's folder and flags. */
export function elsewhere(text: UserText): Phrase {
  return boundTo(text, {});
}

/** A command of another program, or several that are typed as one line: shell`chmod 600 ${path}`. */
export function shell(
  words: TemplateStringsArray,
  ...values: readonly (UserText | number)[]
): Phrase {
  return new ShellLine(say(words, ...values));
}

class ShellLine extends Phrase {
  constructor(private readonly text: UserText) {
    super();
  }

  print(invocation: Invocation): string {
    const line = printText(this.text, invocation);
    invocation.onCommand?.(line);
    return line;
  }
}
