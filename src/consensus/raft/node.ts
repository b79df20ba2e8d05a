/**
 * A member of a Raft group as a state machine: messages and ticks go in, `Ready` comes out. The
 * machine has no clock, disk or network. The same calls with the same `random` give the same
 * results.
 *
 * This folder is derived from etcd-io/raft (Copyright 2015 The etcd Authors, Apache-2.0; see
 * NOTICE). It follows that library's design, state machine and names closely, so that the library's
 * scripted test cases run against it (test/conform/raft).
 */
import { assert } from '../../core/errors.js';
import { createRaft } from './create.js';
import { isJoint } from './confChange.js';
import { encodeConfChange } from './confCodec.js';
import { campaignIfEligible } from './election.js';
import { isResponse, newMessage } from './messages.js';
import { canProposeConfChange, reduceUncommittedSize } from './propose.js';
import { applyConfChange } from './reconfigure.js';
import { becomeFollower } from './roles.js';
import { hardStateOf, softStateOf, type Raft } from './state.js';
import { appliedTo, step, tick } from './step.js';
import {
  NONE,
  type RaftConfig,
  type ConfChange,
  type ConfState,
  type EntryType,
  type HardState,
  type Message,
  type Ready,
  type SoftState,
  type StepResult,
} from './types.js';

export class RaftNode {
  /** Internal state, for simulations and tests. */
  readonly raft: Raft;
  #softState: SoftState;
  #hardState: HardState;
  /** The `Ready` that the driver works on, and this member's answers to itself that wait for it. */
  #pending: { readonly ready: Ready; readonly toSelf: readonly Message[] } | null = null;

  /** Throws `WnError('damage')` if the stored state contradicts itself. */
  constructor(config: RaftConfig) {
    this.raft = createRaft(config);
    this.#softState = softStateOf(this.raft);
    this.#hardState = hardStateOf(this.raft);
  }

  tick(): void {
    tick(this.raft);
  }

  /** Starts an election now. */
  campaign(): void {
    campaignIfEligible(this.raft);
  }

  /** Leader only: becomes a follower, as after losing its quorum. */
  stepDown(): void {
    becomeFollower(this.raft, this.raft.term, NONE);
  }

  /**
   * Proposes entries, all or none. `ok` means that they were accepted for replication, not
   * committed. A follower forwards them to the leader and isn't told if they get lost. Several at
   * once cost hardly more than one.
   */
  propose(...data: readonly Uint8Array[]): StepResult {
    return this.#propose('normal', data);
  }

  /** Leader only: true if a configuration change can be proposed now. */
  get admitsConfChange(): boolean {
    return canProposeConfChange(this.raft);
  }

  /** Leader only: true if a joint configuration can be left now. */
  get admitsLeaving(): boolean {
    const { pendingConfIndex, log, tracker } = this.raft;
    return pendingConfIndex <= log.applied && isJoint(tracker.conf);
  }

  /**
   * Proposes a configuration change, like `propose`. If the leader doesn't allow it, an empty entry
   * takes its place. Throws `WnError('invalid')` for more than `RAFT_CONF_CHANGES_MAX` changes.
   */
  proposeConfChange(change: ConfChange): StepResult {
    return this.#propose('confChange', [encodeConfChange(change)]);
  }

  #propose(type: EntryType, data: readonly Uint8Array[]): StepResult {
    const entries = data.map((bytes) => ({ term: 0, index: 0, type, data: bytes }));
    return step(this.raft, newMessage('MsgProp', { from: this.raft.id, entries }));
  }

  /**
   * Applies the change of an entry that is being applied. Throws `WnError('invalid')` if the
   * configuration doesn't allow it.
   */
  applyConfChange(change: ConfChange): ConfState {
    return applyConfChange(this.raft, change);
  }

  /**
   * Handles a message from another member. Throws `damage` if the message proves that a disk lost
   * acknowledged data.
   */
  step(message: Message): StepResult {
    const known = this.raft.tracker.progress.has(message.from);
    if (isResponse(message.type) && !known) return 'unknownMember';
    return step(this.raft, message);
  }

  /**
   * Requests the index that a linearizable read must wait for. The answer arrives in `readStates`.
   */
  readIndex(context: Uint8Array): StepResult {
    return step(this.raft, newMessage('MsgReadIndex', { from: this.raft.id, context }));
  }

  hasReady(): boolean {
    const r = this.raft;
    const { log } = r;
    return (
      r.messages.length + r.messagesAfterAppend.length + r.readStates.length > 0 ||
      log.unstable.hasEntries ||
      log.unstable.snapshot !== null ||
      log.hasNextCommitted ||
      this.#changedSoftState() !== null ||
      this.#changedHardState() !== null
    );
  }

  /** Returns the next work for the driver. Call `advance` before the next `ready`. */
  ready(): Ready {
    assert(this.#pending === null, 'a second Ready before advancing');
    const r = this.raft;
    const hardState = this.#changedHardState();
    const entries = r.log.unstable.entries();
    const ready: Ready = {
      softState: this.#changedSoftState(),
      hardState,
      readStates: r.readStates,
      entries,
      snapshot: r.log.unstable.snapshot,
      committedEntries: r.log.nextCommitted(r.settings.maxCommittedSizePerReady),
      mustSync: entries.length > 0 || this.#mustSync(hardState),
      messages: [...r.messages, ...r.messagesAfterAppend.filter(({ to }) => to !== r.id)],
    };
    this.#pending = { ready, toSelf: r.messagesAfterAppend.filter(({ to }) => to === r.id) };
    this.#softState = ready.softState ?? this.#softState;
    this.#hardState = hardState ?? this.#hardState;
    r.readStates = [];
    r.messages = [];
    r.messagesAfterAppend = [];
    r.settings.onStep?.(r, 'Ready');
    return ready;
  }

  /** Confirms that the last `Ready` was stored, sent and applied. */
  advance(): void {
    assert(this.#pending !== null, 'advanced without a Ready');
    const r = this.raft;
    const { ready, toSelf } = this.#pending;
    this.#pending = null;
    r.log.unstable.markStored(ready.entries);
    for (const message of toSelf) step(r, message);
    const applied = ready.committedEntries.at(-1) ?? ready.snapshot?.metadata;
    if (applied !== undefined) appliedTo(r, applied.index);
    reduceUncommittedSize(r, ready.committedEntries);
  }

  #changedSoftState(): SoftState | null {
    const { lead, role } = this.raft;
    const held = this.#softState;
    return lead === held.lead && role === held.role ? null : softStateOf(this.raft);
  }

  #changedHardState(): HardState | null {
    const now = hardStateOf(this.raft);
    const { term, vote, commit } = this.#hardState;
    return now.term === term && now.vote === vote && now.commit === commit ? null : now;
  }

  #mustSync(changed: HardState | null): boolean {
    const { term, vote } = this.#hardState;
    return changed !== null && (changed.term !== term || changed.vote !== vote);
  }
}
