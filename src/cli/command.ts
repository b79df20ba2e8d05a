/**
 * The base of every command. A command file declares its arguments and flags, calls one domain
 * function, returns a plain object, and renders that object for people.
 *
 *     import { Args, Flags, WnCommand, type TextOutput } from './command.js';
 *
 *     interface MoveResult { readonly from: string; readonly to: string }
 *
 *     export default class Move extends WnCommand<typeof Move, MoveResult> {
 *       static override readonly summary = 'Move a worknode';           // 60 characters, no full stop
 *       static override readonly purpose = 'files';                     // its group in `wn help`
 *       static override readonly description = 'More, in sentences.';
 *       static override readonly args = { from: Args.string({ required: true, description: '…' }) };
 *       static override readonly flags = { message: Flags.string({ char: 'm', description: '…' }) };
 *       static override readonly examples = ['wn mv a.md b.md'];
 *       static override readonly result = '{from, to}';                 // shown in the manual
 *
 *       protected async execute(): Promise<MoveResult> {
 *         const repository = await this.repository();                   // this.args, this.flags
 *         return repository.move(this.args.from, …);
 *       }
 *
 *       protected render(result: MoveResult, out: TextOutput): void {
 *         out.line`moved ${out.style.bold(result.from)} to ${result.to}`; // a tag: escapes what it is given
 *       }
 *     }
 *
 * The file's path gives the command's name: `src/commands/remote/add.ts` is `wn remote add`. Two
 * levels are the limit. `npm run gen` adds the command to the table, the manual and the completion.
 *
 * - Throw `WnError` for a failure. Return `partlyIf(…)` for a partial success.
 * - A stream calls `print` for each item and returns nothing. A server is a `ServerCommand`.
 * - Write only through `render`, `print` and `notice`. Never call `process.exit`.
 */
import { Command } from '@oclif/core/command';
import type { Config } from '@oclif/core/config';
import type { Interfaces } from '@oclif/core';
import { typedDirectory } from './locate.js';

import { EXIT, rethrowIfBug } from '../core/errors.js';
import {
  boundTo,
  printTextsIn,
  type Invocation,
  type TypedCommandLine,
  type UserText,
} from '../core/phrase.js';
import {
  dropTokenFromHints,
  invocationOf,
  invocationToRetry,
} from '../app/workspace/invocation.js';
import { withSkippedJobs } from '../jobs/client/skippedJobs.js';
import {
  openCurrentRepository,
  unlockKeyAtTerminal,
  type Repository,
} from '../app/workspace/repository.js';
import { ConsensusClient } from '../app/group/client.js';
import { withGlobalFlags, type CommandContext } from './context.js';
import { toWnError, withSpaceToFree } from '../app/workspace/failure.js';
import { globalFlags, type GlobalFlags } from './flags.js';
import type { CommandPurpose } from './purposes.js';
import {
  encodeJson,
  endingOf,
  endingOfError,
  type CommandEnding,
  type Outcome,
} from '../app/workspace/outcome.js';
import { styleFor, TextOutput, type Style } from './output.js';
import { parseCommandLine, type ParsableCommand, type ParsedCommandLine } from './parse.js';
import { withArgumentHint, withoutTickets } from './argumentHints.js';
import { splitTypedLine } from './typedLine.js';
import { printCommandOutcome } from './present.js';
import { missingValueError, resultValueText } from './resultValue.js';
import { withTerminalDetails } from './terminalDetails.js';
import { GRACE_MS } from './interrupt.js';
import { forbidRepeating, repeatAfterIndexDamage } from '../app/workspace/repeatAction.js';
import { withHandIn } from '../app/strong/withHandIn.js';
import { isRemoteIndexDamage } from '../sync/session/refusal.js';
import { messageLine, notice } from '../app/workspace/context.js';
import { isCommitOrExchange, noticesIn, presentNotices } from '../app/findings/presentNotices.js';

export { Args, Flags } from './flags.js';
export type { Outcome } from '../app/workspace/outcome.js';
export { WnError } from '../core/errors.js';
export type { TextOutput } from './output.js';

/** The class that a command file exports as default. */
export interface CommandClass
  extends ParsableCommand, Omit<typeof WnCommand, 'prototype' | keyof ParsableCommand> {
  new (argv: string[], config: Config, context: CommandContext): WnCommand<CommandClass, unknown>;
}

/** The arguments and flags that a command declares. */
export type DeclaredArgsAndFlags = Pick<typeof Command, 'args' | 'flags'>;

export abstract class WnCommand<Class extends DeclaredArgsAndFlags, Result> extends Command {
  static override readonly baseFlags = globalFlags;
  static override readonly examples: string[] = [];
  /** The group in `wn help`. Hidden commands have none. */
  static readonly purpose: CommandPurpose | undefined = undefined;
  /** The shape of `result` with `--json`, for the manual. */
  static readonly result: string | undefined = undefined;
  /**
   * The name of the words that may follow `--`, such as `COMMAND`. They arrive unparsed in
   * `this.trailing`.
   */
  static readonly trailing: string | undefined = undefined;
  /**
   * True for commands that run until they are stopped, such as servers. The name of a flag
   * (`follow`) if only that flag makes them so. `wn batch` refuses such commands.
   */
  static readonly endless: boolean | string = false;
  /** The time that an interrupted command may take to end by itself, in milliseconds. */
  static readonly graceMs: number = GRACE_MS;
  /** True if a result means that the work is over, so that a late Ctrl-C doesn't change the exit code. */
  static readonly hasFinalResult: boolean = false;
  /** True if the text is long enough for a pager on a terminal. */
  static readonly paged: boolean = false;
  /**
   * True if the text only reports what the command did. `--quiet` then hides it after a success.
   */
  static readonly reports: boolean = false;
  /** True if running the command twice does no more than running it once. */
  static readonly idempotent: boolean = false;
  /** True if `-C` may name a folder that is gone, because the command deals with that itself. */
  static readonly allowsMissingFolder: boolean = false;

  /**
   * Whether a terminal asks for the passphrase of the key before the command starts. By default it
   * does for endless commands and those with `--timeout`, and with `--strong` it always does. Others
   * ask when they first sign.
   */
  static readonly unlocksKeyFirst: boolean | undefined = undefined;
  /** False if other programs start the command. They may be using the terminal themselves. */
  static readonly asksInPipes: boolean = true;

  protected args!: Interfaces.InferredArgs<Class['args']>;
  protected flags!: Interfaces.InferredFlags<Class['flags'] & typeof globalFlags>;
  protected trailing: readonly string[] = [];
  /** The value of `--get`. */
  #keyPath: string | undefined;
  /** Taken while the repository is open, because paths are shown after it has been closed. */
  #style: Style | undefined;
  #invocation: Invocation | undefined;
  /** The result before and after its phrases were printed. A screen may print them in its own way. */
  #results: { readonly given?: Result | undefined; readonly printed?: Result | undefined } = {};

  constructor(
    argv: string[],
    config: Config,
    protected context: CommandContext,
  ) {
    super(argv, config);
  }

  /** Does the work. Throws `WnError`. Returns nothing if it has already printed everything. */
  protected abstract execute(): Promise<Outcome<Result> | void>;

  /** Shows a result of `execute` or `print` to people. */
  protected abstract render(result: Result, out: TextOutput): void;

  /**
   * Parses the arguments and executes the command. Never throws: it returns a failure as part of
   * the `CommandEnding`.
   */
  override run(): Promise<CommandEnding<Result>> {
    const { context } = this;
    const { idempotent, flags } = this.constructor as unknown as CommandClass;
    const typedLine = (): TypedCommandLine =>
      splitTypedLine(this.argv, { ...globalFlags, ...flags });
    const { afterOutput } = (context.shared.command = {
      name: this.id,
      typedLine,
      afterOutput: [],
    });
    const execute = (): Promise<CommandEnding<Result>> => this.#execute();
    const isWorthRepeating = ({ exit, failure }: CommandEnding<Result>): boolean =>
      idempotent &&
      exit !== EXIT.done &&
      ((context.shared.session?.indexState ?? 'whole') !== 'whole' ||
        (failure !== undefined && isRemoteIndexDamage(failure)));
    return withHandIn(
      context,
      // The lines of a batch become durable together, so one of them can't be repeated alone.
      context.inBatch ? execute : () => repeatAfterIndexDamage(context, execute, isWorthRepeating),
      (failure, ending) => ({ failure, ...ending, exit: ending.exit || failure.exit }),
    ).then((ending) => this.#withNoticesPresented(this.#printed(ending), afterOutput));
  }

  /** Makes strings of the hints, so that text, JSON and a batch all name the same commands. */
  #printed(ending: CommandEnding<Result>): CommandEnding<Result> {
    const { context } = this;
    if (ending.failure?.code === 'fenced') dropTokenFromHints(context);
    this.#invocation = invocationOf(context);
    const result = printTextsIn(ending.result, this.#invocation) as Result | undefined;
    this.#results = { given: ending.result, printed: result };
    // After a usage error, the context knows none of the flags.
    const failure = ending.failure?.printedFor(
      invocationToRetry({ ...context, directory: context.directory ?? typedDirectory(this.argv) }),
    );
    return { ...ending, ...(result !== undefined && { result }), ...(failure && { failure }) };
  }

  async #withNoticesPresented(ending: CommandEnding<Result>, marks: (() => Promise<void>)[]) {
    const [{ result }, { context }] = [ending, this];
    if (isCommitOrExchange(result) && noticesIn(result).length > 0) {
      const isOnScreen = 'changed' in result && this.#style?.isPlain && context.stderr.isTty;
      const isQuiet = this.isQuiet || this.#keyPath !== undefined;
      const output = isQuiet ? 'quiet' : isOnScreen ? 'screen' : 'full';
      marks.push(await presentNotices(context, result, output));
    }
    const markTold = async (): Promise<void> => {
      for (const mark of marks) await mark().catch(rethrowIfBug);
    };
    return marks.length === 0 ? ending : { ...ending, markTold };
  }

  async #execute(): Promise<CommandEnding<Result>> {
    let ending: CommandEnding<Result>;
    try {
      const parsed = this.#parse();
      this.#take(parsed instanceof Promise ? await parsed : parsed);
      if (this.context.canAsk && this.#unlocksKeyFirst()) await unlockKeyAtTerminal(this.context);
      const returned = await this.execute();
      ending = returned === undefined ? { exit: 0 } : endingOf<Result>(returned);
    } catch (error) {
      const { session } = this.context.shared;
      const thrown = withSpaceToFree(toWnError(error), this.context.cwd);
      const failure = withoutTickets(withArgumentHint(thrown, this.argv, session));
      ending = endingOfError(session?.withPlaceHint?.(failure) ?? failure) as CommandEnding<Result>;
    }
    this.#style = styleFor(this.context);
    if (this.#keyPath !== undefined) return this.#withValueChecked(ending, this.#keyPath);
    const { stdout, json, quiet, inBatch } = this.context;
    const isSilent = quiet && ending.exit === EXIT.done;
    if (!stdout.isTty || json || isSilent || inBatch || ending.result === undefined) return ending;
    return { ...ending, result: await withTerminalDetails(this.context, ending.result) };
  }

  /** True if `--quiet` keeps the result's text from being printed, except for what has failed. */
  protected get isQuiet(): boolean {
    const { quiet, json } = this.context;
    return (this.constructor as unknown as CommandClass).reports && quiet && !json;
  }

  #unlocksKeyFirst(): boolean {
    const { unlocksKeyFirst, endless } = this.constructor as unknown as CommandClass;
    const flags: Readonly<Record<string, unknown>> = this.flags;
    const isEndless = typeof endless === 'string' ? flags[endless] === true : endless;
    // A job with a ticket has a key of its own.
    if (flags['ticket'] !== undefined) return false;
    return flags['strong'] === true || (unlocksKeyFirst ?? (isEndless || 'timeout' in flags));
  }

  #withValueChecked(ending: CommandEnding<Result>, keyPath: string): CommandEnding<Result> {
    const { result, exit } = ending;
    if (exit !== EXIT.done || result === undefined) return ending;
    if (resultValueText(result, keyPath) !== undefined) return ending;
    const { reports, trailing } = this.constructor as unknown as CommandClass;
    const failure = missingValueError(result, keyPath, reports || trailing !== undefined);
    return { result, failure, exit: failure.exit };
  }

  /** The workspace around the current folder. Open until the command or its batch ends. */
  protected repository(): Repository | Promise<Repository> {
    const { context } = this;
    const opened = openCurrentRepository(context);
    // A batch opens its repository once.
    return opened instanceof Promise ? opened.then((one) => withSkippedJobs(context, one)) : opened;
  }

  /** The repository with all commits made here in its index, as a question about the past needs. */
  protected async flushedRepository(): Promise<Repository> {
    const repository = await this.repository();
    await repository.flush();
    return repository;
  }

  protected async group(): Promise<ConsensusClient> {
    return new ConsensusClient(this.context, await this.repository());
  }

  /** The text for people. Empty if there is no result. */
  text(ending: CommandEnding<Result>): TextOutput {
    if (this.#keyPath !== undefined) return this.#valueText(ending.result, this.#keyPath);
    const invocation = this.#invocation ?? invocationOf(this.context);
    const out = new TextOutput(this.#style ?? styleFor(this.context), this.isQuiet, invocation);
    const isSilent = this.isQuiet && ending.exit === EXIT.done;
    const result = ending.result === this.#results.printed ? this.#results.given : ending.result;
    if (result !== undefined && !isSilent) this.render(result, out);
    return out;
  }

  #valueText(result: unknown, keyPath: string): TextOutput {
    const out = new TextOutput();
    const text = result === undefined ? undefined : resultValueText(result, keyPath);
    if (text === undefined) return out;
    if (this.context.stdout.isTty) out.block(text);
    else out.raw(text.endsWith('\n') ? text : `${text}\n`);
    return out;
  }

  /** Prints one item of a stream at once, as a line of JSON or as text. */
  protected async print(item: Result): Promise<void> {
    forbidRepeating(this.context);
    const ending: CommandEnding<Result> = {
      result: printTextsIn(item, invocationOf(this.context)) as Result,
      exit: 0,
    };
    const context = this.#keyPath === undefined ? this.context : { ...this.context, json: false };
    await printCommandOutcome(context, ending, () => this.text(ending));
  }

  /** Prints that a server is ready: `document` with `--json`, otherwise `text`. */
  protected async announce(
    document: Readonly<Record<string, unknown>>,
    text: UserText,
  ): Promise<void> {
    forbidRepeating(this.context);
    if (this.#keyPath !== undefined)
      return this.context.stdout.write(this.#valueText(document, this.#keyPath).content());
    const { json, stdout } = this.context;
    await stdout.write(
      json
        ? `${encodeJson(document)}\n`
        : messageLine(stdout, boundTo(text, invocationOf(this.context))),
    );
  }

  /** Prints a remark on stderr. `--quiet` suppresses it. */
  protected readonly notice = (text: UserText): Promise<void> => notice(this.context, text);

  protected async notices(texts: Iterable<UserText>): Promise<void> {
    for (const text of texts) await this.notice(text);
  }

  #parse(): ParsedCommandLine | Promise<ParsedCommandLine> {
    const ctor = this.constructor as unknown as CommandClass;
    const end = ctor.trailing === undefined ? -1 : this.argv.indexOf('--');
    if (end !== -1) this.trailing = this.argv.slice(end + 1);
    return parseCommandLine(ctor, end === -1 ? this.argv : this.argv.slice(0, end));
  }

  #take({ args, flags }: ParsedCommandLine): void {
    this.parsed = true;
    this.args = args as typeof this.args;
    this.flags = flags as typeof this.flags;
    const { command } = this.context.shared;
    if (command !== undefined) command.flags = flags;
    const { allowsMissingFolder, asksInPipes } = this.constructor as unknown as CommandClass;
    this.context = withGlobalFlags(
      asksInPipes || this.context.interactive ? this.context : { ...this.context, canAsk: false },
      flags as unknown as GlobalFlags,
      allowsMissingFolder,
    );
    this.#keyPath = (flags as unknown as GlobalFlags).get;
  }
}

/** A command that runs until it is stopped, and prints everything by itself. */
export abstract class ServerCommand<Class extends DeclaredArgsAndFlags> extends WnCommand<
  Class,
  undefined
> {
  static override readonly endless = true;

  protected override render(): void {}
}
