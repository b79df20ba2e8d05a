/**
 * A replica with its working directory: `status`, `commit`, and the base of every command that
 * changes a worknode. A single lock covers scan and commit, or materialise; it is never held across
 * the network.
 */
import type { Signer } from '../../core/model/crypto.js';
import { nullOn, orNull, WnError } from '../../core/errors.js';
import { showId, type NodeId } from '../../core/model/ids.js';
import type { WorkDir } from '../../core/ports.js';
import { asTyped, wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import type { Draft, OpSink } from '../../repo/draft.js';
import { applyOmissions, finishPurges } from '../../repo/upkeep/api.js';
import { catchIndexDamage } from '../../repo/openIndex.js';
import type { Replica } from '../../repo/replica.js';
import { keepingPrivate } from '../private/review.js';
import type { WritePlanInput } from '../write/plan.js';
import { claimedInDraft } from './claimedFiles.js';
import { restampFutureCommits } from './clockAhead.js';
import type { CommitOptions, CommitOutcome, RecordedScan, ScanGuard } from './commitTypes.js';
import { refuseWhileDeciding } from './decidingLock.js';
import { closeSaves, noteSave } from './saveRecord.js';
import { commitDespiteIndexDamage, type BeforeWrite } from './indexDamage.js';
import { arrivalListener, untilCheckedAsRead, type WorkCopyHooks } from './hookPoints.js';
import { FollowedTag } from '../follow/followedTag.js';
import { awaitedKeptFiles } from '../follow/awaitKeptFiles.js';
import { stayBehind, writeTagged } from '../follow/writeTagged.js';
import type { AsideListener } from '../write/editsInTheWay.js';
import { withoutChangedRepositories } from '../write/innerRepositories.js';
import { NOTHING_HELD, type HeldFiles } from '../write/held.js';
import { mergeByGitAttributes } from '../scan/gitAttributes.js';
import {
  committedSchema,
  isCommittedSchemaText,
  parseSchemaFile,
  SCHEMA_PATH,
  schemaTextOnDisk,
} from '../fields/committedSchema.js';
import { filesWithInvalidFields, filesToValidate } from '../text/invalid.js';
import type { WorkDirStatus } from '../scan/uncommitted.js';
import {
  NOTHING_MATERIALISED,
  withoutEarlierFailures,
  type MaterialiseResult,
} from '../write/materialise.js';
import { importLostCommits } from './formerLostCommits.js';
import { endUnchangedCommits } from './pendingFiles.js';
import { endCommittedParts } from './pendingParts.js';
import { draftChangesOnDisk } from './draftScan.js';
import { withFallbacks } from './fallbacks.js';
import { withBasesAfterCommit } from '../text/editedBase.js';
import { restorePurgedEntries, savePurgedEntries } from './purgedEntries.js';
import { finishPurgedFiles, releasePurgedFiles } from './purgedFiles.js';
import type { PurgeStep } from './purgeStep.js';
import type { ScanToDraftResult } from './record.js';
import { writeView } from './writeView.js';
import { noteUnrecordedModes } from '../write/applyPrivacy.js';
import { recoverInterruptedWrites } from '../write/recover.js';
import { checkAfterNewIndex } from './repairTreeState.js';
import { TreeStateCache, type ScanKeeper } from './treeStateCache.js';
import { reviveInDraft } from './revival.js';
import type { Schema } from '../fields/schema.js';
import { forgetReplacedVersions } from '../text/staleSave.js';
import { noteStrongSentFiles } from '../text/strongSentFiles.js';
import { reconcileExistingFiles } from './adoptFiles.js';
import { rulesCheckFor } from './brokenRules.js';
import type { TreeState } from '../snapshot/state.js';
import { noteStaleSaves, markDrops } from '../text/staleSaveNotes.js';
import { mixingTest } from './replacement.js';
import { readStatus, type StatusOptions } from './readStatus.js';
import { followMovedCommits } from './movedBases.js';
import { failureOfUpdate, type UpdateFailure } from '../follow/writtenMove.js';
import { fillWithoutSecrets } from './draftSecrets.js';
import { secretCheckOf, type SecretCheck } from '../scan/secretCheck.js';
import type { HeldPath, UnwrittenPath } from '../paths/holds.js';
import { forgetEditorFacts, noteSavedByEditor } from '../text/editorFacts.js';
import { notesOfClosedEditors } from './staleSavePolicy.js';
import { makefileTest } from '../write/lastChange.js';

export type { CommitOptions, CommitOutcome, ScanGuard, StrongCommitInfo } from './commitTypes.js';

export type Update = () => Promise<MaterialiseResult>;
type Paths = readonly string[];
type LockedWork<T> = (state: TreeState, finished: MaterialiseResult) => Promise<T>;
type Fill = (draft: Draft) => void;

const NO_COMMIT = { last: null, ops: 0 } as const;

/** Through these callbacks the layers above take part in commits and updates, under the lock. */
export interface WorkCopyOptions {
  /** True in a batch: changes wait for `flushGroup`, so that many become durable together. */
  readonly grouped?: boolean;
  /** For a guest: the copy that owns the folder and its settings. */
  readonly host?: Replica;
  /** Applies to each commit that isn't forced, and without the lock to `status`. */
  readonly guard?: ScanGuard;
  readonly hooks?: WorkCopyHooks;
  /** May commit this device's report of a purge. */
  readonly onPurge?: (step: PurgeStep) => Promise<void>;
  readonly onAside?: AsideListener;
  readonly onOutsideLinks?: WritePlanInput['onOutsideLinks'];
  readonly onRecorded?: (scan: RecordedScan) => Promise<void>;
  /** Finds the files that stay as they are until a conflict is decided. */
  readonly heldFiles?: (state: TreeState) => HeldFiles;
  /** Wraps each update of the files, and may commit before it. */
  readonly aroundUpdate?: (state: TreeState, update: Update) => Promise<MaterialiseResult>;
}

export class WorkCopy {
  /**
   * If set, arrivals wait for the commit of an edited file instead of being merged into it. The
   * editor may save again before it reloads, and only a committed version can be that save's base.
   */
  commitsEachSave = false;
  keeper: ScanKeeper | null = null;
  /** Lets a worker take part in each write of the newest state, under the lock. */
  aroundWrite: ((input: WritePlanInput, write: Update) => Promise<MaterialiseResult>) | null = null;
  readonly hooks: WorkCopyHooks | null;
  readonly followed: FollowedTag;
  /** Counts the updates of the files, each of which may follow a new state. */
  updates = 0;
  updateFailure: UpdateFailure | null = null;
  /** Set while the files stay as they are, because those that a purge keeps haven't arrived. */
  awaitedKeptFiles: UnwrittenPath | null = null;
  private readonly states = new TreeStateCache(this);
  private parsed: { readonly text: string; readonly schema: Schema } | null = null;
  /** The lines of a batch share one check, which then reads Git's attributes only once. */
  private groupCheck: SecretCheck | null = null;
  /** The error by which earlier lines of a batch failed to be stored; `syncGroup` throws it. */
  private lost: Error | null = null;

  constructor(
    readonly replica: Replica,
    readonly dir: WorkDir,
    readonly signer: () => Promise<Signer>,
    /** Mutable, because each line of a batch may give its own timeout. */
    public lockTimeoutMs: number,
    private readonly options: WorkCopyOptions = {},
  ) {
    this.hooks = options.hooks ?? null;
    this.followed = new FollowedTag(replica, options.host);
    // A repair of the tree state needs what the order hides. But only the order lets commits heal.
    replica.beforeOrder = async (nodes) => {
      const state = await this.treeState().catch(nullOn('damage'));
      if (state !== null) await savePurgedEntries(replica, state, this.dir, nodes);
    };
    replica.onErasing = (names) => this.onPurge({ step: 'erasing', names });
  }

  readonly onPurge = async (step: PurgeStep): Promise<void> => this.options.onPurge?.(step);
  readonly onAside: AsideListener = (paths, folder) => this.options.onAside?.(paths, folder);
  readonly heldFiles = (state: TreeState) => this.options.heldFiles?.(state) ?? NOTHING_HELD;

  /** The replica as the folder should show it: the present, or the state of a followed tag. */
  get shown(): Replica {
    return this.followed.shown() ?? this.replica;
  }

  /** The record of the files on disk. Takes the lock only to repair it. */
  treeState(): Promise<TreeState> {
    return this.states.current();
  }

  /** Like `treeState`, for a caller that goes on to scan the paths `under`, or all. */
  treeStateForScan(under?: Paths): Promise<TreeState> {
    return under ? this.treeState() : this.states.forFullScan();
  }

  /** The files that had invalid fields when they were last committed or written. */
  invalidPaths(): Promise<readonly string[]> {
    return this.states.invalidPaths();
  }

  wasExecutable(path: string): boolean {
    return this.states.loaded?.entries.get(path)?.stamp?.executable === true;
  }

  /** The types that `wn.yaml` declares. Throws `invalid` if an uncommitted edit has broken it. */
  schema(): Schema {
    if (this.options.grouped && this.replica.inGroup && this.parsed !== null)
      return this.parsed.schema;
    const text = schemaTextOnDisk(this.dir);
    if (text === this.parsed?.text) return this.parsed.schema;
    this.parsed = null;
    try {
      this.parsed = { text, schema: parseSchemaFile(text) };
      return this.parsed.schema;
    } catch (error) {
      if (!isCommittedSchemaText(this.shown, text)) throw error;
      return committedSchema(this.shown);
    }
  }

  /** Takes the lock, completes interrupted or outstanding writes to the files, then runs `work`. */
  async transact<T>(work: LockedWork<T>): Promise<T> {
    await this.flushGroup();
    return this.replica.transact(() => this.settled(work), this.lockTimeoutMs);
  }

  private settled<T>(work: LockedWork<T>): Promise<T> {
    return this.states.change((state) => this.settleAndRun(state, work));
  }

  private async settleAndRun<T>(state: TreeState, work: LockedWork<T>): Promise<T> {
    await followMovedCommits(this.replica, state);
    const schemaHash = hashOfSchema(state);
    await recoverInterruptedWrites(this.materialiseInput(state));
    await checkAfterNewIndex({ replica: this.shown, dir: this.dir, state });
    const places = { replica: this.replica, dir: this.dir, state };
    await importLostCommits(places);
    await forgetEditorFacts(this.replica.ports.storage, notesOfClosedEditors(places));
    const hasPending = await endUnchangedCommits(places);
    await noteUnrecordedModes(this.materialiseInput(state));
    if (this.followed.name === null)
      await reconcileExistingFiles(this.materialiseInput(state), this.heldFiles);
    const isPurging = await this.beginPurges(state);
    const finished = await this.materialise(state);
    if (isPurging) await finishPurgedFiles(this.materialiseInput(state));
    if (!this.replica.purges.isEmpty)
      await this.onPurge({ step: 'updated', withheld: finished.withheld });
    const result = await work(state, finished);
    if (hasPending) await endUnchangedCommits(places);
    if (hashOfSchema(state) !== schemaHash) await this.revalidateFields(state);
    return result;
  }

  /** Erases in the repository, then takes the purged files out. False if no file is affected. */
  private async beginPurges(state: TreeState): Promise<boolean> {
    const { replica } = this;
    if (replica.purges.isEmpty && replica.strong.unreadOrders.length === 0) return false;
    await finishPurges(replica);
    const [isDue, input] = [replica.purges.isDue('files'), this.materialiseInput(state)];
    if (isDue) await restorePurgedEntries(input);
    this.awaitedKeptFiles = isDue ? awaitedKeptFiles(replica, state, this.followed.name) : null;
    if (!isDue || this.awaitedKeptFiles !== null) return false;
    await keepingPrivate(input, () =>
      releasePurgedFiles(input, (files) => this.onPurge({ step: 'releasing', files })),
    );
    return true;
  }

  /** After a change of the schema, checks again which files have fields that it doesn't allow. */
  private async revalidateFields(state: TreeState): Promise<void> {
    const schema = this.schemaInForce();
    const put = filesToValidate(state, schema).flatMap((entry) => {
      const invalid = filesWithInvalidFields(this.dir, [entry.path], schema).length > 0;
      return invalid === entry.invalid ? [] : { ...entry, invalid };
    });
    await state.store(this.replica, put);
  }

  private materialiseInput(state: TreeState, beforeOwn?: MaterialiseResult): WritePlanInput {
    const { replica, dir } = this;
    const places = { replica, dir, state, schema: this.schemaInForce() };
    return {
      ...places,
      mixingTest: () => mixingTest(places),
      isBelowMakefile: state.entries.size === 0 ? undefined : makefileTest(dir),
      commitsEachSave: this.commitsEachSave,
      onOutsideLinks: this.options.onOutsideLinks,
      beforeChange: arrivalListener(this.hooks, beforeOwn),
      nowMs: () => replica.ports.clock.wallMs(),
    };
  }

  /** Like `schema`, but a broken edit doesn't count, so that it blocks no commit and no sync. */
  schemaInForce(): Schema {
    const schema = orNull(() => this.schema()) ?? committedSchema(this.shown);
    return schema.withDefaultMerge(mergeByGitAttributes(this.dir));
  }

  /** For `beforeOwn`, see `arrivalListener`. */
  protected async materialise(
    state: TreeState,
    beforeOwn?: MaterialiseResult,
  ): Promise<MaterialiseResult> {
    // Until its order is read, a purge looks like a delete, also of the files that it is to keep.
    if (this.replica.strong.unreadOrders.length > 0) return NOTHING_MATERIALISED;
    if (this.awaitedKeptFiles !== null) return stayBehind(this.replica, [this.awaitedKeptFiles]);
    const input = this.materialiseInput(state, beforeOwn);
    this.updates += 1;
    await applyOmissions(this.replica);
    if (this.followed.name !== null) return writeTagged(input, this.followed, this.onAside);
    const writeOnce: Update = () => writeView(input, this);
    const write: Update = () => this.aroundWrite?.(input, writeOnce) ?? writeOnce();
    return this.options.aroundUpdate?.(state, write) ?? write();
  }

  /** Makes the files match the view. It may commit, to keep work that would otherwise vanish. */
  async updateFiles(): Promise<MaterialiseResult> {
    if (this.replica.knownDamage.isHistoryCut) return NOTHING_MATERIALISED;
    const update: Update = () => this.transact((_state, finished) => Promise.resolve(finished));
    const result = await catchIndexDamage(update).catch((error: unknown) => {
      this.updateFailure = failureOfUpdate(error, this.followed);
      throw error;
    });
    this.updateFailure = null;
    return result === 'damaged' ? update() : result;
  }

  /** Compacts the record of the working directory. */
  async compact(): Promise<void> {
    await this.transact((state) => state.compact(true));
  }

  /** Lists the differences from the last commit. Waits for no lock. Only a glance may write. */
  async status(
    under?: Paths,
    known?: TreeState,
    options: StatusOptions = {},
  ): Promise<WorkDirStatus> {
    const state = known ?? (await this.treeStateForScan(under));
    return readStatus(
      { work: this, states: this.states, guard: this.options.guard },
      state,
      under,
      options,
    );
  }

  /** Commits changes on disk; durable when resolved. */
  commit(options: CommitOptions): Promise<CommitOutcome> {
    const attempt = (tried: CommitOptions): Promise<CommitOutcome> =>
      commitDespiteIndexDamage(this, (beforeWrite) => this.commitOnce(tried, beforeWrite));
    return untilCheckedAsRead(() => withFallbacks(options, attempt));
  }

  private async commitOnce(
    options: CommitOptions,
    beforeWrite: BeforeWrite,
  ): Promise<CommitOutcome> {
    const remade = await restampFutureCommits(this);
    return this.transact(async (state) => {
      const { replica } = this;
      if (this.commitsEachSave && options.save) await refuseWhileDeciding(replica.ports.storage);
      const draft = await replica.author.draft(options.message);
      if (options.saltPrefix !== undefined) draft.beginSaltWith(options.saltPrefix);
      draft.spool = replica.ports.storage.openSpool?.();
      const { last, late, marked, records, texts, pending, ...outcome } = await this.commitScan(
        state,
        draft,
        options,
      ).finally(() => draft.spool?.close());
      const notices = () =>
        last && {
          late: late.filter((path) => options.staleSaveAnswers?.has(path) !== true),
          claimed: claimedInDraft(replica, draft),
          invalid: filesWithInvalidFields(this.dir, marked, this.schemaInForce()),
        };
      beforeWrite({ commit: last, ...outcome, remade, materialised: null }, notices);
      if (records.length > 0) await replica.flush(last && (await this.signer()), records.splice(0));
      if (options.save && last) await noteSave(replica, last, options.save, options.message);
      if (!options.save && !options.movesOnly) await closeSaves(replica, options.under);
      // Whoever saved these files no longer has the versions before.
      await forgetReplacedVersions(replica.ports.storage, texts);
      const materialised = await this.materialise(state);
      // Writing the restored files has replaced the saved versions, which the editors still show.
      const restored = late.flatMap((path) => state.entries.get(path)?.node ?? []);
      await noteSavedByEditor(replica.ports.storage, restored);
      const ended = last && !options.movesOnly ? pending : [];
      const fromPending = await endCommittedParts({ replica, dir: this.dir, state }, ended);
      return { commit: last, ...outcome, remade, materialised, fromPending, ...notices() };
    });
  }

  /**
   * Commits the changes on disk, and returns the tree state's records to flush with the commit. A
   * method of its own, so that the lists of a large scan are freed before that flush.
   */
  private async commitScan(state: TreeState, draft: Draft, options: CommitOptions) {
    const revived = reviveInDraft(draft, state, options.restored?.deleted ?? []);
    const recorded = await this.record(state, draft, options);
    const { refused, late, heldBack, texts, pending, listed } = recorded;
    for (const each of refused) options.onRefused?.(each);
    const marked = recorded.put.flatMap(({ path, invalid }) => (invalid ? [path] : []));
    markDrops({ replica: this.replica, dir: this.dir, state }, draft, recorded.put, listed);
    const { last, ops, changes } = await this.commitRecorded(state, draft, recorded);
    const unasked = late.filter((path) => options.staleSaveAnswers?.has(path) !== true);
    if (last)
      await noteStaleSaves(this.replica, state, last.id, {
        put: changes.put,
        late: unasked,
        listed,
      });
    // Records new stat signatures even without a commit, so that the next scan can skip those files.
    const isChanged = last !== null || changes.put.length + changes.removed.length > 0;
    const before = revived.length > 0 ? [{ put: revived, removed: [] }] : [];
    const records = (isChanged ? [...before, changes] : []).flatMap((each) =>
      state.records(each, last?.id ?? null),
    );
    const reverted = last
      ? recorded.reverted.map((path) => ({ path, commit: showId(last.id) }))
      : [];
    const reported = { ops, refused, heldBack, late, reverted };
    return { ...reported, last, marked, records, texts, pending };
  }

  /** Returns the changes to the tree state with the bases that the commit gives the edited texts. */
  private async commitRecorded(state: TreeState, draft: Draft, recorded: ScanToDraftResult) {
    if (draft.isEmpty) return { ...NO_COMMIT, changes: recorded };
    const { author, view } = this.replica;
    if (draft.isLarge) {
      await this.replica.flush(null);
      const { last, ops, lastTextOps } = await author.commitLarge(draft, await this.signer());
      // A waiting file may have a new one's name, and a moved folder's old path may have new files.
      const isWritten = !this.replica.hasDirtyNodes() && state.leftovers.size === 0;
      if (isWritten) this.replica.onDisk = recorded.onDisk;
      return { last, ops, changes: withBasesAfterCommit(lastTextOps, recorded) };
    }
    // Before the tree state changes, because a wrong passphrase throws.
    await this.signer();
    const made = author.commit(draft);
    const get = (node: NodeId) => view.record(node).document?.last.get(made.last.log);
    return { ...made, changes: withBasesAfterCommit({ get }, recorded) };
  }

  /** Adds changes on disk to a draft. */
  private record(state: TreeState, draft: OpSink, options: CommitOptions) {
    return draftChangesOnDisk(this, this.options, this.materialiseInput(state), draft, options);
  }

  /**
   * Adds a change, or the changes on disk, to the caller's draft; commits nothing. `finish` runs
   * before the lock is released.
   */
  async plan(
    draft: OpSink,
    change: CommitOptions | ((draft: OpSink) => void),
    finish?: () => Promise<void>,
  ): Promise<readonly HeldPath[]> {
    await restampFutureCommits(this);
    return this.transact(async (state) => {
      await this.replica.author.ownLog();
      if (typeof change === 'function') return (this.fillChecked(draft, change), []);
      const { put, refused } = await withFallbacks(change, (tried) => {
        draft.clear?.();
        return this.record(state, draft, tried);
      });
      await finish?.();
      await noteStrongSentFiles(this.replica, state, put);
      // The request may outlive this process, and the next one must find its chunks.
      await this.replica.flush(null);
      return refused;
    });
  }

  /** Commits a change that doesn't come from a scan, and updates the files. */
  change(
    message: string | null,
    fill: Fill,
    { skipsCheck = false }: Pick<CommitOptions, 'skipsCheck'> = {},
  ): CommitOutcome | Promise<CommitOutcome> {
    // Taking the lock reads the settings again, so the answer can change.
    const checks = (): boolean => !skipsCheck && this.hooks?.checks === true;
    // A group can't drop one refused change, or tell its own changes from arrivals.
    const alone = () =>
      commitDespiteIndexDamage(this, (note) => this.changeAlone(message, fill, checks, note));
    if (!this.options.grouped || checks() || this.hooks?.notesArrivals === true) return alone();
    // Skips the awaits for state that is loaded already. A batch makes thousands of changes a
    // second.
    const commit = () => {
      const draft = this.replica.author.draftInLog(message);
      this.fillChecked(draft, fill);
      return rulesCheckFor(this.replica, draft) === null ? this.commitFilled(draft) : alone();
    };
    return this.replica.inGroup ? commit() : this.beginGroup().then(commit);
  }

  private async changeAlone(
    message: string | null,
    fill: Fill,
    checks: () => boolean,
    beforeWrite: BeforeWrite,
  ): Promise<CommitOutcome> {
    await restampFutureCommits(this);
    return this.transact(async (state, before) => {
      await this.replica.author.ownLog();
      // If Ctrl-C stops this, `transact` drops what it has changed in memory.
      const draft = this.replica.author.draftInLog(message);
      const committed = await this.replica.progress.interruptible(() => {
        this.fillChecked(draft, fill);
        const checkRules = rulesCheckFor(this.replica, draft);
        const outcome = this.commitFilled(draft);
        checkRules?.();
        return outcome;
      });
      if (committed.commit === null) return committed;
      if (checks() && draft.targets.size > 0) await this.hooks?.checkView(state);
      beforeWrite(committed);
      await this.replica.flush(await this.signer());
      const known = withoutChangedRepositories(before, this, state, draft);
      return {
        ...committed,
        materialised: withoutEarlierFailures(known, await this.materialise(state, before)),
      };
    });
  }

  /** Throws `secret`. */
  private fillChecked<Sink extends OpSink>(draft: Sink, fill: (draft: Sink) => void): void {
    const { replica } = this;
    const check = this.groupCheck ?? secretCheckOf(this);
    if (replica.inGroup) this.groupCheck = check;
    fillWithoutSecrets(replica, check, draft, fill);
  }

  private commitFilled(draft: Draft): CommitOutcome {
    const { last, ops } = draft.isEmpty ? NO_COMMIT : this.replica.author.commit(draft);
    const claimed = claimedInDraft(this.replica, draft);
    return { commit: last, ops, refused: [], claimed, materialised: null };
  }

  private async beginGroup(): Promise<void> {
    await restampFutureCommits(this);
    await this.replica.begin(this.lockTimeoutMs);
    try {
      await this.replica.author.ownLog();
    } catch (error) {
      this.endGroup();
      throw error;
    }
  }

  /** Makes a batch's changes durable, but keeps the lock and doesn't update the files yet. */
  async syncGroup(): Promise<void> {
    const { inGroup } = this.replica;
    if (!inGroup && this.lost === null) return;
    try {
      if (this.lost !== null) throw this.lost;
      await this.replica.flush(await this.signer());
    } catch (error) {
      this.lost = error as Error;
      if (inGroup) this.endGroup();
      throw error;
    }
  }

  private endGroup(): void {
    this.parsed = this.groupCheck = null;
    this.replica.end();
  }

  /** Makes the group's changes durable, updates the files, and releases the lock. */
  async flushGroup(): Promise<void> {
    if (!this.replica.inGroup) return;
    await this.syncGroup();
    await this.settled(() => Promise.resolve()).finally(() => this.endGroup());
  }
}

function hashOfSchema({ entries }: TreeState): string | undefined {
  return entries.get(SCHEMA_PATH)?.hash;
}

/** The worknode at a path; throws `not_found`. */
export function nodeAt(replica: Replica, path: string): NodeId {
  if (path === '') return replica.root;
  const entry = replica.view.entry(path);
  if (entry !== null) return entry.node;
  throw new WnError('not_found', `nothing at ${path} in this workspace`, {
    hint: say`see ${wn('list')}, and for what was deleted: ${wn('log', [asTyped('PATH')])}; a new file is known once it is committed: ${wn('commit')}`,
  });
}
