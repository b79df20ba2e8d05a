/**
 * Notices that an old backup was restored over a repository which decides alone, and keeps it from
 * contradicting its lost decisions. The device's home still has notes of them.
 */
import type { Ledger } from '../../consensus/ledger/ledger.js';
import { recoverGroup, type RecoveryOptions } from '../../consensus/ledger/succession.js';
import { tokenAt } from '../../repo/fencingTokens.js';
import type { Replica } from '../../repo/replica.js';
import { giveUpSeat } from '../../repo/seat.js';
import { strongLogOf, tokensOf } from '../../repo/writtenLogs.js';
import { decidesAlone, loneVoter } from './local.js';
import type { LedgerCopy } from './ledgerCopy.js';

/**
 * Notes how far this copy knows the group's decisions. Notes those of other voters only where the
 * workspace was made: an old backup of another copy never decides alone.
 */
export function noteDecided(replica: Replica, ledger: Ledger): void {
  const { ports, ws, genesis, device } = replica;
  const isAlone = decidesAlone(replica, ledger);
  if (ports.written === undefined || (!isAlone && genesis?.header.dev !== device)) return;
  const noted = [
    [strongLogOf(ws, isAlone ? 'alone' : 'others'), ledger.head().index],
    [tokensOf(ws), replica.strong.lastToken],
  ] as const;
  for (const [log, last] of noted)
    if (ports.written.last(log) < last) ports.written.note(log, last);
}

/**
 * Begins a new group at the ledger's last entry, in which only this copy votes. Its tokens are
 * greater than all that this device knows of, also if its clock was set back. Each recovery raises
 * them, so it may take several.
 */
export async function beginNewGroup(
  { ports: { written }, ws }: Replica,
  ledger: Ledger,
  options: RecoveryOptions,
): Promise<void> {
  const lastToken = written?.last(tokensOf(ws)) ?? -1;
  do await recoverGroup(ledger, options);
  while (tokenAt(ledger.state.timeMs, ledger.state.successions.length) <= lastToken);
  written?.note(strongLogOf(ws, 'alone'), ledger.head().index);
  written?.note(strongLogOf(ws, 'others'), -1);
}

export function isRolledBack(replica: Replica, ledger: Ledger): boolean {
  return (
    decidesAlone(replica, ledger) &&
    (isBehind(replica, ledger, 'alone') || mayOthersVote(replica, ledger))
  );
}

function isBehind({ ports, ws }: Replica, ledger: Ledger, by: 'alone' | 'others'): boolean {
  return (ports.written?.last(strongLogOf(ws, by)) ?? -1) > ledger.head().index;
}

/** True if others have voted after the ledger's last entry. */
function mayOthersVote(replica: Replica, ledger: Ledger): boolean {
  return isBehind(replica, ledger, 'others');
}

/**
 * Fetches the lost decisions from others with `collect`. If nobody has all of them, begins a new
 * group after the last one that is left; others drop the rest when they hear of it. Gives up this
 * copy's vote if others may vote by now.
 */
export async function recoverFromRollback(
  copy: LedgerCopy,
  collect: () => Promise<void>,
): Promise<void> {
  await collect();
  const { replica, signer } = copy.repository;
  const { ports, genesis } = replica;
  await copy.grow(async (ledger) => {
    const voter = await loneVoter(replica, ledger);
    if (voter === null || !isRolledBack(replica, ledger)) return;
    const own = await signer();
    if (own.publicKey !== genesis?.header.dev || mayOthersVote(replica, ledger)) {
      return giveUpSeat(ports);
    }
    const { device, seat, address } = voter;
    const by = { key: own, control: null };
    const nowMs = ports.clock.wallMs();
    await beginNewGroup(replica, ledger, {
      nowMs,
      voter: { device, seat, address },
      signer: own,
      by,
    });
  });
}
