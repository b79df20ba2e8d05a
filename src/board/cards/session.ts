/**
 * What the board keeps for each device that works on it, and the events that it sends to browsers.
 */
import { Listeners } from '../../core/listeners.js';
import { showId } from '../../core/model/ids.js';
import { semaphore } from '../../core/pool.js';
import { printText } from '../../core/phrase.js';
import { JOBS_FOLDER } from '../../jobs/model/job.js';
import { lastKnownPath } from '../../tree/paths/lastPath.js';
import { matchesPathFilter } from '../../tree/paths/names.js';
import type { FileEventKind } from '../../app/group/events.js';
import {
  fileEventsSince,
  rightsChangedSince,
  type ReplicaPosition,
} from '../../app/live/changes.js';
import { sharedConsensusClient } from '../../app/live/liveGroup.js';
import type { LiveWorkspace } from '../../app/live/liveWorkspace.js';
import type { Context } from '../../app/workspace/context.js';
import type { Repository } from '../../app/workspace/repository.js';
import type { FileCatalog } from './catalog.js';
import type { BoardPairing } from './pairing.js';
import { ChangeReceipts } from './receipts.js';
import type { BoardEvent } from './types.js';
import { tokenFromFlagOrEnv } from '../../app/claims/token.js';
import { fetchRevivedBlobs } from '../../app/remotes/oldVersions.js';
import { workCopyAfterClaimCheck } from '../../app/strong/commitLevel.js';
import { withHandIn } from '../../app/strong/withHandIn.js';
import { onFailedServersChange } from '../../app/delivery/failedServers.js';

/** A device that works on the board: this machine's own, or a guest. */
export class BoardSession {
  readonly context: Context;
  readonly repository: Repository;
  readonly group: ReturnType<typeof sharedConsensusClient>;
  /** Runs one claim or strong change at a time, so that a repeated request sees the first's effect. */
  readonly inGroupTurn = semaphore(1);
  readonly receipts: ChangeReceipts;
  /** Null for a guest. */
  pairing: BoardPairing | null = null;
  /** Makes a guest's sign-out last beyond this process. */
  onSignOut: (() => Promise<void>) | null = null;

  constructor(
    readonly live: LiveWorkspace,
    readonly news: EventFeed,
    readonly catalog: FileCatalog,
    /** False once a guest's rights have ended. Always true for this machine's own device. */
    readonly isAdmitted: () => boolean = () => true,
    /** The live workspace of this machine's own device, which has the remotes. */
    readonly host: LiveWorkspace = live,
  ) {
    this.context = live.context;
    this.repository = live.repository;
    this.receipts = new ChangeReceipts(live.repository);
    this.group = sharedConsensusClient(live);
  }

  get isGuest(): boolean {
    return this.pairing === null;
  }

  /** The claim that the board was started under, by WN_TOKEN. It never binds a guest. */
  get token(): number | undefined {
    return this.isGuest ? undefined : tokenFromFlagOrEnv(this.context, this.repository, undefined);
  }

  /** Under a claim, has the group confirm it before `change`, and hands in the commits afterwards. */
  withClaimCheck<T>(change: () => Promise<T>): Promise<T> {
    const { token, repository, group } = this;
    if (token === undefined) return change();
    // Requests run at the same time, and each hands in by itself.
    const context = { ...this.context, shared: { session: repository } };
    return withHandIn(context, async () => {
      await workCopyAfterClaimCheck(context, repository, { token }, group);
      return change();
    });
  }

  /** Runs a change that may bring back files whose content only a remote has, and fetches that. */
  async commitRevival<T>(change: () => Promise<T>): Promise<T> {
    const { context, repository, live } = this;
    const result = await live.commit(change);
    // Within the commit, a slow remote would block all other requests, and the background sync.
    for (const message of await fetchRevivedBlobs(context, repository, live.shared))
      this.news.publish({ notice: { message: printText(message) } });
    return result;
  }

  /** Reads the newest commits first, so that a revocation counts at once. */
  async isStillAdmitted(): Promise<boolean> {
    const { live, repository } = this;
    await live.poll();
    // A purge replaces the index. Nothing polls for a guest, whose old index would still have the
    // purged files, and would never get a revocation.
    if (this.isGuest && repository.replica.index.isWiped)
      await live.write(() => repository.replica.repairIndex());
    return this.isAdmitted();
  }
}

const CLAIM_CHANGES: ReadonlySet<FileEventKind> = new Set([
  'claimed',
  'renewed',
  'released',
  'lease ended',
]);

/** Tells the open pages of one workspace which parts they must load again. */
export class EventFeed {
  private readonly listeners = new Listeners<[BoardEvent]>();

  constructor(private readonly live: LiveWorkspace) {}

  get hasListeners(): boolean {
    return this.listeners.size > 0;
  }

  /** Returns a function that removes the listener. */
  readonly listen = this.listeners.add;

  publish(news: BoardEvent): void {
    this.listeners.notify(news);
  }

  /** Publishes the changes of the workspace until `signal` is aborted. */
  async run(signal: AbortSignal): Promise<void> {
    const { problems, repository } = this.live;
    const publishTrouble = (): void => this.publish({ trouble: true });
    const stopListening = problems.listen(publishTrouble);
    const stopWatching = onFailedServersChange(repository.replica, publishTrouble);
    try {
      for await (const all of this.live.changes((since) => this.newsSince(since), { signal })) {
        for (const news of all) this.publish(news);
      }
    } finally {
      stopListening();
      stopWatching();
    }
  }

  private async newsSince(since: ReplicaPosition): Promise<readonly BoardEvent[]> {
    const { replica } = this.live.repository;
    const people = rightsChangedSince(replica, since);
    const events = await fileEventsSince(replica, since);
    const cards = [...new Set(events.map(({ node }) => showId(node)))];
    const work = events.some(
      ({ node, change }) =>
        CLAIM_CHANGES.has(change) ||
        matchesPathFilter(lastKnownPath(replica.view, node), [JOBS_FOLDER]),
    );
    return [
      ...(cards.length > 0 ? [{ cards }] : []),
      ...(work ? [{ work }] : []),
      ...(people ? [{ people }] : []),
    ];
  }
}
