/**
 * The warm process, which answers commands one at a time. A client that finds it busy runs its command
 * cold, so nothing waits for a slow sync.
 */
import { dirname, join } from 'node:path';
import { firstStayOf } from '../../app/warm/keepWarm.js';
import { WarmWorkspaces, type WarmWorkspace } from '../../app/warm/warmWorkspaces.js';
import { logDebug } from '../../app/workspace/debugLog.js';
import {
  findRepository,
  repositoryLocationAt,
  type RepositoryLocation,
} from '../../app/workspace/location.js';
import { tryOr } from '../../core/errors.js';
import { whenAborted } from '../../core/listeners.js';
import { sleep } from '../../core/retry.js';
import { hasFlag } from '../../core/text/shellWords.js';
import { deliverPendingSigint, startSigintWatchdog } from '../../node/breakOnSigint.js';
import { deviceHomeFolder } from '../../node/home.js';
import { trimMemory } from '../../node/trimMemory.js';
import { isWarmProcessRunning } from '../../node/warm/askProcess.js';
import { buildMark } from '../../node/warm/build.js';
import { ClientGuard } from '../../node/warm/clientGuard.js';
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
/** A client's Ctrl-C arrives as a frame, or stops a computation at once. So an idle process may sleep. */
const SIGINT_POLL_MS = 1_000;

/** Keeps the workspace in `root` warm, and others that commands add. Ends when none is left. */
export async function runWarmProcess(context: CommandContext, root: string): Promise<void> {
  const location = repositoryLocationAt(root);
  if (location === null || !mayHaveEqualCallers() || (await isWarmProcessRunning(context.env)))
    return;
  startSigintWatchdog(SIGINT_POLL_MS);
  await new CommandServer(context).run(location);
}

class CommandServer {
  private readonly build = buildMark();
  private readonly home: string;
  private readonly callers: CallerCheck;
  private workspaces!: WarmWorkspaces;
  private guard!: ClientGuard;
  private running: { readonly client: RemoteClient; readonly ended: Promise<unknown> } | null =
    null;
  private usedMs: number;
  private isEnding = false;
  private end = (): void => undefined;
  private cancelTrim = (): void => undefined;

  constructor(private readonly context: CommandContext) {
    this.home = deviceHomeFolder(context.env);
    this.callers = new CallerCheck(this.build, this.home);
    this.usedMs = context.clock.monotonicMs();
  }

  async run(first: RepositoryLocation): Promise<void> {
    const { context, home } = this;
    const { env, interruption } = context;
    const answer = (frames: FrameSocket, welcome: Welcome): void =>
      void ready.then(() => this.answer(frames, welcome)).catch(() => frames.destroy());
    const listening = listenForClients({ env, home, serve: answer });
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
      this.guard = new ClientGuard(listener.folder, () => this.end());
      await this.workspaces.use(first, async (one) => one.keepFor(firstStayOf(env)));
      return listener;
    });
    const listener = await ready.catch(() => (this.end(), null));
    if (listener === null) return;
    const endIfUnlisted = (): void => void (listener.isListed() || this.end());
    const watch = context.watchFolders(join(home, dirname(ADDRESS_FILE)), endIfUnlisted);
    watch.follow(new Set(['']));
    endIfUnlisted();
    const forget = whenAborted(interruption.signal, () => {
      this.running?.client.interruption.interrupt(interruption.reason ?? 'SIGTERM');
      this.end();
    });
    this.endIfUnneeded();
    await ended;
    watch.close();
    await this.running?.ended;
    forget();
    this.cancelTrim();
    this.workspaces.letGo(null);
    this.guard.close();
  }

  private endIfUnneeded(): void {
    if (this.workspaces.isEmpty) this.end();
  }

  private async answer(frames: FrameSocket, welcome: Welcome): Promise<void> {
    const frame = await frames.next();
    if (frame?.kind === FRAME.letGo) {
      const roots = this.workspaces.letGo(String(frame.bytes) || null);
      this.endIfUnneeded();
      frames.send(FRAME.exit, JSON.stringify(roots));
    } else if (frame?.kind === FRAME.describe)
      frames.send(FRAME.exit, JSON.stringify(this.workspaces.describe(String(frame.bytes))));
    else if (frame?.kind === FRAME.run)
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
      const run = (workspace: WarmWorkspace): Promise<ServedEnding> =>
        asCaller(request, () => new ServedCommand(client, request, workspace).run(context.table));
      const ended = this.guard.during(request.pid, () => this.workspaces.use(found, run));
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
    // A signal from before this command is meant for the process.
    deliverPendingSigint();
    if (this.isEnding || this.running !== null) return 'the warm process is busy';
    const difference = this.callers.differenceOf(request, challenge);
    if (difference === null) return null;
    const { clock } = this.context;
    const isReplaced = tryOr(null, buildMark) !== this.build;
    const isUnused = clock.monotonicMs() - this.usedMs > GIVE_WAY_MS;
    if (isReplaced || isUnused) this.end();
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
