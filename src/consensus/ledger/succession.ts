/**
 * Recovers a group, and replaces the ledger if another device's recovery takes precedence. The
 * other version is evaluated next to the ledger and replaces it only if it is valid. Entries lost
 * by this are kept in a file.
 */
import { concat, toHex, equalBytes } from '../../core/bytes.js';
import { wn } from '../../core/hints/commandLine.js';
import type { Signer } from '../../core/model/crypto.js';
import { assert, WnError } from '../../core/errors.js';
import { encodeRecord, payloadsIn } from '../../core/model/frame.js';
import { mappedStorage } from '../../core/mappedStorage.js';
import { say } from '../../core/phrase.js';
import type { Path, Storage } from '../../core/ports.js';
import { compareSuccessions } from '../../core/model/successions.js';
import { chainedHash, earliestEntryTime, evaluate } from '../strong/evaluate.js';
import { groupId } from '../strong/group.js';
import { certificateFor, runForMove } from './appender.js';
import { Ledger } from './ledger.js';
import { LEDGER_CHECKPOINT_PATH } from './ledgerIndex.js';
import { decodeLedgerRecord, LEDGER_LOG_PATH, readRecords } from './records.js';
import {
  capOfRecovery,
  decodeRecovery,
  encodeRecovery,
  groupIdAtConfiguration,
  isAuthorizedRecovery,
  type Recovery,
} from '../strong/recovery.js';
import { nullIfInvalid } from '../strong/request.js';
import { refusedRecordsError } from './stagedAppend.js';
import type { BranchRecords } from './branch.js';
import type { GenesisSettings, Member, StrongEntry } from '../strong/types.js';

export interface RecoveryOptions {
  readonly nowMs: number;
  /** The new single voter, which gets the next id. */
  readonly voter: Omit<Member, 'id'>;
  /** The new voter's key. */
  readonly signer: Signer;
  /**
   * The key that authorizes the recovery. For the creator's key, `control` is null. For the
   * recovery key, it is the genesis commit's op group that names that key. `holder` is the
   * key's capability, if that is a member's.
   */
  readonly by: { readonly key: Signer } & Pick<Recovery, 'control' | 'holder'>;
}

/** Ends the ledger's group at its last entry and continues as a new one. Durable when resolved. */
export async function recoverGroup(ledger: Ledger, options: RecoveryOptions): Promise<void> {
  const { state } = ledger;
  const { nowMs, voter, signer, by } = options;
  const recovery: Omit<Recovery, 'sig'> = {
    timeMs: Math.max(nowMs, earliestEntryTime(state)),
    predecessor: state.group.id,
    member: { ...voter, id: state.nextMember },
    control: by.control,
    ...(by.holder && { holder: by.holder }),
  };
  const index = state.index + 1;
  const place = { ws: state.group.ws, index, prev: state.entryHash };
  const data = encodeRecovery(place, recovery, by.key);
  const entry: StrongEntry = { index, term: state.term + 1, type: 'recovery', data };
  const evaluation = evaluate(state, entry);
  assert(
    evaluation.outcome.outcome === 'accepted',
    'the evaluation rejects the recovery entry that this device has just made',
  );
  // The new configuration certifies its own entry.
  const alone = { member: recovery.member.id, signer, term: entry.term, nowMs };
  const certificate = certificateFor(evaluation.state, evaluation.state, alone);
  await ledger.extend([{ evaluated: [{ entry, evaluation }], certificate }]);
}

/**
 * Follows the recovery of a group in which a storage decided. A move of the new voter to itself
 * signs the root of that storage's entries, so that they can travel in batches without the storage.
 */
export async function vouchForRecoveredEntries(
  ledger: Ledger,
  { nowMs, voter, signer, by }: RecoveryOptions,
): Promise<void> {
  const { state } = ledger;
  const { key, control, holder } = by;
  const chain = holder === undefined ? { caps: [] } : { caps: [holder.cap], links: holder.links };
  const admin = { signer: key, cap: capOfRecovery(state.group, by), control, ...chain };
  const alone = { member: state.nextMember - 1, signer, term: state.term, nowMs };
  await ledger.extend([runForMove(state, voter, admin, alone)]);
}

export interface OfferedRecords extends BranchRecords {
  readonly storage: Storage;
  readonly genesis: GenesisSettings;
}

/**
 * Returns true if the records contain a valid recovery that the ledger lacks. Only then is it worth
 * evaluating the whole ledger again.
 */
export function containsNewRecovery(ledger: Ledger, { after, records }: BranchRecords): boolean {
  const { group, successions, index: head } = ledger.state;
  if (after > head) return false;
  let id = groupIdAtConfiguration(successions, groupId(group.ws), after);
  let [index, prev] = [after, ledger.entryHash(after)];
  for (const payload of records) {
    const record = decodeLedgerRecord(payload);
    if (record.record !== 'entry') continue;
    index += 1;
    const hash = chainedHash(id, { ...record, index }, prev);
    const recovery =
      record.type === 'recovery' ? nullIfInvalid(() => decodeRecovery(record.data)) : null;
    if (recovery !== null && isAuthorizedRecovery(group, { ws: group.ws, index, prev }, recovery)) {
      id = toHex(hash);
      if (!successions.some((one) => one.group === id)) return true;
    }
    prev = hash;
  }
  return false;
}

const BESIDE = 'strong/next/';

/** Another version of the ledger that takes precedence. */
export interface ReplacementLedger {
  /** Index of its last entry. */
  readonly index: number;
  /** True if it lacks entries of the current ledger. */
  readonly loses: boolean;
  /** The last entry that both ledgers have. */
  readonly shared: number;
  readonly hasMove: boolean;
  /** Replaces the ledger. Processes that have it open must reopen it. */
  readonly put: () => Promise<void>;
}

/**
 * Evaluates the offered version. Returns null and changes nothing if the current ledger takes
 * precedence, unless the caller has chosen that branch of a fork for a recovery. Throws `invalid`.
 */
export async function prepareReplacementLedger(
  { storage, genesis, after, records }: OfferedRecords,
  isChosen = false,
): Promise<ReplacementLedger | null> {
  const next = nextStorage(storage);
  await clear(next);
  const { ledger: ours, log, between, replaced } = await splitLog(storage, genesis, after);
  if (log.byteLength > 0) await next.append(LEDGER_LOG_PATH, log);
  const other = await Ledger.open({ storage: next, genesis, writer: true });
  await other.take(other.head().index, [...between, ...records]);
  const { successions, index } = other.state;
  const hasMove = other.lastMove() > 0;
  // A storage offers its log from the start, so the offer may repeat entries that are here.
  const shared = lastSharedEntry(ours, other, after);
  const lost = concat(replaced.filter((one) => one.index > shared).map((one) => one.record));
  const bytes = await next.read(LEDGER_LOG_PATH);
  const isUsurping = takesBackControl(ours, other, shared);
  await clear(next);
  if (!isChosen && compareSuccessions(successions, ours.state.successions).counts !== 'ours')
    return null;
  if (isUsurping && !isChosen) throw usurpationError();
  const put = async (): Promise<void> => {
    assert(bytes !== null, 'the recovered group’s log is missing just after it was written');
    await keepLostEntries(storage, ours, shared, lost);
    await storage.remove(LEDGER_CHECKPOINT_PATH);
    await storage.replace(LEDGER_LOG_PATH, bytes);
  };
  return { index, loses: lost.byteLength > 0, shared, hasMove, put };
}

/**
 * True if the other ledger lacks a change of the owners or of the recovery key. A former owner could
 * otherwise recover the group from an old copy. Only the present recovery key may undo such a change.
 */
function takesBackControl({ state }: Ledger, other: Ledger, shared: number): boolean {
  const { roster } = state.group;
  const { head } = roster;
  if (head === null || head.controlChangedAt <= shared) return false;
  const signers = other.state.successions
    .flatMap(({ index }) => (index > shared ? other.entries(index, index + 1, Infinity) : []))
    .map(({ data }) => capOfRecovery(state.group, decodeRecovery(data)));
  if (signers.includes(head.recovery?.cap ?? '')) return false;
  // A removed device must not undo its removal. But that must not keep other owners from recovering.
  const hasEnded = (cap: string): boolean => roster.enrolment(cap)?.endings.length !== 0;
  return head.ownersChangedAt > shared || signers.some(hasEnded);
}

function usurpationError(): WnError {
  const message = 'the other side follows a recovery that would undo a change of the owners';
  return new WnError('invalid', `${message}; wn keeps the decisions that are here`, {
    hint: say`that copy must join again in a new folder; if the group is really lost, run here: ${wn('anchors recover', { key: 'FILE' })}`,
  });
}

/** Both ledgers are known to be equal up to entry `after`. */
export function lastSharedEntry(ours: Ledger, other: Ledger, after: number): number {
  const last = Math.min(ours.head().index, other.head().index);
  let index = after;
  while (index < last && equalBytes(ours.entryHash(index + 1), other.entryHash(index + 1)))
    index += 1;
  return index;
}

/**
 * Certified entries that a recovery dropped, as records. The file's name starts with the first
 * index.
 */
const LOST = 'strong/lost/';

/** Names the entries that a ledger loses, by the hash of its last one. */
export function branchNameOf({ state }: Ledger): string {
  return toHex(state.entryHash).slice(0, 16);
}

export function lostEntriesPath(from: number, branch: string): Path {
  return `${LOST}${from}-${branch}`;
}

/** `records` are the framed records of `ledger` after the entry `shared`. */
export async function keepLostEntries(
  storage: Storage,
  ledger: Ledger,
  shared: number,
  records: Uint8Array,
): Promise<void> {
  if (records.byteLength > 0)
    await storage.create(lostEntriesPath(shared + 1, branchNameOf(ledger)), records);
}

export interface LostEntriesFile {
  readonly file: Path;
  /** Index of the first entry. */
  readonly from: number;
  readonly entries: number;
}

/** Lists the files with entries that recoveries dropped. */
export async function listLostEntries(storage: Storage): Promise<readonly LostEntriesFile[]> {
  const lost: LostEntriesFile[] = [];
  for (const file of await storage.list(LOST.slice(0, -1))) {
    const records = payloadsIn(await storage.read(file)).map((each) => decodeLedgerRecord(each));
    const entries = records.filter(({ record }) => record === 'entry').length;
    lost.push({ file, from: parseInt(file.slice(LOST.length), 10), entries });
  }
  return lost;
}

/**
 * Returns the log up to its last certificate at or before entry `after`, and the records after
 * that.
 */
async function splitLog(storage: Storage, genesis: GenesisSettings, after: number) {
  const ledger = await Ledger.open({ storage, genesis, writer: false });
  if (after > ledger.head().index) throw refusedRecordsError('the records before them are missing');
  let [index, end] = [0, 0];
  let between: Uint8Array[] = [];
  const replaced: { readonly index: number; readonly record: Uint8Array }[] = [];
  for await (const { next, payload, record } of readRecords(storage, 0)) {
    if (record.record === 'entry') index += 1;
    if (index > after) {
      replaced.push({ index, record: encodeRecord(payload) });
    } else if (record.record === 'entry') {
      between.push(payload.slice());
    } else {
      between = [];
      end = next;
    }
  }
  const log = (end === 0 ? null : await storage.read(LEDGER_LOG_PATH, 0, end)) ?? new Uint8Array();
  return { ledger, log, between, replaced };
}

/** The same storage, limited to the folder `strong/next/`. */
function nextStorage(storage: Storage): Storage {
  const next = mappedStorage(storage, (path) => BESIDE + path);
  const list = async (prefix: Path): Promise<readonly Path[]> =>
    (await next.list(prefix)).map((path) => path.slice(BESIDE.length));
  return { ...next, list };
}

async function clear(next: Storage): Promise<void> {
  for (const path of await next.list('strong')) await next.remove(path);
}
