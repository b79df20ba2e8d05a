/**
 * Makes the entries that no Raft orders: those for a storage, and moves. It only computes them. A
 * storage's entries count once the storage has taken them, so the ledger gets them afterwards.
 */
import { assert } from '../../core/errors.js';
import type { Signer } from '../../core/model/crypto.js';
import { signAsAppender, signVote } from '../strong/certificate.js';
import { storageOf } from '../strong/configuration.js';
import type { EntitledSigner } from '../strong/deviceProof.js';
import { encodeEntryData } from '../strong/entry.js';
import { evaluate } from '../strong/evaluate.js';
import { rootOf } from '../strong/merkle.js';
import { encodeMove } from '../strong/move.js';
import type { StrongState } from '../strong/state.js';
import type { Member, MemberId, SignedRequest, StrongEntry } from '../strong/types.js';
import { encodeLedgerRecord } from './records.js';
import type { CertifiedRun } from './stagedAppend.js';

export interface LoneVoter {
  readonly member: MemberId;
  readonly signer: Signer;
  /** At least the term of the last entry, and greater than any term that Raft has used here. */
  readonly term: number;
  readonly nowMs: number;
}

/** The device that appends to a storage. */
export interface Appender extends EntitledSigner {
  readonly timeMs: number;
  /** False if `timeMs` is from the device's own clock. */
  readonly isStorageTime: boolean;
}

/** The entries for these requests, after those of `state`. */
export function runForStorage(
  state: StrongState,
  appender: Appender,
  requests: readonly SignedRequest[],
): CertifiedRun {
  const entries = requests.map((signed, at): StrongEntry => {
    const data = encodeEntryData(appender.timeMs, signed);
    return { index: state.index + 1 + at, term: state.term, type: 'normal', data };
  });
  return certify(state, entries, appender);
}

/** The entry that makes `to` the only voter. `by` certifies it for the present configuration. */
export function runForMove(
  state: StrongState,
  to: Omit<Member, 'id'>,
  admin: EntitledSigner,
  by: Appender | LoneVoter,
): CertifiedRun {
  const timeMs = 'timeMs' in by ? by.timeMs : Math.max(by.nowMs, state.timeMs);
  return runForSignedMove(state, signMove(state, to, admin, timeMs), by);
}

/** The data of a move, which is valid only as the next entry after those of `state`. */
export function signMove(
  state: StrongState,
  to: Omit<Member, 'id'>,
  admin: EntitledSigner,
  timeMs: number,
): Uint8Array {
  const move = { timeMs, root: rootOf(state.tree), member: { ...to, id: state.nextMember } };
  return encodeMove(state.group.ws, state.index + 1, move, admin);
}

/** Like `runForMove`, for the data that `signMove` has returned on another device. */
export function runForSignedMove(
  state: StrongState,
  data: Uint8Array,
  by: Appender | LoneVoter,
): CertifiedRun {
  const term = 'term' in by ? by.term : state.term;
  return certify(state, [{ index: state.index + 1, term, type: 'move', data }], by);
}

function certify(
  before: StrongState,
  entries: readonly StrongEntry[],
  by: Appender | LoneVoter,
): CertifiedRun {
  let state = before;
  const evaluated = entries.map((entry) => {
    const evaluation = evaluate(state, entry);
    state = evaluation.state;
    return { entry, evaluation };
  });
  return { evaluated, certificate: certificateFor(before, state, by) };
}

/** Certifies the entries between two states with one signature. */
export function certificateFor(
  { group, configuration }: StrongState,
  { term, index, tree }: StrongState,
  by: Appender | LoneVoter,
): CertifiedRun['certificate'] {
  assert(
    'member' in by === (storageOf(configuration) === null),
    'an appender certifies exactly if a storage decides',
  );
  const ballot = { configuration: configuration.index, term, index, root: rootOf(tree) };
  if (!('member' in by)) return signAsAppender(group.id, configuration, ballot, by);
  const { member, sig } = signVote(group.id, configuration, by.member, ballot, by.signer);
  return { ...ballot, signatures: [{ member, sig }] };
}

/** The run in the format of `Ledger.take`. */
export function recordsOfRun({ evaluated, certificate }: CertifiedRun): readonly Uint8Array[] {
  return [
    ...evaluated.map(({ entry }) => encodeLedgerRecord({ record: 'entry', entry })),
    encodeLedgerRecord({ record: 'certificate', certificate }),
  ];
}
