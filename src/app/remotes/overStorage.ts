/**
 * Exchanges commits through a storage: a folder that another program syncs, or a service that keeps
 * files. `sync/storage` does the work.
 */
import { signerFromSeed } from '../../core/model/crypto.js';
import { fromHex, toHex } from '../../core/bytes.js';
import { assert, WnError, rethrowIfBug, messageAndHint } from '../../core/errors.js';
import { say, type UserText } from '../../core/phrase.js';
import type { Clock, FileStorage } from '../../core/ports.js';
import type { StorageAddress } from '../../node/storage/openFileStorage.js';
import type { Remote } from '../../repo/config/api.js';
import { isRunner, isSilentRunner } from '../../repo/introduction.js';
import { omitsFolders } from '../../repo/omittedFolders.js';
import { countEndings } from '../../repo/startingPoint/api.js';
import type { SyncReport } from '../../sync/driver.js';
import { remoteStatePath, writeJsonCache } from '../../sync/remoteFiles.js';
import type { SyncMode } from '../../sync/session/frames.js';
import {
  syncWithStorage,
  type UnusableFileCounts,
  type StorageSyncOutcome,
} from '../../sync/storage/exchangeFiles.js';
import type { HealingOptions } from '../../sync/storage/heal.js';
import { loadStorageState } from '../../sync/storage/memory.js';
import { isSlotName } from '../../sync/storage/names.js';
import type { SlotOptions } from '../../sync/storage/slots.js';
import { hasLogEnded } from '../../sync/storage/goneWriters.js';
import { devicesWithReadRight, knownDevicesOf } from '../../sync/storage/keyring.js';
import { waitAtMost } from '../../core/retry.js';
import { timeLimitClock } from '../../core/terminal.js';
import { SilenceTimer } from '../../core/silenceTimer.js';
import type { SlotSealingInputs } from '../../sync/storage/beginSlots.js';
import { currentKey } from '../../sync/storage/keys.js';
import { countWithNoun } from '../results/counted.js';
import { damageText, storageDamage } from '../results/damage.js';
import { deviceKey, type Repository } from '../workspace/repository.js';
import { openLedger } from '../workspace/ledger.js';
import { refuseAbsentDisk } from './absentDisk.js';
import type { ExchangeContext } from './exchangeContext.js';
import { openStorage } from './connect/openStorage.js';
import { leadsToStorage, slotLogError, type StorageRemote } from './decidingStorage.js';
import { checkTimes } from './earlyCommits.js';
import { gapsOfStorage } from './gaps.js';
import { MISSING_KEY_HINT } from './lag.js';
import { changeRemotes, saveMissingKeyState } from './remotes.js';
import { SecondAddress } from './secondAddress.js';
import { stateForTurn, takeStorageTurn, type StorageTurn } from './storageTurn.js';
import { warnOfOtherWorkspaces } from './twoWorkspaces.js';
import type { Bandwidth } from '../../sync/tokenBucket.js';

export async function exchangeOverStorage(
  exchange: ExchangeContext,
  remote: StorageRemote,
  address: StorageAddress,
  mode: SyncMode,
): Promise<SyncReport> {
  const { context, here, settings } = exchange;
  const { replica } = here;
  const { slots, urgency } = settings;
  const noteDisk =
    address.kind === 'folder' ? await refuseAbsentDisk(here, remote, address.folder) : null;
  // Renewals of a claim take the lock often, and for a moment.
  const lockMs = replica.strong.storage === null ? 0 : (slots?.requestMs ?? context.lockTimeoutMs);
  const turn = await takeStorageTurn(replica, remote.name, lockMs, urgency !== undefined);
  const { isOvertaking } = turn;
  const needsOnlySlots = urgency === 'renewal';
  let opened: FileStorage | null = null;
  let isComplete = false;
  try {
    // A decider waits by itself, because it knows how much time it has.
    const use = { isOvertaking, needsOnlySlots, waitMsMax: slots && 0 };
    opened =
      settings.openedStorage?.take(here, remote.name) ??
      openStorage(context, address, here, remote.name, use);
    const silenceMs = slots?.requestMs ?? settings.storageSilenceMs;
    if (silenceMs !== undefined) opened = impatient(opened, timeLimitClock(context), silenceMs);
    const report = await exchangeInTurn(exchange, remote, address, opened, turn, mode);
    isComplete = report.ok;
    return report;
  } finally {
    turn.release();
    await opened?.close(isComplete);
    await noteDisk?.();
  }
}

async function exchangeInTurn(
  exchange: ExchangeContext,
  remote: StorageRemote,
  address: StorageAddress,
  opened: FileStorage,
  turn: StorageTurn,
  mode: SyncMode,
): Promise<SyncReport> {
  const { context, here, shared, warnings, gaps, settings } = exchange;
  const { replica, location } = here;
  const { clock, rng, deflate } = replica.ports;
  const startedMs = clock.monotonicMs();
  const traffic = { bytes: 0, requests: 0 };
  const { slots, urgency } = settings;
  const isPartial = turn.isOvertaking || urgency === 'renewal';
  const isLimited = address.kind !== 'folder' && !isPartial && slots === undefined;
  const storage = measured(
    opened,
    traffic,
    isLimited ? context.bandwidth : undefined,
    exchange.noteSent,
  );
  const seed = async (): Promise<Uint8Array> => (await deviceKey(context, location)).seed;
  const state = await stateForTurn(replica, remote.name, turn);
  // A request shows no progress while it runs, but has a time-out of its own.
  const downloads = shared.downloads.join(Infinity);
  try {
    let { memory } = state;
    const isFirstExchange = memory.keys.length === 0;
    const outcome = await shared.read(() =>
      syncWithStorage(
        {
          ...{ ...state, storage, clock, rng, deflate, seed, downloads },
          store: shared.store(),
          skipsLargeFiles: isPartial,
          skipsSomeFiles: omitsFolders(replica.config),
          healing: healingOptions(exchange, address),
          name: () => replica.config.name,
          readers: () => devicesWithReadRight(replica),
          isKnown: knownDevicesOf(replica),
          searchesAll: settings.searchesAll === true,
          onlyChunks: settings.onlyChunks === true,
          isSilent: isSilentRunner(replica),
          isRunner: isRunner(replica),
          hasEnded: (span) => hasLogEnded(replica, span),
          signer: async () => signerFromSeed(await seed()),
          keep: (now) => state.keep((memory = now)),
          signal: context.interruption.signal,
          startingPoints: isRunner(replica)
            ? undefined
            : { endings: () => countEndings(replica), toStore: settings.startingPoint },
          slots: slotOptions(exchange, remote, address),
        },
        mode === 'follow' ? 'sync' : mode,
      ),
    );
    // A push needs no file from there. But a missing key may mean that this device was revoked.
    const unread = outcome.unread.filter(({ why }) => mode !== 'push' || why === 'locked');
    const found = gapsOfStorage(exchange.here.replica, remote.name, unread);
    const takesCommits = mode !== 'push' && settings.onlyChunks !== true;
    if (outcome.error === null && (takesCommits || !gaps.has(remote.name)))
      gaps.set(remote.name, found);
    const others = { ...outcome.troubles };
    for (const { why } of unread) others[why === 'missing' ? 'late' : why] = 0;
    warnings.push(...warningsAbout(others).map((warning) => say`${remote.name}: ${warning}`));
    await reportHealing(exchange, remote.name, outcome);
    if (isFirstExchange && outcome.error === null && mayListAll(address, context.interactive))
      await warnOfOtherWorkspaces(context, here, remote.name, opened);
    if (outcome.sameAs !== undefined) await noteSameAs(exchange, remote, outcome.sameAs);
    if (slots !== undefined) slots.outcome = outcome.slots;
    if (outcome.slots?.state === 'lost' || outcome.slots?.state === 'absent') {
      warnings.push(messageAndHint(slotLogError(remote.name, outcome.slots.state)));
    }
    const { error, sent, added, pending, chunks, forks, have } = outcome;
    const isWhole = error === null && !isPartial && settings.onlyChunks !== true;
    const isEarly = isWhole && (await checkTimes(exchange, remote, address, opened, mode, sent));
    // Files of a storage may appear in any order, so a gap alone is no refusal.
    const hasRefused = outcome.rejected.some(({ followsGap }) => followsGap !== true);
    const rejected = hasRefused ? outcome.rejected : [];
    const isLocked = outcome.troubles.locked > 0;
    // An exchange that failed may have stopped before the segments whose key is missing. So only a
    // successful exchange clears the record of a missing key.
    if (isLocked || error === null) await saveMissingKeyState(replica.ports, remote.name, isLocked);
    return {
      ...{ peer: null, error, sent, heldBack: 0, received: added, pending, rejected },
      ...{ blobsSent: 0, blobsReceived: chunks.size, blobsAbsent: 0, forksProven: forks },
      ...{ wentBack: false, peerHave: have, ok: error === null, forks: [], rejectedByPeer: [] },
      ...{ keepsAllVersions: true, isPartial, downloads, peerHoldsBack: isEarly },
      ...(memory.absent.length > 0 && { peerLacksChunks: memory.absent }),
      ...{ bytes: traffic.bytes, frames: traffic.requests, ms: clock.monotonicMs() - startedMs },
    };
  } finally {
    downloads.end(false);
  }
}

/** A listing of a whole bucket or host may be long, so only a person at a terminal gets that. */
function mayListAll({ kind }: StorageAddress, isInteractive: boolean): boolean {
  return isInteractive || kind === 'folder' || kind === 'git-https' || kind === 'git-ssh';
}

/** Lets `decidingRemoteOf` choose this remote. Each exchange checks the declaration again. */
async function noteSameAs(
  { here: { replica }, shared }: ExchangeContext,
  { name }: Remote,
  sameAs: string | null,
): Promise<void> {
  const known = replica.config.remotes.find((each) => each.name === name);
  if (known === undefined || (known.sameAs ?? null) === sameAs) return;
  const noted = ({ sameAs: _, ...rest }: Remote): Remote =>
    sameAs === null ? rest : { ...rest, sameAs };
  await shared.write(() =>
    changeRemotes(replica, (all) => all.map((each) => (each.name === name ? noted(each) : each))),
  );
}

function slotOptions(
  { here: { replica }, settings: { slots } }: ExchangeContext,
  { inPlaceOf }: StorageRemote,
  address: StorageAddress,
): SlotOptions {
  return {
    isThisStorage: (url) =>
      url === inPlaceOf || (address.kind !== 'folder' && leadsToStorage(url, address)),
    declarationFor: (deciding) => {
      const second = new SecondAddress(replica.ws, deciding, address);
      const isValid = async (statement: Uint8Array): Promise<boolean> => {
        const signer = second.signerOf(statement, (await openLedger(replica)).state.group);
        const chain = signer && replica.authority.chainOf(signer.cap);
        return signer !== null && (chain === null || !replica.authority.isRevoked(chain, null));
      };
      return { fileName: second.fileName, isValid };
    },
    trustsEntries: inPlaceOf !== undefined,
    endedPeriods: async () => (await openLedger(replica)).endedStoragePeriods(),
    entryHash: async (index) => {
      const ledger = await openLedger(replica);
      return index > ledger.head().index ? null : toHex(ledger.entryHash(index));
    },
    revocations: () => replica.authority.revocations.all.length,
    ...(slots?.next && { next: slots.next }),
  };
}

/** What `beginSlotLog` needs. Call it after a sync with the remote, which has shared a key. */
export async function slotSealingInputs(
  { replica }: Repository,
  { name }: Remote,
): Promise<SlotSealingInputs> {
  const { storage, clock, rng, deflate } = replica.ports;
  const { keys } = await loadStorageState(storage, name);
  const readers = new Set(devicesWithReadRight(replica));
  const key =
    currentKey(keys, (device) => readers.has(device), knownDevicesOf(replica)) ?? keys.at(-1);
  assert(key !== undefined, `a sync with ${name} has left no key`);
  return { workspace: replica.ws, key: fromHex(key.key), clock, rng, deflate };
}

/** Gives up the requests of a decision after `ms` of silence. Segments and packs may be large, and take their time. */
export function impatient(storage: FileStorage, clock: Clock, ms: number): FileStorage {
  const { conditional } = storage;
  const limited = <T>(request: Promise<T>): Promise<T> =>
    new Promise((resolve, reject) => {
      const giveUp = (): void =>
        reject(
          new WnError('unreachable', 'no answer in time', {
            safe: 'nothing is lost',
            hint: 'on a slow link, wait longer: --timeout 30s',
            details: { reason: 'no_answer' },
          }),
        );
      const timer = new SilenceTimer(clock, ms, giveUp, () => storage.activity?.() ?? 0);
      void request.then(resolve, reject).finally(() => timer.stop());
    });
  return {
    list: (prefix) => limited(storage.list(prefix)),
    get: (name) => (isSlotName(name) ? limited(storage.get(name)) : storage.get(name)),
    willGet: (names) => storage.willGet?.(names),
    put: (files, only) => storage.put(files, only),
    delete: (names, when) => limited(storage.delete(names, when)),
    deletesOnlyAsListed: storage.deletesOnlyAsListed === true,
    ...(conditional && {
      conditional: {
        isAtomic: conditional.isAtomic,
        create: (files) => limited(conditional.create(files)),
        timeMs: () => limited(conditional.timeMs()),
      },
    }),
    close: (isComplete) => waitAtMost(clock, ms, storage.close(isComplete)),
  };
}

/** Adds up requests and the size of all files that are read and written, and limits their rate. */
function measured(
  storage: FileStorage,
  traffic: { bytes: number; requests: number },
  bandwidth: Bandwidth | undefined,
  onSent: (bytes: number) => void,
): FileStorage {
  const count = <T>(request: Promise<T>): Promise<T> => {
    traffic.requests += 1;
    return request;
  };
  return {
    list: (prefix) => count(storage.list(prefix)),
    get: async (name) => {
      const bytes = await count(storage.get(name));
      traffic.bytes += bytes?.byteLength ?? 0;
      await bandwidth?.receiving(bytes?.byteLength ?? 0);
      return bytes;
    },
    willGet: (names) => storage.willGet?.(names),
    put: async (files, only) => {
      const size = files.reduce((sum, [, bytes]) => sum + bytes.byteLength, 0);
      await bandwidth?.sending(size);
      const tags = await count(storage.put(files, only));
      traffic.bytes += size;
      onSent(size);
      return tags;
    },
    delete: (names, when) => count(storage.delete(names, when)),
    deletesOnlyAsListed: storage.deletesOnlyAsListed === true,
    ...(storage.conditional && { conditional: storage.conditional }),
    close: () => storage.close(),
  };
}

/** Warnings about files in the storage that couldn't be used. They leave this copy as it is. */
function warningsAbout({ gone, damaged, late, locked }: UnusableFileCounts): readonly UserText[] {
  const of = (count: number, text: UserText): readonly UserText[] =>
    count === 0 ? [] : [say`${countWithNoun(count, 'file')} there ${text}`];
  return [
    ...of(
      gone,
      'disappeared; another program may still bring them, so wn waits an hour before it uploads that much again',
    ),
    ...of(damaged, 'can’t be opened: not whole yet, damaged or swapped; wn tries again next time'),
    ...of(
      late,
      `${late === 1 ? 'waits' : 'wait'} for others that are missing; wn tries again next time`,
    ),
    ...of(
      locked,
      say`${locked === 1 ? 'is' : 'are'} encrypted with a key that this device lacks; ${MISSING_KEY_HINT}`,
    ),
  ];
}

/** Reading this much of a folder takes a few milliseconds. */
const WHOLE_FOLDER_BYTES_MAX = 256 * 1024;

/** How an exchange heals each kind of storage, and what it says about that (`sync/storage/heal.ts`). */
function healingOptions(
  { context, here, settings: { budget, acceptsLoss = false } }: ExchangeContext,
  { kind }: StorageAddress,
): HealingOptions {
  const isFolder = kind === 'folder';
  // Nobody should wait for a download that they didn't ask for, and a pipeline pays for each request.
  const reads =
    budget !== undefined && !isRunner(here.replica) && (isFolder || !context.interactive);
  // A server polls too often to read even a small folder each time.
  const wholeBytesMax = isFolder && budget?.kind !== 'server' ? WHOLE_FOLDER_BYTES_MAX : 0;
  const hostChecksFiles = kind === 'git-https' || kind === 'git-ssh';
  return {
    isCarried: isFolder,
    hostChecksFiles,
    acceptsLoss,
    ...(reads && { sample: { budget, wholeBytesMax } }),
  };
}

/** Records what was healed, so that the next sync or `wn up` says it once. The rest is a finding. */
async function reportHealing(
  { shared, warnings, givenUp }: ExchangeContext,
  remote: string,
  { healed, deleted, lost }: StorageSyncOutcome,
): Promise<void> {
  const { replica } = shared;
  if (deleted > 0) givenUp.push(`deleted ${countWithNoun(deleted, 'damaged file')} in ${remote}`);
  if (lost > 0) warnings.push(damageText(storageDamage(remote, lost)));
  const [{ storage }, record] = [replica.ports, remoteStatePath(remote, 'damaged')];
  // An error of this disk must not hide the result of the exchange.
  await (lost > 0 ? writeJsonCache(storage, record, { lost }) : storage.remove(record)).catch(
    rethrowIfBug,
  );
  if (healed === 0) return;
  const note = (): Promise<void> => replica.knownDamage.noteHealedStorage(remote, healed);
  // The storage is healed also if this copy is too busy to note that.
  await shared.write(() => replica.transact(note)).catch(rethrowIfBug);
}
