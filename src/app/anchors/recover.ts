/**
 * `wn anchors recover`: continues the group from this repository after a majority of its voters is
 * lost for good, or after its decisions have forked. Only the device that made the workspace, or with a roster an owner's, may do this, or a user with the recovery
 * key. First fetches ledger entries from everybody within reach.
 */
import type { Ledger } from '../../consensus/ledger/ledger.js';
import { LEDGER_CHECKPOINT_PATH } from '../../consensus/ledger/ledgerIndex.js';
import { LEDGER_LOG_PATH } from '../../consensus/ledger/records.js';
import { nonEmpty } from '../../core/collections.js';
import { WnError, rethrowIfBug } from '../../core/errors.js';
import { corrected, wn } from '../../core/hints/commandLine.js';
import { unfinished } from '../../core/hints/commandName.js';
import { say } from '../../core/phrase.js';
import { firstFew } from '../../core/text/firstFew.js';
import { isUnanswered } from '../../core/retry.js';
import { showId } from '../../core/model/ids.js';
import { fieldAddressKey, type NumberWrite } from '../../consensus/strong/draws.js';
import type { StrongState } from '../../consensus/strong/state.js';
import { sameConfiguration, storageOf } from '../../consensus/strong/configuration.js';
import {
  vouchForRecoveredEntries,
  type RecoveryOptions,
} from '../../consensus/ledger/succession.js';
import type { ConsensusClient } from '../group/client.js';
import { missingHistoryError } from '../group/ledgerCopy.js';
import {
  ownMemberIfAlone,
  lacksMajorityWithout,
  membersWithoutVoteRight,
} from '../group/membership.js';
import { decidingRemoteOf, isRolledBackStorage } from '../remotes/decidingStorage.js';
import { storageRemotesOf } from '../remotes/endpoint.js';
import { isDeviceRefused, wasDeviceRevoked } from '../remotes/refusals.js';
import { warnEvenIfQuiet } from '../workspace/context.js';
import { ledgerStoreOf } from '../workspace/ledger.js';
import { firstUnreadableEntry, lacksEntries } from '../workspace/ledgerDamage.js';
import { isForked, removeKeptBranches } from '../workspace/ledgerForks.js';
import { takeRecovery } from '../workspace/ledgerSync.js';
import { holdsAnyCapability, recoveryRightOf } from '../group/requests/rights.js';
import { beginNewGroup } from '../group/rollback.js';
import type { Replica } from '../../repo/replica.js';
import { readRecoveryKey } from '../workspace/recoveryKey.js';
import { allCounters } from '../group/counters.js';
import { stoppingNumbers, unpassedVoidToken } from '../group/void/voidState.js';
import { keepFormerLedger } from '../workspace/voidRecord.js';
import {
  chooseBranch,
  highestNumbers,
  raiseAsLoneVoter,
  showNumber,
  type ShownNumber,
} from './settleFork.js';
import { collectDecisions, type DroppedDecisions } from './collectDecisions.js';
import { ownSeat } from './votingRight.js';
import { USUAL_SKIP } from '../group/voterRenewal.js';

const SLOW_STORAGE_MS = 60_000;

export interface GroupRecoveryResult {
  readonly group: string;
  /** The id of the group that lost its majority. */
  readonly predecessor: string;
  /** The last entry of the lost group that still counts. */
  readonly upTo: number;
  /** The number of voters of the lost group. */
  readonly without: number;
  /** The places whose later decisions are void, if they have any. */
  readonly dropped: readonly DroppedDecisions[];
  /** The number of known decisions that are void: on another branch of a fork, or lost to damage. */
  readonly voided?: number;
  /** Fields that now have the number which a void decision had given them. */
  readonly raised?: readonly ShownNumber[];
  /** The counters, with the number after which their draws go on. Absent if there are none. */
  readonly counters?: readonly ShownNumber[];
  /** Present if the group wasn't replaced. `group` is then the same as `predecessor`. */
  readonly dryRun?: true;
}

export interface RecoverLostGroupOptions {
  /** The recovery key's file. If undefined, uses this device's own key. */
  readonly key: string | undefined;
  readonly timeoutMs: number;
  readonly dryRun?: boolean;
  /** How many numbers each counter leaves out, since jobs may have drawn some that no copy has seen. */
  readonly skip?: number | undefined;
}

/** Throws `conflict` if the group still decides, `partly` if counters need `skip`, `denied` or `invalid`. */
export async function recoverLostGroup(
  group: ConsensusClient,
  asked: RecoverLostGroupOptions,
): Promise<GroupRecoveryResult> {
  const { key, timeoutMs, dryRun = false } = asked;
  const { replica, signer } = group.repository;
  const { lockTimeoutMs } = group.context;
  await recoveryAuthority(group, key);
  await checkGroupIsLost(group, timeoutMs);
  const before = (await group.ledger()).state.configuration;
  const dropped = await collectDecisions(group, timeoutMs);
  const { state } = await group.ledger();
  // The entries may show that others decide by now, who weren't asked yet.
  if (!sameConfiguration(before, state.configuration)) return recoverLostGroup(group, asked);
  const storage = decidingRemoteOf(group.repository);
  // A storage that a patient pull could read may only be slow.
  if (storage !== null && dropped.every(({ place }) => place !== storage.name))
    await checkGroupIsLost(group, Math.max(timeoutMs, SLOW_STORAGE_MS));
  const chosenSkip = asked.skip ?? (dryRun ? 0 : await askForSkip(group));
  // No other copy has brought the damaged entry, so the log can only go on from the one before it.
  if (!dryRun) await ledgerStoreOf(replica).setAsideUnreadable();
  const unreadable = firstUnreadableEntry(replica.ports.storage);
  const { replacement, upTo, voided, numbers } = await chooseBranch(replica, await group.ledger());
  const losses = { dropped, ...(voided > 0 && { voided }) };
  const show = (writes: readonly NumberWrite[]): readonly ShownNumber[] =>
    writes.map((write) => showNumber(replica, write));
  if (dryRun)
    return {
      group: showId(state.group.id),
      ...endOf(state),
      upTo: Math.min(upTo, unreadable - 1),
      ...losses,
      ...nonEmpty({
        counters: show(
          planNumbers(replica, await group.ledger(), numbers, chosenSkip ?? 0).counters,
        ),
      }),
      dryRun,
    };
  if (replacement !== null) await takeRecovery(replica, replacement, true);
  // The entries that have come since may have drawn from another counter, or changed the owners.
  const skip = chosenSkip ?? (await askForSkip(group)) ?? 0;
  const by = await recoveryAuthority(group, key);
  const voter = await ownSeat(replica);
  const own = await signer();
  const { seen, counters } = planNumbers(replica, await group.ledger(), numbers, skip);
  const result = await ledgerStoreOf(replica).grow(lockTimeoutMs, async (ledger) => {
    const old = ledger.state;
    const options = { nowMs: replica.ports.clock.wallMs(), voter, signer: own, by };
    await beginNewGroup(replica, ledger, options);
    if (storageOf(old.configuration) !== null) await vouchForRecoveredEntries(ledger, options);
    const raised = await raiseAsLoneVoter(replica, ledger, own, seen);
    if (skip > 0) await raiseAsLoneVoter(replica, ledger, own, counters);
    return { group: showId(ledger.state.group.id), ...endOf(old), raised };
  });
  await removeKeptBranches(replica);
  // A storage that decided is lost or damaged, and its slots show every copy that.
  if (storage === null) await tellStorages(group, timeoutMs);
  const { raised, ...recovered } = result;
  if (voided + skip + raised.length > 0 || replacement !== null) await group.updateFiles();
  return {
    ...recovered,
    ...losses,
    ...nonEmpty({ raised: show(raised), counters: show(counters) }),
  };
}

/**
 * CI jobs keep no copy, so no copy can prove that it knows a counter's last number. Only the user can
 * say how many numbers the jobs may have drawn. Null if there is no counter.
 */
async function askForSkip(group: ConsensusClient): Promise<number | null> {
  const { context } = group;
  const { replica } = group.repository;
  const { counters } = planNumbers(replica, await group.ledger(), [], 0);
  if (counters.length === 0) return null;
  const shown = counters.map((write) => showNumber(replica, write));
  const names = firstFew(shown.map(({ path, field, value }) => `${path}#${field} after ${value}`));
  const risk = `numbers that this copy hasn’t seen could go out twice: ${names}`;
  if (context.interactive) {
    await warnEvenIfQuiet(context, risk);
    const text = `Skip the next ${USUAL_SKIP} numbers of each counter`;
    if (await context.prompter.confirm(context, { text, flag: '--skip N' })) return USUAL_SKIP;
  }
  const line = corrected('anchors recover', { flags: { skip: USUAL_SKIP } });
  throw new WnError('partly', risk, {
    safe: 'the group wasn’t replaced',
    hint: say`skip more numbers than CI jobs and other devices can have drawn since the last sync, or 0 if they drew none: ${line}`,
    details: { counters: shown },
  });
}

/**
 * A copy that syncs only through a storage would otherwise miss the recovery, and keep its void numbers
 * to itself. After a failure, the next sync does this.
 */
async function tellStorages(group: ConsensusClient, timeoutMs: number): Promise<void> {
  const pushes = storageRemotesOf(group.repository).map((remote) =>
    group.exchange(remote, 'push', timeoutMs).catch(rethrowIfBug),
  );
  await Promise.all(pushes);
}

/** `seen` are the numbers of void decisions. `counters` have the highest known number, plus `skip`. */
function planNumbers(
  replica: Replica,
  ledger: Ledger,
  ofBranches: readonly NumberWrite[],
  skip: number,
): Record<'seen' | 'counters', readonly NumberWrite[]> {
  const noted = stoppingNumbers(replica, ledger);
  const seen = highestNumbers([...ofBranches, ...noted]);
  const known = [...allCounters(replica, ledger), ...noted];
  const keys = new Set(known.map(fieldAddressKey));
  const counters = highestNumbers([...known, ...seen])
    .filter((write) => keys.has(fieldAddressKey(write)))
    .map((write) => ({ ...write, value: write.value + skip }));
  return { seen, counters };
}

function endOf({
  group,
  index,
  configuration,
}: StrongState): Pick<GroupRecoveryResult, 'predecessor' | 'upTo' | 'without'> {
  return { predecessor: showId(group.id), upTo: index, without: configuration.voters.length };
}

/** Throws `conflict` if a majority answers or this repository decides alone, and `denied` if anchors refuse. */
async function checkGroupIsLost(group: ConsensusClient, timeoutMs: number): Promise<void> {
  const { replica } = group.repository;
  const ledger = await group.ledger();
  // Nothing but a recovery raises the fencing tokens.
  if (isForked(replica) || unpassedVoidToken(replica) !== null) return;
  const isAlone = (await ownMemberIfAlone(replica, ledger)) !== null;
  if (isAlone && firstUnreadableEntry(replica.ports.storage) !== Infinity) return;
  if (!isAlone || lacksEntries(replica, ledger)) {
    // Asks the group even if its known voters are revoked, because it may have new voters by now.
    const fault = await group.refresh(timeoutMs).then(() => null, rethrowIfBug);
    if (await isMajorityRevoked(group)) return;
    if (isUnanswered(fault)) return;
    // An anchor that has lost the workspace gives the same refusal as one that decides without this device.
    if (fault !== null && isDeviceRefused(fault)) {
      throw new WnError('denied', 'the anchors refuse this device, and may still decide', {
        safe: 'nothing was changed',
        hint: say`if they have lost their data, stop them and run this again; if this device was removed: ${wn('doctor')}`,
      });
    }
    if (fault !== null) throw fault;
  }
  throw new WnError('conflict', 'the group still decides: there is nothing to recover', {
    safe: 'nothing was changed',
    hint: say`to replace a member: ${unfinished('anchors add')}, then ${unfinished('anchors remove')}`,
  });
}

/**
 * True if no majority is left without revoked voters. Their answers don't count: a stolen anchor
 * must not prevent its own replacement.
 */
async function isMajorityRevoked(group: ConsensusClient): Promise<boolean> {
  const { replica } = group.repository;
  const { configuration } = (await group.ledger()).state;
  const rightless = membersWithoutVoteRight(replica, configuration);
  const revoked = rightless.filter(({ device }) => wasDeviceRevoked(replica, device));
  return holdsAnyCapability(replica) && lacksMajorityWithout(configuration, revoked);
}

/** Throws `denied`, `invalid` or `not_found`. */
async function recoveryAuthority(
  group: ConsensusClient,
  file: string | undefined,
): Promise<RecoveryOptions['by']> {
  const { replica, signer } = group.repository;
  if (replica.genesis === null) throw missingHistoryError();
  const key =
    file === undefined ? await signer() : readRecoveryKey(group.context, replica, file).key;
  const identity = (await group.ledger()).state.group;
  const by = recoveryRightOf(replica, identity, key);
  if (by === null) {
    const who = identity.roster.isStarted
      ? 'an owner’s device'
      : 'the device that made the workspace';
    throw new WnError('denied', `only ${who} can do this, or somebody with the recovery key`, {
      safe: 'nothing was changed',
      hint: 'run it there, or give --key FILE',
    });
  }
  if (file === undefined || holdsAnyCapability(replica)) return by;
  throw new WnError('denied', 'this device has no valid right here', {
    safe: 'nothing was changed',
    hint: say`give it one first, with the same key: ${wn('recover', { key: 'FILE' })}`,
  });
}

/**
 * `wn anchors recover --follow-storage`: gives up the decisions that the deciding storage has lost.
 * Changes only this copy, so it needs no special right. Throws `conflict` if nothing is lost.
 */
export async function followStorage(
  group: ConsensusClient,
  timeoutMs: number,
): Promise<GroupRecoveryResult> {
  const { replica } = group.repository;
  const { storage } = replica.ports;
  const { lockTimeoutMs } = group.context;
  const remote = decidingRemoteOf(group.repository);
  const fault = remote && (await group.refresh(timeoutMs).then(() => null, rethrowIfBug));
  if (remote === null || fault === null) {
    throw new WnError('conflict', 'no storage has lost decisions that this copy has', {
      safe: 'nothing was changed',
      hint: say`to see who decides: ${wn('anchors status')}`,
    });
  }
  if (!isRolledBackStorage(fault)) throw fault;
  const store = ledgerStoreOf(replica);
  const removeLedger = async (): Promise<void> => {
    await keepFormerLedger(replica);
    for (const path of [LEDGER_CHECKPOINT_PATH, LEDGER_LOG_PATH]) await storage.remove(path);
    store.forget();
  };
  const renew = (): Promise<void> => replica.renew(() => store.append(lockTimeoutMs, removeLedger));
  await replica.transact(renew, lockTimeoutMs);
  const { shortfall } = await group.exchange(remote, 'pull', timeoutMs);
  if (shortfall !== null) throw shortfall;
  await group.updateFiles();
  const { state } = await group.ledger();
  const id = showId(state.group.id);
  const dropped = [{ place: 'this copy', why: `${remote.name} has lost it` }];
  return { group: id, predecessor: id, upTo: state.index, without: 0, dropped };
}
