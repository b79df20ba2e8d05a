/** Finds the remote of the storage that decides, and says what to do if its slots are wrong. */
import { hasCode, orNull, WnError } from '../../core/errors.js';
import { unfinished } from '../../core/hints/commandName.js';
import { isLastingLoginFailure } from '../../core/retry.js';
import { elsewhere, wn } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import type { StorageAddress } from '../../node/storage/openFileStorage.js';
import type { Remote } from '../../repo/config/api.js';
import type { SlotLogState } from '../../sync/storage/slots.js';
import type { Repository } from '../workspace/repository.js';
import { parseAddressOfKind } from './connect/address.js';
import { MISSING_KEY_HINT } from './lag.js';

export interface StorageRemote extends Remote {
  /**
   * The address in the ledger of the storage that decides. Set it to trust this remote as if it were
   * that storage: at a change of its address, and for a recovery.
   */
  readonly inPlaceOf?: string | undefined;
}

/**
 * Null if voters decide. A copy needn't have the storage among its remotes: the ledger has its
 * address.
 */
export function decidingRemoteOf({ replica }: Pick<Repository, 'replica'>): Remote | null {
  const { storage } = replica.strong;
  const address = storage && storageAddressOf(storage.address);
  // The address comes from another device, so it must not name a folder of this machine.
  if (storage === null || address === null || address.kind === 'folder') return null;
  const { remotes } = replica.config;
  const direct = remotes.find(({ url }) => leadsToStorage(url, address));
  const second = remotes.find(({ sameAs }) => sameAs === storage.address);
  // A second address has worked on this device. A learned one may need a login that it lacks.
  const known = direct === undefined || direct.learned ? (second ?? direct) : direct;
  if (known !== undefined) return known;
  const name = `storage-${storage.seat.slice(0, 8)}`;
  // `wn remote set-url` may have given that name another address, and a remote's state goes by name.
  const isTaken = remotes.some((remote) => remote.name === name);
  return { name: isTaken ? `${name}-old` : name, url: storage.address };
}

/**
 * True if both addresses mean the same files. They may differ in the user, and for Git in the
 * protocol. A mirror is another storage: deciding there would fork the log.
 */
export function leadsToStorage(url: string, storage: StorageAddress): boolean {
  const other = storageAddressOf(url);
  return other !== null && placeOf(other) === placeOf(storage);
}

/** Null for any other address. */
export function storageAddressOf(url: string): StorageAddress | null {
  return orNull(() => parseAddressOfKind('storage', url, '/'))?.storage ?? null;
}

/** What identifies a storage. Signed statements contain it, so it can't change (`secondAddress.ts`). */
export function placeOf(address: StorageAddress): string {
  const trimmed = (path: string): string => path.replace(/^\/+|(\.git)?\/*$/g, '');
  switch (address.kind) {
    case 'folder':
      return JSON.stringify([address.kind, address.folder]);
    case 's3':
      return JSON.stringify([address.kind, address.endpoint, address.bucket, address.folder]);
    case 'sftp':
      return JSON.stringify([address.kind, address.host, address.port, address.path]);
    case 'git-https': {
      const { hostname, port, pathname } = new URL(address.url);
      return JSON.stringify(['git', hostname, port, trimmed(pathname), address.branchPrefix]);
    }
    case 'git-ssh': {
      // For any other user, the path may begin in that user's home.
      const path = address.user === 'git' ? trimmed(address.path) : address.url;
      return JSON.stringify([
        'git',
        address.host,
        `${address.port ?? ''}`,
        path,
        address.branchPrefix,
      ]);
    }
  }
}

/** The hint for a deciding storage that isn't at the address in the ledger. */
export function newAddressHint(name: string): UserText {
  return say`if it has a new address: ${wn('remote set-url', [name, 'ADDRESS'])}, and once, as an administrator: ${elsewhere(wn('anchors add', [name]))}`;
}

export function secondAddressCommand(deciding: string, second: string): UserText {
  return elsewhere(wn('anchors add', [deciding], { also: second }));
}

const GO_ON = say`${wn('anchors recover')}, then ${unfinished('anchors add')}`;

/** The error for a storage that can't decide for this copy now. */
export function slotLogError(name: string, state: Exclude<SlotLogState, 'current'>): WnError {
  const details = { reason: `slots_${state}` };
  switch (state) {
    case 'late':
      return new WnError('no_quorum', `${name} lists decisions that haven’t arrived here`, {
        safe: 'nothing was changed',
        hint: 'run the same command again',
        details,
      });
    case 'locked':
      return new WnError('no_quorum', `${name} has decisions whose key this device lacks`, {
        safe: 'nothing was changed',
        hint: MISSING_KEY_HINT,
        details,
      });
    case 'damaged':
      return new WnError('no_quorum', `a decision in ${name} is damaged`, {
        safe: 'nothing was changed',
        hint: say`run ${elsewhere(wn('sync'))} on the devices that have made or seen that decision, then here; if none is left, go on without it: ${GO_ON} ${name}`,
        details,
      });
    case 'absent':
      return new WnError('no_quorum', `${name} decides, but its decisions aren’t there`, {
        safe: 'nothing was changed',
        hint: say`${newAddressHint(name)}; if they were deleted, put them back, or see: ${wn('help', ['anchors'])}`,
        details: { reason: 'slots_lost' },
      });
    case 'lost':
      return new WnError(
        'no_quorum',
        `${name} has lost decisions that this copy has seen: a file was deleted, a push was forced, or an older state was restored`,
        {
          safe: 'nothing was changed',
          hint: say`if only one file is gone, ${wn('sync')} stores it again; otherwise put the newer state back, or go on from this copy: ${GO_ON} ${name}; to drop those decisions here instead: ${wn('anchors recover', { 'follow-storage': true })}`,
          details: { ...details, rolledBack: true },
        },
      );
  }
}

/** True if the storage has an earlier or another log than this copy. */
export function isRolledBackStorage({ details }: WnError): boolean {
  return details['rolledBack'] === true;
}

/** True if the storage answers, but can't decide for this copy until somebody acts. */
export function isBrokenSlotLog({ details: { reason } }: WnError): boolean {
  return reason === 'slots_lost' || reason === 'slots_damaged' || reason === 'slots_locked';
}

const LASTING_REASONS: ReadonlySet<unknown> = new Set([
  'push_refused',
  'fetch_refused',
  'request_refused',
  'no_conditions',
  'slots_lost',
  'slots_damaged',
]);

/** True if the storage has answered, and will answer the same until a person acts. */
export function isLastingRefusal(error: unknown): boolean {
  if (!(error instanceof WnError)) return false;
  const isMissing = hasCode(error.cause, 'not_found');
  return isMissing || LASTING_REASONS.has(error.details['reason']) || isLastingLoginFailure(error);
}
