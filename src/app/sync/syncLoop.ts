/**
 * The order of a sync: commit, exchange, update the files, and repeat while something is unsent.
 * One round is usual. But an update of the files may commit, for example to keep an edited file
 * that another device has deleted, and the remotes should get that commit from the same sync.
 */
import { rethrowIfBug, WnError } from '../../core/errors.js';
import { uniqueTexts, type UserText } from '../../core/phrase.js';
import { UNREPORTED_ERASURE } from '../../repo/purge/api.js';
import { isDeviceMarkOutdated } from '../../repo/trustedCommands.js';
import type { UpkeepBudget } from '../../repo/upkeep/api.js';
import type { SyncMode } from '../../sync/session/frames.js';
import { newestOwnSeq } from '../../tree/commit/claimedFiles.js';
import { newestKeepingCommit } from '../../tree/commit/keepEdited.js';
import { currentReplicaPosition, type ReplicaPosition } from '../live/changes.js';
import {
  withLaterExchange,
  exchangeWithRemotes,
  tryIntroduceDevice,
  type ExchangeResult,
} from '../remotes/exchangeAll.js';
import { currentRemotes } from '../remotes/learnedRemotes.js';
import { throughUpLinks } from '../remotes/linked.js';
import { leaveStartingPointsIfDue } from '../remotes/startingPoints.js';
import { purgeNotesAfterExchange } from '../strong/latePurges.js';
import { voidNotesAfterExchange } from '../strong/raiseNumbers.js';
import { settleRequestsAfterExchange } from '../strong/settleRequests.js';
import type { Context } from '../workspace/context.js';
import type { Repository } from '../workspace/repository.js';
import { chooseRemotes, isWanted, type ChosenRemotes } from './chooseRemotes.js';
import { commitIfDue, isCommitDue, type SyncCommit } from './commitStep.js';
import { isHealable, pullLostCommits, withDamageReport } from './healStep.js';
import { noteLastSync, type ReceivedCommits } from './lastSync.js';
import type { SynchroniseOptions } from './types.js';
import { noteReceiveError } from '../delivery/ownReport.js';
import { announceToRemotes, sendChangedReport } from '../remotes/reportCalls.js';
import { remotesReportedTo } from '../remotes/sessionReports.js';

/** What is still unsent after these rounds waits for the next sync. */
const ROUNDS_MAX = 3;

export interface SyncExchange extends ChosenRemotes {
  readonly committed: SyncCommit;
  readonly exchanged: ExchangeResult;
  /** What this copy had before the first round. */
  readonly held: ReplicaPosition;
  readonly received: ReceivedCommits;
  /** Why the state wasn't published, or `hooks.arrived` failed. */
  readonly arrivalFailure: WnError | null;
}

type Delivery = Pick<SyncExchange, 'received' | 'arrivalFailure'>;
type Exchanges = Omit<SyncExchange, keyof Delivery | 'committed'>;

export class SyncLoop {
  /** The commits of all rounds so far. They stay even if `run` throws. */
  committed: SyncCommit | null = null;
  /** The last exchange has offered this copy's commits up to `seq`, and so many purges. */
  private offered = { seq: -1, purges: 0, keeping: null as string | null };
  private delivery: Delivery | null = null;
  private readonly voidNotes: UserText[] = [];
  private readonly purgeNotes: string[] = [];

  constructor(
    private readonly context: Context,
    private readonly repository: Repository,
    private readonly options: SynchroniseOptions,
    private readonly budget: UpkeepBudget,
  ) {}

  /** Also after an error, the remotes hear what this copy has done with their commits. */
  async run(): Promise<SyncExchange> {
    const { context, repository, options } = this;
    remotesReportedTo(repository).clear();
    const ended = await this.runRounds().catch(rethrowIfBug);
    const errors =
      ended instanceof WnError
        ? [ended]
        : ended.exchanged.verdict.failures.map(({ error }) => error);
    noteReceiveError(repository, errors.find((error) => error.code === 'disk_full') ?? null);
    if (options.mode === 'pull' && !(ended instanceof WnError))
      await announceToRemotes(context, repository).catch(rethrowIfBug);
    const remotes = ended instanceof WnError ? [] : ended.remotes;
    const known = [...repository.replica.config.remotes, ...remotes];
    await sendChangedReport(context, repository, [
      ...new Map(known.map((one) => [one.name, one])).values(),
    ]);
    if (ended instanceof WnError) throw ended;
    return ended;
  }

  private async runRounds(): Promise<SyncExchange> {
    const { context, repository, options } = this;
    // A wrong name must not leave a commit behind, which the next sync would send.
    if (options.commit !== null) await chooseRemotes(repository, options);
    let mode: SyncMode | null = options.mode;
    let done: Exchanges | null = null;
    for (let round = 1; ; round++) {
      this.committed = await commitIfDue({ context, repository, options }, this.committed);
      done = await this.exchange(done, mode);
      mode = await this.updateFiles(done, mode, round);
      if (mode === null || round === ROUNDS_MAX) return this.result(done, this.committed);
    }
  }

  private async exchange(done: Exchanges | null, mode: SyncMode): Promise<Exchanges> {
    const { context, repository, options, budget } = this;
    const { replica } = repository;
    const { remotes: names, retryMs = 0, isScheduled: backOffAfterRefusedLogin = false } = options;
    // An earlier round may have changed the anchors.
    const { remotes: chosen, lan } = done
      ? { remotes: replica.config.remotes.filter((one) => isWanted(one, names)), lan: null }
      : await chooseRemotes(repository, options);
    const withFailover = names === null;
    const remotes = await throughUpLinks(repository, chosen, withFailover);
    const held = currentReplicaPosition(replica);
    context.warm?.noteEffect();
    if (mode !== 'push') await pullLostCommits(context, repository, { remotes, lan });
    // The exchange would make this commit, too, which would then seem to be unsent.
    if (mode !== 'pull') await tryIntroduceDevice(context, repository);
    // Throws `damage` if no remote had this copy's newest commit, on which the next one builds.
    const keeping = newestKeepingCommit(replica);
    this.offered = { seq: newestOwnSeq(replica), purges: replica.purges.all.length, keeping };
    const tolerance = { withFailover, tolerateMs: options.tolerateMs ?? 0 };
    const how = { lan, ...tolerance, backOffAfterRefusedLogin, budget, ...(!done && { retryMs }) };
    const run = () => exchangeWithRemotes(context, repository, remotes, mode, 'everything', how);
    // Writing the files can meet damage that nobody knew of.
    const exchanged = await run().catch((error: unknown) => {
      if (!isHealable(repository, error)) throw error;
      return run();
    });
    // Otherwise wn status would show an anchor of whose removal the named remote has told.
    if (!withFailover) await currentRemotes(replica);
    if (done === null) return { remotes, lan, held, exchanged };
    const both = withLaterExchange(repository, done.exchanged, exchanged, 'everything', tolerance);
    return { ...done, exchanged: both };
  }

  /**
   * The exchange has written the files as they arrived. This erases late edits of purged files, and
   * runs the hook. Returns the exchange that sends what the remotes now lack, or null.
   */
  private async updateFiles(done: Exchanges, mode: SyncMode, round: number) {
    this.purgeNotes.push(...(await purgeNotesAfterExchange(this.context, this.repository, mode)));
    if (round === 1 || mode === 'sync')
      this.voidNotes.push(...(await voidNotesAfterExchange(this.context, this.repository)));
    if (mode !== 'push') await settleRequestsAfterExchange(this.context, this.repository);
    const { ends, verdict } = done.exchanged;
    const hasDropped = ends.some(
      (end) => end.hadVoidEntries && verdict.answered.includes(end.name),
    );
    if (round === 1 && hasDropped && mode === 'sync') return mode;
    // The hook runs once, so it waits for a second round, which may bring more files.
    if (round > 1 || this.unsent() === null) this.delivery ??= await this.deliver(done);
    return this.unsent();
  }

  private unsent(): SyncMode | null {
    const { repository, options, committed, offered, delivery } = this;
    const { replica } = repository;
    if (options.mode === 'pull') return null;
    // Remotes may have kept the same file. A later delete stands only if it has seen their commits.
    if (delivery === null && newestKeepingCommit(replica) !== offered.keeping) return options.mode;
    const isDue = committed !== null && isCommitDue(repository, committed);
    const hasOrders = replica.purges.all.length > offered.purges;
    return isDue || hasOrders || newestOwnSeq(replica) !== offered.seq ? 'push' : null;
  }

  private async deliver({ exchanged: { verdict }, held }: Exchanges): Promise<Delivery> {
    const { context, repository, options, budget } = this;
    const { replica, own, arrivals } = repository;
    const reached = replica.config.remotes.filter(({ name }) => verdict.reached.includes(name));
    if (options.mode !== 'pull' && replica.history.hasRunners)
      await leaveStartingPointsIfDue(context, repository, reached, budget);
    // So that hooks which an earlier version has stored go on running in the next container.
    if (isDeviceMarkOutdated(replica.config, replica.ports))
      await replica.transact(() => replica.configure((config) => config), 0).catch(rethrowIfBug);
    const received = await noteLastSync(replica, held);
    const arrivalFailure = (await arrivals.settle().catch(rethrowIfBug)) ?? arrivals.offError;
    // The report on a purge waits for the published folder and the hook.
    if (!replica.purges.isEmpty && replica.ports.storage.readSync(UNREPORTED_ERASURE) !== null)
      await own.updateFiles().catch(rethrowIfBug);
    return { received, arrivalFailure };
  }

  private async result(done: Exchanges, committed: SyncCommit): Promise<SyncExchange> {
    const all = {
      ...done.exchanged,
      notes: [...done.exchanged.notes, ...new Set(this.purgeNotes), ...uniqueTexts(this.voidNotes)],
    };
    const exchanged = withDamageReport(this.repository, all);
    return { ...done, ...this.delivery!, committed, exchanged };
  }
}
