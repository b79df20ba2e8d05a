/**
 * The strong log in a repository. Opens it beside the replica, and applies new entries to the
 * replica's data.
 */
import { assert, WnError } from '../../core/errors.js';
import type { Commit } from '../../core/model/commit.js';
import {
  STRONG_RECORDS_BYTES,
  STRONG_REPLAYED_MAX,
  STRONG_REPLAYED_SHARE,
  STRONG_TAKE_LOCK_MS,
} from '../../consensus/limits.js';
import { mappedStorage } from '../../core/mappedStorage.js';
import { semaphore } from '../../core/pool.js';
import type { Storage } from '../../core/ports.js';
import type { StrongChange, StrongEffect } from '../../core/model/strong.js';
import type { Settled } from '../../consensus/ledger/ledgerIndex.js';
import { FORGOTTEN } from '../../consensus/raft/log.js';
import { certificateFault } from '../../consensus/strong/certificate.js';
import { membersOf } from '../../consensus/strong/configuration.js';
import { genesisOf } from '../../consensus/strong/group.js';
import { Ledger } from '../../consensus/ledger/ledger.js';
import { decodeLedgerRecord, LOG } from '../../consensus/ledger/records.js';
import { configurationBehind } from '../../consensus/ledger/step.js';
import { bringsRecovery, successorIn } from '../../consensus/ledger/succession.js';
import type { Configuration, Effect } from '../../consensus/strong/types.js';
import type { LogProblem } from '../../repo/log/check.js';
import { waitForLock } from '../../repo/lock.js';
import type { Replica } from '../../repo/replica.js';
import { giveUpSeat, keepingSeat } from '../../repo/seat.js';
import type { StrongBatch, StrongTaken } from '../../repo/strongLog.js';
import { votersAtWork, type Votes } from './voting.js';

/**
 * The lock for writing to the ledger. A command holds it for a moment, an anchor as long as it
 * votes.
 */
export const STRONG_LOCK = 'strong/lock';

/**
 * Keeps ledgers open, because loading the state for each batch of records would take most of the
 * time.
 */
const lastOpened = new WeakMap<Replica, Ledger>();

/** Ledgers that this process is writing to. Until that is durable, others read the state before it. */
const growing = new WeakMap<Replica, Ledger>();

/** Lets one caller at a time update a replica's open ledger. */
const updating = new WeakMap<Replica, ReturnType<typeof semaphore>>();

/** Opens the ledger for reading. */
export function openLedger(replica: Replica): Promise<Ledger> {
  return ledgerOf(replica, false);
}

async function ledgerOf(replica: Replica, writer: boolean): Promise<Ledger> {
  const inUse = (): Ledger | undefined => votersAtWork.get(replica)?.ledger ?? growing.get(replica);
  const inTurn = updating.get(replica) ?? semaphore(1);
  updating.set(replica, inTurn);
  return inUse() ?? inTurn(async () => inUse() ?? currentLedger(replica, writer));
}

async function currentLedger(replica: Replica, writer: boolean): Promise<Ledger> {
  const { genesis, ports } = replica;
  assert(genesis !== null, 'a ledger without a genesis');
  const last = lastOpened.get(replica);
  const ledger =
    (await last?.catchUp(writer)) === true && last !== undefined
      ? last
      : await Ledger.open({ storage: ports.storage, genesis: genesisOf(genesis), writer });
  lastOpened.set(replica, ledger);
  if (writer) growing.set(replica, ledger);
  return ledger;
}

/** The next records after an entry, up to a size limit. */
export function recordsAfter(
  ledger: Ledger,
  after: number,
  upTo?: number,
): Promise<readonly Uint8Array[]> {
  return ledger.records(after, STRONG_RECORDS_BYTES, upTo);
}

/**
 * Implements `StrongRecords.read`. Leaves out entries that aren't folded here: another process may be
 * writing them, and a power cut could still undo that.
 */
export async function readRecords(replica: Replica, after: number): Promise<StrongBatch> {
  const folded = votersAtWork.has(replica) ? Infinity : replica.strong.index;
  const records = await recordsAfter(await openLedger(replica), after, folded);
  const last = records.at(-1);
  const end = last === undefined ? null : decodeLedgerRecord(last);
  return { records, upTo: end?.record === 'certificate' ? end.certificate.index : after };
}

/**
 * Implements `StrongRecords.take`. A voter in this process holds the lock and gets new entries from
 * its group, so it needs no records from others.
 */
export async function takeRecords(
  replica: Replica,
  after: number,
  records: readonly Uint8Array[],
): Promise<{ readonly count: number; readonly upTo: number }> {
  const voter = votersAtWork.get(replica);
  const here = await openLedger(replica);
  const mayDiverge =
    voter !== undefined || after < Math.max(here.head().index, replica.strong.index);
  if (mayDiverge && bringsRecovery(here, { after, records })) {
    return takeRecovery(replica, after, records);
  }
  // This check comes first: `hasLeft` throws if the voter has decided otherwise since the restore.
  if (voter !== undefined && hasForgotten(voter, records)) {
    await giveUpSeat(replica.ports);
    await voter.supersede(
      'its data is older than what it has signed: a backup was restored',
      FORGOTTEN,
    );
  } else if (voter !== undefined && hasLeft(voter, after, records)) {
    await voter.supersede('this member was removed');
  }
  // Waiting for its lock would be in vain, and would hold up everybody who shares the replica.
  if (votersAtWork.has(replica)) return { count: 0, upTo: 0 };
  const taken = await growLedger(replica, STRONG_TAKE_LOCK_MS, (ledger) =>
    ledger.take(after, records),
  );
  return { count: taken.length, upTo: taken.at(-1)?.index ?? 0 };
}

/**
 * True if the records show that the group has removed this voter. The leader doesn't tell removed
 * members, so they learn it from a sync.
 */
function hasLeft(
  { ledger: { state }, self }: Votes,
  after: number,
  records: readonly Uint8Array[],
): boolean {
  const isIn = (configuration: Configuration): boolean =>
    membersOf(configuration).some(({ id }) => id === self);
  // A member that was just added isn't in its own configuration yet.
  return isIn(state.configuration) && !isIn(configurationBehind(state, after, records));
}

/**
 * True if a valid certificate has this voter's signature for an entry that it lacks. Then its data was
 * restored from a backup.
 */
function hasForgotten(
  { ledger: { state }, self, lastIndex }: Votes,
  records: readonly Uint8Array[],
): boolean {
  const { configuration, group } = state;
  return records.map(decodeLedgerRecord).some((record) => {
    if (record.record !== 'certificate') return false;
    const { certificate } = record;
    if (certificate.index <= lastIndex()) return false;
    const isOwn = certificate.signatures.some(({ member }) => member === self);
    return isOwn && certificateFault(group.id, configuration, certificate) === null;
  });
}

/** Switches to the ledger of a recovered group, which may lack entries that this copy has. */
async function takeRecovery(
  replica: Replica,
  after: number,
  records: readonly Uint8Array[],
): Promise<{ readonly count: number; readonly upTo: number }> {
  const { genesis, ports } = replica;
  assert(genesis !== null, 'a ledger without a genesis');
  const offered = { storage: ports.storage, genesis: genesisOf(genesis), after, records };
  const voter = votersAtWork.get(replica);
  if (voter !== undefined) {
    // Stops a voter only if the records are valid.
    if ((await successorIn(offered)) === null) return { count: 0, upTo: 0 };
    await voter.supersede('the group was recovered without this member');
  }
  return replica.transact(async () => {
    const release = await waitForLock(ports, STRONG_TAKE_LOCK_MS, STRONG_LOCK);
    try {
      const successor = await successorIn(offered);
      if (successor === null) return { count: 0, upTo: 0 };
      const before = replica.strong.index;
      const { index, loses } = successor;
      const put = (): Promise<void> => keepingSeat(ports, successor.put);
      // A ledger that was moved away has no entries to lose, but the replica still has their effects.
      if (loses || after < before) await replica.renew(put);
      else await replica.takeStrong(() => put().then(() => ports.strong(before, genesis)));
      return { count: Math.max(1, index - before), upTo: index };
    } finally {
      release();
    }
  });
}

/** The effects of the ledger in `storage` after an entry. */
export async function strongAfter(
  storage: Storage,
  after: number,
  genesis: Commit,
): Promise<StrongTaken> {
  const ledger = await Ledger.open({ storage, genesis: genesisOf(genesis), writer: false });
  return takenFrom(ledger, after);
}

export function takenFrom(ledger: Ledger, after: number): StrongTaken {
  const { index, successions } = ledger.state;
  return { index, changes: changesOf(ledger.effects(after)), successions };
}

function changesOf(settled: Iterable<Settled>): readonly StrongChange[] {
  const changes: StrongChange[] = [];
  for (const { index, request, author, timeMs, hlc, outcome } of settled) {
    if (outcome.outcome !== 'accepted' || request === null) continue;
    if (hlc === null || author === null) continue;
    const effects = outcome.effects.filter(isOfWorknode);
    if (effects.length > 0) changes.push({ index, request, author, hlc, timeMs, effects });
  }
  return changes;
}

function isOfWorknode(effect: Effect): effect is StrongEffect {
  return effect.effect !== 'configured';
}

/**
 * Runs `grow` to add to the ledger, then applies the new entries to the replica. `grow` must not
 * wait for the network, because it holds the writer's lock.
 */
export async function growLedger<T>(
  replica: Replica,
  lockTimeoutMs: number,
  grow: (ledger: Ledger) => Promise<T>,
): Promise<T> {
  let grown: { readonly result: T } | null = null;
  let isReplaced = false;
  const growAndSave = async (ledger: Ledger): Promise<StrongTaken> => {
    const wasMovedAway = ledger.head().index === 0 && replica.strong.index > 0;
    grown = { result: await grow(ledger) };
    isReplaced = wasMovedAway && ledger.head().index > 0;
    // A checkpoint costs the more, the larger the state is.
    const records = ledger.state.nodes.size + ledger.state.answered.size;
    const isDue = ledger.unsaved > Math.max(STRONG_REPLAYED_MAX, STRONG_REPLAYED_SHARE * records);
    if (isDue) await ledger.checkpoint();
    return takenFrom(ledger, replica.strong.index);
  };
  await replica.takeStrong(() => writeLedger(replica, lockTimeoutMs, growAndSave), lockTimeoutMs);
  // The replica still has the effects of the earlier ledger, which may have had other entries.
  if (isReplaced) await replica.transact(() => replica.renew(), lockTimeoutMs);
  assert(grown !== null, 'a ledger that nobody let grow');
  return (grown as { readonly result: T }).result;
}

/**
 * Runs `write` with the ledger, under the ledger's own lock. The replica lacks the new entries until
 * the next `growLedger`.
 */
export async function writeLedger<T>(
  replica: Replica,
  lockTimeoutMs: number,
  write: (ledger: Ledger) => Promise<T>,
): Promise<T> {
  const release = await waitForLock(replica.ports, lockTimeoutMs, STRONG_LOCK);
  try {
    return await write(await ledgerOf(replica, true));
  } finally {
    growing.delete(replica);
    release();
  }
}

/**
 * Finds damage in this copy's strong log. With `full`, evaluates the whole log again, and reads the
 * outcomes that are stored beside it.
 */
export async function checkLedger(replica: Replica, full: boolean): Promise<readonly LogProblem[]> {
  const { storage } = replica.ports;
  const { genesis } = replica;
  if (genesis === null || (await storage.size(LOG)) === null) return [];
  try {
    const checked = full ? withoutCheckpoint(storage) : storage;
    await Ledger.open({ storage: checked, genesis: genesisOf(genesis), writer: false });
    if (!full) return [];
    const ledger = await openLedger(replica);
    for (let index = ledger.head().index; index > 0; index--) ledger.settled(index);
    return [];
  } catch (error) {
    if (!(error instanceof WnError) || error.code !== 'damage') throw error;
    const offset = Number(error.details['offset'] ?? 0);
    return [{ file: LOG, offset, what: error.message, remedy: error.hint ?? 'wn sync' }];
  }
}

/** Hides the checkpoint, so that the ledger is evaluated from its start. */
function withoutCheckpoint(storage: Storage): Storage {
  return mappedStorage(storage, (path) => (path === 'strong/state' ? 'strong/none' : path));
}
