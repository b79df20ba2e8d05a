/** Computes the stand-ins for a ledger's entries, and writes a ledger that has them. */
import { equalBytes, toHex } from '../../core/bytes.js';
import { encodeRecord, payloadsIn } from '../../core/model/frame.js';
import type { NodeId } from '../../core/model/ids.js';
import { erasedEffects, isPurgedAt, type PurgeScope } from '../../core/model/purge.js';
import type { Storage } from '../../core/ports.js';
import type { Ledger } from '../ledger/ledger.js';
import { decodeLedgerRecord, encodeLedgerRecord, readRecords } from '../ledger/records.js';
import { encodeState } from '../ledger/snapshot.js';
import { listLostEntries } from '../ledger/succession.js';
import { basisOfRequest } from '../strong/basis.js';
import { decodeEntryData, type StrongEntry } from '../strong/entry.js';
import { evaluate, initialState } from '../strong/evaluate.js';
import { groupFromGenesis } from '../strong/group.js';
import { rootOf } from '../strong/merkle.js';
import {
  outcomeHash,
  isWorknodeEffect,
  type EntryOutcome,
  type Winner,
} from '../strong/outcome.js';
import { createdNodeId, decodeRequest, nullIfInvalid } from '../strong/request.js';
import type { GenesisSettings, Request } from '../strong/types.js';
import { encodeEntryStandIn, standInOfEntry, type EntryStandIn } from '../strong/standIn.js';

/** An entry's replacement. `original` is the hash of the entry, by which orders list it. */
export interface ErasedEntry {
  readonly index: number;
  readonly original: string;
  readonly data: Uint8Array;
}

/** Null for a stand-in, and for an entry without a readable request. */
export function requestOfEntry({ type, data }: Pick<StrongEntry, 'type' | 'data'>): Request | null {
  if (type !== 'normal' || data.byteLength === 0) return null;
  return nullIfInvalid(() => decodeRequest(decodeEntryData(data).signed.bytes));
}

/**
 * True if the request holds purged values or names, or if its outcome depends on them. Claims and
 * deletes do neither.
 */
export function touchesPurged(request: Request, index: number, scope: PurgeScope): boolean {
  const isPurged = (node: NodeId): boolean => isPurgedAt(scope, node, index);
  return (
    request.expects.some((each) => each.expect !== 'token' && isPurged(each.node)) ||
    request.actions.some((action, at) =>
      action.action === 'create'
        ? isPurged(createdNodeId(request, at, action.parent))
        : (action.action === 'set' || action.action === 'release') && isPurged(action.node),
    )
  );
}

/** The stand-ins for the entries after `after` that still hold something to erase. */
export function* erasedEntries(
  ledger: Ledger,
  scope: PurgeScope,
  after = 0,
): Iterable<ErasedEntry> {
  if (scope.nodes.size + scope.names.size === 0) return;
  for (let index = after + 1; index <= ledger.head().index; index++) {
    const entry = ledger.entries(index, index + 1, Infinity)[0]!;
    const before = standInOfEntry(entry) ?? standInWithAllValues(ledger, entry, scope);
    if (before === null) continue;
    const outcome = erasedOutcome(before.outcome, index, scope);
    const data = encodeEntryStandIn({ ...before, outcome });
    if (!equalBytes(data, entry.data)) yield { index, original: before.entryHash, data };
  }
}

function standInWithAllValues(
  ledger: Ledger,
  entry: StrongEntry,
  scope: PurgeScope,
): Omit<EntryStandIn, 'mark'> | null {
  const { index, term } = entry;
  const read = requestOfEntry(entry);
  if (read === null || !touchesPurged(read, index, scope)) return null;
  const { timeMs, request, author, hlc, outcome } = ledger.settled(index);
  return {
    ...{ term, timeMs, outcome, nonce: read.nonce },
    entryHash: toHex(ledger.entryHash(index)),
    outcomeHash: toHex(outcomeHash(outcome)),
    asked: request === null || author === null ? null : { request, author, hlc },
    basis: [...basisOfRequest(read)].map(([log, seq]) => ({ log, seq })),
  };
}

/** A rejection quotes the winner's value, and doesn't say of which worknode. So all quotes go. */
function erasedOutcome(outcome: EntryOutcome, index: number, scope: PurgeScope): EntryOutcome {
  const unquoted = <T extends { readonly winner: Winner | null }>(refusal: T): T => ({
    ...refusal,
    winner: refusal.winner && { ...refusal.winner, value: null },
  });
  if (outcome.outcome === 'repeat') return outcome;
  if (outcome.outcome === 'rejected') return unquoted(outcome);
  const { effects, refused } = outcome;
  const ofNodes = effects.filter(isWorknodeEffect);
  return {
    outcome: 'accepted',
    effects: erasedEffects(ofNodes, index, scope),
    ...(refused && { refused: refused.map(unquoted) }),
  };
}

/**
 * Returns the log with these stand-ins. Returns null unless it matches all certificates and ends in
 * the same state, because only then will copies with and without the originals agree on later
 * entries. That fails if an entry was decided while the order was on its way; the next order lists it.
 */
export async function logWithStandIns(
  storage: Storage,
  ledger: Ledger,
  genesis: GenesisSettings,
  erased: readonly ErasedEntry[],
): Promise<readonly Uint8Array[] | null> {
  const standIns = new Map(erased.map(({ index, data }) => [index, data]));
  const frames: Uint8Array[] = [];
  let state = initialState(groupFromGenesis(genesis));
  for await (const { at, payload, record } of readRecords(storage, 0)) {
    if (at >= ledger.bytes) break;
    if (record.record === 'certificate') {
      if (!equalBytes(rootOf(state.tree), record.certificate.root)) return null;
      frames.push(encodeRecord(payload));
      continue;
    }
    const index = state.index + 1;
    const entry = { ...record, index, data: standIns.get(index) ?? record.data };
    state = evaluate(state, entry).state;
    frames.push(encodeRecord(encodeLedgerRecord({ record: 'entry', entry })));
  }
  return equalBytes(encodeState(state), encodeState(ledger.state)) ? frames : null;
}

/** The checkpoint goes first, because it refers to the other files. The next writer rebuilds them. */
export async function removeLedgerCaches(storage: Storage): Promise<void> {
  for (const name of ['state', 'outcomes', 'places', 'hashes'])
    await storage.remove(`strong/${name}`);
  for (const file of await storage.list('strong/next')) await storage.remove(file);
}

/** Empties the entries that a recovery has dropped, if they touch purged files. Nothing checks them. */
export async function eraseLostEntries(storage: Storage, scope: PurgeScope): Promise<void> {
  for (const { file } of await listLostEntries(storage)) {
    const frames: Uint8Array[] = [];
    for (let payload of payloadsIn(await storage.read(file))) {
      const record = decodeLedgerRecord(payload);
      if (record.record === 'entry' && mayHoldPurged(record, scope)) {
        const entry = { ...record, index: 0, data: new Uint8Array() };
        payload = encodeLedgerRecord({ record: 'entry', entry });
      }
      frames.push(encodeRecord(payload));
    }
    await storage.replace(file, frames);
  }
}

function mayHoldPurged(entry: Omit<StrongEntry, 'index'>, scope: PurgeScope): boolean {
  const request = requestOfEntry(entry);
  if (request !== null) return touchesPurged(request, 0, scope);
  const outcome = standInOfEntry(entry)?.outcome;
  const effects = outcome?.outcome === 'accepted' ? outcome.effects : [];
  return effects.some((effect) => 'node' in effect && isPurgedAt(scope, effect.node, 0));
}
