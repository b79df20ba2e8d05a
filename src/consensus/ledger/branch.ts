/**
 * Evaluates records that contradict the ledger. If voters have certified them, the strong log has
 * forked, and the records prove it. Writes nothing.
 */
import { equalBytes } from '../../core/bytes.js';
import type { Storage } from '../../core/ports.js';
import { initialState } from '../strong/evaluate.js';
import { groupFromGenesis } from '../strong/group.js';
import { standInOfEntry } from '../strong/standIn.js';
import type { GenesisSettings, StrongEntry } from '../strong/types.js';
import type { Ledger } from './ledger.js';
import { decodeLedgerRecord, ledgerDamageError, readRecords } from './records.js';
import { StagedLedgerAppend, type StagedEvaluation } from './stagedAppend.js';

/** Records of another version of the strong log, in the format of `Ledger.take`. */
export interface BranchRecords {
  readonly after: number;
  readonly records: readonly Uint8Array[];
}

/**
 * The first entry that the ledger has, too, but with other content. Compares the stored bytes, so
 * that a damaged hash in an index file can't look like a fork.
 */
export function firstDifferentEntry(
  ledger: Ledger,
  { after, records }: BranchRecords,
): StrongEntry | null {
  let index = after;
  for (const payload of records) {
    if (index >= ledger.head().index) break;
    const record = decodeLedgerRecord(payload);
    if (record.record !== 'entry') continue;
    const theirs = { ...record, index: ++index };
    const ours = ledger.entries(index, index + 1, Infinity)[0]!;
    const isPurged = standInOfEntry(ours) !== null || standInOfEntry(theirs) !== null;
    const isSame = ours.term === theirs.term && ours.type === theirs.type;
    if (!isSame || !(isPurged || equalBytes(ours.data, theirs.data))) return theirs;
  }
  return null;
}

/**
 * Returns the certified entries of a branch from entry `from` on. Evaluates the stored log up to
 * the branch first, because the ledger keeps no earlier states. Throws `invalid` or `damage`.
 */
export async function evaluateBranch(
  storage: Storage,
  genesis: GenesisSettings,
  { after, records }: BranchRecords,
  from: number,
): Promise<readonly StagedEvaluation[]> {
  let step = new StagedLedgerAppend(initialState(groupFromGenesis(genesis)), 0, 0);
  let index = 0;
  for await (const { at, record, payload } of readRecords(storage, 0)) {
    if (record.record === 'entry' && index++ === after) break;
    if (!step.replay(record, payload))
      throw ledgerDamageError(at, 'the certificate is for other entries');
    const state = step.result()?.evaluated.at(-1)?.evaluation.state;
    if (state !== undefined) step = new StagedLedgerAppend(state, 0, state.index);
  }
  for (const payload of records) step.take(payload);
  return (step.result()?.evaluated ?? []).filter(({ before }) => before.index + 1 >= from);
}
