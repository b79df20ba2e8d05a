/**
 * Makes commits under a claim (`--token`). The group writes the fields that hold one value, so the
 * next owner of the claim always sees them. It also releases them, so later changes merge as usual.
 * Everything else goes into an ordinary commit. A change with both parts takes three steps:
 *
 * 1. The group renews the claim, and checks that it would accept the fields. A refusal changes nothing.
 * 2. The ordinary commit is made.
 * 3. The group writes the fields. That request rests on the commit, so `status: done` never shows
 *    without its work.
 */
import type { Expectation } from '../../consensus/strong/types.js';
import { assert, hasCode, WnError } from '../../core/errors.js';
import type { NodeId } from '../../core/model/ids.js';
import type { Op } from '../../core/model/op.js';
import type { StrongWrite } from '../../core/model/strong.js';
import { register } from '../../crdt/register.js';
import { shownFieldAt } from '../../crdt/registry.js';
import { Draft, type OpSink } from '../../repo/draft.js';
import { isOwned } from '../../repo/fold/api.js';
import type { ChangeCommitter } from '../../tree/commit/edit.js';
import { checkStrongChange } from '../../tree/commit/hookPoints.js';
import { keyOfField, StrongDraft, type FieldOfNode } from '../../tree/commit/strongDraft.js';
import type { CommitOutcome, CommitOptions, StrongCommitInfo } from '../../tree/commit/workCopy.js';
import { mergesByLatestDate } from '../../tree/fields/latestDate.js';
import { firstStrongOnlyField } from '../../tree/fields/owned.js';
import { matchesPathFilter } from '../../tree/paths/names.js';
import { requireOwnClaimedNode } from '../claims/claims.js';
import type { ConsensusClient } from '../group/client.js';
import type { PendingRequest } from '../group/pendingRequests.js';
import { claimOn } from '../group/requests/claimsHere.js';
import { newNonce } from '../group/requests/requests.js';
import {
  fieldsNotWrittenError,
  guardWrites,
  retryLostRaces,
  sendWrites,
  type GuardedWrites,
} from './sendWrites.js';
import {
  acceptedRequestReport,
  commitDeferredEdits,
  NOTHING_COMMITTED,
  relativeFieldNames,
} from './strongCommit.js';
import { withOldPaths } from './renamedFiles.js';
import { recordStrongCommitMessage } from './strongMessage.js';
import { whilePending } from './whilePending.js';

type FieldOp = Extract<Op, { op: 'field' }>;
type FieldWrite = Extract<StrongWrite, { action: 'set' }>;

interface SplitChange {
  readonly draft: StrongDraft;
  readonly writes: readonly FieldWrite[];
  readonly guarded: GuardedWrites;
  /** The ops for the ordinary commit. */
  readonly ops: readonly FieldOp[];
}

/** The ordinary commit of a change, and the writes that the group has yet to accept. */
interface FirstPart {
  readonly committed: CommitOutcome;
  readonly writes: readonly FieldWrite[];
}

export class FencedCommitter implements ChangeCommitter<CommitOutcome> {
  constructor(
    private readonly group: ConsensusClient,
    private readonly token: number,
    private readonly timeoutMs: number,
    /** With `release`, the request that writes the fields also ends the claim. */
    private readonly withWrite: 'renew' | 'release' = 'renew',
  ) {}

  /**
   * Throws `fenced`, or `conflict` if the group has a write that this copy hadn't seen. Throws
   * `partly` if that happens only after the ordinary commit.
   */
  async change(message: string | null, fill: (draft: OpSink) => void): Promise<CommitOutcome> {
    const { own: work, replica } = this.group.repository;
    let first: FirstPart | null = null;
    const attempt = async (): Promise<CommitOutcome> => {
      const split = await this.split(fill, first?.writes);
      if (split === null || (split.writes.length === 0 && first === null)) {
        const strong = await this.confirm();
        return { ...(await work.change(message, fill)), ...(split && { strong }) };
      }
      const { draft, writes, ops, guarded } = split;
      const addOps = (sink: OpSink): void => {
        // They were checked when they were planned.
        sink.takesSecrets = true;
        for (const op of ops) sink.add(op);
      };
      // The hook judges the whole change, not the state between its two parts.
      await checkStrongChange(work, {
        nonce: draft.nonce,
        writes,
        edits: [addOps, ...draft.later],
      });
      if (ops.length > 0) {
        await this.check(guarded);
        first = { committed: await work.change(message, addOps, { skipsCheck: true }), writes };
      }
      const reported = relativeFieldNames(draft, writes);
      const strong = await this.write(guarded, { message, reported }, first !== null);
      await commitDeferredEdits(work, draft);
      const committed = first?.committed ?? NOTHING_COMMITTED;
      return { ...committed, ops: committed.ops + writes.length, strong };
    };
    return retryLostRaces(replica, attempt).catch((error: unknown) => {
      throw first === null ? error : fieldsNotWrittenError(replica, first.writes, error);
    });
  }

  /**
   * Plans a change, and divides it between the group and an ordinary commit. Null if it changes more
   * than the user's fields. With `remaining`, the commit is made already, and only those fields count.
   */
  private async split(
    fill: (draft: OpSink) => void,
    remaining: readonly FieldWrite[] | undefined,
  ): Promise<SplitChange | null> {
    const { own: work, replica } = this.group.repository;
    const probe: Draft & OpSink = new Draft(replica.device, replica.ports.rng, null);
    // The probe ignores deferred edits. They go into a later ordinary commit, so they don't prevent
    // the fields from being written by the strong request.
    probe.afterwards = () => undefined;
    probe.isForGroup = (op) => isUserFieldOp(op) && this.isDeclaredStrong(op);
    const draft = new StrongDraft(replica, newNonce(replica));
    if (remaining !== undefined) {
      await work.plan(draft, fill);
      const keys = new Set(remaining.map(keyOfField));
      const writes = fieldWritesOf(draft).filter((write) => keys.has(keyOfField(write)));
      return { draft, writes, ops: [], guarded: this.guard(draft, writes) };
    }
    await work.plan(probe, () => {
      fill(probe);
      if ([...probe.planned()].every(isUserFieldOp)) fill(draft);
    });
    const planned = [...probe.planned()];
    if (!planned.every(isUserFieldOp)) return null;
    const writes = this.writesForGroup(draft);
    const decided = new Set(writes.map(keyOfField));
    const ops = planned.filter((op) => !decided.has(keyOfField(op)));
    // If the group took one of those fields meanwhile, the ordinary commit would have no effect.
    const unowned = ops.map(({ node, path }) => ({ expect: 'unowned', node, path }) as const);
    return { draft, writes, ops, guarded: this.guard(draft, writes, unowned) };
  }

  /** Commits changes on disk. Throws the same errors. */
  async commit(named: CommitOptions): Promise<CommitOutcome> {
    const { options } = named.under
      ? await withOldPaths(this.group.repository, named)
      : { options: named };
    const conditions = { expect: [], token: this.token, isStrong: false };
    return whilePending(this.group, options, conditions, (own, id) => this.commitFiles(own, id));
  }

  private async commitFiles(options: CommitOptions, pendingId: string): Promise<CommitOutcome> {
    const { own: work, replica } = this.group.repository;
    const node = await requireOwnClaimedNode(this.group, this.token, this.timeoutMs);
    const draft = new StrongDraft(replica, newNonce(replica));
    const under = this.fileOf(node).filter((path) => matchesPathFilter(path, options.under));
    const { automatic = false, repeats = new Set<string>(), allowedSecrets } = options;
    await work.plan(draft, {
      message: null,
      under,
      force: true,
      automatic,
      repeats,
      allowedSecrets,
    });
    const writes = this.writesForGroup(draft).filter((write) => write.node === node);
    if (writes.length === 0) {
      await this.confirm();
      return work.commit(options);
    }
    const guarded = this.guard(draft, writes);
    await this.check(guarded);
    const first = await work.commit({ ...options, fieldsLeftOut: writes });
    const isAfterCommit = first.commit !== null;
    const strong = await this.write(
      guarded,
      { message: options.message, pendingId },
      isAfterCommit,
    ).catch((error: unknown) => {
      throw isAfterCommit ? fieldsNotWrittenError(replica, writes, error) : error;
    });
    // The group has only the values. Their place and spelling in the front matter are text.
    const last = await work.commit({ ...options, under: this.fileOf(node) });
    const { materialised } = last;
    const refused = [...first.refused.filter(({ path }) => !under.includes(path)), ...last.refused];
    const ops = first.ops + writes.length + last.ops;
    return { ...first, commit: first.commit ?? last.commit, ops, refused, materialised, strong };
  }

  /** Renews the claim for its full lease. Throws `fenced`. */
  confirm(): Promise<StrongCommitInfo> {
    return this.check({ expects: [], relative: new Set() });
  }

  /** Like `confirm`. Also throws `conflict` if the group would refuse the writes now. */
  private check(guarded: Omit<GuardedWrites, 'actions'>): Promise<StrongCommitInfo> {
    return this.send({ ...guarded, actions: [] }, null).catch((error: unknown) => {
      if (!hasCode(error, 'unknown_outcome')) throw error;
      // Only the renewal is in doubt. The change itself has certainly not been made.
      throw new WnError('no_quorum', 'the consensus group didn’t confirm the claim in time', {
        safe: 'nothing was changed',
        hint: 'run the command again once the group can be reached',
        cause: error,
      });
    });
  }

  /** Has the group write the fields. The message goes with the ordinary commit, if there is one. */
  private async write(
    guarded: GuardedWrites,
    {
      message,
      reported = [],
      pendingId,
    }: Pick<PendingRequest, 'message' | 'reported' | 'pendingId'>,
    isAfterCommit: boolean,
  ): Promise<StrongCommitInfo> {
    const { own: work } = this.group.repository;
    const stored = { message: isAfterCommit ? null : message, reported, isAfterCommit, pendingId };
    const strong = await this.send(guarded, stored);
    await work.updateFiles();
    await recordStrongCommitMessage(this.group, stored, strong);
    return strong;
  }

  /** The path of a claimed file. None for a folder, which has no fields, or a deleted file. */
  private fileOf(node: NodeId): readonly string[] {
    const entry = this.group.repository.replica.view.entryOf(node);
    return entry?.type === 'file' ? [entry.path] : [];
  }

  /** The draft's writes of the user's fields that the group decides. */
  private writesForGroup(draft: StrongDraft): readonly FieldWrite[] {
    const { view } = this.group.repository.replica;
    return fieldWritesOf(draft).filter(
      (write) =>
        isOwned(view.record(write.node).strong, write.path) ||
        this.isDeclaredStrong(write) ||
        !this.mustMerge(draft, write),
    );
  }

  /**
   * True if writing a field's whole value would lose work that an ordinary commit keeps. That is so
   * for counters, sets and dates of the last change. It is also so if the file on disk lacks a value
   * that has arrived: the ordinary commit lists both values as a conflict.
   */
  private mustMerge(draft: StrongDraft, field: FieldOfNode): boolean {
    const { replica } = this.group.repository;
    const before = shownFieldAt(replica.view.record(field.node).fields, field.path);
    const after = draft.shown(field);
    if (after === undefined) return false;
    return (
      [before ?? after, after].some(({ type }) => type.number !== register.number) ||
      mergesByLatestDate(replica, field.node, after) ||
      after.losers.length > 0
    );
  }

  private isDeclaredStrong({ node, path }: FieldOfNode): boolean {
    const { replica, work } = this.group.repository;
    const file = replica.view.pathOf(node) ?? '';
    return firstStrongOnlyField(work.schemaInForce(), file, path) !== null;
  }

  /** Guards the writes, and releases each field unless `wn.yaml` declares it as strong. */
  private guard(
    draft: StrongDraft,
    writes: readonly FieldWrite[],
    given: readonly Expectation[] = [],
  ): GuardedWrites {
    const releases = writes
      .filter((write) => !this.isDeclaredStrong(write))
      .map(({ node, path }) => ({ action: 'release', node, path }) as const);
    return guardWrites(this.group.repository.replica, draft, [...writes, ...releases], given);
  }

  /**
   * Renews the claim and makes the writes in one request. If its outcome stays unknown,
   * `wn commit --resume` finishes the change from `stored`.
   */
  private async send(
    { actions, expects, relative }: GuardedWrites,
    stored: Omit<PendingRequest, 'purpose' | 'signed'> | null,
  ): Promise<StrongCommitInfo> {
    const { group, token, timeoutMs } = this;
    const { replica } = group.repository;
    const node = await requireOwnClaimedNode(group, token, timeoutMs);
    const held = claimOn(replica, node);
    assert(held !== null, () => `token ${token} was found on ${node}, which has no claim`);
    const request = {
      actions:
        this.withWrite === 'release' && actions.length > 0
          ? [...actions, { action: 'unclaim', node, token } as const]
          : [{ action: 'renew', node, token, leaseMs: held.leaseMs } as const, ...actions],
      // The group checks expectations first. An ended claim must be the reason that it gives.
      expects: expects.length === 0 ? [] : [{ expect: 'token', node, token } as const, ...expects],
      relative,
      about: replica.view.pathOf(node) ?? 'it',
      ...(stored && { stored: { ...stored, purpose: 'commit' } as const }),
    };
    const { settled, signed } = await sendWrites(group, request, timeoutMs).catch(
      (error: unknown) => {
        if (!hasCode(error, 'fenced')) throw error;
        // The error names the token, whether this device or the group noticed that the claim is over.
        const { details } = error;
        const { message, hint } = error.wording;
        throw new WnError('fenced', message, { hint, details: { token, ...details } });
      },
    );
    return acceptedRequestReport(group, settled, signed, stored?.reported);
  }
}

function fieldWritesOf({ writes }: StrongDraft): readonly FieldWrite[] {
  return writes
    .filter((write) => write.action === 'set')
    .filter(({ path }) => typeof path[0] === 'string');
}

function isUserFieldOp(op: Op): op is FieldOp {
  return op.op === 'field' && typeof op.path[0] === 'string';
}
