/**
 * Brings a summary up to date with new commits and entries. It checks entries as every copy does. It
 * doesn't check commits, because it only asks whether they could change something that it says.
 */
import { pushTo } from '../../../core/collections.js';
import { encodeState, decodeState } from '../../../consensus/ledger/snapshot.js';
import { StagedLedgerAppend } from '../../../consensus/ledger/stagedAppend.js';
import { decodeReceipt } from '../../../consensus/receipts/receiptText.js';
import { AnsweredRequests } from '../../../consensus/strong/answered.js';
import { storageOf } from '../../../consensus/strong/configuration.js';
import type { Evaluation } from '../../../consensus/strong/evaluate.js';
import { founderOf, groupFromGenesis } from '../../../consensus/strong/group.js';
import type { StrongState } from '../../../consensus/strong/state.js';
import type { Effect, Receipt } from '../../../consensus/strong/types.js';
import { concat, toHex } from '../../../core/bytes.js';
import { WnError } from '../../../core/errors.js';
import { checkCommit, verifyCommit } from '../../../core/model/commit.js';
import { decodePayload } from '../../../core/model/frame.js';
import type { DeviceId, NodeId } from '../../../core/model/ids.js';
import { targetOf, type Op } from '../../../core/model/op.js';
import { purgePlaceholderId } from '../../../core/model/purge.js';
import { isVoidNoteOp, nextFencingToken } from '../../../repo/strong/api.js';
import { branchOfSuccessions } from '../../../sync/storage/publish.js';
import { runsInSegment } from '../../../sync/storage/reading.js';
import type { Segment } from '../../../sync/storage/segment.js';
import { splitEntries } from '../../../sync/storage/slots.js';
import { effectsOf } from '../../../consensus/strong/outcome.js';
import {
  asPrevious,
  nameHash,
  nextPosition,
  SummaryMiss,
  placeInFolder,
  type RunnerSummary,
  type FolderInSummary,
} from './summary.js';

type KnownClaim = RunnerSummary['claims'][number];

/** All methods throw `SummaryMiss` once the summary may be wrong. Don't use the object afterwards. */
export class FollowedSummary {
  readonly move: Receipt;
  readonly claims: Map<NodeId, KnownClaim>;
  state: StrongState;
  lastSlot: number;
  private lastToken: number;
  private readonly watchedNodes: ReadonlySet<NodeId>;
  private readonly watchedPlaces: ReadonlySet<string>;
  /** `nameHash` of the names that each summarised folder has got, by its path. */
  private readonly addedNames = new Map<string, Uint8Array[]>();

  private folders: readonly FolderInSummary[];

  constructor(
    readonly base: RunnerSummary,
    private readonly device: DeviceId,
  ) {
    this.folders = base.folders;
    this.move = decodeReceipt(base.move);
    const group = groupFromGenesis({ ...founderOf(this.move.genesis), recovery: base.recovery });
    this.state = decodeState(base.state, group);
    this.claims = new Map(base.claims.map((claim) => [claim.node, claim]));
    [this.lastSlot, this.lastToken] = [base.lastSlot, base.lastToken];
    this.watchedNodes = new Set([...base.watchedNodes, purgePlaceholderId(group.root)]);
    this.watchedPlaces = new Set(base.watchedPlaces);
  }

  get seat(): string {
    return storageOf(this.state.configuration)!.seat;
  }

  folderAt(path: string): FolderInSummary | undefined {
    const folder = this.folders.find((each) => each.path === path);
    return (
      folder && { ...folder, names: concat([folder.names, ...(this.addedNames.get(path) ?? [])]) }
    );
  }

  /** The summary as of now. */
  updated(included: RunnerSummary['included']): RunnerSummary {
    const { base, lastSlot, lastToken } = this;
    return {
      ...{ ...base, included, lastSlot, lastToken, claims: [...this.claims.values()] },
      state: encodeState({ ...this.state, answered: AnsweredRequests.none }),
      folders: base.folders.map(({ path }) => this.folderAt(path)!),
    };
  }

  /** For a segment that is no slot. A recovery comes in such a segment, and leaves the slots as they are. */
  takeSegment(segment: Segment): void {
    const branch = branchOfSuccessions(this.state.successions);
    if ((segment.strong?.branch ?? branch) !== branch)
      throw new SummaryMiss('the group has been recovered');
    this.takeCommits(segment);
  }

  private takeCommits(segment: Segment): void {
    const { ws } = this.state.group;
    for (const { dev, epoch, firstSeq: seq, payloads } of runsInSegment(segment)) {
      for (const [at, payload] of payloads.entries()) {
        if (dev === this.device) this.takeOwnCommit(epoch, seq + at, payload);
        // The position gives only the commit's id, which nothing here needs.
        const place = { ws, dev, epoch, seq, prev: null, cap: ws };
        for (const group of unlessInvalid(() => checkCommit(decodePayload(payload, place)))) {
          if (group === null) throw new SummaryMiss('a commit can’t be read');
          for (const op of group.ops) this.takeOp(op);
        }
      }
    }
  }

  /** Follows the log of a folder. The next job builds on this commit, so this checks its signature. */
  private takeOwnCommit(epoch: string, seq: number, payload: Uint8Array): void {
    const folder = this.folders.find((each) => each.epoch === epoch);
    if (folder === undefined || seq <= folder.prev.seq) return;
    const place = nextPosition(this.state.group.ws, this.device, folder);
    const commit = unlessInvalid(() => decodePayload(payload, place));
    if (!verifyCommit(commit)) throw new SummaryMiss('a commit of an earlier job is missing');
    const moved = { ...folder, isLogBegun: true, prev: asPrevious(commit) };
    this.folders = this.folders.map((each) => (each === folder ? moved : each));
  }

  /** For a slot or pack that ends with the number `last`, after all earlier ones. */
  takeSlot(last: number, segment: Segment): void {
    const { batches, frames } = splitEntries(segment.frames);
    if (last > this.lastSlot) this.takeCommits({ ...segment, frames });
    for (const { after, records } of batches) {
      if (after > this.state.index) throw new SummaryMiss('entries are missing');
      if (after + records.length - 1 <= this.state.index) continue;
      const step = new StagedLedgerAppend(this.state, 0, after, () => true);
      unlessInvalid(() => records.forEach((payload) => step.take(payload)));
      for (const { evaluation } of step.result()?.evaluated ?? []) this.takeEntry(evaluation);
    }
    const { state } = this;
    // Slot 0 is empty.
    const isLevel =
      segment.strong === null
        ? state.index === state.configuration.index
        : segment.strong.head === toHex(state.entryHash);
    if (!isLevel) throw new SummaryMiss('a slot ends with another entry');
    this.lastSlot = last;
  }

  /** The fencing token that a new claim in this entry gets. */
  tokenOf({ state, asked }: Evaluation): number {
    return nextFencingToken(this.lastToken, state.timeMs, asked!.request, state.successions.length);
  }

  private takeEntry(evaluation: Evaluation): void {
    const { state, outcome } = evaluation;
    if (state.configuration.index !== this.state.configuration.index)
      throw new SummaryMiss('others decide now');
    const effects = effectsOf(outcome);
    if (effects.some((each) => each.effect === 'claimed' && each.renewal === 0))
      this.lastToken = this.tokenOf(evaluation);
    this.state = state;
    for (const effect of effects) this.takeEffect(effect);
  }

  private takeEffect(effect: Effect): void {
    if (effect.effect === 'roster') throw new SummaryMiss('the members have changed');
    if (!('node' in effect)) return;
    const { node } = effect;
    if (effect.effect === 'claimed') {
      const token = effect.renewal === 0 ? this.lastToken : (this.claims.get(node)?.token ?? 0);
      this.claims.set(node, { node, token, renewedMs: this.state.timeMs });
    } else if (effect.effect === 'ended') this.claims.delete(node);
    else if (effect.effect === 'created') this.takeName(effect.parent, effect.name);
    else if (this.watchedNodes.has(node)) {
      // The state has the fields' values, so a write to one changes nothing else that the summary says.
      const isFile = this.base.files.some((file) => file.node === node);
      const name = effect.effect === 'set' && effect.path.length === 1 ? effect.path[0] : null;
      if (!isFile || typeof name !== 'string' || name === 'status')
        throw new SummaryMiss('an entry has changed one of its files');
    }
  }

  private takeOp(op: Op): void {
    if (['revoke', 'format', 'unknown'].includes(op.op))
      throw new SummaryMiss(`a commit has the op ${op.op}`);
    if (isVoidNoteOp(op)) throw new SummaryMiss('a commit tells of void decisions');
    if (this.watchedNodes.has(targetOf(op) ?? ''))
      throw new SummaryMiss('a commit has changed one of its files');
    if (op.op === 'create' || op.op === 'place') this.takeName(op.parent, op.name);
  }

  private takeName(parent: NodeId, name: string): void {
    if (this.watchedPlaces.has(placeInFolder(parent, name)))
      throw new SummaryMiss('another file has one of its paths');
    const folder = this.base.folders.find(({ nodes }) => nodes.includes(parent));
    if (folder !== undefined) pushTo(this.addedNames, folder.path, nameHash(name));
  }
}

function unlessInvalid<T>(work: () => T): T {
  try {
    return work();
  } catch (error) {
    throw error instanceof WnError ? new SummaryMiss(error.message) : error;
  }
}
