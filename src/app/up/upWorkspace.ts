/** One open workspace of the background process: its live workspace, its ways and its links. */
import { statSync } from 'node:fs';
import { BackgroundTask } from '../../core/backgroundTask.js';
import { WnError, rethrowIfBug, messageAndHint } from '../../core/errors.js';
import { elsewhere, wn } from '../../core/hints/commandLine.js';
import { commandName } from '../../core/hints/commandName.js';
import type { SecureChannel } from '../../core/ports.js';
import { say, type UserText } from '../../core/phrase.js';
import type { HostPort } from '../../node/net/tcp.js';
import { readJsonCache, writeJsonCache } from '../../sync/remoteFiles.js';
import type { WayName } from '../live/followSessions.js';
import { LiveWorkspace } from '../live/liveWorkspace.js';
import { BackgroundRemoteSync } from '../live/remoteSync.js';
import { autoCommitSavedFiles } from '../live/saves.js';
import { watchStoredRequests } from '../trouble/watchRequests.js';
import { watchVoidDecisions } from '../trouble/watchVoid.js';
import { watchDamage } from '../trouble/watchDamage.js';
import { pushUnsentCommits } from '../remotes/catchUp.js';
import { listenForCommands, UP_LOCK_PATH, type LinkPort } from '../remotes/connect/upLinks.js';
import { tryIntroduceDevice } from '../remotes/exchangeAll.js';
import { deciderOfCopy, errorOfSession } from '../servers/copyHost.js';
import { SessionServer, type Caller, type ServedWorkspace } from '../servers/sessionServer.js';
import {
  ConflictWatch,
  watchPrivacyChanges,
  watchProblems,
  watchTakenOut,
} from '../trouble/watchTrouble.js';
import { withInterruptSignal, withoutQuestions, type Context } from '../workspace/context.js';
import { logDebug } from '../workspace/debugLog.js';
import { checkWorkspaceIsThere, type RepositoryLocation } from '../workspace/location.js';
import { deviceKey, openRepositoryAt, type Repository } from '../workspace/repository.js';
import { isolationProblem, watchPurges, leaveStartingPoints } from './chores.js';
import { PeerLinks } from './links.js';
import { PeerTable } from './peers.js';
import { UP_STATE_PATH, type UpState } from '../live/upState.js';
import { lockForUp } from './registry.js';
import { openWays, type Ways } from './ways/ways.js';
import { allowAllFiles } from './allFiles.js';
import { linkPoolOf } from '../remotes/connect/linkPool.js';

/** The state is written this long after a change, so that the write doesn't delay a save. */
const STATE_DELAY_MS = 100;
/** Each device's entry lists all logs, so a larger state is written less often. */
const STATE_DELAY_MS_PER_LOG = 0.25;
/** The time for sending the last changes to remotes when the workspace closes. */
const LAST_PUSH_MS = 1_000;

export interface UpWorkspaceOptions {
  readonly listen: HostPort | null;
  readonly log: (text: UserText) => void;
}

export class UpWorkspace {
  readonly context: Context;
  readonly live: LiveWorkspace;
  private readonly closing = new AbortController();
  private readonly peers: PeerTable;
  private readonly server: SessionServer<ServedWorkspace>;
  private readonly links: PeerLinks;
  private readonly saving: BackgroundTask;
  private readonly inode: bigint;
  private ways: Ways | null = null;
  private linkPort: LinkPort | null = null;
  private sessions = 0;
  private stateDelayMs = STATE_DELAY_MS;
  private onNoSessions = (): void => undefined;

  /** Throws `busy` if another process has the workspace, and whatever prevents opening it. */
  static async open(
    given: Context,
    location: RepositoryLocation,
    options: UpWorkspaceOptions,
  ): Promise<UpWorkspace> {
    // Each workspace finds its own key and settings, and commits under no claim of the user's shell.
    const env = { ...given.env, WN_DIR: location.root, WN_TOKEN: undefined };
    const own = { cwd: location.root, env, shared: { session: undefined } };
    const context = { ...withoutQuestions(given), ...own };
    const repository = await openRepositoryAt(context, location);
    let workspace: UpWorkspace | undefined;
    try {
      const { storage } = repository.replica.ports;
      const earlier = await readJsonCache<UpState>(storage, UP_STATE_PATH);
      const unlock = await lockWorkspace(context, repository);
      workspace = new UpWorkspace(context, repository, options, earlier, unlock);
      // A workspace that is up already keeps its limits when wn is updated.
      if (earlier === null) await allowAllFiles(repository.replica);
      await workspace.start();
      return workspace;
    } catch (error) {
      await (workspace ?? repository).close().catch(rethrowIfBug);
      throw error;
    }
  }

  private constructor(
    context: Context,
    repository: Repository,
    private readonly options: UpWorkspaceOptions,
    earlier: UpState | null,
    private readonly unlock: () => void,
  ) {
    this.inode = statSync(repository.location.data, { bigint: true }).ino;
    this.context = withInterruptSignal(context, this.closing.signal);
    // Files may be updated before the first automatic commit.
    repository.own.commitsEachSave = true;
    const updateFiles = (): ReturnType<Repository['own']['updateFiles']> =>
      this.checkIsThere().then(() => repository.own.updateFiles());
    const live = (this.live = new LiveWorkspace(this.context, repository, { updateFiles }));
    live.signal.addEventListener('abort', () => this.closing.abort());
    const failed = (error: unknown): void => live.fail(error);
    this.saving = new BackgroundTask(context.clock, () => this.saveState(), failed);
    this.peers = new PeerTable(live, earlier?.peers ?? [], () => this.changed());
    // Ignores which workspace the caller names. The session refuses any other than this one.
    this.server = new SessionServer(this.context, {
      acquire: () => Promise.resolve(live.signal.aborted ? null : this.acquire()),
      deciderFor: () => deciderOfCopy(live),
      answerInLink: (channel, { from, way = 'address' }) =>
        this.serve(channel, { ...this.caller(from, way, false), isLinked: true }),
      acceptLink: (channel, { way = 'address' }) => this.links.accept(channel, way),
      onError: (error) => this.onSessionError(error),
    });
    this.links = new PeerLinks({
      live,
      peers: this.peers,
      // Commands learn from the state which devices are linked.
      changed: () => this.saving.schedule(STATE_DELAY_MS),
      answer: (channel, way) => this.serve(channel, this.caller('a linked device', way, true)),
      follow: async (channel, way) => {
        const served = this.acquire();
        const following = this.server.follow(served, channel, this.caller('a device', way, true));
        const report = await following.finally(served.release).catch(rethrowIfBug);
        return report instanceof WnError ? report : report.error;
      },
    });
  }

  state(): UpState {
    const peers = this.peers.states((device) => this.links.rttMs(device), this.links.nearby());
    return { pid: process.pid, peers, problems: this.live.problems.all };
  }

  /** Serves a caller, and closes its channel. Never rejects. */
  answer(channel: SecureChannel, from: string, way: WayName): Promise<void> {
    return this.serve(channel, this.caller(from, way, false));
  }

  /** Call this every few seconds. Throws `no_repository` if the workspace is gone. */
  async check(): Promise<void> {
    const { live } = this;
    await this.checkIsThere();
    if (await live.shared.settle()) live.files.schedule();
  }

  networkChanged(): void {
    this.ways?.networkChanged();
    this.links.probe();
  }

  /** Throws the error that has stopped the live workspace, if one has. */
  async close(): Promise<void> {
    const { context, live } = this;
    try {
      await live.close();
    } finally {
      await Promise.all([
        this.ways?.close(),
        this.linkPort?.close(),
        this.links.ended(),
        this.saving.stop(),
      ]);
      if (this.sessions > 0) await new Promise<void>((resolve) => (this.onNoSessions = resolve));
      try {
        await this.checkIsThere();
        await this.saveState();
        const uninterrupted = withInterruptSignal(context, new AbortController().signal);
        await pushUnsentCommits(uninterrupted, live.repository, live.shared, LAST_PUSH_MS);
      } finally {
        await live.write(() => live.repository.close()).finally(this.unlock);
      }
    }
  }

  private async start(): Promise<void> {
    const { context, live, links, options } = this;
    live.problems.listen((problem) => {
      const subject = problem?.kind === 'remote' ? `${problem.subject}: ` : '';
      if (problem !== null) options.log(say`${subject}${messageAndHint(problem)}`);
      this.changed();
    });
    await live.commit(() => tryIntroduceDevice(context, live.repository));
    this.ways = await openWays({
      context,
      live,
      seed: (await deviceKey(context, live.repository.location)).seed,
      listen: options.listen,
      answer: (channel, from, way) => this.answer(channel, from, way),
      wake: () => links.wake(),
      announced: (device, networks) => links.noteAnnounced(device, networks),
      report: (way, error) => live.problems.set('way', way, error),
    });
    this.linkPort = await listenForCommands(
      context,
      live.repository.replica,
      (device) => links.open(device),
      (error) => live.fail(error),
    );
    autoCommitSavedFiles(live, new ConflictWatch(live));
    watchProblems(live, () => isolationProblem(live.repository.replica, this.state().peers));
    linkPoolOf(live.repository.replica).openInPeerLink = (device) => links.open(device);
    await links.start(this.ways);
    // The process logs `live.problems`, which has these warnings too.
    new BackgroundRemoteSync(live, () => Promise.resolve(), {
      retriesRefusals: true,
      connectByLink: (device, stopped) => links.connect(device, stopped),
    }).start();
    watchPurges(live);
    watchTakenOut(live, options.log);
    watchPrivacyChanges(live, options.log);
    watchDamage(live, options.log);
    watchVoidDecisions(live, options.log);
    watchStoredRequests(live, options.log);
    leaveStartingPoints(live);
    await this.saveState();
  }

  /** The workspace for one session. It doesn't close before `release` is called. */
  private acquire(): ServedWorkspace {
    const { live } = this;
    this.sessions += 1;
    let isReleased = false;
    const release = (): void => {
      if (!isReleased && --this.sessions === 0) this.onNoSessions();
      isReleased = true;
    };
    return { live, shared: live.shared, release };
  }

  private async serve(channel: SecureChannel, caller: Caller): Promise<void> {
    const onError = (error: unknown): void => this.onSessionError(error);
    try {
      const error = errorOfSession(await this.server.answer(channel, caller), onError);
      if (error?.code === 'denied')
        logDebug(this.context, 'connection', () => `refused ${caller.from}: ${error.message}`);
    } catch (error) {
      onError(error);
    } finally {
      await channel.close().catch(() => undefined);
    }
  }

  /** A bug may have left the replica in any state, so the process then opens the workspace again. */
  private onSessionError(error: unknown): void {
    if (error instanceof WnError) this.options.log(error.message);
    else this.live.fail(error);
  }

  private caller(from: string, way: WayName, isLinked: boolean): Caller {
    return {
      from,
      way,
      isLinked,
      isInPeerLink: isLinked,
      signal: this.live.signal,
      isFollowing: false,
    };
  }

  /** Another workspace may have taken the place of this one, whose files are still open. */
  private async checkIsThere(): Promise<void> {
    const { location } = this.live.repository;
    checkWorkspaceIsThere(location);
    if (statSync(location.data, { bigint: true, throwIfNoEntry: false })?.ino === this.inode)
      return;
    throw new WnError('no_repository', `the workspace at ${location.root} was replaced`);
  }

  private changed(): void {
    this.saving.schedule(this.stateDelayMs);
  }

  /** A failure, as on a full disk, only means that `wn status` knows less. */
  private async saveState(): Promise<void> {
    const { storage } = this.live.repository.replica.ports;
    await this.checkIsThere()
      .then(() => this.linkPort?.offer(this.links.devices))
      .then(() => {
        const state = this.state();
        const logs = state.peers.reduce((sum, { have }) => sum + (have?.length ?? 0), 0);
        this.stateDelayMs = Math.max(STATE_DELAY_MS, logs * STATE_DELAY_MS_PER_LOG);
        return writeJsonCache(storage, UP_STATE_PATH, state);
      })
      .catch(rethrowIfBug);
  }
}

function lockWorkspace(context: Context, { replica, location }: Repository): Promise<() => void> {
  const taken = new WnError(
    'busy',
    `${commandName('up')} of another WN_HOME or user syncs ${location.root} already`,
    {
      hint: say`to sync it from here instead, first run ${elsewhere(wn('down'))} there`,
    },
  );
  return lockForUp(context, () => replica.ports.storage.lock(UP_LOCK_PATH), taken);
}
