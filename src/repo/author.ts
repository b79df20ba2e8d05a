/**
 * Creates this copy's own commits: chooses their log and their capability, and declares their
 * dependencies. Nothing is on disk until the replica is flushed.
 */
import { RIGHT_BITS, hasRights, type RightName } from '../caps/acts.js';
import { isWithinScope } from '../caps/attenuate.js';
import { encodeCap, isRunnerCap, type ReceivedCap, type SignedCap } from '../caps/cap.js';
import { withoutRecoveryProof } from '../caps/recoveryProof.js';
import { toHex } from '../core/bytes.js';
import { type Commit, type CommitKind } from '../core/model/commit.js';
import type { Signer } from '../core/model/crypto.js';
import { entryMarkSalt } from '../core/model/entryMark.js';
import { makeReadableCommit, type ReadableCommit } from '../core/model/gate.js';
import { assert } from '../core/errors.js';
import { logId, type CapId, type Epoch, type LogId, type NodeId } from '../core/model/ids.js';
import { CAP_GRANTS_PER_COMMIT_MAX, DEPS_MAX } from '../core/limits.js';
import type { Op } from '../core/model/op.js';
import type { TextOpId } from '../crdt/text/op.js';
import { isWithinValidityPeriod } from './rights/authority.js';
import { denied } from './rights/denied.js';
import { Draft, lastTextOpsIn, markGroup, type EncodedOpGroup } from './draft.js';
import { DraftRights } from './rights/draftRights.js';
import { nextCommitTime } from './commitTime.js';
import { modestCaps } from './modestCaps.js';
import { marksOfOwnChange } from './fold/ownMarks.js';
import { strongIndexSeenAt } from './fold/seen.js';
import { newestStrongDependency } from './fold/strong.js';
import type { CommitRef } from './history/history.js';
import type { CommitIntake } from './intake.js';
import type { ReplicaState } from './replicaState.js';
import { depsOfChange, depsOfRepeat } from './history/chooseDeps.js';
import { DepsBeforeFormat4 } from './earlierDeps.js';
import { takeFounderSeat } from './strong/seat.js';
import { refuseFutureGenesis } from './futureGenesis.js';
import {
  readCopyIdentity,
  readJoinCredentials,
  writeCopyIdentity,
  type JoinCredentials,
  type CopyIdentity,
} from './config/configFiles.js';
import { signAndBufferOwnCommits } from './writer.js';
import { areAdjacent } from './history/movedLogs.js';

/** The rights that a commit of files needs. */
export const FILE_CHANGE_RIGHTS: readonly RightName[] = ['create', 'write', 'delete'];

/** Checks whether a capability lets its holder change any worknode. */
export function capAllowsFileChanges({ cap }: SignedCap): boolean {
  return FILE_CHANGE_RIGHTS.some((act) => hasRights(cap.act, RIGHT_BITS[act]));
}

interface MadeChange {
  readonly last: Commit;
  readonly ops: number;
}

/** The last op of a change on each text that it edits. */
export type LastTextOps = Pick<ReadonlyMap<NodeId, TextOpId | undefined>, 'get'>;

export class CommitAuthor {
  private readonly earlierDeps: DepsBeforeFormat4;
  /** The last commit that `noteWritten` recorded, so that it isn't recorded twice. */
  private noted = '';
  /** True if another process may have changed `place`. */
  private isPlaceStale = false;
  /**
   * The fencing tokens of the claims under which the present command works. Each commit names those
   * claims. Mutable, because each line of a batch may give its own token.
   */
  tokens: readonly number[] = [];
  /** The last commit by which this process has changed a worknode. Other processes write the same log. */
  lastChange: CommitRef | null = null;

  constructor(
    private readonly replica: ReplicaState,
    private readonly intake: CommitIntake,
    private place: CopyIdentity | null,
    /** The capabilities that this device received when it joined, or later. */
    public joining: JoinCredentials | null,
  ) {
    this.earlierDeps = new DepsBeforeFormat4(replica);
  }

  /**
   * Reads `joining` from disk again, because another process may have received newer capabilities.
   */
  async reloadJoining(): Promise<void> {
    this.joining = await readJoinCredentials(this.replica.ports.storage);
  }

  /**
   * The received capabilities, while they are valid and no commit carries them yet. Null once they
   * have expired, because other devices may know of newer ones.
   */
  get given(): JoinCredentials | null {
    const { authority, device, ports } = this.replica;
    const own = withoutRecoveryProof(this.joining?.caps).at(-1);
    if (own === undefined || !isWithinValidityPeriod(own, ports.clock.wallMs())) return null;
    // The link from an invitation only serves until the invitation is used.
    if (own.cap.isMember)
      return authority.roster.key(own.cap.iss)?.endedMs == null ? this.joining : null;
    return authority.deviceOf(device).caps.includes(own.id) ? null : this.joining;
  }

  /**
   * The capabilities of `given`, for verifying other capabilities that were delegated from them.
   */
  get carried(): readonly ReceivedCap[] {
    return this.given?.caps.map((cap) => ({ known: true, ...cap })) ?? [];
  }

  /** The capabilities that this device acts under, including `given`. */
  get held(): readonly SignedCap[] {
    const { authority, device, ports } = this.replica;
    const given = this.given?.caps.slice(-1) ?? [];
    return [...given, ...authority.actingCaps(device, ports.clock.wallMs())];
  }

  /**
   * All valid capabilities, including those that a wider one covers. To revoke a capability, the
   * device must cite one from which it was delegated.
   */
  get allHeld(): readonly SignedCap[] {
    const { authority, device, ports } = this.replica;
    const given = this.given?.caps.slice(-1) ?? [];
    return [...given, ...authority.capsInForce(device, ports.clock.wallMs())];
  }

  /**
   * Checks whether a single capability of this device allows all of `acts` on all of these
   * worknodes.
   */
  may(acts: readonly RightName[], nodes: readonly NodeId[]): boolean {
    const needed = acts.reduce((bits, act) => bits | RIGHT_BITS[act], 0);
    const able = this.held.filter(({ cap }) => hasRights(cap.act, needed));
    if (able.length === 0) return false;
    const creationChains = nodes.map((node) => this.replica.authority.creationChainOf(node));
    return able.some(({ cap }) =>
      creationChains.every(
        (creationChain) => creationChain === null || isWithinScope(creationChain, cap.scope),
      ),
    );
  }

  /**
   * Like `may` for one act. Also true if the device lacks that right everywhere, so that the caller
   * goes on and the verdict reports the missing right.
   */
  reaches(nodes: readonly NodeId[], act: RightName): boolean {
    return !this.may([act], []) || this.may([act], nodes);
  }

  /** Checks whether this device may change any worknode, even if only in one folder. */
  get mayChange(): boolean {
    return this.held.some(capAllowsFileChanges);
  }

  /**
   * Whether each capability for making or changing files also allows the op with their modification
   * times. One that only creates, or only writes certain fields, doesn't.
   */
  get mayNameTimes(): boolean {
    return this.held.every(({ cap }) =>
      hasRights(cap.act, RIGHT_BITS.write)
        ? cap.fields === null
        : !hasRights(cap.act, RIGHT_BITS.create),
    );
  }

  /** The log that this copy writes. Null if it has none yet. */
  get log(): LogId | null {
    return this.place === null ? null : logId(this.replica.device, this.place.epoch);
  }

  /** Like `log`, but null if the next commit will begin another log. */
  get continuedLog(): LogId | null {
    const isOwn = this.place?.mark === this.replica.ports.placeMark && this.place.left !== true;
    return isOwn ? this.log : null;
  }

  /** The log that the next commit goes to. Known as soon as there is a draft. */
  writingLog(): LogId {
    const { log } = this;
    assert(log !== null, 'ownLog must be called before a commit is drafted');
    return log;
  }

  /** Differs between copies, also between clones once they have noticed each other. */
  get copyMark(): string {
    return this.replica.ports.placeMark + (this.place?.clone ?? '');
  }

  refresh(): void {
    this.isPlaceStale = true;
    this.earlierDeps.forget();
  }

  /** Notes that a commit was folded. */
  noteFolded(log: LogId): void {
    if (log !== this.log) this.earlierDeps.noteFolded(log);
  }

  async draft(message: string | null): Promise<Draft> {
    await this.ownLog();
    return this.draftInLog(message);
  }

  /** Like `draft`, for callers that have called `ownLog` since they took the lock. */
  draftInLog(message: string | null): Draft {
    const { authority, device, ports } = this.replica;
    return new Draft(
      device,
      ports.rng,
      message,
      new DraftRights(this.held, authority, this.replica),
    );
  }

  /**
   * Makes commits from a draft and folds them. The first commit carries the capabilities in
   * `given`, and every commit may cite them. Returns the last commit and the number of ops. Throws
   * `denied` before changing anything if no capability of this device allows an op.
   */
  commit(draft: Draft, given = this.given): MadeChange {
    const ops = draft.size;
    const last = [...this.makeCommits(draft, given, true)].at(-1)?.commit;
    assert(last !== undefined, 'committing a draft must make at least one commit');
    return { last, ops };
  }

  /**
   * Like `commit`, but leaves the folding of a large draft to the next `Replica.flush`, which does it
   * in parts once the whole change is on disk. Until then, the view lacks the change. That flush drops
   * all other unwritten changes to the index, so flush before this call, too.
   */
  async commitLarge(
    draft: Draft,
    signer: Signer,
  ): Promise<MadeChange & { readonly lastTextOps: LastTextOps }> {
    const { authority, progress } = this.replica;
    const ops = draft.size;
    const lastTextOps = new Map<NodeId, TextOpId>();
    let [last, done] = [null as Commit | null, 0];
    authority.unfoldedParents = draft.rights?.parents ?? new Map();
    for (const { commit, groups } of this.makeCommits(draft, this.given, false)) {
      const [{ log, header }, before] = [commit, done];
      for (const { group, outline, ops } of groups) {
        for (const [node, index] of outline?.lastTextOps ?? lastTextOpsIn(group?.ops ?? []))
          lastTextOps.set(node, { log, seq: header.seq, index: done - before + index });
        done += ops;
      }
      last = commit;
      // Otherwise the change would be in memory twice: as a draft, and as records for the log.
      await signAndBufferOwnCommits(this.replica, signer);
      await progress.step('committing', Math.min(done, ops), ops);
    }
    assert(last !== null, 'committing a draft must make at least one commit');
    return { last, ops, lastTextOps };
  }

  /** Yields the commits with the draft's own ops. */
  private *makeCommits(
    draft: Draft,
    given: JoinCredentials | null,
    folds: boolean,
  ): Generator<{ readonly commit: Commit; readonly groups: readonly EncodedOpGroup[] }> {
    const { device, ports, strong, fold } = this.replica;
    if (strong.index > 0) {
      for (const mark of marksOfOwnChange(fold, device, draft.targets, this.tokens))
        draft.mark(mark);
    }
    const deps = this.depsOf(draft);
    const nextDeps = (): readonly CommitRef[] => deps.splice(0, DEPS_MAX);
    const [marks = [], ...moreMarks] = draft.markGroups();
    // If one commit can't name all deps or all claims, several commits are needed. The first
    // carries `given`.
    const crowded = deps.length > DEPS_MAX || moreMarks.length > 0;
    const seen = this.dependsOnStrongLog(draft);
    const first = crowded || seen ? new Draft(device, ports.rng, null) : draft;
    const actAs = this.introduce(first, given) ?? this.citedForJobs(draft);
    if (seen) first.add({ op: 'seen', index: strong.index });
    const make = (groups: readonly EncodedOpGroup[], kind: CommitKind): Commit => {
      const all = [...groups, ...this.entryMarkGroups()];
      // Later commits are judged by the control ops of earlier ones.
      const isNeeded = !this.intake.hasUnfolded && all.some(({ form }) => form === 'control');
      return this.make(all, kind, actAs, nextDeps(), folds || isNeeded);
    };
    if (first !== draft && first.size > 0) {
      for (const groups of first.commits()) make(groups, 'part');
    }
    while (deps.length > DEPS_MAX) this.make([], 'part', actAs, nextDeps());
    for (const groups of moreMarks) make(groups, 'part');
    const parts = draft.commits().toReversed();
    if (!folds) draft.dropOps();
    const changesNode = draft.targets.values().some((node) => node !== null);
    for (let part = parts.pop(); part !== undefined; part = parts.pop()) {
      // The copy reads a spooled group once.
      const groups = folds ? part : part.map((group) => ({ ...group }));
      const commit =
        parts.length > 0 ? make(groups, 'part') : make([...groups, ...marks], 'change');
      if (changesNode) this.lastChange = { log: commit.log, seq: commit.header.seq };
      yield { commit, groups };
    }
  }

  private depsOf(draft: Draft): CommitRef[] {
    const previous = this.previous();
    return depsOfChange(this.replica.history, previous, () => {
      const isRunner = this.held.some(({ cap }) => isRunnerCap(cap));
      return this.earlierDeps.logsFor(draft, previous, isRunner);
    });
  }

  /** The first commit after new entries of the strong log names the last one. */
  private entryMarkGroups(): readonly EncodedOpGroup[] {
    const mark = this.intake.entryWait.markFor(this.writingLog());
    return mark === null ? [] : [markGroup(entryMarkSalt(mark))];
  }

  /** Adds the received capabilities and this device's name, which its first commit must carry. */
  private introduce(draft: Draft, given: JoinCredentials | null): CapId | undefined {
    const { authority, device } = this.replica;
    const ops = [...(given?.caps ?? []), ...this.uncarriedCaps()].flatMap(
      ({ cap, sig }): readonly Op[] =>
        sig === null ? [] : [{ op: 'grant', cap: encodeCap(cap), sig }],
    );
    const name = (given ?? this.joining)?.deviceName;
    const isNamed = authority.deviceOf(device).name !== null;
    draft.introduce(isNamed || name === undefined ? ops : [...ops, { op: 'device', name }]);
    return given?.caps.at(-1)?.id;
  }

  /** If a recovery dropped their entry, commits under these would stay pending for ever. */
  private uncarriedCaps(): readonly SignedCap[] {
    const { authority, device } = this.replica;
    const own = authority.roster.key(device);
    const caps = own === null ? [] : authority.roster.capsOf(own);
    const uncarried = caps.filter(({ id, cap }) => cap.isMember && !authority.isCarried(id));
    return uncarried.slice(-CAP_GRANTS_PER_COMMIT_MAX / 2);
  }

  /**
   * Checks whether the draft depends on strong log entries that this log hasn't declared as seen
   * yet.
   */
  private dependsOnStrongLog(draft: Draft): boolean {
    const { authority, fold, history, strong } = this.replica;
    if (strong.index === 0) return false;
    // A copy that had this revocation first would refuse the start of the roster.
    if (authority.roster.isStarted && draft.revokes(authority.roots[0]!.id)) return true;
    let newest = 0;
    for (const node of [...draft.targets, ...draft.parents]) {
      if (node !== null) newest = Math.max(newest, newestStrongDependency(fold.node(node).strong));
    }
    const before = this.previous();
    return newest > 0 && (before === null || strongIndexSeenAt(history, before) < newest);
  }

  /**
   * Recreates one of this device's commits in the log that this copy writes now. The new commit
   * keeps those deps that are folded, and gets the current time.
   */
  remake({ header }: Commit, groups: readonly EncodedOpGroup[]): Commit {
    const deps = depsOfRepeat(this.replica.history, header.deps);
    const made = this.make(groups, header.kind, header.cap ?? undefined, deps);
    this.earlierDeps.forget();
    return made;
  }

  private make(
    groups: readonly EncodedOpGroup[],
    kind: CommitKind,
    actAs: CapId | undefined,
    deps: readonly CommitRef[],
    folds = true,
  ): Commit {
    const { replica } = this;
    const { history } = replica;
    const log = this.writingLog();
    const record = history.log(log);
    assert(record !== null, 'this copy’s own log must be in the index before it gets a commit');
    const before = this.previous();
    const prev = before === null ? null : record.stored.id || (history.record(before)?.id ?? null);
    const ids = deps.map((ref) => history.record(ref)?.id ?? '').sort();
    const past = before?.log === log || before === null ? deps : [before, ...deps];
    const hlc = nextCommitTime(replica, log, past);
    const seq = record.stored.seq + 1;
    const { dev, epoch } = record;
    const commit = this.allowed(groups, actAs, folds, (cap) =>
      makeReadableCommit(
        { ws: replica.ws, dev, epoch, seq, prev, deps: ids, hlc, cap, kind },
        groups,
      ),
    );
    if (folds) this.intake.accept(commit);
    else this.intake.acceptUnfolded(commit);
    this.earlierDeps.noteNamed(deps);
    return commit;
  }

  /** Makes the commit under the first capability of this device that allows it. Throws `denied`. */
  private allowed(
    groups: readonly EncodedOpGroup[],
    actAs: CapId | undefined,
    folds: boolean,
    under: (cap: CapId) => ReadableCommit,
  ): Commit {
    const { authority, fold } = this.replica;
    let why: string | null = null;
    const modest = actAs === undefined ? modestCaps(this.replica, groups) : [];
    for (const id of this.usable(actAs, modest)) {
      const { commit, groups: read } = under(id);
      // The verdict skips a null group, whose ops the draft has judged already.
      const decoded = read.map((group, at) =>
        !folds && groups[at]?.outline?.allowedBy.includes(id) ? null : group,
      );
      const verdict = authority.judgeOwn(commit, decoded);
      if (verdict.state === 'live') {
        if (folds) fold.groups.keep(commit.id, decoded);
        return commit;
      }
      // The widest capability gives the most useful reason.
      if (!modest.includes(id)) why ??= verdict.why;
    }
    refuseFutureGenesis(this.replica);
    throw denied(why ?? 'this device has no valid right here', this.replica);
  }

  /** Workers take a job fastest if its commit cites a capability with `execute`. */
  private citedForJobs({ submitsJobs }: Draft): CapId | undefined {
    if (!submitsJobs) return undefined;
    return this.held.find(({ cap }) => hasRights(cap.act, RIGHT_BITS.execute))?.id;
  }

  private *usable(first: CapId | undefined, modest: readonly CapId[]): Iterable<CapId> {
    if (first !== undefined) yield first;
    yield* modest;
    const { authority, device, ports } = this.replica;
    const nowMs = ports.clock.wallMs();
    for (const { id } of authority.actingCaps(device, nowMs)) yield id;
    for (const { id } of authority.capsInForce(device, nowMs)) yield id;
  }

  /** Ensures that this copy has a log that no other copy writes. */
  async ownLog(): Promise<void> {
    const { history, knownDamage } = this.replica;
    knownDamage.refuseCutHistory();
    await this.reloadPlace();
    if (!this.awaitsSignature) await this.leaveSharedLog();
    // Also if the file is there. A killed process may not have synced it, and a power cut would take it.
    if (history.log(this.writingLog()) === null) await this.keepPlace();
    this.beginOwnLog();
    this.intake.refuseIfEntriesLost(this.writingLog());
  }

  /**
   * True if a crash has kept only the first commits of a write. Nobody accepts them, or a log that
   * continues them, until a later commit in their own log is signed. That may cause a fork, which a
   * sync repairs.
   */
  private get awaitsSignature(): boolean {
    const { log, replica } = this;
    const seq = log === null ? undefined : replica.history.log(log)?.stored.seq;
    return seq !== undefined && replica.history.record({ log: log!, seq })?.signed === false;
  }

  private async leaveSharedLog(): Promise<void> {
    const { ports } = this.replica;
    if (this.place?.mark !== ports.placeMark) {
      this.place = { epoch: toHex(ports.rng.bytes(8)), mark: ports.placeMark };
    } else if (this.place.left === true || this.wasRolledBack(this.place)) {
      await this.startNewLog();
      await this.keepPlace();
    }
  }

  /** Stops writing to this copy's log if it is one of these, which a clone may continue. */
  async leaveLogIfAmong(logs: readonly LogId[]): Promise<void> {
    const { storage, rng } = this.replica.ports;
    await this.reloadPlace();
    if (this.log === null || !logs.includes(this.log)) return;
    // The file also says whether the founder's seat was taken.
    const place = await readCopyIdentity(storage);
    if (place === null || place.left === true) return;
    this.place = { ...place, left: true, clone: toHex(rng.bytes(8)) };
    await this.keepPlace();
  }

  private async reloadPlace(): Promise<void> {
    if (this.isPlaceStale) this.place = await readCopyIdentity(this.replica.ports.storage);
    this.isPlaceStale = false;
  }

  /**
   * True if the log is shorter than this copy once wrote it, which means that a backup was restored
   * over the copy.
   */
  private wasRolledBack({ epoch }: CopyIdentity): boolean {
    const { ports, history } = this.replica;
    const left = history.log(this.writingLog())?.stored.seq ?? -1;
    return (ports.written?.last(epoch) ?? -1) > left;
  }

  /**
   * Records the log's last seq outside of the copy, to detect a later restore. Call it once the
   * commits are durable.
   */
  noteWritten(): void {
    const { place, replica, log } = this;
    const last = log === null ? undefined : replica.history.log(log)?.stored.seq;
    if (place === null || last === undefined || this.noted === `${log} ${last}`) return;
    replica.ports.written?.note(place.epoch, last);
    this.noted = `${log} ${last}`;
  }

  /**
   * Starts a new log, by default linked to this device's newest valid commit. Call `keepPlace`
   * once the new commits are durable; until then this copy still belongs to the old log.
   */
  async startNewLog(start?: { epochStart: string; link: CommitRef | null }): Promise<void> {
    const { ports, genesis } = this.replica;
    // Takes the founder's seat in the consensus group first: the first epoch identifies the
    // founder.
    if (genesis !== null) await takeFounderSeat(ports, genesis.header.epoch);
    const clone = this.place?.clone;
    const epoch = this.adjacentEpoch(this.writingLog(), start?.epochStart ?? '');
    this.place = { epoch, mark: ports.placeMark, ...(clone && { clone }) };
    this.beginOwnLog(start?.link);
  }

  /**
   * Generates an epoch whose log id sorts directly next to `old`. The order of log ids decides the
   * order of text that several authors inserted at the same position.
   */
  private adjacentEpoch(old: LogId, start: string): Epoch {
    const { history, device, ports } = this.replica;
    const others = history.allLogIds();
    for (;;) {
      const epoch = start + toHex(ports.rng.bytes(8)).slice(start.length);
      if (areAdjacent(logId(device, epoch), old, others)) return epoch;
    }
  }

  async keepPlace(): Promise<void> {
    if (this.place !== null) await writeCopyIdentity(this.replica.ports.storage, this.place);
  }

  private beginOwnLog(link?: CommitRef | null): void {
    const { history, device } = this.replica;
    const { place } = this;
    assert(place !== null, 'this copy must have an epoch before its log begins');
    const log = this.writingLog();
    if (history.log(log) !== null) return;
    const before = link === undefined ? this.newestOwn() : link;
    history.begin(log, { dev: device, epoch: place.epoch, link: before });
    this.earlierDeps.forget();
  }

  /** The newest commit of this device in any of its logs. */
  private newestOwn(): CommitRef | null {
    const { history, device } = this.replica;
    let newest: CommitRef | null = null;
    for (const record of history.logsOfDevice(device)) {
      if (record.folded < record.firstSeq) continue;
      if (newest === null || record.folded > newest.seq) {
        newest = { log: history.logIdOf(record), seq: record.folded };
      }
    }
    return newest;
  }

  /** The commit that the next one links to. */
  private previous(): CommitRef | null {
    const log = this.writingLog();
    const record = this.replica.history.log(log);
    if (record === null) return null;
    return record.stored.seq >= record.firstSeq ? { log, seq: record.stored.seq } : record.link;
  }
}
