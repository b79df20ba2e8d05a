/**
 * Makes strong commits. Plans the writes under the lock, lets the group decide without any lock,
 * then updates the files. A rejected commit changes nothing, and keeps the user's edits.
 */
import type { SettledEntry } from '../../consensus/ledger/ledgerIndex.js';
import { encodeReceipt } from '../../consensus/receipts/receiptText.js';
import { effectsOf } from '../../consensus/strong/outcome.js';
import { decodeRequest, parseSignedRequest, requestId } from '../../consensus/strong/request.js';
import type { SignedRequest, Expectation } from '../../consensus/strong/types.js';
import {
  hasCode,
  orNull,
  rethrowIfBug,
  safeAndNext,
  withHint,
  WnError,
  hasReason,
} from '../../core/errors.js';
import { checkCommitMessage } from '../../core/model/gate.js';
import type { NodeId } from '../../core/model/ids.js';
import { BODY_FIELD_PATH } from '../../core/model/op.js';
import { namePlaceholderId, type StrongWrite } from '../../core/model/strong.js';
import { say } from '../../core/phrase.js';
import { pathKey } from '../../crdt/registry.js';
import { asValue, type Value } from '../../crdt/value.js';
import type { OpSink } from '../../repo/draft.js';
import type { Replica } from '../../repo/replica.js';
import { filesBoundBy } from '../../tree/commit/boundFiles.js';
import { claimedByOthers, newestOwnSeq } from '../../tree/commit/claimedFiles.js';
import type { ChangeCommitter } from '../../tree/commit/edit.js';
import { checkStrongChange } from '../../tree/commit/hookPoints.js';
import { StrongDraft } from '../../tree/commit/strongDraft.js';
import {
  type CommitOutcome,
  type CommitOptions,
  type StrongCommitInfo,
  type WorkCopy,
} from '../../tree/commit/workCopy.js';
import { beginDeciding } from '../../tree/commit/decidingLock.js';
import { LostSaveError, UnmergedFileError } from '../../tree/commit/lostRace.js';
import { forgetGoneFiles } from '../../tree/commit/revival.js';
import type { LostCommits } from '../../tree/race/lostCommits.js';
import type { TreeState } from '../../tree/snapshot/state.js';
import { checkStrongFieldCounts, withLargestFile } from './oversized.js';
import { addSavesToDraft, lostCommitsAt, NO_SAVES, type TakenSaves } from './savedEdits.js';
import { closeSaves, readSaveRecord } from '../../tree/commit/saveRecord.js';
import { commitAfterDecision, recordStrongCommitMessage } from './strongMessage.js';
import { closeReopenedConflicts, missingEditWarnings } from './overruledEdits.js';
import { reopenEdits } from '../../tree/conflicts/reopenEdits.js';
import { refuseTakenSave } from './lowerNumbers.js';
import {
  expectationHolds,
  failedExpectationText,
  parseExpectation,
  requireExpectation,
} from './expectations.js';
import type { ConsensusClient } from '../group/client.js';
import { newNonce } from '../group/requests/requests.js';
import { requireOwnClaimedNode } from '../claims/claims.js';
import { guardWrites, retryLostRaces, sendWrites, type GuardedWrites } from './sendWrites.js';
import { refersToChunks } from '../group/requests/basisHere.js';
import { whilePending, type CommitConditions } from './whilePending.js';
import { withMoves, withOldPaths } from './renamedFiles.js';
import { commitAgainHint, followingMoves, refuseDisputes } from './lostRaces.js';
import { settleOldBuffers, overruledByForce } from './oldBuffers.js';
import { watchDecidedLines } from './touchedDecisions.js';
import { refuseUndecidedTexts, UndecidedTextError } from './undecidedTexts.js';
import { warnEvenIfQuiet } from '../workspace/context.js';
import { forgetReplacedVersions, replacedBasesOfAnyAge } from '../../tree/text/staleSave.js';
import { mergeBeforeForce, mergeForStrongCommit } from '../../tree/conflicts/decideDisputes.js';
import { matchesPathFilter } from '../../tree/paths/names.js';

export interface StrongCommitOptions extends CommitConditions {
  readonly timeoutMs: number;
  /** For a caller that must recognise its request in the ledger. Default: a random one. */
  readonly nonce?: Uint8Array | undefined;
  /** True for a `change` that writes wn's own records, which `hooks.check` doesn't judge. */
  readonly skipsCheck?: boolean;
  /** True for the user's answer to the conflicts of the written files. */
  readonly isAnswer?: boolean | undefined;
}

export const NOTHING_COMMITTED = { commit: null, ops: 0, refused: [], materialised: null } as const;

/** A commit that has lost waits this long for further decisions, so that it still fails offline. */
const NEWS_WAIT_MS = 3_000;

interface StrongPlan {
  readonly refused: CommitOutcome['refused'];
  /** The expectations of `--expect`. */
  readonly given: readonly Expectation[];
  /** Null if there is nothing to write. */
  readonly guarded: GuardedWrites | null;
  readonly overrules: boolean;
  readonly warnsOfAnyNumber?: boolean;
}

export class StrongCommitter implements ChangeCommitter<CommitOutcome> {
  /** Lets autosaves go on. */
  private endDeciding: (() => void) | null = null;
  /** Set during a commit of files. */
  private pendingId: string | undefined;
  /** Where the group has the renamed files of that commit. */
  private oldPaths: ReadonlyMap<string, string> = new Map();

  constructor(
    private readonly group: ConsensusClient,
    private readonly options: StrongCommitOptions,
  ) {}

  /** Throws `conflict`, `fenced`, `denied`, `no_quorum` or `unknown_outcome`. */
  change(message: string | null, fill: (draft: OpSink) => void): Promise<CommitOutcome> {
    const { replica } = this.group.repository;
    return replica.blobs.pins.during(() => retryLostRaces(replica, () => this.put(message, fill)));
  }

  /**
   * Commits changes on disk, with those that an autosave or a sync has committed for the user. Throws
   * the same errors, or `usage` if the user must name the files.
   */
  commit(options: CommitOptions): Promise<CommitOutcome> {
    const { repository } = this.group;
    const hasConditions = this.options.token !== undefined || this.options.expect.length > 0;
    return repository.replica.blobs.pins.during(async () => {
      const { options: whole, oldPaths } = await withOldPaths(repository, options);
      this.oldPaths = oldPaths;
      const terms = { ...this.options, isStrong: true };
      return whilePending(this.group, whole, terms, async (own, id) => {
        this.pendingId = id;
        return withMoves(this.group, { id, hasConditions }, own, await this.mergeAndCommit(own));
      }).finally(() => {
        this.endDeciding?.();
        this.endDeciding = null;
        this.pendingId = undefined;
      });
    });
  }

  private async mergeAndCommit(options: CommitOptions): Promise<CommitOutcome> {
    const { repository } = this.group;
    if (!options.restored)
      await (options.force
        ? mergeBeforeForce(repository.own, options.under)
        : settleOldBuffers(repository, options));
    const knownLosses = new Set(this.lostCommits(options).map(({ node }) => node));
    const reopen = (): Promise<void> =>
      reopenEdits(repository.own, this.lostCommits(options), knownLosses);
    await this.prepare(options.message);
    await reopen();
    return this.commitFiles(options, knownLosses).catch(async (error: unknown) => {
      if (!(error instanceof UnmergedFileError)) throw error;
      // No request was sent yet. If the user must decide anyway, all at once is less work.
      const disputes = await mergeForStrongCommit(repository.own, options.under);
      if (disputes.some(({ path }) => matchesPathFilter(path, options.under))) {
        const commitNow = followingMoves(repository.replica, options);
        await this.group
          .refresh(Math.min(this.options.timeoutMs, NEWS_WAIT_MS))
          .catch(rethrowIfBug);
        await reopen();
        const saves = await addSavesToDraft(repository.replica, this.trialDraft(), options).catch(
          (error: unknown) => {
            rethrowIfBug(error);
            return NO_SAVES;
          },
        );
        // No choice of the user's would make it true.
        for (const text of this.options.expect)
          requireExpectation(repository.replica, this.expectation(text, saves), text);
        await refuseDisputes(repository, commitNow());
      }
      return this.commitFiles(options, knownLosses);
    });
  }

  private lostCommits(options: CommitOptions): readonly LostCommits[] {
    if (options.force || options.restored || options.keepsLostSaves) return [];
    return lostCommitsAt(this.group.repository.replica, this.trialDraft(), options.under);
  }

  /** A draft that is never sent. */
  private trialDraft(): StrongDraft {
    return new StrongDraft(this.group.repository.replica, new Uint8Array());
  }

  /** `knownLosses` are the files whose committed edits had lost before this command. */
  private async commitFiles(
    options: CommitOptions,
    knownLosses: ReadonlySet<NodeId>,
  ): Promise<CommitOutcome> {
    const { context, repository } = this.group;
    const { own, replica } = repository;
    const draft = this.newDraft();
    const overruled = await overruledByForce(this.group, options);
    let [saves, lastSeq] = [NO_SAVES, -1];
    try {
      const plan = await this.group.write(async () => {
        const refused = await own.plan(draft, options, async () => {
          saves = await addSavesToDraft(replica, draft, options);
          if (!this.options.isAnswer)
            refuseUndecidedTexts(replica, draft, options.restored !== undefined);
          closeReopenedConflicts(replica, draft, options.under);
          lastSeq = newestOwnSeq(replica);
          if (draft.size > 0) this.endDeciding ??= await beginDeciding(replica.ports.storage);
        });
        return { refused, ...this.guard(draft, saves), warnsOfAnyNumber: true };
      });
      const missing = options.keepsLostSaves ? [] : missingEditWarnings(own, draft);
      const commitNow = followingMoves(replica, options);
      const saved = options.force ? saves.files : [];
      const takenBack = await watchDecidedLines(repository, options, overruled.paths, saved);
      const outcome = await this.send(options.message, draft, plan).catch(
        async (error: unknown) => {
          if (!isLostRace(replica, error, plan)) throw error;
          await reopenEdits(own, this.lostCommits({ ...options, ...commitNow() }), knownLosses);
          await refuseDisputes(repository, commitNow(), error);
          // Throws for a save that has lost, and that no edit of the file can stand for.
          const under = saves.files.flatMap(({ node, path }) =>
            knownLosses.has(node) ? [] : path,
          );
          await addSavesToDraft(replica, this.trialDraft(), { under });
          saves.refuseOvertaken();
          const again = await commitAgainHint(repository, commitNow());
          const hint = say`the winner’s changes merge with yours; to commit yours on top: ${again}`;
          throw withHint(error, safeAndNext('nothing was committed', hint));
        },
      );
      if (outcome.strong)
        for (const text of [...takenBack(), ...overruled.warnings, ...missing])
          await warnEvenIfQuiet(context, text);
      await this.forgetOldVersions(draft);
      if (readSaveRecord(replica) !== null)
        await this.group.write(() =>
          own.transact(() => closeSaves(replica, options.under, lastSeq, saves.passedOver)),
        );
      const { strong } = outcome;
      return { ...outcome, ...(strong && { strong: { ...strong, undecided: saves.older } }) };
    } catch (error) {
      if (error instanceof LostSaveError) await refuseTakenSave(this.group, error);
      // The user's own edit may have lost a race there meanwhile, and that takes other answers.
      if (error instanceof UndecidedTextError)
        await refuseDisputes(repository, followingMoves(replica, options)());
      throw error;
    }
  }

  /** Whoever has committed these files no longer has the versions before. */
  private async forgetOldVersions({ writes }: StrongDraft): Promise<void> {
    const { own, replica } = this.group.repository;
    const { storage } = replica.ports;
    const replaced = replacedBasesOfAnyAge(storage);
    const saved = new Set(
      writes.flatMap((write) =>
        write.action === 'set' && replaced.get(write.node) ? write.node : [],
      ),
    );
    const nodes = writes.flatMap((write) => (write.action === 'delete' ? write.node : []));
    if (nodes.length + saved.size === 0) return;
    const forget = async (state: TreeState): Promise<void> => {
      await forgetGoneFiles(
        own,
        state,
        nodes.flatMap((node) => state.pathOf(node) ?? []),
      );
      await forgetReplacedVersions(storage, saved);
    };
    await this.group.write(() => own.transact(forget));
  }

  private async put(message: string | null, fill: (draft: OpSink) => void): Promise<CommitOutcome> {
    await this.prepare(message);
    const { own, replica } = this.group.repository;
    const draft = this.newDraft();
    const plan = await this.group.write(async () => {
      const planned = { refused: await own.plan(draft, fill), ...this.guard(draft, NO_SAVES) };
      if (!this.options.isAnswer) refuseUndecidedTexts(replica, draft);
      const { nonce, writes, later: edits } = draft;
      if (this.options.skipsCheck !== true) await checkStrongChange(own, { nonce, writes, edits });
      return planned;
    });
    return this.send(message, draft, plan);
  }

  private async prepare(message: string | null): Promise<void> {
    // The message is committed only after the decision, when a refusal would be too late.
    checkCommitMessage(message);
    // Expectations refer to the group's current state, which this copy may not have yet.
    if (this.options.expect.length > 0) await this.group.refresh(this.options.timeoutMs);
  }

  private newDraft(): StrongDraft {
    const { replica } = this.group.repository;
    return new StrongDraft(replica, this.options.nonce ?? newNonce(replica));
  }

  private async send(
    message: string | null,
    draft: StrongDraft,
    { refused, guarded, overrules, warnsOfAnyNumber = false }: StrongPlan,
  ): Promise<CommitOutcome> {
    const { group } = this;
    const { own, replica } = group.repository;
    if (guarded === null) {
      await group.write(() => commitDeferredEdits(own, draft));
      return { ...NOTHING_COMMITTED, refused };
    }
    const reported = relativeFieldNames(draft, draft.writes);
    const proposal = {
      ...guarded,
      expects: [...(await this.claim()), ...guarded.expects],
      nonce: draft.nonce,
      warnsOfAnyNumber,
      placeholders: draft.reserved,
      about: (settled: SettledEntry, signed: SignedRequest) =>
        lostName(replica, settled, signed) ??
        failedExpectationText(replica, signed, settled) ??
        'the strong commit',
      stored: {
        purpose: 'commit',
        message,
        overrules,
        reported,
        pendingId: this.pendingId,
      } as const,
    };
    const { signed, settled, effects } = await sendWrites(
      group,
      proposal,
      this.options.timeoutMs,
    ).catch((error: unknown) => {
      throw withLargestFile(replica, draft, error);
    });
    await group.updateFiles();
    const strong = await acceptedRequestReport(group, settled, signed, reported);
    await recordStrongCommitMessage(group, proposal.stored, strong);
    await group.write(() => commitDeferredEdits(own, draft));
    const { noRoomText } = group.route.carrier;
    if (refersToChunks(signed) && noRoomText !== null)
      throw new WnError('partly', say`the strong commit is decided, but ${noRoomText}`);
    return { ...NOTHING_COMMITTED, ops: effects.length, refused, strong };
  }

  /** If the draft writes nothing, no request is sent, so the expectations are checked here. */
  private guard(draft: StrongDraft, saves: TakenSaves): Omit<StrongPlan, 'refused'> {
    const { replica } = this.group.repository;
    const { writes } = draft;
    checkStrongFieldCounts(replica, draft);
    const given = this.options.expect.map((text) => {
      const expectation = this.expectation(text, saves);
      if (writes.length === 0) requireExpectation(replica, expectation, text);
      return expectation;
    });
    return {
      given,
      guarded: writes.length === 0 ? null : guardWrites(replica, draft, writes, given),
      overrules: writes.some((write) => mayOverrule(replica, write)),
    };
  }

  private expectation(text: string, saves: TakenSaves): Expectation {
    const { repository } = this.group;
    const { replica, work } = repository;
    const { changedPath } = this.options;
    const before = (path: string): string => this.oldPaths.get(path) ?? path;
    const paths = { replica, work, path: (typed: string) => before(repository.path(typed)) };
    return parseExpectation(paths, text, saves, changedPath && before(changedPath));
  }

  private async claim(): Promise<readonly Expectation[]> {
    const { token, timeoutMs } = this.options;
    if (token === undefined) return [];
    return [
      { expect: 'token', node: await requireOwnClaimedNode(this.group, token, timeoutMs), token },
    ];
  }
}

/** False for other errors, and so also for the failure of an `--expect`. */
function isLostRace(replica: Replica, error: unknown, { given }: StrongPlan): error is WnError {
  if (!hasCode(error, 'conflict') || !hasReason(error, 'index', 'owned', 'deleted')) return false;
  return given.every((one) => expectationHolds(replica, one));
}

/** The fields whose new value the author can't know beforehand, so the result reports it. */
export function relativeFieldNames(
  draft: StrongDraft,
  writes: readonly StrongWrite[],
): readonly string[] {
  return writes.flatMap((write) =>
    write.action === 'set' && draft.isRelative(write) ? [write.path.join('.')] : [],
  );
}

/** If the request was rejected because somebody else took a name first, returns that name. */
function lostName(
  { view }: Replica,
  { outcome }: SettledEntry,
  signed: SignedRequest,
): string | null {
  const winner = outcome.outcome === 'rejected' ? outcome.winner?.index : undefined;
  if (winner === undefined) return null;
  for (const action of parseSignedRequest(signed).request?.actions ?? []) {
    if (action.action !== 'create') continue;
    const holder = view.record(namePlaceholderId(action.parent, action.name)).strong;
    if ([...(holder?.fields.values() ?? [])].some(({ index }) => index === winner))
      return action.name;
  }
  return null;
}

/**
 * True if a strong write may override ordinary commits: they have written the field so far, or the
 * field is owned and has ordinary writes that are being ignored.
 */
export function mayOverrule({ view }: Replica, write: StrongWrite): boolean {
  if (write.action !== 'set') return false;
  const { fields, document, strong } = view.record(write.node);
  const owned = strong?.fields.get(pathKey(write.path));
  if (owned?.released === null) return owned.ignored;
  return (
    fields.has(pathKey(write.path)) || (write.path[0] === BODY_FIELD_PATH[0] && document !== null)
  );
}

/** Commits the edits that a strong draft has left to an ordinary commit. */
export async function commitDeferredEdits(work: WorkCopy, { later }: StrongDraft): Promise<void> {
  for (const fill of later) await commitAfterDecision(work, null, fill);
}

/** The facts to report about an accepted request: its receipt, and the `reported` fields. */
export async function acceptedRequestReport(
  group: ConsensusClient,
  { index, hlc, outcome }: SettledEntry,
  { bytes }: SignedRequest,
  reported: readonly string[] = [],
): Promise<StrongCommitInfo> {
  const ledger = await group.ledger();
  const receipt = await ledger.receipt(index);
  const { term } = receipt.proof.entry;
  const nodes = effectsOf(outcome).flatMap((effect) => ('node' in effect ? effect.node : []));
  return {
    index,
    term,
    request: requestId(bytes),
    hlc: hlc ?? 0n,
    claimed: claimedByOthers(group.repository.replica, nodes),
    bound: filesBoundBy(group.repository.own, index, nodes),
    // The group has already accepted the commit, so a receipt that is too long must not fail the
    // command.
    receipt: orNull(() => encodeReceipt(receipt)),
    ...(reported.length > 0 && { values: valuesWritten(bytes, reported) }),
  };
}

/** Reads the request, not the view, because others may have written these fields again by now. */
function valuesWritten(request: Uint8Array, names: readonly string[]): ReadonlyMap<string, Value> {
  const values = new Map<string, Value>();
  for (const action of decodeRequest(request).actions) {
    if (action.action !== 'set' || !names.includes(action.path.join('.'))) continue;
    values.set(action.path.join('.'), asValue(action.value ?? null));
  }
  return values;
}
