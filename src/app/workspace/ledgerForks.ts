/**
 * Proof that the strong log has forked: certified entries that contradict those here. Voters that
 * were rolled back cause that. A copy with such proof neither decides nor asks for decisions until the
 * group is recovered, and passes the proof on in its syncs.
 *
 *   strong/forks/GROUP-ENTRY-AFTER-UPTO    the other branch's records; ENTRY is a hash of its first
 */
import {
  evaluateBranch,
  firstDifferentEntry,
  type BranchRecords,
} from '../../consensus/ledger/branch.js';
import type { Ledger } from '../../consensus/ledger/ledger.js';
import { decodeLedgerRecord, encodeLedgerRecord } from '../../consensus/ledger/records.js';
import type { StagedEvaluation } from '../../consensus/ledger/stagedAppend.js';
import { isMajority, membersOf } from '../../consensus/strong/configuration.js';
import { genesisOf } from '../../consensus/strong/group.js';
import type { StrongState } from '../../consensus/strong/state.js';
import type { Configuration } from '../../consensus/strong/types.js';
import { concat } from '../../core/bytes.js';
import { hasReason, WnError } from '../../core/errors.js';
import { elsewhere, wn } from '../../core/hints/commandLine.js';
import { STRONG_BRANCHES_MAX } from '../../core/limits.js';
import { hashHex } from '../../core/model/crypto.js';
import { encodeRecord, payloadsIn } from '../../core/model/frame.js';
import { say } from '../../core/phrase.js';
import { groupLabel, isNotedAsForked, noteForked } from '../../repo/strong/api.js';
import type { Replica } from '../../repo/replica.js';

export const FORKS_FOLDER = 'strong/forks';
const NAME_HASH_CHARS = 16;

export const FORKED_TEXT =
  'the decisions have forked: voters were rolled back, and have decided differently since';
export const FORKED_REPAIR = say`sync the other devices, then run on the one that made the workspace: ${elsewhere(wn('anchors recover'))}`;

export function isForked({ ports, strong }: Replica): boolean {
  return strong.index > 0 && isNotedAsForked(ports, strong);
}

/** For a sync, the code is `damage`. For a request, it is `no_quorum`. */
export function forkedError(code: 'damage' | 'no_quorum'): WnError {
  const safe = code === 'damage' ? 'wn keeps what has arrived' : 'nothing was changed';
  return new WnError(code, FORKED_TEXT, {
    hint: say`${safe}; ${FORKED_REPAIR}`,
    details: { reason: 'forked_decisions' },
  });
}

export function isForkedError(error: unknown): boolean {
  return hasReason(error, 'forked_decisions');
}

/** Keeps the records if they prove a fork, and returns whether they do. Throws `invalid`. */
export async function keepIfFork(
  replica: Replica,
  ledger: Ledger,
  branch: BranchRecords,
): Promise<boolean> {
  const { ports } = replica;
  const entry = firstDifferentEntry(ledger, branch);
  if (entry === null) return false;
  const hash = hashHex('wn/blob/1', encodeLedgerRecord({ record: 'entry', entry }));
  const prefix = `${forkPrefix(ledger)}${hash.slice(0, NAME_HASH_CHARS)}-`;
  const upTo = lastCertifiedIndex(branch);
  const files = await forkFiles(replica, ledger);
  const known = files.find((file) => file.startsWith(prefix));
  if (known === undefined || numbersIn(known).upTo < upTo) {
    const entries = await entriesOfBranch(replica, branch, entry.index);
    const [first, last] = [entries[0], entries.at(-1)];
    const isOfThisGroup = last?.evaluation.state.group.id === ledger.state.group.id;
    if (!isOfThisGroup || !isTrusted(replica, first!.before.configuration)) return false;
    // A former owner, such as the first voter, can always sign another past.
    const isOfFormerVoters = first!.before.configuration.index !== ledger.state.configuration.index;
    if (isOfFormerVoters && changesControlFrom(ledger.state, entry.index)) return false;
    // One place of an exchange is for this copy's own branch.
    if (known !== undefined || files.length < STRONG_BRANCHES_MAX - 1)
      await ports.storage.replace(`${prefix}${branch.after}-${upTo}`, framed(branch));
    if (known !== undefined) await ports.storage.remove(known);
  }
  noteForked(ports, ledger.state);
  return true;
}

/** True if entry `index` or a later one has changed the owners or the recovery key. */
export function changesControlFrom({ group }: StrongState, index: number): boolean {
  return (group.roster.head?.controlChangedAt ?? 0) >= index;
}

/** A stolen voter that was revoked must not be able to stop the group with a log of its own. */
function isTrusted({ authority, ports }: Replica, configuration: Configuration): boolean {
  const nowMs = ports.clock.wallMs();
  const trusted = membersOf(configuration).filter(
    ({ device }) => authority.actingCap(device, nowMs, () => true) !== null,
  );
  return isMajority(configuration, (id) => trusted.some((member) => member.id === id));
}

export function entriesOfBranch(
  { ports, genesis }: Replica,
  branch: BranchRecords,
  from: number,
): Promise<readonly StagedEvaluation[]> {
  return evaluateBranch(ports.storage, genesisOf(genesis!), branch, from);
}

/** The other branches of the ledger's group that this copy has seen. */
export async function keptBranches(
  replica: Replica,
  ledger: Ledger,
): Promise<readonly BranchRecords[]> {
  const branches: BranchRecords[] = [];
  for (const file of await forkFiles(replica, ledger)) {
    const records = payloadsIn(await replica.ports.storage.read(file));
    if (records.length > 0) branches.push({ after: numbersIn(file).after, records });
  }
  return branches;
}

/** Call this once the group is recovered. */
export async function removeKeptBranches({ ports: { storage } }: Replica): Promise<void> {
  for (const file of await storage.list(FORKS_FOLDER)) await storage.remove(file);
}

function forkPrefix({ state }: Ledger): string {
  return `${FORKS_FOLDER}/${groupLabel(state.successions)}-`;
}

async function forkFiles({ ports }: Replica, ledger: Ledger): Promise<readonly string[]> {
  const files = await ports.storage.list(FORKS_FOLDER);
  return files.filter((file) => file.startsWith(forkPrefix(ledger)) && /-\d+-\d+$/.test(file));
}

function numbersIn(file: string): { readonly after: number; readonly upTo: number } {
  const [after = 0, upTo = 0] = file.split('-').slice(-2).map(Number);
  return { after, upTo };
}

function lastCertifiedIndex({ after, records }: BranchRecords): number {
  const last = records.map(decodeLedgerRecord).findLast(({ record }) => record === 'certificate');
  return last?.record === 'certificate' ? last.certificate.index : after;
}

function framed({ records }: BranchRecords): Uint8Array {
  return concat(records.map(encodeRecord));
}
