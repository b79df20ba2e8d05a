/**
 * Protects against an old backup that was restored over a lone voter. That voter would give its
 * lost indexes to new entries, and could grant a claim twice. The device's home (`WN_HOME`) isn't
 * part of the backup, so wn records the ledger's last index there. A shorter ledger must have been
 * restored.
 *
 * Also fetches the entries that a damaged ledger has lost, and sends no request once the strong log
 * has forked, or one that void decisions stop.
 */
import {
  DeciderWrapper,
  type CallOptions,
  type RefreshOptions,
  type SubmitOptions,
} from '../../consensus/driver/decider.js';
import type { Ledger } from '../../consensus/ledger/ledger.js';
import { recoverGroup, type RecoveryOptions } from '../../consensus/ledger/succession.js';
import { isRefusedRecordsError } from '../../consensus/ledger/stagedAppend.js';
import { effectsOf } from '../../consensus/strong/outcome.js';
import type { SignedRequest } from '../../consensus/strong/types.js';
import { WnError } from '../../core/errors.js';
import { giveUpSeat, noteEntriesReached, tokenLowerBoundAt } from '../../repo/strong/api.js';
import type { Replica } from '../../repo/replica.js';
import {
  numberEntryHighWaterKey,
  strongLogHighWaterKey,
  tokenHighWaterKey,
} from '../../repo/log/api.js';
import { lacksEntries } from '../workspace/ledgerDamage.js';
import { forkedError, isForked } from '../workspace/ledgerForks.js';
import type { LedgerCopy } from './ledgerCopy.js';
import type { LocalDecider } from './local.js';
import { isOnlyGroupMember, ownMemberIfAlone } from './membership.js';
import { recoveryRightOf } from './requests/rights.js';
import { checkRequestsNotStopped, whyRequestsStop } from './void/stopRequests.js';
import { unpassedVoidToken } from './void/voidState.js';

/** A command opens the ledger several times, and should wait for absent remotes only once. */
const PULL_PAUSE_MS = 5_000;
/** A home without notes must not cost a reading of the whole ledger. */
const ENTRIES_SEARCHED_MAX = 1_000;

export class RollbackGuard extends DeciderWrapper {
  /** Stays set after success: a repository that has given up its seat still looks rolled back. */
  private recovery: Promise<void> | null = null;

  private refetch: Promise<void> | null = null;
  private nextPullMs = -Infinity;

  /** `collect` fetches the entries that other devices have. `pull` syncs with them and with storages. */
  constructor(
    private readonly copy: LedgerCopy,
    private readonly local: LocalDecider,
    private readonly collect: () => Promise<void>,
    private readonly pull: () => Promise<void>,
  ) {
    super(local);
  }

  override async submit(
    requests: readonly SignedRequest[],
    options: SubmitOptions,
  ): Promise<number> {
    const { replica } = this.copy.repository;
    const index = await this.unlessForked(async () => {
      if (whyRequestsStop(replica, await this.copy.open(), requests) !== null) {
        // Another device may have raised the counter already.
        await this.next.refresh(options);
        checkRequestsNotStopped(replica, await this.copy.open(), requests);
      }
      return this.next.submit(requests, options);
    });
    const ledger = await this.copy.open();
    noteNumbersDecided(replica, ledger);
    noteDecided(replica, ledger);
    return index;
  }

  /** A lone voter's refresh can add entries, too: those that end expired claims. */
  override async refresh(options: RefreshOptions): Promise<number> {
    if (await this.local.isCurrent()) return (await this.copy.open()).head().index;
    return this.unlessForked(() => this.next.refresh(options));
  }

  private async unlessForked(call: () => Promise<number>): Promise<number> {
    await this.ledger();
    if (isForked(this.copy.repository.replica)) throw forkedError('no_quorum');
    return call().catch(async (error: unknown) => {
      if (error instanceof WnError && isRefusedRecordsError(error.cause)) await this.checkForFork();
      throw error;
    });
  }

  /** Call this if the group's answer doesn't fit the ledger. A sync shows both sides why. */
  async checkForFork(): Promise<void> {
    await this.pull();
    if (isForked(this.copy.repository.replica)) throw forkedError('no_quorum');
  }

  override async records(after: number, options: CallOptions): Promise<readonly Uint8Array[]> {
    await this.ledger();
    return this.next.records(after, options);
  }

  /** Opens the ledger. Recovers first if it was rolled back. */
  async ledger(): Promise<Ledger> {
    const { replica } = this.copy.repository;
    let ledger = await this.copy.open();
    // A sync may bring the lost entries, or the recovery that ends a fork.
    const isDue = replica.ports.clock.monotonicMs() >= this.nextPullMs;
    if (isDue && (lacksEntries(replica, ledger) || isForked(replica))) {
      await (this.refetch ??= this.pull().finally(() => {
        this.refetch = null;
        this.nextPullMs = replica.ports.clock.monotonicMs() + PULL_PAUSE_MS;
      }));
      ledger = await this.copy.open();
    }
    // Only the user may give up decisions that are known to be lost, or one branch of a fork.
    if (!isRolledBack(replica, ledger) || lacksEntries(replica, ledger) || isForked(replica))
      return ledger;
    this.recovery ??= this.recover().catch((error: unknown) => {
      this.recovery = null;
      throw error;
    });
    await this.recovery;
    ledger = await this.copy.open();
    // The entries that come back may still be too few.
    if (lacksEntries(replica, ledger)) this.recovery = null;
    return ledger;
  }

  /**
   * Fetches the lost entries from other devices. If some are still missing, the founder begins a
   * new group after its last entry, and other devices drop the missing entries when they learn of
   * that group. This repository gives up its seat instead if it is neither the founder nor an owner, or if other
   * voters have joined since the backup. If a missing entry has written a number, the entries count
   * as lost, since a new group would hand that number out again.
   */
  private async recover(): Promise<void> {
    await this.collect();
    const { replica, signer } = this.copy.repository;
    const { ports } = replica;
    await this.copy.grow(async (ledger) => {
      const member = await ownMemberIfAlone(replica, ledger);
      if (member === null || !isRolledBack(replica, ledger) || isForked(replica)) return;
      const key = await signer();
      const by = recoveryRightOf(replica, ledger.state.group, key);
      if (by === null || isBehindNote(replica, ledger, 'others')) return giveUpSeat(ports);
      const index = ports.written?.last(numberEntryHighWaterKey(replica.ws)) ?? -1;
      if (index > ledger.head().index)
        return noteEntriesReached(ports, { index, successions: ledger.state.successions });
      const { device, seat, address } = member;
      await beginNewGroup(replica, ledger, {
        nowMs: ports.clock.wallMs(),
        voter: { device, seat, address },
        signer: key,
        by,
      });
    });
  }
}

/**
 * Begins a new group at the ledger's last entry, in which only this repository votes. Its fencing
 * tokens must exceed all that this device has seen, even if the clock was set back. Each recovery
 * raises the tokens, so that may take several recoveries.
 */
export async function beginNewGroup(
  replica: Replica,
  ledger: Ledger,
  options: RecoveryOptions,
): Promise<void> {
  const [{ written }, ws] = [replica.ports, replica.ws];
  const noted = written?.last(tokenHighWaterKey(ws)) ?? -1;
  const lastToken = Math.max(noted, unpassedVoidToken(replica) ?? -1);
  do await recoverGroup(ledger, options);
  while (tokenLowerBoundAt(ledger.state.timeMs, ledger.state.successions.length) <= lastToken);
  written?.note(strongLogHighWaterKey(ws, 'alone'), ledger.head().index);
  written?.note(strongLogHighWaterKey(ws, 'others'), -1);
  written?.note(numberEntryHighWaterKey(ws), -1);
}

/** Looks at the entries that `noteDecided` hasn't noted yet, so call this before it. */
function noteNumbersDecided(replica: Replica, ledger: Ledger): void {
  const { written } = replica.ports;
  if (written === undefined || !isOnlyGroupMember(replica, ledger)) return;
  const { index: head } = ledger.head();
  const noted = written.last(strongLogHighWaterKey(replica.ws, 'alone'));
  for (let index = head; index > Math.max(0, noted, head - ENTRIES_SEARCHED_MAX); index--) {
    const effects = effectsOf(ledger.settled(index).outcome);
    if (effects.some((each) => each.effect === 'set' && typeof each.value === 'number'))
      return written.note(numberEntryHighWaterKey(replica.ws), index);
  }
}

/**
 * Notes the ledger's last index and the last token in the device's home. If other voters decide,
 * only a device that has decided alone needs the note, such as the founder: its old backup may be
 * from that time.
 */
export function noteDecided(
  replica: Replica,
  ledger: Ledger,
  { hasDecidedAlone = replica.genesis?.header.dev === replica.device } = {},
): void {
  const { ports, ws } = replica;
  const isAlone = isOnlyGroupMember(replica, ledger);
  if (ports.written === undefined || (!isAlone && !hasDecidedAlone)) return;
  const notes = [
    [strongLogHighWaterKey(ws, isAlone ? 'alone' : 'others'), ledger.head().index],
    [tokenHighWaterKey(ws), replica.strong.lastToken],
  ] as const;
  for (const [log, last] of notes) {
    if (ports.written.last(log) < last) ports.written.note(log, last);
  }
}

function isRolledBack(replica: Replica, ledger: Ledger): boolean {
  return (
    isOnlyGroupMember(replica, ledger) &&
    (isBehindNote(replica, ledger, 'alone') || isBehindNote(replica, ledger, 'others'))
  );
}

/** True if the home notes a later entry than the ledger has, decided alone or by other voters. */
function isBehindNote({ ports, ws }: Replica, ledger: Ledger, by: 'alone' | 'others'): boolean {
  return (ports.written?.last(strongLogHighWaterKey(ws, by)) ?? -1) > ledger.head().index;
}
