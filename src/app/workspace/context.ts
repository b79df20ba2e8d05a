/**
 * The surroundings of a command: its folder, environment, clock and network, and the repository
 * that it leaves open for the next one. Independent of the terminal, except for `stderr`.
 */
import type { WnError } from '../../core/errors.js';
import type { Environment } from '../../core/ports.js';
import type { WriteWatcher } from '../../node/disk/storage.js';
import type { DeviceKeyPair } from '../../node/opensshKey.js';
import type { PrestartedSsh } from '../../node/ssh/sshProcess.js';
import type { SystemSshSettings } from '../../node/ssh/sshArguments.js';
import type { SshLogins } from '../../node/ssh/sshLogin.js';
import type { GitLogin } from '../../node/storage/git/gitCredentials.js';
import type { World } from '../../node/world/world.js';
import type { ProgressPort } from '../../core/progress.js';
import type { TerminalAccess } from '../../core/terminal.js';
import type { Bandwidth } from '../../sync/tokenBucket.js';
import type { WarmRun } from './warmRun.js';
import { boundTo, printText, type UserText } from '../../core/phrase.js';
import { invocationOf, type InvokedCommand } from './invocation.js';
import { escapeTerminal } from '../../core/text/escapeTerminal.js';
import { wrapMessage } from '../../core/hints/wrapMessage.js';

/**
 * An open repository. A single command closes it at its end. A batch keeps it open, and holds back
 * its answers until a common `flush` has made them durable.
 */
export interface RepositorySession {
  /** `damaged` until the next use of the session rebuilds the index, and `replaced` from then on. */
  readonly indexState?: 'whole' | 'damaged' | 'replaced';
  /**
   * A hint for a user in a subfolder who typed a path relative to the workspace's root. Else null.
   */
  pathAdvice?(argv: readonly string[]): string | null;
  /** A path of the workspace, as the user would type it. Also works after `close`. */
  pathFromCurrentFolder?(path: string): string;
  /** Replaces the hint of an error whose cause is the place of the repository's data. */
  withPlaceHint?(error: WnError): WnError;
  /**
   * Encodes a batch's unwritten commits to bytes before the flush. Keeping thousands of them as
   * objects would slow down the garbage collector.
   */
  encode(): Promise<void>;
  /**
   * Makes everything recorded so far durable. Keeps the lock, and leaves the files on disk to
   * `flush`.
   */
  sync(): Promise<void>;
  /** Makes everything recorded so far durable, updates the files on disk and releases the lock. */
  flush(): Promise<void>;
  /** Runs the hook for files that have arrived during an action. */
  afterAction?(): Promise<void>;
  /** Flushes and closes. */
  close(): Promise<void>;
}

/** The only state that commands of one process share. */
export interface ProcessState {
  /** The remarks of the batch's current line. */
  notices?: string[] | undefined;
  session: RepositorySession | undefined;
  /** Committed tickets whose only copy has yet to be written to standard output. */
  unprinted?: UnprintedTicket[];
  /** Absent in the library. */
  command?: RunningCommand;
  /** Set while an action commits under a claim. `withHandIn` calls it to send those commits. */
  handIn?: (() => Promise<void>) | undefined;
}

export interface RunningCommand extends InvokedCommand {
  /** Each marks something as told, and is called once the command's output was written. */
  readonly afterOutput: (() => Promise<void>)[];
  /** The notices of a sync's commit. A sync that runs again has nothing left to commit. */
  commitNotices?: object;
  /** What the user must know if the command is interrupted from now on. */
  hintIfInterrupted?: UserText | undefined;
}

export interface UnprintedTicket {
  /** Ends the ticket's right. Returns `failure` with a hint that says so. Never throws. */
  revoke(failure: WnError): Promise<WnError>;
}

/** Asks the user at the terminal. `secret` needs `canAskNow`, and `confirm` needs `interactive`. */
export interface Prompter {
  /** Hides what the user types. */
  secret(context: Context, text: string): Promise<string>;
  confirm(context: Context, question: ConfirmationQuestion): Promise<boolean>;
}

export interface ConfirmationQuestion {
  /** Without a question mark at the end: `Push to 3 remotes`. */
  readonly text: string;
  /** The flag that answers in advance: `--yes`. */
  readonly flag: string;
  /** True if an empty answer means yes. */
  readonly isYesUsual?: boolean;
}

export interface Context extends World, TerminalAccess {
  /** The absolute path of the current folder, after `-C` was applied. */
  readonly cwd: string;
  /** The value of `-C`, as the user has typed it. */
  readonly directory?: string | undefined;
  readonly env: Environment;
  /**
   * The variables that the user has given. In `env`, `WN_HOME` may be a home that a repository names,
   * which can't vouch for that repository's hooks.
   */
  readonly userEnv?: Environment;
  /**
   * True with `--json`. Standard output then holds a single JSON document, so programs started here
   * must write elsewhere.
   */
  readonly json: boolean;
  /** Suppresses remarks on `stderr`. */
  readonly quiet: boolean;
  /**
   * True for a line of `wn batch`. Standard input belongs to the batch, and nobody can be asked.
   */
  readonly inBatch: boolean;
  /** The time to wait for another process's lock. */
  readonly lockTimeoutMs: number;
  readonly stderr: OutputSink;
  /** True if there is a user at a terminal. Always false with `--json`, or if `CI` is set. */
  readonly interactive: boolean;
  readonly prompter: Prompter;
  /** The protected keys that this process has opened, so that it needs each passphrase only once. */
  readonly unlockedKeys?: Map<string, Promise<DeviceKeyPair>>;
  /** The logins that the user was asked for, by the address of the Git repository. */
  readonly gitLogins?: Map<string, GitLogin>;
  /** Aborted by Ctrl-C, SIGTERM and SIGHUP, and when the reader of standard output goes away. */
  readonly interruption: Interruption;
  /** Absent where nobody watches or interrupts long work, as in the library. */
  readonly progress?: ProgressPort;
  /** The login that `connect/earlyLogin.ts` started before the program was loaded. */
  readonly earlyLogin?: PrestartedSsh | null;
  /** How a schedule or `wn up` logs in by SSH, beyond what the user's settings say. */
  readonly sshLogin?: Pick<SystemSshSettings, 'ownKeys' | 'isFresh'>;
  /** The words that start this program. Absent in the library, whose process is another program. */
  readonly program?: readonly string[];
  /** The umask of a schedule or of a workspace under `wn up`, for its files and hooks. Default: the process's. */
  readonly umask?: number | undefined;
  /** The time after which an unused connection is closed, if not the usual half minute. */
  readonly linkIdleMs?: number;
  /** Set for a command that the warm process runs for a client. */
  readonly warm?: WarmRun;
  /** What such a command knows of its SSH logins. Absent: what the whole process knows. */
  readonly sshLogins?: SshLogins;
  /** Set in the process of `wn up`. */
  readonly bandwidth?: Bandwidth;
  readonly shared: ProcessState;
  /** Set in an anchor, which notices a disk that hangs. */
  readonly watchWrite?: WriteWatcher;
}

/** Prints a remark on stderr, unless `--quiet`. In a batch, the line's answer has the remark instead. */
export async function notice(context: Context, text: UserText): Promise<void> {
  if (!context.quiet) await warnEvenIfQuiet(context, text);
}

/** For what a script must not miss, although the command succeeds. */
export async function warnEvenIfQuiet(context: Context, warning: UserText): Promise<void> {
  const text = boundTo(warning, invocationOf(context));
  if (context.inBatch) (context.shared.notices ??= []).push(printText(text));
  else await context.stderr.write(messageLine(context.stderr, text));
}

/** Escapes a message and ends its line. For a terminal, also breaks it to fit the window. */
export function messageLine({ isTty, columns }: OutputSink, text: UserText): string {
  const commands: string[] = [];
  const line = escapeTerminal(printText(text, { onCommand: (command) => commands.push(command) }));
  return `${isTty ? wrapMessage(line, columns, commands) : line}\n`;
}

/** Flushes and closes the open repository. Can be called twice. */
export async function closeRepositorySession(context: Context): Promise<void> {
  const { session } = context.shared;
  context.shared.session = undefined;
  await session?.close();
}

/**
 * Returns a context that `signal` interrupts. Clean-ups stay registered with the program's
 * interruption.
 */
export function withInterruptSignal(context: Context, signal: AbortSignal): Context {
  const interruption = {
    signal,
    reason: undefined,
    onInterrupt: context.interruption.onInterrupt.bind(context.interruption),
    ignoreClosedOutput: () => undefined,
  };
  return { ...context, interruption };
}

/** Returns a context in which nobody is asked for anything, neither a decision nor a secret. */
export function withoutQuestions<Given extends Context>(context: Given): Given {
  return { ...context, interactive: false, canAsk: false };
}

/** A stream for text that a person or a program reads. */
export interface OutputSink {
  readonly isTty: boolean;
  /** The terminal's width in characters, or 80 without a terminal. */
  readonly columns: number;
  /** True once a write has found that the reader has gone away. */
  readonly isClosed?: boolean;
  /** Throws `failed` or `disk_full`. Does nothing once the reader has gone away. */
  write(chunk: string | Uint8Array): Promise<void>;
  /** Throws as `write` does if it is already known that writes will fail. Prints nothing. */
  check?(): void;
}

export type InterruptReason = 'SIGINT' | 'SIGTERM' | 'SIGHUP' | 'SIGQUIT' | 'EPIPE';

/** Asks running work to stop, and runs its clean-ups. */
export interface Interruption {
  readonly signal: AbortSignal;
  readonly reason: InterruptReason | undefined;
  /**
   * Runs `cleanup` on an interruption, last registered first. Returns a function that unregisters
   * it. `graceMs` is the time that the command may need to end by itself before that.
   */
  onInterrupt(cleanup: () => void | Promise<void>, graceMs?: number): () => void;
  /**
   * Gives interruptions to `receive` instead, until the returned function is called. The first of them
   * takes effect then. Absent where no signals arrive.
   */
  divert?(receive: (reason: InterruptReason) => void): () => void;
  /** From now on, the program continues even if the reader of its output goes away. */
  ignoreClosedOutput(): void;
}
