/**
 * One device's copy of a workspace: logs, index and fold. Make every change inside `transact`,
 * under the writer lock. `flush` writes changes to disk. Reading never takes the lock.
 */
import { fromHex, toHex } from '../core/bytes.js';
import { wn } from '../core/hints/commandLine.js';
import type { Signer } from '../core/model/crypto.js';
import { assert, rethrowIfBug, WnError } from '../core/errors.js';
import type { NodeId } from '../core/model/ids.js';
import { LOCK_TIMEOUT_MS } from '../core/limits.js';
import { FORMAT_FOR_TEAMS } from '../core/model/op.js';
import { say } from '../core/phrase.js';
import type { FileAppend } from '../core/ports.js';
import { finishFreeing, wasFreeingInterrupted } from './blobs/freeing.js';
import { CommitAuthor } from './author.js';
import {
  raiseRepositoryFormat,
  readConfig,
  readConfigIfValid,
  writeConfig,
  type Config,
  type CopyIdentity,
  type JoinCredentials,
} from './config/configFiles.js';
import type { Chunk } from './history/transfer.js';
import { takeChunks } from './takeChunks.js';
import { writeBootId } from './bootId.js';
import { encodeSeq, PRESENCE_MARKER } from './index/records.js';
import { key, type Tables } from './index/tables.js';
import { isResumable, INDEX_VERSION_REBUILDING, storedIndexVersion } from './index/version.js';
import { basisOf, fitsRepository } from './indexCopy.js';
import { IndexCopySchedule } from './indexCopySchedule.js';
import { CommitIntake } from './intake.js';
import { reportRebuild, InProcessSharedLock, withWriterLock } from './lock.js';
import { catchIndexDamage, INDEX_REBUILT, openSuccessor } from './openIndex.js';
import { isPartialCopy } from './oldVersions.js';
import type { PurgedNames } from './purge/names.js';
import type { PurgeLedgerPort } from './purge/state.js';
import {
  completeIndex,
  renewIndex,
  foldLedger,
  rebuildIndexFromLogs,
  indexCommitsAfterCrash,
  indexRestOfLog,
  meetsDamage,
} from './rebuild.js';
import { ReplicaState, type ReplicaStatePorts } from './replicaState.js';
import type { StrongLogUpdate } from './strong/strongLog.js';
import type { LedgerPort, StrongLogSyncPort } from './strongSyncPort.js';
import { applyTrustedConfigChange, withoutUntrustedCommands } from './trustedCommands.js';
import { signAndBufferOwnCommits, writeCommits } from './writer.js';
import { FoldPacer } from './foldPacer.js';
import { ForkRepair } from './forkRepair.js';

export interface ReplicaPorts extends ReplicaStatePorts {
  /** Absent if the strong log isn't exchanged with peers. */
  readonly strongRecords?: StrongLogSyncPort;
  /** Loads the user's key, for the repair of a fork. Absent if the copy only passes commits on. */
  readonly signer?: () => Promise<Signer>;
  /** Called at first use, so that most commands never load the consensus code. */
  readonly ledger?: (replica: Replica) => LedgerPort;
  readonly purgeLedger?: (replica: Replica) => Promise<PurgeLedgerPort>;
}

export class Replica extends ReplicaState {
  private readonly whenClosed = Promise.withResolvers<void>();
  /** Resolves when `close` is called, for whatever must end with the replica. */
  readonly closed = this.whenClosed.promise;
  readonly intake: CommitIntake;
  readonly author: CommitAuthor;
  readonly pacer: FoldPacer;
  readonly indexCopy: IndexCopySchedule;
  readonly forks = new ForkRepair(this);
  private readonly lock: InProcessSharedLock;
  private openLedger: LedgerPort | undefined;
  private grouped = false;
  private generation = '';
  /** True if the index has the mark of `savePart`. */
  private isPartial = false;
  private hasRaisedFormat = false;
  /** Counts how often this process has found writes by other processes. */
  catchUps = 0;
  /** True if this process has stored raw chunks from elsewhere since its last repack. */
  hasTakenRawChunks = false;
  /** `Fold.onDisk` for the large change that the next `flush` folds. */
  onDisk: ReadonlySet<NodeId> | null = null;

  /** Use `openReplica`. */
  constructor(
    override readonly ports: ReplicaPorts,
    settings: Config,
    tables: Tables,
    place: CopyIdentity | null,
    joining: JoinCredentials | null,
  ) {
    super(ports, settings, tables);
    this.lock = new InProcessSharedLock(ports);
    this.indexCopy = new IndexCopySchedule(this);
    this.intake = new CommitIntake(
      this,
      (log) => {
        this.author.noteFolded(log);
        this.indexCopy.noteCommit();
      },
      () => this.author.log,
    );
    this.strong.takeRoster = (records) => this.intake.takeRoster(records);
    this.author = new CommitAuthor(this, this.intake, place, joining);
    this.pacer = new FoldPacer(ports.clock, this.intake, this.fold.documents, () => this.progress);
    this.generation = this.readGeneration();
  }

  /**
   * Rebuilds the index in place, under the lock, after `change` has replaced the strong log. If this
   * is interrupted, the next process with the lock goes on. Throws `damage`.
   */
  renew(change?: () => Promise<void>): Promise<void> {
    return renewIndex(this, fromHex(this.generation), change);
  }

  private async resumeRenewal(): Promise<void> {
    if (!isResumable(this.tables) || !(await fitsRepository(this))) return this.renew();
    if (await meetsDamage(completeIndex(this))) return this.renewAfterDamage();
    if (this.damage !== null) throw this.damage;
  }

  /** A fold that needs a damaged commit can't be finished. A fold from the start ends before it. */
  private renewAfterDamage(): Promise<void> {
    this.abandon();
    return this.renewAfterCut();
  }

  /** Like `renew`, for a `change` that rewrites the logs. Nothing of the old index stays on disk. */
  renewInNewFile(change: () => Promise<void>): Promise<void> {
    return this.renewAfterCut(async () => {
      await change();
      this.fold.groups.forget();
      await this.tables.replace(await this.ports.openIndex(true));
      this.tables.mark(key.meta('version'), encodeSeq(INDEX_VERSION_REBUILDING));
    });
  }

  /** Like `renew`, for a `change` that takes commits out of the logs. */
  async renewAfterCut(change?: () => Promise<void>): Promise<void> {
    this.rewrites += 1;
    await this.renew(change).finally(() => (this.rewrites += 1));
  }

  override get isPartialCopy(): boolean {
    return isPartialCopy(this.config, this.author.joining);
  }

  /** Undefined for a copy without a strong log. */
  get ledger(): LedgerPort | undefined {
    return (this.openLedger ??= this.ports.ledger?.(this));
  }

  /** Runs under the lock, before an order hides the names and contents of its files. */
  beforeOrder?: (nodes: ReadonlySet<NodeId>) => Promise<void>;

  /** Erases the traces of purged files outside the repository. Runs under the lock. */
  onErasing?: (names: PurgedNames) => Promise<void>;

  purgeLedger(): Promise<PurgeLedgerPort> {
    if (this.ports.purgeLedger !== undefined) return this.ports.purgeLedger(this);
    throw new WnError('invalid', 'a purge, which this copy can’t check without a strong log');
  }

  /** Changes the configuration that is on disk now. */
  async configure(change: (config: Config) => Config): Promise<void> {
    assert(this.lock.isHeld, 'the configuration may only change under the writer lock');
    const before = await readConfig(this.ports.storage);
    this.settings = applyTrustedConfigChange(before, this.ports, change);
    await writeConfig(this.ports.storage, this.settings);
    if (basisOf(before, this.purges) !== basisOf(this.settings, this.purges))
      this.indexCopy.noteOutdated();
  }

  async close(): Promise<void> {
    if (this.indexCopy.isDue && !this.lock.isHeld) await this.indexCopy.saveAtEnd();
    this.whenClosed.resolve();
    this.lock.release();
    this.ports.storage.close?.();
    await this.tables.close();
  }

  // The writer lock

  /**
   * Runs `work` as the only writing process. Nested and concurrent calls share the lock. Healing
   * turns `folds` off, since folding the waiting commits and entries may need a damaged commit.
   */
  async transact<T>(work: () => Promise<T>, timeoutMs = LOCK_TIMEOUT_MS, folds = true): Promise<T> {
    const isFirst = await this.hold(timeoutMs, folds);
    try {
      const result = await work();
      if (isFirst && this.indexCopy.isDueBetweenWrites) await this.indexCopy.saveIfDue();
      return result;
    } catch (error) {
      if (isFirst) this.abandon();
      throw error;
    } finally {
      this.lock.letGo();
    }
  }

  /** Takes the lock until `end`, for a group of changes that become durable together. */
  async begin(timeoutMs: number): Promise<void> {
    if (this.grouped) return;
    await this.hold(timeoutMs);
    this.grouped = true;
  }

  get inGroup(): boolean {
    return this.grouped;
  }

  end(): void {
    if (this.unwritten) this.abandon();
    this.grouped = false;
    this.lock.letGo();
  }

  /** Returns true if this call took the lock, after reading the changes of other processes. */
  private async hold(timeoutMs: number, folds = true): Promise<boolean> {
    if (!(await this.lock.hold(timeoutMs))) return false;
    this.pacer.start();
    try {
      // The first try may be the one that finds the damage.
      if ((await catchIndexDamage(() => this.catchUpLocked(folds))) === 'damaged')
        await this.catchUpLocked(folds);
    } catch (error) {
      this.abandon();
      this.lock.letGo();
      throw error;
    }
    return true;
  }

  /** Reads the changes of other processes, and completes the work of one that was killed. */
  private async catchUpLocked(folds: boolean): Promise<void> {
    const { tables } = this;
    await this.followNewIndex();
    if (!this.readOthersWrites()) this.readSettings();
    this.isPartial = tables.has(key.meta('partial'));
    if (storedIndexVersion(tables) === INDEX_VERSION_REBUILDING) await this.resumeRenewal();
    if (wasFreeingInterrupted(this.ports.storage))
      await finishFreeing(this.ports.storage, tables, this.blobs);
    const writing = tables.get(key.meta('writing'));
    if (writing !== undefined) {
      if (await meetsDamage(indexCommitsAfterCrash(this, writing))) await this.renewAfterDamage();
      await this.flush(null);
    }
    if (!folds) return;
    if (tables.has(key.meta('takingStrong'))) await foldLedger(this, this.genesis);
    await this.settle();
    await this.flush(null);
  }

  /**
   * Leaves an index that is damaged or was wiped. With it, this replica would miss the commits of
   * others, and write over them.
   */
  private async followNewIndex(): Promise<void> {
    if (!this.tables.isDamaged && !this.tables.isWiped) return;
    const { stored, isEmpty, wasDamaged } = await openSuccessor(this);
    await this.tables.replace(stored);
    this.store.forgetRead();
    this.fold.groups.forget();
    this.rewrites += 2;
    this.abandon();
    this.catchUps += 1;
    if (isEmpty) await this.renew(() => writeBootId(this.ports));
    if (wasDamaged) this.ports.onRepair?.(INDEX_REBUILT);
  }

  /** Drops what the large caches have, unless it was used since the last call. True if entries remain. */
  trimCaches(): boolean {
    const owners = [this.history, this.fold.groups, this.blobs];
    return owners.map((owner) => owner.dropUnused()).includes(true);
  }

  private readGeneration(): string {
    this.tables.renew();
    return toHex(this.tables.get(key.meta('generation')) ?? new Uint8Array());
  }

  /** Names the state of the index that this replica shows. Null while it has unwritten changes. */
  get shownGeneration(): string | null {
    return this.fold.unsaved || this.tables.dirty ? null : this.generation;
  }

  /** Writes a reader's note that only saves later work. Does nothing if that would wait or fail. */
  async tryWriteNote(name: string, value: Uint8Array): Promise<void> {
    await withWriterLock(this.ports, 0, async () => {
      if (!this.tables.isWiped) this.note(name).write(value);
    }).catch(rethrowIfBug);
  }

  /** Reads the changes of other processes. Returns false if there are none. */
  catchUp(): boolean {
    return !this.lock.isHeld && this.readOthersWrites();
  }

  /** Replaces an index that is damaged or was wiped. Does nothing while this process has the lock. */
  repairIndex(timeoutMs?: number): Promise<void> {
    return this.transact(() => Promise.resolve(), timeoutMs);
  }

  private readOthersWrites(): boolean {
    if (this.readGeneration() === this.generation) return false;
    this.refresh();
    this.readSettings();
    this.catchUps += 1;
    return true;
  }

  /** Lets a process that runs for long, such as `wn up`, follow `wn config`. Its remotes stay. */
  private readSettings(): void {
    const stored = readConfigIfValid(this.ports.storage);
    if (stored?.workspace !== this.ws || stored.device !== this.device) return;
    this.settings = {
      ...withoutUntrustedCommands(stored, this.ports),
      remotes: this.config.remotes,
    };
  }

  override refresh(): void {
    this.generation = this.readGeneration();
    this.intake.refresh();
    this.author.refresh();
    super.refresh();
  }

  /** Clears the caches to free memory. Does nothing while this process writes. */
  forgetRead(): void {
    if (!this.lock.isHeld && !this.readOthersWrites()) this.refresh();
  }

  /** Drops all changes that weren't flushed. */
  abandon(): void {
    this.onDisk = null;
    this.store.discard();
    this.tables.discard();
    this.history.forgetUnwritten();
    // The next `transact` replaces a damaged index, and refreshes then.
    if (!this.tables.isDamaged) this.refresh();
  }

  // Writing

  private get unwritten(): boolean {
    return this.history.unwritten.length > 0 || this.store.waiting.length > 0;
  }

  /**
   * Signs, writes and syncs all waiting commits, then writes the index. The appends in `extra`
   * reach the disk first, so they must be harmless if a crash loses the commits.
   */
  async flush(signer: Signer | null, extra: readonly FileAppend[] = []): Promise<void> {
    this.intake.rejudgeAll();
    await this.intake.entryWait.save();
    await this.raiseFormatIfUpgraded();
    if (this.unwritten) {
      await writeCommits(this, signer, extra);
      this.author.noteWritten();
    } else if (extra.length > 0) await this.ports.storage.appendAll(extra);
    if (this.intake.hasUnfolded) await this.foldOwnFromLog();
    if (!this.fold.unsaved && !this.tables.dirty && !this.isPartial) return;
    this.tables.remove(key.meta('writing'));
    this.tables.remove(key.meta('partial'));
    this.isPartial = false;
    this.writeIndex();
  }

  /** Locks earlier programs out of this copy before the upgrade to format 4 is on its disk. */
  private async raiseFormatIfUpgraded(): Promise<void> {
    if (this.hasRaisedFormat || !this.history.hasTeamFormat) return;
    await raiseRepositoryFormat(this.ports.storage, FORMAT_FOR_TEAMS);
    this.hasRaisedFormat = true;
  }

  /** Signs the waiting commits without writing them, so that `flush` has less to do. */
  signAhead(signer: Signer): Promise<void> {
    return signAndBufferOwnCommits(this, signer);
  }

  /** Folds the commits that are in the logs but not in the index. The caller flushes. */
  foldMissing(): Promise<void> {
    return rebuildIndexFromLogs(this);
  }

  /** Folds the written parts of a large change like those of a killed process: a few at a time. */
  private async foldOwnFromLog(): Promise<void> {
    const id = this.author.writingLog();
    const log = this.history.log(id);
    assert(log !== null, 'the log of a change must be in the index');
    const [{ onDisk }, lastSeq] = [this, log.stored.seq];
    this.abandon();
    this.fold.onDisk = onDisk;
    try {
      await indexRestOfLog(this, { dev: log.dev, epoch: log.epoch });
      if (this.history.log(id)?.stored.seq !== lastSeq) {
        throw new WnError('damage', 'the commit was written, but can’t be read back', {
          hint: say`your files are untouched; to check this copy: ${wn('fsck')}`,
        });
      }
      this.fold.save();
    } catch (error) {
      if (!(error instanceof WnError) || error.code !== 'interrupted') throw error;
      const hint = 'the commit was made; the next command adds the rest of it to the index';
      throw new WnError('interrupted', error.message, { hint });
    } finally {
      this.fold.onDisk = null;
    }
  }

  /** Folds all pending commits that have become ready. The caller flushes. */
  async settle(): Promise<void> {
    const { pacer } = this;
    await pacer.finishVerdicts();
    for (const _ of this.intake.settle()) {
      await pacer.finishVerdicts();
      await pacer.pauseIfDue();
      if (this.fold.isFull && !this.unwritten) await this.savePart();
    }
    if (this.fold.unsaved) await pacer.mergeTexts();
  }

  /**
   * Frees memory during a long fold of commits that are on disk, by writing the part that is done to
   * the index. If the process ends before `flush`, the next one that opens the index folds the rest.
   */
  async savePart(): Promise<void> {
    await this.raiseFormatIfUpgraded();
    await this.pacer.mergeTexts();
    this.tables.setFlag(key.meta('partial'));
    this.isPartial = true;
    this.writeIndex();
    const folded = this.history.commitCount() - this.view.waiting().pending;
    if (isResumable(this.tables)) await reportRebuild(this.ports, folded);
    if (this.indexCopy.isDueAfterPause) await this.indexCopy.saveIfDue();
    await this.progress.step('indexing', folded);
  }

  private writeIndex(): void {
    this.fold.save();
    this.indexCopy.noteWrite();
    this.fold.noteIndexWritten();
    this.history.save();
    this.generation = toHex(this.ports.rng.bytes(8));
    this.tables.put(key.meta('generation'), fromHex(this.generation));
    this.tables.flush();
    this.view.forgetFolders();
  }

  /**
   * Runs `append`, which makes new entries of the strong log durable, and folds them. If the process
   * is killed meanwhile, the next one with the lock folds them.
   */
  async takeStrong(
    append: () => Promise<StrongLogUpdate>,
    lockTimeoutMs?: number,
  ): Promise<StrongLogUpdate> {
    let taken: StrongLogUpdate | undefined;
    const take = async (): Promise<StrongLogUpdate> => {
      this.tables.mark(key.meta('takingStrong'), PRESENCE_MARKER);
      this.strong.take((taken = await append()));
      await this.settle();
      await this.flush(null);
      return taken;
    };
    const result = await catchIndexDamage(() => this.transact(take, lockTimeoutMs));
    if (result !== 'damaged') return result;
    // The rebuild folds the entries that were appended.
    return this.transact(async () => (this.tables.verify(), taken ?? take()), lockTimeoutMs);
  }

  /** Stores received chunks durably. Returns the number of chunks that didn't match their hash. */
  takeBlobs(received: readonly Chunk[]): Promise<number> {
    return takeChunks(this, received);
  }

  markOutdated(node: NodeId): void {
    if (!this.tables.has(key.dirty(node))) this.tables.setFlag(key.dirty(node));
  }

  /** Notes that the files of these worknodes are up to date. */
  markUpToDate(nodes: readonly NodeId[]): void {
    for (const node of nodes) this.tables.remove(key.dirty(node));
    this.tables.remove(key.dirty(this.root));
    this.indexCopy.noteFilesUpdated(nodes.length);
  }
}
