/**
 * Sentences with commands in them. Code that builds a hint rarely knows the user's folder and flags, so
 * the hint stays a value until it is printed:
 *
 *     say`to commit it anyway: ${wn('commit', [workspacePath(path)], { force: true })}`
 */

/** How the user has started the running command. Without any of this, hints are as at the workspace's top. */
export interface Invocation {
  /** The value of `-C`. */
  readonly directory?: string | undefined;
  /** Turns a path of the workspace into one from the current folder, after `-C`. */
  readonly pathFromHere?: ((path: string) => string) | undefined;
  /** What to print in place of a `named` subject. */
  readonly nameOf?: ((subject: string) => string) | undefined;
  /** True if a person reads the text at a terminal, without `--verbose` or `--json`. */
  readonly isPlain?: boolean | undefined;
  /** The command's name, such as `remote add`. */
  readonly command?: string | undefined;
  readonly flags?: RepeatedFlags | undefined;
  /** For a hint that corrects the line. Few do, so the words are sorted only on demand. */
  readonly typedLine?: (() => TypedCommandLine) | undefined;
  /** Hears of each printed command, so that a screen can keep it on one line. */
  readonly onCommand?: ((line: string) => void) | undefined;
}

/** The words that the user has typed besides the command's name. */
export interface TypedCommandLine {
  readonly parts: readonly TypedPart[];
  /** The words after `--`. */
  readonly trailing: readonly string[];
}

/** An argument, or a flag with its value. */
export interface TypedPart {
  /** The flag's long name. Null for an argument. */
  readonly flag: string | null;
  readonly words: readonly string[];
  readonly value?: string;
}

/** The flags without which a hint would act as somebody else, or under other conditions. */
export interface RepeatedFlags {
  readonly token?: number | undefined;
  readonly expect?: string | readonly string[] | undefined;
  readonly ticket?: string | undefined;
  readonly as?: string | undefined;
}

/** In JSON, and so in stored files and for peers, a phrase is its text at the workspace's top. */
export abstract class Phrase {
  abstract print(invocation: Invocation): string;

  toJSON(): string {
    return this.print({});
  }
}

// The types don't show this method, so that the linter refuses a phrase in an ordinary template or `join`.
Object.defineProperty(Phrase.prototype, 'toString', {
  value(this: Phrase): string {
    return this.toJSON();
  },
});

/** Two equal phrases are two objects, so compare them, and key them, by `printText`. */
export type UserText = string | Phrase;

export function isText(value: unknown): value is UserText {
  return typeof value === 'string' || value instanceof Phrase;
}

export function printText(text: UserText, invocation: Invocation = {}): string {
  return typeof text === 'string' ? text : text.print(invocation);
}

class Sequence extends Phrase {
  constructor(
    private readonly parts: readonly UserText[],
    private readonly separator: string,
  ) {
    super();
  }

  print(invocation: Invocation): string {
    return this.parts.map((part) => printText(part, invocation)).join(this.separator);
  }
}

class Bound extends Phrase {
  constructor(
    private readonly text: UserText,
    private readonly invocation: Invocation,
  ) {
    super();
  }

  print({ onCommand }: Invocation): string {
    return printText(this.text, { ...this.invocation, onCommand });
  }
}

/** A text that is printed for this invocation, whoever prints it. */
export function boundTo(text: UserText, invocation: Invocation): Phrase {
  return new Bound(text, invocation);
}

class Subject extends Phrase {
  constructor(private readonly subject: string) {
    super();
  }

  print({ nameOf = String }: Invocation): string {
    return nameOf(this.subject);
  }
}

export type { Subject };

/** The path, remote or device that a sentence is about. A screen may give it another name, or list several. */
export function named(subject: string): Subject {
  return new Subject(subject);
}

class ExceptInCommand extends Phrase {
  constructor(
    private readonly command: string,
    private readonly text: UserText,
  ) {
    super();
  }

  print(invocation: Invocation): string {
    return invocation.command === this.command ? '' : printText(this.text, invocation);
  }
}

/** For advice that would mean something else to one command. */
export function exceptIn(command: string, text: UserText): UserText {
  return new ExceptInCommand(command, text);
}

class ByReader extends Phrase {
  constructor(
    private readonly plain: UserText,
    private readonly piped: UserText,
  ) {
    super();
  }

  print(invocation: Invocation): string {
    return printText(invocation.isPlain ? this.plain : this.piped, invocation);
  }
}

/** For an error or a notice that a plain screen words differently. Scripts rely on `piped`. */
export function byReader({ plain, piped }: Record<'plain' | 'piped', UserText>): UserText {
  return new ByReader(plain, piped);
}

/** Gives a string if all parts are strings. */
export function joinTexts(parts: readonly UserText[], separator: string): UserText {
  return parts.every((part) => typeof part === 'string')
    ? parts.join(separator)
    : new Sequence(parts, separator);
}

/** Two phrases with the same words are two objects, so a `Set` would keep both. */
export function uniqueTexts(texts: readonly UserText[]): readonly UserText[] {
  return [...new Map(texts.map((text) => [printText(text), text])).values()];
}

/** A template that keeps the phrases in it. */
export function say(
  words: TemplateStringsArray,
  ...values: readonly (UserText | number)[]
): UserText {
  const parts = values.flatMap((value, at) => [
    typeof value === 'number' ? String(value) : value,
    words[at + 1] ?? '',
  ]);
  return joinTexts([words[0] ?? '', ...parts], '');
}

export type Printed<Value> = Value extends Phrase
  ? string
  : Value extends string | number | boolean | bigint | Uint8Array | null | undefined
    ? Value
    : { [Key in keyof Value]: Printed<Value[Key]> };

/** Prints the phrases in a result's lists and plain objects. Copies only what has a phrase in it. */
export function printTextsIn<Value>(value: Value, invocation: Invocation = {}): Printed<Value> {
  return printedIn(value, invocation) as Printed<Value>;
}

function printedIn(value: unknown, invocation: Invocation): unknown {
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) {
    let list: unknown[] | undefined;
    for (let at = 0; at < value.length; at++) {
      const printed = printedIn(value[at], invocation);
      if (!Object.is(printed, value[at])) (list ??= value.slice())[at] = printed;
    }
    return list ?? value;
  }
  if (Object.getPrototypeOf(value) !== Object.prototype)
    return value instanceof Phrase ? value.print(invocation) : value;
  const fields = value as Record<string, unknown>;
  let copy: Record<string, unknown> | undefined;
  for (const name in fields) {
    const field = fields[name];
    const printed = printedIn(field, invocation);
    if (!Object.is(printed, field)) (copy ??= { ...fields })[name] = printed;
  }
  return copy ?? value;
}
