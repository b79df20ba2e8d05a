/**
 * Makes strong commits. Plans the writes under the lock, lets the group decide without any lock,
 * then updates the files. A rejected commit changes nothing, and keeps the user's edits.
 */
import type { SettledEntry } from '../../consensus/ledger/ledgerIndex.js';
import { encodeReceipt } from '../../consensus/receipts/receiptText.js';
import { decodeRequest, parseSignedRequest, requestId } from '../../consensus/strong/request.js';
import type { SignedRequest, Expectation } from '../../consensus/strong/types.js';
import { orNull } from '../../core/errors.js';
import { isDeviceRefused } from '../../core/retry.js';
import type { NodeId } from '../../core/model/ids.js';
import { type FieldPath, BODY_FIELD_PATH } from '../../core/model/op.js';
import { namePlaceholderId, type StrongWrite } from '../../core/model/strong.js';
import { pathKey } from '../../crdt/registry.js';
import { asValue, type Value } from '../../crdt/value.js';
import type { OpSink } from '../../repo/draft.js';
import { isOwned } from '../../repo/fold/strong.js';
import type { Replica } from '../../repo/replica.js';
import { filesBoundBy } from '../../tree/commit/boundFiles.js';
import { claimedByOthers } from '../../tree/commit/claimedFiles.js';
import type { ChangeCommitter } from '../../tree/commit/edit.js';
import { StrongDraft } from '../../tree/commit/strongDraft.js';
import {
  nodeAt,
  type CommitOutcome,
  type CommitOptions,
  type StrongCommitInfo,
  type WorkCopy,
} from '../../tree/commit/workCopy.js';
import { failedExpectationText, parseExpectation } from './expectations.js';
import type { ConsensusClient } from '../group/client.js';
import { newNonce } from '../group/requests/requests.js';
import { requireOwnClaimedNode } from '../claims/claims.js';
import {
  guardWrites,
  retryLostRaces,
  sendWrites,
  type GuardedWrites,
  type WritesRequest,
} from './sendWrites.js';

export interface StrongCommitOptions {
  /** The values of `--expect`. */
  readonly expect: readonly string[];
  /** The token of a claim that must be in force. */
  readonly token: number | undefined;
  readonly timeoutMs: number;
}

export const NOTHING_COMMITTED = { commit: null, ops: 0, refused: [], materialised: null } as const;

export class StrongCommitter implements ChangeCommitter<CommitOutcome> {
  constructor(
    private readonly group: ConsensusClient,
    private readonly options: StrongCommitOptions,
  ) {}

  /** Throws `conflict`, `fenced`, `denied`, `no_quorum` or `unknown_outcome`. */
  change(message: string | null, fill: (draft: OpSink) => void): Promise<CommitOutcome> {
    return retryLostRaces(this.group.repository.replica, () => this.put(message, fill));
  }

  /** Commits changes on disk. Throws the same errors. */
  commit(options: CommitOptions): Promise<CommitOutcome> {
    return this.put(options.message, options);
  }

  private async put(
    message: string | null,
    change: CommitOptions | ((draft: OpSink) => void),
  ): Promise<CommitOutcome> {
    const { own, replica } = this.group.repository;
    // Expectations refer to the group's current state, which this copy may not have yet.
    if (this.options.expect.length > 0) await this.group.refresh(this.options.timeoutMs);
    const draft = new StrongDraft(replica, newNonce(replica));
    const { refused, guarded, overrules } = await this.group.write(async () => ({
      refused: await own.plan(draft, change),
      guarded: this.guard(draft),
      overrules: draft.writes.some((write) => mayOverrule(replica, write)),
    }));
    if (guarded === null) {
      await this.group.write(() => commitDeferredEdits(own, draft));
      return { ...NOTHING_COMMITTED, refused };
    }
    const stored = {
      purpose: 'commit',
      message,
      overrules,
      reported: relativeFieldNames(draft, draft.writes),
    } as const;
    const proposal = {
      ...guarded,
      expects: [...(await this.claim()), ...guarded.expects],
      nonce: draft.nonce,
      about: (settled: SettledEntry, signed: SignedRequest) =>
        lostName(replica, settled, signed) ??
        failedExpectationText(replica, signed, settled) ??
        'the strong commit',
      stored,
    };
    const { strong, ops } = await commitStrong(this.group, proposal, this.options.timeoutMs);
    await this.group.write(async () => {
      await recordStrongCommitMessage(own, message, strong.index, stored.overrules);
      await commitDeferredEdits(own, draft);
    });
    return { commit: null, ops, refused, materialised: null, strong };
  }

  /** Null if the draft writes nothing. */
  private guard(draft: StrongDraft): GuardedWrites | null {
    const { repository } = this.group;
    const { writes } = draft;
    if (writes.length === 0) return null;
    const given = this.options.expect.map((text) => parseExpectation(repository, text));
    return guardWrites(repository.replica, draft, writes, given);
  }

  private async claim(): Promise<readonly Expectation[]> {
    const { token, timeoutMs } = this.options;
    if (token === undefined) return [];
    return [
      { expect: 'token', node: await requireOwnClaimedNode(this.group, token, timeoutMs), token },
    ];
  }
}

/** Sends a strong commit and updates the files. */
async function commitStrong(
  group: ConsensusClient,
  proposal: WritesRequest,
  timeoutMs: number,
): Promise<{ readonly strong: StrongCommitInfo; readonly ops: number }> {
  const { signed, settled, effects } = await sendWrites(group, proposal, timeoutMs);
  await group.updateFiles();
  const strong = await acceptedRequestReport(group, settled, signed, proposal.stored?.reported);
  return { strong, ops: effects.length };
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
function mayOverrule({ view }: Replica, write: StrongWrite): boolean {
  if (write.action !== 'set') return false;
  const { fields, document, strong } = view.record(write.node);
  const owned = strong?.fields.get(pathKey(write.path));
  if (owned?.released === null) return owned.ignored;
  return (
    fields.has(pathKey(write.path)) || (write.path[0] === BODY_FIELD_PATH[0] && document !== null)
  );
}

/**
 * Commits the message of a strong commit to this device's own log, since the strong log has none.
 * The new commit's past also records what the author had seen, for earlier versions of wn, which
 * know no marks. So if the write overrules others, it is made even without a message.
 */
export async function recordStrongCommitMessage(
  work: WorkCopy,
  message: string | null,
  index: number,
  overrules = false,
): Promise<void> {
  if (message === null && !overrules) return;
  await commitAfter(work, message, (draft) => draft.add({ op: 'seen', index }));
}

/** Commits the edits that a strong draft has left to an ordinary commit. */
export async function commitDeferredEdits(work: WorkCopy, { later }: StrongDraft): Promise<void> {
  for (const fill of later) await commitAfter(work, null, fill);
}

async function commitAfter(
  work: WorkCopy,
  message: string | null,
  fill: (draft: OpSink) => void,
): Promise<void> {
  try {
    await work.change(message, fill);
  } catch (error) {
    // The group has already accepted the strong commit, so a refusal here must not fail the
    // command. This commit can fail while the log waits for its time, or because this device's
    // right has ended.
    if (!isDeviceRefused(error)) throw error;
  }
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
  const effects = outcome.outcome === 'accepted' ? outcome.effects : [];
  const nodes = effects.flatMap((effect) => ('node' in effect ? effect.node : []));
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

/**
 * The fields that make up a file's content: its body, and owned fields about its representation.
 */
function contentPaths({ view }: Replica, node: NodeId): readonly FieldPath[] {
  const fields = [...(view.record(node).strong?.fields.values() ?? [])];
  const owned = fields.filter(
    ({ path, released }) => released === null && path[0] !== BODY_FIELD_PATH[0],
  );
  return [
    BODY_FIELD_PATH,
    ...owned.map(({ path }) => path).filter(([name]) => typeof name === 'number'),
  ];
}

/**
 * Gives fields back to ordinary commits. `body` stands for the whole content. Throws `conflict`.
 */
export async function releaseFields(
  group: ConsensusClient,
  path: string,
  fields: readonly string[],
  timeoutMs: number,
): Promise<CommitOutcome> {
  const { replica } = group.repository;
  const node = nodeAt(replica, path);
  const paths = [...new Set(fields)].flatMap((field) =>
    field === 'body' ? contentPaths(replica, node) : [field.split('.')],
  );
  const actions = paths.map((each) => ({ action: 'release', node, path: each }) as const);
  // The release passes on the mark of the write that it ends, so this copy must have that write.
  const { strong: owned } = replica.view.record(node);
  if (!paths.every((each) => isOwned(owned, each))) await group.refresh(timeoutMs);
  const guarded = guardWrites(replica, new StrongDraft(replica, newNonce(replica)), actions);
  const stored = { purpose: 'commit', message: null } as const;
  const proposal = { ...guarded, about: () => [path, ...fields].join(', '), stored };
  const { strong } = await commitStrong(group, proposal, timeoutMs);
  return { commit: null, ops: actions.length, refused: [], materialised: null, strong };
}
