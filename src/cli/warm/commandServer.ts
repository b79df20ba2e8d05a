/**
 * The part of the background process that answers commands, one at a time. A client that finds it busy
 * runs its command cold, so nothing waits for a slow sync.
 */
import { dirname, join } from 'node:path';
import { letGoOfWorkspaces } from '../../node/warm/letGo.js';
import { WarmWorkspaces } from '../../app/warm/warmWorkspaces.js';
import { lockForUp, UpRegistry } from '../../app/up/registry.js';
import { logDebug } from '../../app/workspace/debugLog.js';
import {
  findRepository,
  repositoryLocationAt,
  type RepositoryLocation,
} from '../../app/workspace/location.js';
import { tryOr, WnError } from '../../core/errors.js';
import { whenAborted } from '../../core/listeners.js';
import { sleep } from '../../core/retry.js';
import { hasFlag } from '../../core/text/shellWords.js';
import { deviceHomeFolder } from '../../node/home.js';
import { trimMemory } from '../../node/trimMemory.js';
import { buildMark } from '../../node/warm/build.js';
import { asCaller, CallerCheck, mayHaveEqualCallers } from '../../node/warm/equalCaller.js';
import { listenForClients } from '../../node/warm/listener.js';
import {
  ADDRESS_FILE,
  FRAME,
  WARM_COMMANDS,
  type FrameSocket,
  type RunRequest,
  type Welcome,
} from '../../node/warm/protocol.js';
import type { CommandContext } from '../context.js';
import { rerouteHelp } from '../run.js';
import { streamSink } from '../sink.js';
import { RemoteClient } from './remoteClient.js';
import { ServedCommand, type ServedEnding } from './servedCommand.js';
import { resolveTyped } from '../../node/disk/nativePaths.js';

/** These run until they are stopped, or use files and descriptors that only the caller may have. */
const COLD_FLAGS = ['--follow', '--lan', '--ticket', '--file', '--edit'];
/** A collection would delay the next of several quick commands. */
const TRIM_AFTER_MS = 2_000;
/** A process that was unused for this long ends for a caller that it can't serve, who starts another. */
const GIVE_WAY_MS = 60_000;
const TAKE_OVER_MS = 5_000;

/** Keeps the workspace in `root` warm, and others that commands add. Ends when none is left. */
export async function runWarmProcess(context: CommandContext, root: string): Promise<void> {
  const location = repositoryLocationAt(root);
  if (location !== null) await serve(context, context.interruption.signal, location);
}

/** Answers commands during the `syncing` of `wn up`, in place of a process that only did that. */
export async function whileAnsweringCommands<T>(
  context: CommandContext,
  syncing: (context: CommandContext, begin: () => void) => Promise<T>,
): Promise<T> {
  const ending = new AbortController();
  const answer = async (): Promise<void> => {
    while (!ending.signal.aborted) {
      await letGoOfWorkspaces(context.env, null);
      if (await serve(context, ending.signal, null)) return;
      await sleep(context.clock, TAKE_OVER_MS, ending.signal);
    }
  };
  const isWanted = context.isInstalled === true && context.env['WN_KEEP_WARM'] !== '0';
  let answering = Promise.resolve();
  // Commands can do without it, so its failure must not end the syncing.
  const begin = (): void => void (isWanted && (answering = answer().catch(() => undefined)));
  // During a command, `process.env` has the caller's variables.
  const env = { ...context.env };
  try {
    return await syncing({ ...context, env, userEnv: env }, begin);
  } finally {
    ending.abort();
    await answering;
  }
}

/** `first` is null in the process of `wn up`. False if another process answers commands. */
async function serve(
  context: CommandContext,
  stop: AbortSignal,
  first: RepositoryLocation | null,
): Promise<boolean> {
  if (!mayHaveEqualCallers()) return true;
  const taken = new WnError('busy', 'another process answers commands');
  const lock = () => new UpRegistry(context).lockCommands();
  const unlock = await lockForUp(context, lock, taken).catch((error: unknown) => {
    if (error !== taken) throw error;
  });
  if (unlock === undefined) return false;
  await new CommandServer(context, first === null).run(stop, first).finally(unlock);
  return true;
}

class CommandServer {
  private readonly build = buildMark();
  private readonly home: string;
  private readonly callers: CallerCheck;
  private workspaces!: WarmWorkspaces;
  private running: { readonly client: RemoteClient; readonly ended: Promise<unknown> } | null =
    null;
  private usedMs: number;
  private isEnding = false;
  private end = (): void => undefined;
  private cancelTrim = (): void => undefined;

  constructor(
    private readonly context: CommandContext,
    private readonly isSyncing: boolean,
  ) {
    this.home = deviceHomeFolder(context.env);
    this.callers = new CallerCheck(this.build, this.home);
    this.usedMs = context.clock.monotonicMs();
  }

  async run(stop: AbortSignal, first: RepositoryLocation | null): Promise<void> {
    const { context, home } = this;
    const { env } = context;
    const pid = this.isSyncing ? null : process.pid;
    const answer = (frames: FrameSocket, welcome: Welcome): void =>
      void ready.then(() => this.answer(frames, welcome)).catch(() => frames.destroy());
    const listening = listenForClients({ env, home, pid, serve: answer });
    const ended = new Promise<void>((resolve) => {
      this.end = () => {
        this.isEnding = true;
        // At once, so that the next command doesn't call in vain.
        void listening.then((listener) => listener?.close()).then(resolve);
      };
    });
    const ready = listening.then(async (listener) => {
      if (listener === null) return null;
      this.workspaces = new WarmWorkspaces(context, listener.folder, () => this.endIfUnneeded());
      const keptMs = 1_000 * Number(env['WN_KEEP_WARM']);
      if (first !== null) await this.workspaces.use(first, async (one) => (one.keptMs = keptMs));
      return listener;
    });
    const listener = await ready;
    if (listener === null) return;
    const endIfUnlisted = (): void => void (listener.isListed() || this.end());
    const watch = context.watchFolders(join(home, dirname(ADDRESS_FILE)), endIfUnlisted);
    watch.follow(new Set(['']));
    const forget = whenAborted(stop, () => {
      this.running?.client.interruption.interrupt('SIGTERM');
      this.end();
    });
    this.endIfUnneeded();
    await ended;
    watch.close();
    await this.running?.ended;
    forget();
    this.cancelTrim();
    this.workspaces.letGo(null);
  }

  private endIfUnneeded(): void {
    if (!this.isSyncing && this.workspaces.isEmpty) this.end();
  }

  private async answer(frames: FrameSocket, welcome: Welcome): Promise<void> {
    const frame = await frames.next();
    if (frame?.kind === FRAME.letGo) {
      const roots = this.workspaces.letGo(String(frame.bytes) || null);
      this.endIfUnneeded();
      frames.send(FRAME.exit, JSON.stringify(roots));
    } else if (frame?.kind === FRAME.run)
      await this.runCommand(frames, JSON.parse(String(frame.bytes)) as RunRequest, welcome);
    frames.destroy();
  }

  private async runCommand(frames: FrameSocket, request: RunRequest, welcome: Welcome) {
    const { context } = this;
    const found = this.whyUnable(request, welcome) ?? this.locate(request);
    let ending: ServedEnding;
    if (typeof found === 'string') ending = { whyCold: found };
    else {
      this.cancelTrim();
      const client = new RemoteClient(frames);
      const ended = this.workspaces.use(found, (workspace) =>
        asCaller(request, () => new ServedCommand(client, request, workspace).run(context.table)),
      );
      this.running = {
        client,
        ended: ended.then(ignore, ignore).then(() => sleep(context.clock, 0)),
      };
      ending = await ended.finally(() => this.afterCommand());
      if (ending.isAbandoned === true) this.workspaces.letGo(null);
      this.endIfUnneeded();
    }
    const where =
      'exit' in ending ? `ran in process ${process.pid}` : `runs cold: ${ending.whyCold}`;
    const write = async (bytes: Uint8Array): Promise<void> => frames.send(FRAME.progress, bytes);
    const stderr = streamSink('standard error', {
      isTty: false,
      columns: null,
      write,
      check: ignore,
    });
    logDebug({ ...context, env: request.env, stderr }, 'warm', () => where);
    if ('exit' in ending) frames.send(FRAME.exit, String(ending.exit));
    else frames.send(FRAME.cold);
  }

  private afterCommand(): void {
    const { clock } = this.context;
    this.running = null;
    this.usedMs = clock.monotonicMs();
    this.cancelTrim = clock.after(TRIM_AFTER_MS, () => void trimMemory());
  }

  private whyUnable(request: RunRequest, { challenge }: Welcome): string | null {
    if (this.isEnding || this.running !== null) return 'the warm process is busy';
    const difference = this.callers.differenceOf(request, challenge);
    if (difference === null) return null;
    const { clock } = this.context;
    const isReplaced = tryOr(null, buildMark) !== this.build;
    const isUnused = clock.monotonicMs() - this.usedMs > GIVE_WAY_MS;
    if (!this.isSyncing && (isReplaced || isUnused)) this.end();
    return `the warm process differs from this one: ${difference}`;
  }

  /** The workspace of a line that can be served, or else the reason. A cold run reports any error. */
  private locate({ argv, cwd, env }: RunRequest): RepositoryLocation | string {
    return tryOr('it names no command or no workspace', () => {
      const { id, argv: rest } = rerouteHelp(argv, this.context.table, cwd);
      if (!WARM_COMMANDS.includes(id) || hasFlag(rest, ...COLD_FLAGS)) return 'it is never warm';
      const named = rest.filter((_, at) => rest[at - 1] === '-C');
      return findRepository(resolveTyped(cwd, ...named), env);
    });
  }
}

const ignore = (): void => undefined;
