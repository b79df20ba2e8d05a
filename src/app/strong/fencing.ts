/**
 * Makes commits under a claim (`--token`). First the group renews the claim for its full lease, and
 * refuses if it has ended. Changes of fields are part of that same request, so the next owner of
 * the claim always sees them. The same request releases those fields, so later changes merge as
 * usual. All other changes go into an ordinary commit.
 */
import { assert } from '../../core/errors.js';
import type { NodeId } from '../../core/model/ids.js';
import type { StrongWrite } from '../../core/model/strong.js';
import { Draft, type OpSink } from '../../repo/draft.js';
import type { ChangeCommitter } from '../../tree/commit/edit.js';
import { firstStrongOnlyField } from '../../tree/fields/owned.js';
import { StrongDraft } from '../../tree/commit/strongDraft.js';
import type { CommitOutcome, CommitOptions, StrongCommitInfo } from '../../tree/commit/workCopy.js';
import { schemaOrEmpty } from '../results/worknode.js';
import { requireOwnClaimedNode } from '../claims/claims.js';
import { claimOn } from '../group/requests/claimsHere.js';
import {
  commitDeferredEdits,
  recordStrongCommitMessage,
  acceptedRequestReport,
} from './strongCommit.js';
import type { ConsensusClient } from '../group/client.js';
import { newNonce } from '../group/requests/requests.js';
import { sendStrongRequest } from '../group/send.js';
import { matchesPathFilter } from '../../tree/paths/names.js';

export class FencedCommitter implements ChangeCommitter<CommitOutcome> {
  constructor(
    private readonly group: ConsensusClient,
    private readonly token: number,
    private readonly timeoutMs: number,
  ) {}

  /** Throws `fenced`. */
  async change(message: string | null, fill: (draft: OpSink) => void): Promise<CommitOutcome> {
    const { own: work, replica } = this.group.repository;
    const probe: Draft & OpSink = new Draft(replica.device, replica.ports.rng, null);
    // The probe ignores deferred edits. They go into a later ordinary commit, so they don't prevent
    // the fields from being written by the strong request.
    probe.afterwards = () => undefined;
    await work.plan(probe, fill);
    const isFields = [...probe.planned()].every(
      (op) => op.op === 'field' && isUserField(op.path[0]),
    );
    if (!isFields) {
      await this.confirm();
      return work.change(message, fill);
    }
    const draft = new StrongDraft(replica, newNonce(replica));
    await work.plan(draft, fill);
    const { writes } = draft;
    const writtenMessage = writes.length === 0 ? null : message;
    const strong = await this.confirm(writes, writtenMessage);
    await work.updateFiles();
    await recordStrongCommitMessage(work, writtenMessage, strong.index);
    await commitDeferredEdits(work, draft);
    return { commit: null, ops: writes.length, refused: [], materialised: null, strong };
  }

  /** Commits changes on disk. Throws `fenced`. */
  async commit(options: CommitOptions): Promise<CommitOutcome> {
    const { own: work, replica } = this.group.repository;
    const node = await requireOwnClaimedNode(this.group, this.token, this.timeoutMs);
    const draft = new StrongDraft(replica, newNonce(replica));
    const path = replica.view.pathOf(node);
    const under = path !== null && matchesPathFilter(path, options.under) ? [path] : [];
    await work.plan(draft, { message: null, under, force: true });
    const fields = draft.writes.filter((write) => isFieldOf(write, node));
    if (fields.length === 0) {
      await this.confirm();
      return work.commit(options);
    }
    const { message } = options;
    const strong = await this.confirm(fields, message);
    await work.updateFiles();
    const committed = await work.commit(options);
    if (committed.commit === null) await recordStrongCommitMessage(work, message, strong.index);
    return { ...committed, ops: committed.ops + fields.length, strong };
  }

  /**
   * Renews the claim for its full lease, and makes `writes` in the same request. If their outcome
   * stays unknown, `wn commit --resume` uses `message` later. Throws `fenced`.
   */
  async confirm(
    writes: readonly StrongWrite[] = [],
    message: string | null = null,
  ): Promise<StrongCommitInfo> {
    const { group, token, timeoutMs } = this;
    const { replica } = group.repository;
    const node = await requireOwnClaimedNode(group, token, timeoutMs);
    const held = claimOn(replica, node);
    assert(held !== null, () => `token ${token} was found on ${node}, which has no claim`);
    const renewal = { action: 'renew', node, token, leaseMs: held.leaseMs } as const;
    const actions = [renewal, ...writes, ...this.releasesFor(writes)];
    const about = replica.view.pathOf(node) ?? 'it';
    const stored = { purpose: 'commit', message } as const;
    const { settled, signed } = await sendStrongRequest(
      group,
      { actions, about, stored },
      timeoutMs,
    );
    return acceptedRequestReport(group, settled, signed);
  }

  /**
   * Builds a `release` action for each written field, except those that `wn.yaml` declares as
   * strong.
   */
  private releasesFor(writes: readonly StrongWrite[]): readonly StrongWrite[] {
    const { replica, work } = this.group.repository;
    const schema = schemaOrEmpty(work);
    return writes.flatMap((write) => {
      if (write.action !== 'set') return [];
      const { node, path } = write;
      const stays = firstStrongOnlyField(schema, replica.view.pathOf(node) ?? '', path) !== null;
      return stays ? [] : [{ action: 'release', node, path } as const];
    });
  }
}

function isUserField(name: string | number | undefined): boolean {
  return typeof name === 'string';
}

function isFieldOf(write: StrongWrite, node: NodeId): boolean {
  return write.action === 'set' && write.node === node && isUserField(write.path[0]);
}
