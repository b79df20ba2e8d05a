/**
 * HELLO messages: identity, versions and rights. Peers are admitted only here, with the verdict of
 * `SyncStoreQueries.admit`.
 */
import { wn } from '../../core/hints/commandLine.js';
import type { DeviceId } from '../../core/model/ids.js';
import { SYNC_CREDENTIAL_BYTES_MAX } from '../../core/limits.js';
import { assert, WnError } from '../../core/errors.js';
import { say } from '../../core/phrase.js';
import { ANY_WORKSPACE, type HelloMessage } from './frames.js';
import { noCommonVersionError, refusalError } from './refusal.js';
import type { SyncStoreQueries } from './store.js';

/** What a greeting needs of a store. A job without a copy has no more than this. */
export type GreetingStore = Pick<
  SyncStoreQueries,
  'workspace' | 'device' | 'credential' | 'admit' | 'checkpoint' | 'strong'
>;

export interface GreetingConfig<Store extends GreetingStore = SyncStoreQueries> {
  readonly store: Store;
  /** The device proven by the transport; null if there is no proof. */
  readonly peer: DeviceId | null;
  /** The device that the dialler wants to reach; null for any. */
  readonly expected: DeviceId | null;
  /** The device that answered last time. A wrong guess costs a round trip. */
  readonly likely: DeviceId | null;
  readonly nonce: Uint8Array;
  readonly versions: readonly number[];
}

/**
 * Returns the same refusal for every reason. It reveals neither whether the workspace exists nor
 * which right is missing.
 */
export function notAdmittedError(): WnError {
  return refusalError('denied', 'no such workspace here, or no right to it');
}

export function makeHello(
  config: GreetingConfig<GreetingStore>,
  mode: HelloMessage['mode'],
): HelloMessage {
  const { store, versions, nonce } = config;
  const credential = store.credential();
  assert(
    credential.byteLength <= SYNC_CREDENTIAL_BYTES_MAX,
    () =>
      `a credential has at most ${SYNC_CREDENTIAL_BYTES_MAX} bytes, got ${credential.byteLength}`,
  );
  const { workspace, device } = store;
  return { type: 'hello', versions, workspace, device, mode, credential, nonce };
}

/** True if a pull may bring the entry that admits the peer. */
export function isUnknownMemberError(error: WnError | null): boolean {
  return error?.details['reason'] === UNKNOWN_MEMBER;
}

const UNKNOWN_MEMBER = 'unknown_member';

export function unknownMemberError(): WnError {
  const { message, details } = notAdmittedError();
  return new WnError('denied', message, { details: { ...details, reason: UNKNOWN_MEMBER } });
}

/** After a pull from a peer that may be a member. If a storage decides, only its entries can show that. */
export function checkProvenByNow(store: GreetingStore, { device, credential }: HelloMessage): void {
  if (!store.admit(device, credential).ok && store.strong?.storage?.() == null)
    throw notAdmittedError();
}

/**
 * Returns the protocol version to use with this peer. Throws `version` if there is no common one,
 * or if the peer went below the version of the last session. Throws `denied`, with the same text,
 * for every other reason. The store is asked even for a wrong workspace, so that timing reveals
 * nothing.
 */
export function admitAndPickVersion(
  config: GreetingConfig<GreetingStore>,
  hello: HelloMessage,
  onUnknownMember = (): void => {
    throw unknownMemberError();
  },
): number {
  const { store, peer, expected, versions } = config;
  const common = hello.versions.filter((version) => versions.includes(version));
  if (common.length === 0) throw noCommonVersionError(versions, hello.versions);
  const verdict = store.admit(hello.device, hello.credential);
  const meant = [peer, expected].every((device) => device === null || device === hello.device);
  // A member that wants another copy may not know the workspace's id (see `handover.ts`).
  const same = hello.workspace === store.workspace || hello.workspace === ANY_WORKSPACE;
  if (!meant || !same || !(verdict.ok || verdict.mayBeMember)) throw notAdmittedError();
  if (!verdict.ok) onUnknownMember();
  const version = Math.max(...common);
  const spoken = store.checkpoint(hello.device)?.version ?? 0;
  if (version < Math.min(spoken, Math.max(...versions))) {
    throw refusalError(
      'version',
      `this device now uses version ${version} of the protocol, but used ${spoken} before`,
      say`update wn on that device (see ${wn('help', ['update'])})`,
    );
  }
  return version;
}
