/**
 * HELLO messages: identity, versions and rights. Peers are admitted only here, with the verdict of
 * `SyncStoreQueries.admit`.
 */
import { wn } from '../../core/hints/commandLine.js';
import type { DeviceId } from '../../core/model/ids.js';
import { SYNC_CREDENTIAL_BYTES_MAX } from '../../core/limits.js';
import { assert, WnError } from '../../core/errors.js';
import { FORMAT_FOR_TEAMS, FORMAT_WITH_MOVES, FORMAT_WITH_PURGES } from '../../core/model/op.js';
import { say } from '../../core/phrase.js';
import {
  ANY_WORKSPACE,
  FIRST_VERSION_FOR_TEAMS,
  FIRST_VERSION_WITH_MOVES,
  FIRST_VERSION_WITH_PACING,
  FIRST_VERSION_WITH_PURGES,
  type HelloMessage,
} from './frames.js';
import { refusalError, UPDATE_HINT } from './refusal.js';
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
  if (common.length === 0) {
    throw refusalError(
      'version',
      `no protocol version in common: ${versions.join(', ')} here`,
      UPDATE_HINT,
    );
  }
  const verdict = store.admit(hello.device, hello.credential);
  const meant = [peer, expected].every((device) => device === null || device === hello.device);
  // A member that wants another copy may not know the workspace's id (see `handover.ts`).
  const same = hello.workspace === store.workspace || hello.workspace === ANY_WORKSPACE;
  if (!meant || !same || !(verdict.ok || verdict.mayBeMember)) throw notAdmittedError();
  if (!verdict.ok) onUnknownMember();
  const version = Math.max(...common);
  checkPeerReadsFormat(store, version);
  // Versions 5 and 6 change nothing else, so a device may go back to the program before them.
  const spoken = Math.min(
    store.checkpoint(hello.device)?.version ?? 0,
    FIRST_VERSION_WITH_MOVES - 1,
  );
  if (version < Math.min(spoken, Math.max(...versions))) {
    throw refusalError(
      'version',
      `this device now uses version ${version} of the protocol, but used ${spoken} before`,
      say`update wn on that device (see ${wn('help', ['update'])})`,
    );
  }
  return version;
}

/** For each format, newest first: the protocol version that promises to read it, and its cause. */
const FORMAT_NEEDS = [
  [FORMAT_FOR_TEAMS, FIRST_VERSION_FOR_TEAMS, 'this workspace was upgraded to format 4'],
  [FORMAT_WITH_PURGES, FIRST_VERSION_WITH_PURGES, 'files were purged in this workspace'],
  [
    FORMAT_WITH_MOVES,
    FIRST_VERSION_WITH_MOVES,
    'a storage decides or has decided in this workspace',
  ],
] as const;

/** The first version of the protocol whose programs read this format. */
export function protocolForFormat(format: number): number {
  return FORMAT_NEEDS.find(([since]) => format >= since)?.[1] ?? 1;
}

/** Throws `version` if a peer with this version of the protocol can't read the workspace. */
export function checkPeerReadsFormat(store: Pick<GreetingStore, 'strong'>, version: number): void {
  if (version >= FIRST_VERSION_FOR_TEAMS) return;
  const format = store.strong?.format?.() ?? 1;
  for (const [since, needed, cause] of FORMAT_NEEDS) {
    if (format >= since && version < needed)
      throw refusalError('version', `${cause}, which needs a newer wn`, UPDATE_HINT);
  }
}

/** Version 0.1.0 sends no ABOUT, but it is the only one that doesn't offer protocol 7. */
export function programOfHello(hello: HelloMessage | undefined): string | null {
  return hello?.versions.every((version) => version < FIRST_VERSION_WITH_PACING) ? '0.1.0' : null;
}
