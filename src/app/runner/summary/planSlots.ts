/**
 * Makes the slot for each thing that a job can do from a summary: count, claim, renew, release, and add
 * a text file. All throw `SummaryMiss` for anything unusual, so that errors come from the ordinary code.
 */
import { recordsOfRun, runForStorage } from '../../../consensus/ledger/appender.js';
import { encodeReceipt } from '../../../consensus/receipts/receiptText.js';
import { withBasis } from '../../../consensus/strong/basis.js';
import { provesRight } from '../../../consensus/strong/deviceProof.js';
import { encodeRequest, requestId, signRequests } from '../../../consensus/strong/request.js';
import type { Action, Expectation } from '../../../consensus/strong/types.js';
import { withCountedFields } from '../../../consensus/strong/draws.js';
import { fieldKey } from '../../../consensus/strong/worknodes.js';
import { toHex } from '../../../core/bytes.js';
import { orNull } from '../../../core/errors.js';
import { encodeGroup, lastOpTime, signCommit } from '../../../core/model/commit.js';
import type { Signer } from '../../../core/model/crypto.js';
import { checkCommitMessage, makeReadableCommit } from '../../../core/model/gate.js';
import { encodePayload } from '../../../core/model/frame.js';
import { hlcFromMs, nextHlc, showWallTime } from '../../../core/model/hlc.js';
import { nodeId, showDevice } from '../../../core/model/ids.js';
import type { Op } from '../../../core/model/op.js';
import { packRuns } from '../../../sync/session/pack.js';
import { encodeRecordFrames } from '../../../sync/session/strongRecords.js';
import { branchOfSuccessions } from '../../../sync/storage/publish.js';
import type { StrongSpan } from '../../../sync/storage/segment.js';
import type { CommitOutcome } from '../../../tree/commit/workCopy.js';
import { applyAssignments, parseAssignment } from '../../../tree/fields/assignments.js';
import { checkRulesText } from '../../../tree/commit/brokenRules.js';
import { parseSchema } from '../../../tree/fields/parseSchema.js';
import { baseName, parentPath } from '../../../tree/paths/names.js';
import { firstTextOp } from '../../../tree/text/textOps.js';
import type { ClaimResult } from '../../claims/claims.js';
import { restsOnCommits } from '../../group/requests/basisHere.js';
import type { Context } from '../../workspace/context.js';
import type { PlannedSlot, SlotTime } from './appendSlot.js';
import type { FollowedSummary } from './followSummary.js';
import { mayHaveName, nextPosition, SummaryMiss, type FileInSummary } from './summary.js';
import { usualSpellings } from '../../../core/text/nameKey.js';

interface Count {
  readonly path: string;
  readonly assignments: readonly string[];
  /** The token of a claim that must be in force. */
  readonly token: number | undefined;
}

interface NewTextFile {
  readonly path: string;
  readonly body: string;
  readonly message: string | null;
}

export class SlotPlanner {
  constructor(
    private readonly context: Context,
    private readonly signer: Signer,
    private readonly summary: FollowedSummary,
    private readonly time: SlotTime,
  ) {}

  /** For assignments that only count, in fields that the strong log owns. */
  count({ path, assignments, token }: Count): PlannedSlot<CommitOutcome> {
    const { state, base, move } = this.summary;
    const file = this.fileAt(path);
    const { node } = file;
    const held = state.nodes.get(node);
    if ((held?.claim?.owner ?? this.signer.publicKey) !== this.signer.publicKey)
      throw new SummaryMiss('the file is claimed');
    const parsed = assignments.map(parseAssignment);
    const before = [...new Set(parsed.map(({ key }) => key))].map((key) => {
      const field = file.ownedKeys.includes(key) ? held?.fields.get(fieldKey([key])) : undefined;
      const value =
        field?.released === false && field.value.kept === 'whole' ? field.value.value : null;
      if (field === undefined || typeof value !== 'number')
        throw new SummaryMiss(`${key} is no number of the strong log`);
      return { key, field, value };
    });
    const shown = new Map(
      before.map(({ key, value }) => [key, { crdt: 'register', value } as const]),
    );
    const edits = orNull(() =>
      applyAssignments(parsed, shown, parseSchema(base.schema), path, null),
    );
    const writes = before.map(({ key, field, value: old }) => {
      const value = edits?.set.get(key)?.value;
      if (typeof value !== 'number' || value === old)
        throw new SummaryMiss(`${key} can’t be counted so`);
      return { key, field, value };
    });
    const fence = token === undefined ? null : this.ownClaim(token);
    const { segment, signed, hlc, proof } = this.decide(
      file,
      writes.map(({ field: { path, type }, value }) => ({
        action: 'set',
        node,
        path,
        type,
        value,
      })),
      withCountedFields(
        [
          ...(fence
            ? [{ expect: 'token', node: fence.file.node, token: fence.entry } as const]
            : []),
          ...writes.map(
            ({ field: { path, index } }) => ({ expect: 'index', node, path, index }) as const,
          ),
        ],
        writes.map(({ field: { path } }) => ({ node, path })),
      ),
    );
    const history = [...move.history, move.proof];
    const strong = {
      ...{
        index: proof.entry.index,
        term: proof.entry.term,
        request: requestId(signed.bytes),
        hlc,
      },
      receipt: orNull(() => encodeReceipt({ ...move, group: state.group.id, proof, history })),
      ...{ values: new Map(writes.map(({ key, value }) => [key, value])), claimed: [], bound: [] },
    };
    return {
      segment,
      result: { commit: null, ops: writes.length, refused: [], materialised: null, strong },
    };
  }

  claim(path: string, leaseMs: number): PlannedSlot<ClaimResult> {
    const file = this.fileAt(path);
    // Whether a task is done already depends on more than its status.
    if (file.hasStatus) throw new SummaryMiss('the file is a task');
    const { segment, evaluation } = this.decide(file, [
      { action: 'claim', nodes: [file.node], leaseMs },
    ]);
    return { segment, result: this.claimResult(path, this.summary.tokenOf(evaluation), leaseMs) };
  }

  renew(token: number, leaseMs: number): PlannedSlot<ClaimResult> {
    const { file, entry } = this.ownClaim(token);
    const { segment } = this.decide(null, [
      { action: 'renew', node: file.node, token: entry, leaseMs },
    ]);
    return { segment, result: this.claimResult(file.path, token, leaseMs) };
  }

  release(token: number): PlannedSlot<{ readonly path: string; readonly token: number }> {
    const { file, entry } = this.ownClaim(token);
    const { segment } = this.decide(file, [{ action: 'unclaim', node: file.node, token: entry }]);
    return { segment, result: { path: file.path, token } };
  }

  /** The commit goes into a slot without entries, so it needs no folder that somebody must merge. */
  addText({ path, body, message }: NewTextFile): PlannedSlot<CommitOutcome> {
    checkCommitMessage(message);
    checkRulesText(path, body);
    const { clock, rng } = this.context;
    const { signer, summary } = this;
    const { state, base } = summary;
    const [folder, name] = [summary.folderAt(parentPath(path)), baseName(path)];
    if (folder === undefined || usualSpellings(name).some((each) => mayHaveName(folder, each)))
      throw new SummaryMiss(`it can’t tell whether ${path} is new`);
    if (orNull(() => parseSchema(base.schema).defaultsOf(path, null).size) !== 0)
      throw new SummaryMiss('wn.yaml gives the file fields');
    const place = nextPosition(state.group.ws, signer.publicKey, folder);
    const { dev, epoch, seq } = place;
    const [salt, parent] = [rng.bytes(16), folder.nodes[0]!];
    const text = firstTextOp(nodeId(dev, salt, 0, parent), body);
    if (text === null) throw new SummaryMiss('the text is long');
    const ops: Op[] = [{ op: 'create', parent, name, type: 'file' }, text];
    const bytes = encodeGroup({ salt, scope: null, msg: message, ops });
    const { id: prev, cap, lastTime } = folder.prev;
    const hlc = nextHlc(clock.wallMs(), lastTime);
    const header = { ...place, prev, deps: [], hlc, cap, kind: 'change' } as const;
    const unsigned = makeReadableCommit(header, [{ bytes, ops: ops.length, form: 'plain' }]).commit;
    const commit = { ...unsigned, sig: signCommit(unsigned.id, signer) };
    const run = { ...place, firstSeq: seq, payloads: [encodePayload(commit, place)] };
    const frames = Array.from(packRuns([run]), ({ frame }) => ({
      time: lastOpTime(commit.header),
      frame,
    }));
    const spans = [{ dev, epoch, from: seq, to: seq }];
    const segment = { spans, strong: this.spanUpTo(state), absent: [], frames };
    return { segment, result: { commit, ops: ops.length, refused: [], materialised: null } };
  }

  private fileAt(path: string): FileInSummary {
    const file = this.summary.base.files.find((each) => each.path === path);
    if (file === undefined) throw new SummaryMiss(`it lacks ${path}`);
    return file;
  }

  private ownClaim(token: number): { readonly file: FileInSummary; readonly entry: number } {
    const { base, claims, state } = this.summary;
    const file = base.files.find(({ node }) => claims.get(node)?.token === token);
    const claim = file && state.nodes.get(file.node)?.claim;
    if (file === undefined || claim?.owner !== this.signer.publicKey)
      throw new SummaryMiss('it has no such claim');
    return { file, entry: claim.token };
  }

  private claimResult(path: string, token: number, leaseMs: number): ClaimResult {
    const until = showWallTime(this.context.clock.wallMs() + leaseMs);
    return {
      path,
      owner: showDevice(this.signer.publicKey),
      ownerName: this.summary.base.deviceName,
      token,
      until,
    };
  }

  /** Evaluates a request as the next entry. `named` is the file whose place the request must prove. */
  private decide(
    named: FileInSummary | null,
    actions: readonly Action[],
    expects: readonly Expectation[] = [],
  ) {
    const { clock, rng } = this.context;
    const { signer, time } = this;
    const { state } = this.summary;
    const { right, basis } = this.summary.base;
    const author = signer.publicKey;
    if (
      right === null ||
      !provesRight(state.group, { ...right, device: author }, 'strong', time.timeMs)
    )
      throw new SummaryMiss('this job lacks the right');
    const commits = new Map(restsOnCommits(actions) ? basis.map(({ log, seq }) => [log, seq]) : []);
    const hlc = hlcFromMs(clock.wallMs());
    const request = encodeRequest({
      ...withBasis({ actions, expects }, commits),
      ...{
        group: state.group.id,
        author,
        cap: right.cap,
        caps: right.caps,
        hlc,
        nonce: rng.bytes(16),
      },
      creationSteps: named === null ? [] : [named.steps],
    });
    const signed = signRequests([request], signer)[0]!;
    const run = runForStorage(state, { ...right, signer, ...time }, [signed]);
    const { entry, evaluation } = run.evaluated[0]!;
    const { outcome, leaf } = evaluation;
    if (outcome.outcome !== 'accepted') throw new SummaryMiss('the request would be rejected');
    const frames = Array.from(encodeRecordFrames(state.index, recordsOfRun(run)), (frame) => ({
      time: 0n,
      frame,
    }));
    const segment = { spans: [], strong: this.spanUpTo(evaluation.state), absent: [], frames };
    // The path of a tree's last leaf consists of the complete subtrees before it.
    const siblings = state.tree.peaks.toReversed();
    const proof = {
      entry,
      prev: state.entryHash,
      outcome,
      leaf,
      siblings,
      certificate: run.certificate,
    };
    return { segment, signed, hlc, evaluation, proof };
  }

  private spanUpTo({ index, entryHash, successions }: FollowedSummary['state']): StrongSpan {
    const branch = branchOfSuccessions(successions);
    return { branch, after: this.summary.state.index, upTo: index, head: toHex(entryHash) };
  }
}
