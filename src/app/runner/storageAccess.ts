/**
 * Serves a job through a storage. The usual steps of a pipeline need only a summary, so their cost
 * doesn't grow with the workspace. Everything else gets a temporary copy, which leaves a new summary.
 */
import { STRONG_TIMEOUT_MS } from '../../consensus/limits.js';
import { hasCode, WnError, rethrowIfBug } from '../../core/errors.js';
import type { Commit } from '../../core/model/commit.js';
import { sleep } from '../../core/retry.js';
import { withFinalNewline } from '../../crdt/diff/lines.js';
import type { StorageAddress } from '../../node/storage/openFileStorage.js';
import { parseAssignment } from '../../tree/fields/assignments.js';
import { parentPath, whyUnsafePath } from '../../tree/paths/names.js';
import { STORAGE_TIME_MARGIN_MS } from '../group/storage/storageLeases.js';
import { waiterPauseMs } from '../group/storage/storagePace.js';
import { NO_CLAIM_CONFLICTS } from '../claims/claimConflicts.js';
import type { LeaseOptions } from '../claims/claims.js';
import type { TagOrder } from '../history/tagOrder.js';
import { decidingRemoteOf, placeOf, storageAddressOf } from '../remotes/decidingStorage.js';
import { commitCommandResult } from '../results/committed.js';
import { mayBeReserved } from '../runnerHost/reservations.js';
import type { Context } from '../workspace/context.js';
import { logDebug } from '../workspace/debugLog.js';
import { interruptedError } from '../workspace/failure.js';
import type {
  RunnerAccess,
  RunnerChange,
  RunnerClaimOptions,
  RunnerNewFile,
  RunnerRead,
  RunnerTagRead,
} from './access.js';
import type { Runner } from './identity.js';
import { scopeOf } from './newTask.js';
import { TemporaryCopy } from './temporaryCopy.js';
import { appendSlot, type PlannedSlot, type SlotTime } from './summary/appendSlot.js';
import type { FollowedSummary } from './summary/followSummary.js';
import { folderTopic, makeSummary } from './summary/makeSummary.js';
import { SlotPlanner } from './summary/planSlots.js';
import { SummarisedStorage } from './summary/summarisedStorage.js';
import { SummaryMiss } from './summary/summary.js';
import { spellingInView } from '../../repo/spelling.js';
import type { ServerWait } from '../delivery/verdict.js';

type Answer<Call extends keyof RunnerAccess> = ReturnType<RunnerAccess[Call]>;
type Plan<Result> = (
  planner: SlotPlanner,
  summary: FollowedSummary,
  time: SlotTime,
) => PlannedSlot<Result>;

/** Another job has the claim, and its lease runs for `leftMs`. */
class ClaimIsHeld extends Error {
  constructor(
    readonly leftMs: number,
    readonly index: number,
  ) {
    super('the claim is held');
  }
}

export class StorageAccess implements RunnerAccess {
  private storages: readonly SummarisedStorage[] | null = null;
  private copy: TemporaryCopy | null = null;
  /** Set once a summary has failed this command: what the next one must cover. */
  private missed: { files: string[]; folders: ReturnType<typeof folderTopic>[] } | null = null;

  private constructor(
    private readonly context: Context,
    private readonly runner: Runner,
    private readonly addresses: readonly StorageAddress[],
  ) {}

  /** Null if none of the ticket's addresses is a storage that could decide. Connects later. */
  static of(context: Context, runner: Runner): StorageAccess | null {
    const addresses = runner.ticket.addresses
      .flatMap((url) => storageAddressOf(url) ?? [])
      .filter(({ kind }) => kind !== 'folder');
    return addresses.length === 0 ? null : new StorageAccess(context, runner, addresses);
  }

  async show(read: RunnerRead): Answer<'show'> {
    return (await this.openCopy()).show(read);
  }

  async readFile(read: RunnerRead, write: (piece: Uint8Array) => Promise<void>): Promise<void> {
    return (await this.openCopy()).readFile(read, write);
  }

  async listTags(read: RunnerTagRead): Answer<'listTags'> {
    return (await this.openCopy()).listTags(read);
  }

  async moveTag(order: TagOrder): Answer<'moveTag'> {
    return (await this.openCopy()).moveTag(order);
  }

  async waitForServers(wait: ServerWait): Answer<'waitForServers'> {
    return (await this.openCopy()).waitForServers(wait);
  }

  async setFields(change: RunnerChange): Answer<'setFields'> {
    const { path, strong, message, expect, assignments, timeoutMs } = change;
    const isDraw =
      strong &&
      message === null &&
      expect.length === 0 &&
      assignments.length > 0 &&
      assignments.every((each) => parseAssignment(each).operator !== '=');
    const done = isDraw
      ? await this.bySummary([path], timeoutMs, (planner) => planner.count(change))
      : null;
    return done ? commitCommandResult(done) : (await this.openCopy()).setFields(change);
  }

  async create(file: RunnerNewFile): Answer<'create'> {
    if (!isPlainText(file)) return (await this.openCopy()).create(file);
    const body = withFinalNewline(file.body);
    const done = await this.bySummary([], file.timeoutMs, (planner, { state }) => {
      if (mayBeReserved(state, scopeOf(this.runner), file.path, this.context.clock.wallMs()))
        throw new SummaryMiss(`another job may be adding ${file.path}`);
      return planner.addText({ ...file, body });
    });
    if (done !== null) return commitCommandResult(done);
    const copy = await this.openCopy();
    const { replica } = copy.repository;
    const noteFolder = (commit: Commit): void =>
      void this.missed?.folders.push(
        folderTopic(replica, spellingInView(replica.view, parentPath(file.path)), commit),
      );
    return copy.create(file, noteFolder);
  }

  async claim(path: string, options: RunnerClaimOptions): Answer<'claim'> {
    const { clock, rng } = this.context;
    const { signal } = this.context.interruption;
    const untilMs = clock.monotonicMs() + options.waitMs;
    const leftMs = (): number => Math.max(0, untilMs - clock.monotonicMs());
    const plan: Plan<Awaited<Answer<'claim'>>> = (planner, summary, time) => {
      if (leftMs() > 0) checkNotHeld(summary, path, time);
      const { segment, result } = planner.claim(path, options.leaseMs);
      const sinceMs = clock.monotonicMs();
      return { segment, result: { claimed: result, sinceMs, conflicts: NO_CLAIM_CONFLICTS } };
    };
    for (let newest = { index: -1, sinceMs: 0 }; ;) {
      const done = await this.bySummary([path], options.timeoutMs, plan).catch((error: unknown) => {
        if (error instanceof ClaimIsHeld) return error;
        if (hasCode(error, 'no_quorum') && leftMs() > 0)
          return new ClaimIsHeld(Infinity, newest.index);
        throw error;
      });
      if (done === null)
        return (await this.openCopy()).claim(path, { ...options, waitMs: leftMs() });
      if (!(done instanceof ClaimIsHeld)) return done;
      if (done.index !== newest.index) newest = { index: done.index, sinceMs: clock.monotonicMs() };
      const pauseMs = waiterPauseMs(done.leftMs, clock.monotonicMs() - newest.sinceMs, rng);
      await sleep(clock, Math.min(leftMs(), pauseMs), signal);
      if (signal.aborted) throw interruptedError();
    }
  }

  async renew(token: number, options: LeaseOptions): Answer<'renew'> {
    const done = await this.bySummary([], options.timeoutMs, (planner) =>
      planner.renew(token, options.leaseMs),
    );
    return done ?? (await this.openCopy()).renew(token, options);
  }

  async release(token: number, timeoutMs: number): Answer<'release'> {
    const done = await this.bySummary([], timeoutMs, (planner) => planner.release(token));
    return done ?? (await this.openCopy()).release(token, timeoutMs);
  }

  async close(): Promise<void> {
    const { context } = this;
    try {
      // A summary only saves time, so its failure fails no command.
      const failure = context.interruption.signal.aborted
        ? null
        : await this.leaveSummary().catch(rethrowIfBug);
      if (failure instanceof WnError)
        logDebug(context, 'exchange', () => `no summary was stored: ${failure.message}`);
      for (const storage of this.storages ?? []) await storage.disconnect().catch(rethrowIfBug);
    } finally {
      await this.copy?.close();
    }
  }

  /** Null if a temporary copy must do it. */
  private async bySummary<Result>(
    files: readonly string[],
    timeoutMs: number,
    plan: Plan<Result>,
  ): Promise<Result | null> {
    const { context, runner } = this;
    this.storages ??= this.addresses.map(
      (address) =>
        new SummarisedStorage(context, runner, address, Math.max(timeoutMs, STRONG_TIMEOUT_MS)),
    );
    const known = this.storages.find(({ stored }) => stored !== null);
    for (const storage of this.copy !== null ? [] : known ? [known] : this.storages) {
      try {
        return await appendSlot(context, storage, timeoutMs, (summary, time) =>
          plan(new SlotPlanner(context, runner.signer, summary, time), summary, time),
        );
      } catch (error) {
        if (!(error instanceof SummaryMiss)) throw error;
        logDebug(context, 'exchange', () => `the summary doesn’t serve: ${error.message}`);
        if (storage.stored !== null) break;
      } finally {
        // The next call may come minutes later.
        await storage.disconnect().catch(rethrowIfBug);
      }
    }
    (this.missed ??= { files: [], folders: [] }).files.push(...files);
    return null;
  }

  private async openCopy(): Promise<TemporaryCopy> {
    return (this.copy ??= await TemporaryCopy.open(this.context, this.runner));
  }

  private async leaveSummary(): Promise<void> {
    const { copy, missed } = this;
    const storages = this.storages ?? [];
    if (copy === null) return storages.find(({ stored }) => stored !== null)?.storeIfDue();
    const deciding = decidingRemoteOf(copy.repository);
    const address = deciding && storageAddressOf(deciding.url);
    const storage = address && storages.find((each) => placeOf(each.address) === placeOf(address));
    if (missed === null || deciding === null || !storage) return;
    const { files = [], folders = [] } = storage.stored ?? {};
    const summary = await makeSummary(copy.repository, deciding, {
      files: [...files.map(({ path }) => path), ...missed.files],
      folders: [...folders, ...missed.folders],
    });
    if (summary !== null) await storage.store(summary);
  }
}

/** True for an ordinary commit of a new file that has only a text. */
function isPlainText(file: RunnerNewFile): boolean {
  const { path, body, strong, token, title, type, folder, assignments, expect } = file;
  const isOrdinary = !strong && token === undefined && assignments.length + expect.length === 0;
  const isText =
    title === null && type === null && !folder && body !== '' && !/\p{Surrogate}/u.test(body);
  return isOrdinary && isText && path !== '' && whyUnsafePath(path) === null;
}

/** A lease that seems over is left to a copy, which knows the rules for ending it. */
function checkNotHeld(
  { base, claims, state }: FollowedSummary,
  path: string,
  { timeMs }: SlotTime,
): void {
  const node = base.files.find((file) => file.path === path)?.node ?? '';
  const [known, claim] = [claims.get(node), node === '' ? null : state.nodes.get(node)?.claim];
  if (known === undefined || !claim) return;
  const leftMs = known.renewedMs + claim.leaseMs + STORAGE_TIME_MARGIN_MS - timeMs;
  if (leftMs > 0) throw new ClaimIsHeld(leftMs, state.index);
}
