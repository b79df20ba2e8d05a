/**
 * A command of `wn` that a hint names. An unknown command or flag, or a missing argument, doesn't compile.
 * Printing it quotes its words, and makes it work in the user's folder and with the user's flags.
 */
import { shellQuoteForScreen } from '../text/shellQuote.js';
import {
  boundTo,
  Phrase,
  printText,
  say,
  type Invocation,
  type Subject,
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
  ) {
    super();
  }

  print(given: Invocation): string {
    const own = { ...this.before, ...this.after };
    // A command with a folder of its own is about another workspace.
    const folder = own['C'] === undefined ? own['directory'] : own['C'];
    const invocation = folder === undefined ? given : {};
    const directory = (folder ?? invocation.directory) as Word | null | undefined;
    const print = (word: Word): string => printWord(word, invocation);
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
      ...(directory == null ? [] : ['-C', print(directory)]),
      this.name,
      ...flagsOf(before),
      ...args,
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

function printWord(word: Word, invocation: Invocation): string {
  if (word instanceof WorkspacePath) return word.argument(invocation);
  if (word instanceof Phrase) return shellQuoteForScreen(word.print(invocation));
  const text = typeof word === 'object' ? word.asTyped : String(word);
  // CI keeps hints in its logs.
  if (/wn-ticket-\d+\.[\w-]{20}/.test(text)) return 'TICKET';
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
