/**
 * What `wn serve` hosts: one working copy, with its files. The copy is open only while there are
 * callers.
 */
import type { Decider } from '../../consensus/driver/decider.js';
import { WnError } from '../../core/errors.js';
import type { SecureChannel } from '../../core/ports.js';
import { inodeIdentity } from '../../node/disk/copyIdentity.js';
import type { RelayLocation } from '../../node/relay/relaySocket.js';
import { notAdmittedError } from '../../sync/session/hello.js';
import { Gateway } from '../group/gateway.js';
import type { ExclusiveWriteRunner } from '../group/ledgerCopy.js';
import { LiveWorkspace } from '../live/liveWorkspace.js';
import { confirmOfferedEntries } from '../remotes/exchangeOne.js';
import { refusedCommitsText, refusedHere } from '../results/refusedCommits.js';
import { updateFilesAfterReceive } from '../remotes/overFolder.js';
import { POLL_MIN_MS } from '../remotes/pace.js';
import { ExchangeContext } from '../remotes/exchangeContext.js';
import { collectMail } from '../remotes/mailbox.js';
import { withoutQuestions, type Context } from '../workspace/context.js';
import type { RepositoryLocation } from '../workspace/location.js';
import { openRepositoryAt } from '../workspace/repository.js';
import { errorReporter, type ErrorReporter } from './log.js';
import {
  SessionServer,
  type Caller,
  type SessionHost,
  type SessionResult,
} from './sessionServer.js';
import { WorkspacePool, type AcquiredWorkspace, type PooledWorkspace } from './workspacePool.js';
import { routeOf } from '../group/route.js';
import { UpkeepBudget } from '../../repo/upkeep/api.js';
import { checkForDamage } from '../workspace/healing.js';

/** Commands that follow each other closely find the copy open. */
const LINK_HOLD_MS = 5_000;

interface OpenCopy extends PooledWorkspace {
  readonly live: LiveWorkspace;
}

export class WorkingCopyHost implements SessionHost<AcquiredWorkspace<OpenCopy>> {
  readonly linkHoldMs = LINK_HOLD_MS;
  private readonly pool: WorkspacePool<OpenCopy>;
  private readonly server: SessionServer<AcquiredWorkspace<OpenCopy>>;
  /** Differs after the user has put another copy in the folder's place. */
  private openedFolder: string | null = null;

  constructor(
    private readonly context: Context,
    readonly location: RepositoryLocation,
    /**
     * Receives problems that aren't reported to any caller: files that couldn't be written, and
     * suspicious data.
     */
    readonly onError: ErrorReporter = errorReporter(context),
  ) {
    this.pool = new WorkspacePool({ open: () => this.open(), idleMax: 0, onError });
    this.server = new SessionServer(context, this);
  }

  /**
   * Runs one session, updates the files and closes the channel. Returns the error that ended the
   * session, or null. Throws if the copy can't be opened.
   */
  async answer(channel: SecureChannel, from: string, isLinked = false): Promise<WnError | null> {
    const caller = { from, signal: this.context.interruption.signal, isFollowing: false, isLinked };
    try {
      return errorOfSession(await this.server.answer(channel, caller), this.onError);
    } finally {
      await this.pool.closed();
      await channel.close();
    }
  }

  async answerInLink(channel: SecureChannel, { from }: Caller): Promise<void> {
    // The link may have kept the copy open since its last session.
    if (inodeIdentity(this.location.data) !== this.openedFolder)
      void this.pool.evict(this.location);
    const error = await this.answer(channel, from, true);
    // A caller that closes its link cuts the session that follows.
    if (error !== null && error.details['reason'] !== 'cut_short')
      this.onError(`refused ${from}: ${error.message}`);
  }

  /** Collects mail from a relay, and updates the files. */
  async collectMail(relay: RelayLocation): Promise<void> {
    const { live, release } = await this.acquire();
    try {
      await collectMailInto(live, relay, this.onError);
    } finally {
      release();
      await this.pool.closed();
    }
  }

  /** Ignores which workspace the caller names. The session refuses any other than this one. */
  async acquire(): Promise<AcquiredWorkspace<OpenCopy>> {
    const copy = await this.pool.acquire(this.location);
    try {
      await copy.live.poll();
      if (await copy.shared.settle()) copy.live.files.schedule();
      return copy;
    } catch (error) {
      copy.release();
      throw error;
    }
  }

  readonly beforeExchange = async ({ live }: AcquiredWorkspace<OpenCopy>): Promise<void> => {
    const check = { budget: new UpkeepBudget('command'), dir: live.repository.work.dir };
    await checkForDamage(live.shared, check).catch(this.onError);
  };

  deciderFor({ live }: AcquiredWorkspace<OpenCopy>): Promise<Decider> {
    return deciderOfCopy(live);
  }

  private async open(): Promise<OpenCopy> {
    const { context, onError } = this;
    this.openedFolder = inodeIdentity(this.location.data);
    const repository = await openRepositoryAt(context, this.location);
    const updateFiles = (): Promise<void> => updateFilesAfterReceive(repository);
    const live = new LiveWorkspace(context, repository, { updateFiles, onError });
    const confirming = live.start(() => confirmOffers(live, onError));
    const close = (): Promise<void> =>
      confirming
        .stop()
        .then(() => confirmOffers(live, onError))
        .then(() => live.close())
        .finally(() => live.write(() => repository.close()));
    return { shared: live.shared, live, close };
  }
}

/** Fetches the decisions of a storage that callers have offered. Returns when to look again. */
async function confirmOffers(live: LiveWorkspace, onError: ErrorReporter): Promise<number> {
  const { context, repository, shared } = live;
  if (repository.replica.strong.hasUnconfirmed) {
    const settings = { shared, backOffAfterRefusedLogin: true };
    const exchange = new ExchangeContext(withoutQuestions(context), repository, settings);
    await confirmOfferedEntries(exchange);
    for (const warning of exchange.warnings) onError(new WnError('unreachable', warning));
    onReceived(live);
    await live.files.drain();
  }
  return POLL_MIN_MS;
}

/** The error that ended a session, or null. Throws if the copy couldn't be opened. */
export function errorOfSession(result: SessionResult, onError: ErrorReporter): WnError | null {
  if (result.kind === 'cannot_open') throw result.error;
  if (result.kind === 'unknown_workspace') return notAdmittedError();
  if (result.kind !== 'exchange') return result.error;
  const { report, problem } = result;
  const isTold = report.error === null || report.rejected.length > 0;
  if (isTold && problem !== null) onError(new WnError('invalid', problem));
  return report.error;
}

/** Collects mail from a relay, and updates the files. `onError` hears of refused commits. */
export async function collectMailInto(
  live: LiveWorkspace,
  relay: RelayLocation,
  onError: ErrorReporter,
): Promise<void> {
  const { context, shared } = live;
  const { rejected } = await collectMail(context, shared, relay);
  const refused = await shared.read(() =>
    refusedCommitsText(refusedHere(shared.replica, 'the mailbox', rejected)),
  );
  if (refused !== null) onError(new WnError('invalid', refused));
  // Mail can also bring the missing content of earlier commits, so this checks for changed
  // worknodes instead of counting new commits.
  if (shared.replica.hasDirtyNodes()) onReceived(live);
  await live.files.drain();
}

/** This copy decides, or passes the requests on to a member that does. */
export async function deciderOfCopy(live: LiveWorkspace): Promise<Decider> {
  const { context, repository, shared } = live;
  const { replica } = repository;
  let known = replica.strong.index;
  const write: ExclusiveWriteRunner = async (work) => {
    const result = await live.write(work);
    // The session that fetched the entries' commits may have brought the entries, too.
    if (replica.strong.index !== known) onReceived(live);
    known = replica.strong.index;
    return result;
  };
  return new Gateway(repository, routeOf(context, repository, { write, shared }).guard);
}

/** Passes new data on to the followers and to the files. */
function onReceived(live: LiveWorkspace): void {
  live.shared.announce();
  live.files.schedule();
}
