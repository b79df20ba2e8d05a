/**
 * Treats a damaged ledger as a shorter one. The bytes from the damage on are set aside, and syncs
 * bring the entries back like any that this copy lacks. Once the gap is closed, the entries that were
 * set aside follow, so copies that have lost different pieces complete each other.
 *
 *   strong/set-aside/OFFSET-HASH    the bytes that were cut off
 *   strong/unreadable               the index of a damaged entry before the checkpoint
 *
 * The checkpoint is still right if an entry before it is damaged. So that entry stays where it is
 * until another copy offers it, and a workspace without other copies goes on.
 */
import type { Ledger, LedgerDamageHandler } from '../../consensus/ledger/ledger.js';
import { LEDGER_CHECKPOINT_PATH } from '../../consensus/ledger/ledgerIndex.js';
import { salvageRecords } from '../../consensus/ledger/salvage.js';
import { isRefusedRecordsError } from '../../consensus/ledger/stagedAppend.js';
import { utf8 } from '../../core/bytes.js';
import { hasCode, hasReason, WnError } from '../../core/errors.js';
import { hashHex } from '../../core/model/crypto.js';
import { compareSuccessions } from '../../core/model/successions.js';
import type { Storage } from '../../core/ports.js';
import {
  entriesReached,
  hasSeatFile,
  LEDGER_DAMAGE_DETAILS,
  LOST_DECISIONS_REPAIR,
  noteEntriesReached,
  untieSeatFromLedger,
} from '../../repo/strong/api.js';
import type { Replica } from '../../repo/replica.js';
import { isWorknodeEffect } from '../../consensus/strong/outcome.js';
import { rosterRecordsIn } from '../../consensus/strong/rosterRequest.js';

export const SET_ASIDE_FOLDER = 'strong/set-aside';
const UNREADABLE_PATH = 'strong/unreadable';
const NAME_HASH_CHARS = 16;

/** The ledger's name in the record of damage. */
export const LEDGER_SUBJECT = 'the strong log';

/** True if this copy has had entries that its ledger no longer has. */
export function lacksEntries(replica: Replica, ledger: Ledger): boolean {
  const { state } = ledger;
  return (
    ledger.endsAtDamage ||
    isBehindIndex(replica, ledger) ||
    state.index < entriesReached(replica.ports, state)
  );
}

/** A ledger may be shorter than the index by right, if a recovery has just replaced it. */
export function isBehindIndex({ strong }: Replica, { state }: Ledger): boolean {
  if (state.index >= strong.index) return false;
  return compareSuccessions(state.successions, strong.successions).counts !== 'ours';
}

/** Throws `no_quorum`. A voter that decided without these entries would use their indexes again. */
export function checkLacksNoEntries(replica: Replica, ledger: Ledger): void {
  if (!lacksEntries(replica, ledger)) return;
  throw new WnError('no_quorum', `${lostDecisionsText(ledger)}, and can’t decide without them`, {
    safe: 'nothing was changed',
    hint: LOST_DECISIONS_REPAIR,
    details: LEDGER_DAMAGE_DETAILS,
  });
}

/** True for an error that a sync with a healthy copy ends. */
export function isLostDecisionsError(error: unknown): boolean {
  const file = hasCode(error, 'damage') && error.details['file'];
  const isInLedger = typeof file === 'string' && file.startsWith('strong/');
  return isInLedger || hasReason(error, LEDGER_DAMAGE_DETAILS.reason);
}

/** What the ledger is known to have lost. Null if nothing. */
export function ledgerLossText(replica: Replica, ledger: Ledger): string | null {
  if (lacksEntries(replica, ledger)) return lostDecisionsText(ledger);
  const index = firstUnreadableEntry(replica.ports.storage);
  return index === Infinity ? null : `entry ${index} of this copy’s strong log is damaged`;
}

/** Brings the copy's record of damage up to date. Needs the writer lock. */
export async function recordLedgerDamage(
  replica: Replica,
  ledger: Ledger,
  mayBeHealed = false,
): Promise<void> {
  const { knownDamage } = replica;
  const message = ledgerLossText(replica, ledger);
  await knownDamage.setOther(
    LEDGER_SUBJECT,
    message === null ? null : { message, repair: LOST_DECISIONS_REPAIR },
  );
  if (message === null && mayBeHealed) await knownDamage.noteHealed(LEDGER_SUBJECT);
}

function lostDecisionsText(ledger: Ledger): string {
  return `this copy has lost the decisions after entry ${ledger.head().index} of the strong log`;
}

/** Keeps a voter's loss known, even if the index is rebuilt from the shorter ledger. */
export async function noteLossOfVoter(replica: Replica, ledger: Ledger): Promise<void> {
  const { ports, strong } = replica;
  if (!lacksEntries(replica, ledger) || !hasSeatFile(ports)) return;
  if (isBehindIndex(replica, ledger)) noteEntriesReached(ports, strong);
  // Another file in the ledger's place may come from a backup of the whole folder.
  if (ports.seatMarks?.().ledger === null) await untieSeatFromLedger(ports);
}

/** Notes damage for a later sync or process. Never throws, because its caller is failing already. */
export function damageNotes(
  storage: Storage,
  onNoted: (written: Promise<void>) => unknown = () => undefined,
): LedgerDamageHandler {
  const note = (write: Promise<void>): void => void onNoted(write.catch(() => undefined));
  return {
    unreadable(index: number): void {
      if (index >= firstUnreadableEntry(storage)) return;
      note(storage.replace(UNREADABLE_PATH, utf8(`${index}\n`), false));
    },
    indexDamaged: (): void => note(storage.remove(LEDGER_CHECKPOINT_PATH)),
  };
}

/** Infinity if no damage is known before the checkpoint. */
export function firstUnreadableEntry(storage: Storage): number {
  const bytes = storage.readSync(UNREADABLE_PATH);
  return bytes === null ? Infinity : Math.max(1, parseInt(Buffer.from(bytes).toString(), 10) || 1);
}

/** Makes the next opening read the whole log, and end before the damage. */
export async function exposeUnreadableEntry(storage: Storage): Promise<void> {
  await storage.remove(LEDGER_CHECKPOINT_PATH);
  await storage.remove(UNREADABLE_PATH);
}

/** Keeps what a writer is about to cut off, unless that is only the rest of an interrupted write. */
export async function setAside(replica: Replica, ledger: Ledger, rest: Uint8Array): Promise<void> {
  const { ports } = replica;
  if (!lacksEntries(replica, ledger)) return;
  const { index, successions } = ledger.state;
  const name = `${ledger.bytes}-${hashHex('wn/blob/1', rest).slice(0, NAME_HASH_CHARS)}`;
  await ports.storage.create(`${SET_ASIDE_FOLDER}/${name}`, rest);
  const last = salvageRecords(rest).reduce((most, { upTo }) => Math.max(most, upTo), index + 1);
  noteEntriesReached(ports, { index: last, successions });
}

/** Adds the entries that were set aside, as far as they continue the ledger now. */
export async function takeSetAside(replica: Replica, ledger: Ledger): Promise<void> {
  const { storage } = replica.ports;
  const files = await storage.list(SET_ASIDE_FOLDER);
  const runs = [];
  for (const file of files)
    runs.push(...salvageRecords((await storage.read(file)) ?? new Uint8Array()));
  for (const { after, upTo, records } of runs.sort((a, b) => a.after - b.after)) {
    const { index } = ledger.head();
    if (after > index || upTo <= index) continue;
    // This copy has accepted them before, also those that a storage has ordered.
    await ledger
      .take(after, records, () => true)
      .catch((error: unknown) => {
        if (!isRefusedRecordsError(error)) throw error;
      });
  }
  if (!lacksEntries(replica, ledger)) for (const file of files) await storage.remove(file);
}

/**
 * True if the index shows other decisions than the ledger, which has just got entries back after
 * entry `after`.
 */
export function contradictsIndex(
  { strong, ports }: Replica,
  ledger: Ledger,
  after: number,
): boolean {
  const { state } = ledger;
  if (state.index === after) return false;
  const { upTo } = compareSuccessions(state.successions, strong.successions);
  if (upTo < Math.min(state.index, strong.index)) return true;
  // A copy without a vote can't bring lost entries back, so it follows the new ledger, even if shorter.
  if (after === 0 && state.index < strong.index && !hasSeatFile(ports)) return true;
  for (let index = after + 1; index <= Math.min(state.index, strong.index); index++) {
    const { outcome, request } = ledger.settled(index);
    const isChange = outcome.outcome === 'accepted' && outcome.effects.some(isWorknodeEffect);
    if (strong.history.requestAt(index) !== (isChange ? request : null)) return true;
    if (!strong.hasRosterEntry({ index, records: rosterRecordsIn(outcome) })) return true;
  }
  return false;
}
