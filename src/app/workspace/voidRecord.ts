/**
 * Records what a ledger loses when a recovery replaces it, and tells the other copies. Numbers that
 * the lost entries have handed out are in use, so the group must not hand them out again.
 * `group/void/voidState.ts` acts on the notes.
 *
 *   strong/void-notes      this copy's notes (`repo/strong/voidNotes.ts`), committed or not
 *   strong/void-entries    which of the entries in `strong/lost/` changed something, or made a claim that still held
 *   strong/former/         the ledger that `wn anchors recover --follow-storage` has given up
 */
import { RIGHT_BITS, hasRights } from '../../caps/acts.js';
import type { SignedCap } from '../../caps/cap.js';
import { whyRightMissing } from '../../caps/verdict.js';
import { Ledger } from '../../consensus/ledger/ledger.js';
import { LEDGER_LOG_PATH } from '../../consensus/ledger/records.js';
import {
  branchNameOf,
  keepLostEntries,
  lastSharedEntry,
} from '../../consensus/ledger/succession.js';
import { requestOfEntry } from '../../consensus/purge/eraseLedger.js';
import { encodeReceipt } from '../../consensus/receipts/receiptText.js';
import {
  fieldAddressKey,
  isDraw,
  isLowering,
  isRaise,
  numberWritesIn,
  type FieldAddress,
  type NumberWrite,
} from '../../consensus/strong/draws.js';
import { genesisOf } from '../../consensus/strong/group.js';
import { effectsOf } from '../../consensus/strong/outcome.js';
import { createdNodeId } from '../../consensus/strong/request.js';
import { concat, toHex } from '../../core/bytes.js';
import { decodeCanonical, encodeCanonical } from '../../core/encoding/canonical.js';
import { id, list, record, uint, type Decoded } from '../../core/encoding/codec.js';
import { orNull, rethrowIfBug } from '../../core/errors.js';
import { mappedStorage } from '../../core/mappedStorage.js';
import type { Signer } from '../../core/model/crypto.js';
import { encodeRecord } from '../../core/model/frame.js';
import type { NodeId } from '../../core/model/ids.js';
import { namePlaceholderId } from '../../core/model/strong.js';
import type { Replica } from '../../repo/replica.js';
import {
  assignFencingTokens,
  committedVoidNotes,
  decodeVoidNotes,
  encodeVoidNotes,
  VOID_RECEIPT_CHARS_MAX,
  voidNoteOps,
  type VoidNote,
} from '../../repo/strong/api.js';
import { openLedger } from './ledger.js';
import { ledgerChangesAfter } from './ledgerChanges.js';

const NOTES_PATH = 'strong/void-notes';
const ENTRIES_PATH = 'strong/void-entries';
const FORMER_LOG_PATH = 'strong/former/log';

const BRANCHES = list(
  'void branches',
  record('void branch', {
    branch: id('branch', 8),
    from: uint('index'),
    indexes: list('entries', uint('index')),
  }),
);

/** The effects whose loss somebody may want to make up for. */
const LASTING_EFFECTS: ReadonlySet<string> = new Set(['set', 'created', 'deleted', 'roster']);

export function ownVoidNotes({ ports }: Replica): readonly VoidNote[] {
  const bytes = ports.storage.readSync(NOTES_PATH);
  return bytes === null ? [] : decodeVoidNotes(bytes);
}

/** Cheap enough for every request and sync. */
export function hasVoidNotes(replica: Replica): boolean {
  // For an empty range, the storage doesn't try to open a missing file, which would cost an exception.
  return replica.index.hasVoidNotes() || replica.ports.storage.readSync(NOTES_PATH, 0, 0) !== null;
}

export function ownVoidBranches({ ports }: Replica): Decoded<typeof BRANCHES> {
  const bytes = ports.storage.readSync(ENTRIES_PATH);
  return (bytes && orNull(() => BRANCHES.decode(decodeCanonical(bytes, bytes.byteLength)))) ?? [];
}

/** True if one of the capabilities allows a strong write to the field. */
export function allowsStrongWrite(
  { authority }: Replica,
  caps: readonly SignedCap[],
  { node, path }: FieldAddress,
): boolean {
  const chain = authority.creationChainOf(node);
  return caps.some(
    ({ cap }) =>
      hasRights(cap.act, RIGHT_BITS.strong) &&
      whyRightMissing('write', chain, { cap, scope: cap.scope }, path[0]) === null,
  );
}

/** Call this under the writer lock, before `ledger` loses its entries after `shared`. */
export async function recordVoidEntries(
  replica: Replica,
  ledger: Ledger,
  shared: number,
): Promise<void> {
  const { storage } = replica.ports;
  const [branch, from] = [branchNameOf(ledger), shared + 1];
  const held = new Set(Array.from(ledger.state.nodes.claims(), ([, claim]) => claim.token));
  const indexes = [...ledger.effects(shared)]
    .filter(
      ({ index, outcome }) =>
        held.has(index) || effectsOf(outcome).some(({ effect }) => LASTING_EFFECTS.has(effect)),
    )
    .map(({ index }) => index);
  const { changes, successions } = ledgerChangesAfter(ledger, 0);
  const [lastClaim = 0, lastToken = 0] =
    [...assignFencingTokens(changes, successions, 0)].at(-1) ?? [];
  if (indexes.length === 0 && lastClaim < from) return;
  const notes: VoidNote[] = [{ note: 'decisions', branch, count: indexes.length, lastToken }];
  const created = creationNotes(ledger, indexes);
  for (const { index, write } of highestDraws(ledger, from)) {
    const needsProof = !allowsStrongWrite(replica, replica.author.held, write);
    const receipt = needsProof ? await receiptIfShort(ledger, index) : null;
    notes.push({ note: 'number', ...write, from, receipt });
    for (let note = created.get(write.node); note !== undefined; note = created.get(note.parent)) {
      notes.push(note);
      created.delete(note.node);
    }
  }
  const others = ownVoidBranches(replica).filter((one) => one.branch !== branch);
  const branches = BRANCHES.encode([...others, { branch, from, indexes }]);
  await storage.replace(ENTRIES_PATH, encodeCanonical(branches));
  const known = ownVoidNotes(replica);
  await storage.replace(NOTES_PATH, encodeVoidNotes([...known, ...without(notes, known)]));
}

function creationNotes(ledger: Ledger, indexes: readonly number[]) {
  const notes = new Map<NodeId, Extract<VoidNote, { readonly note: 'created' }>>();
  for (const index of indexes) {
    const request = requestOfEntry(ledger.entries(index, index + 1, Infinity)[0]!);
    request?.actions.forEach((action, at) => {
      if (action.action !== 'create') return;
      const { parent, name } = action;
      const node = createdNodeId(request, at, parent);
      notes.set(node, { note: 'created', node, parent, place: namePlaceholderId(parent, name) });
    });
  }
  return notes;
}

/** For each field, the last draw from entry `from` on, unless somebody has lowered the number since. */
function highestDraws(ledger: Ledger, from: number) {
  const values = new Map<string, unknown>();
  const draws = new Map<string, { readonly index: number; readonly write: NumberWrite }>();
  for (const { index, outcome } of ledger.effects(0)) {
    for (const effect of effectsOf(outcome)) {
      if (effect.effect !== 'set' || typeof effect.path[0] !== 'string') continue;
      const [key, [write]] = [fieldAddressKey(effect), numberWritesIn([effect])];
      const before = values.get(key);
      values.set(key, write?.value);
      if (isLowering(before, effect.value)) draws.delete(key);
      if (write === undefined || index < from) continue;
      const request = requestOfEntry(ledger.entries(index, index + 1, Infinity)[0]!);
      if (request !== null && (isRaise(request) || isDraw(request, write, before)))
        draws.set(key, { index, write });
    }
  }
  return draws.values();
}

async function receiptIfShort(ledger: Ledger, index: number): Promise<string | null> {
  const receipt = await ledger.receipt(index).then(encodeReceipt).catch(rethrowIfBug);
  return typeof receipt === 'string' && receipt.length <= VOID_RECEIPT_CHARS_MAX ? receipt : null;
}

function without(notes: readonly VoidNote[], others: readonly VoidNote[]): readonly VoidNote[] {
  const keyOf = (note: VoidNote): string => toHex(encodeVoidNotes([note]));
  const known = new Set(others.map(keyOf));
  return notes.filter((note) => !known.has(keyOf(note)));
}

export function uncommittedVoidNotes(
  replica: Replica,
  notes: readonly VoidNote[] = ownVoidNotes(replica),
): readonly VoidNote[] {
  if (notes.length === 0) return [];
  const own = committedVoidNotes(replica.history).filter(({ by }) => by === replica.device);
  return without(
    notes,
    own.flatMap((each) => each.notes),
  );
}

/** Commits those of the notes that this device hasn't committed yet. By default, its own. */
export async function commitVoidNotes(
  replica: Replica,
  signer: () => Promise<Signer>,
  notes?: readonly VoidNote[],
): Promise<void> {
  if (uncommittedVoidNotes(replica, notes).length === 0) return;
  const key = await signer();
  await replica.transact(async () => {
    for (const ops of voidNoteOps(uncommittedVoidNotes(replica, notes))) {
      const draft = await replica.author.draft('note void decisions');
      for (const op of ops) draft.add(op);
      replica.author.commit(draft);
    }
    await replica.flush(key);
  });
}

/** Call this before the ledger is removed. Only the next ledger shows which entries are void. */
export async function keepFormerLedger({ ports: { storage } }: Replica): Promise<void> {
  const log = await storage.read(LEDGER_LOG_PATH);
  if (log !== null) await storage.replace(FORMER_LOG_PATH, log);
}

export function hasFormerLedger({ ports }: Replica): boolean {
  return ports.storage.readSync(FORMER_LOG_PATH, 0, 1) !== null;
}

/** Call this once the new ledger is up to date. */
export function recordFormerLedger(replica: Replica): Promise<void> {
  const { storage } = replica.ports;
  return replica.transact(async () => {
    const former = await Ledger.open({
      storage: mappedStorage(storage, (path) => path.replace('strong/', 'strong/former/')),
      genesis: genesisOf(replica.genesis!),
      writer: false,
    });
    const shared = lastSharedEntry(former, await openLedger(replica), 0);
    const lost = concat((await former.records(shared, Infinity)).map(encodeRecord));
    await recordVoidEntries(replica, former, shared);
    await keepLostEntries(storage, former, shared, lost);
    await storage.remove(FORMER_LOG_PATH);
  });
}
