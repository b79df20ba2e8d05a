/**
 * Exchanges commits with one remote: connects, runs the session, and updates the files there if it
 * is a folder. `exchanges.ts` handles several remotes and the files here.
 */
import { assert, WnError } from '../../core/errors.js';
import { quotedIfNeeded } from '../../core/text/shellWord.js';
import type { DeviceId } from '../../core/model/ids.js';
import { CLOCK_AHEAD_MAX_MS, SSH_LOGIN_MS } from '../../core/limits.js';
import { diskTimeMs } from '../../node/disk/diskClock.js';
import type { Connection } from '../../node/net/connection.js';
import type { DialOptions } from '../../node/net/tcp.js';
import { settleDue } from '../../repo/runs.js';
import type { Replica } from '../../repo/replica.js';
import { settingOf } from '../../repo/config/setting.js';
import type { Remote } from '../../repo/config/settings.js';
import { runSync, type SyncReport } from '../../sync/driver.js';
import type { SyncMode } from '../../sync/session/frames.js';
import { KeptCheckpoints, lastPeer, peerCheckpointPath } from '../../sync/checkpointStore.js';
import { syncStores, takeFrom } from '../../sync/path.js';
import { ReplicaStore } from '../../sync/replicaStore.js';
import type { SharedReplica } from '../../sync/shared.js';
import type { SyncStore } from '../../sync/session/store.js';
import { leaveRemade } from '../../tree/commit/clockAhead.js';
import { parseAddress, type LanAddress } from './connect/address.js';
import { ifNewAnchor } from './adviceFor.js';
import type { Context } from '../workspace/context.js';
import { dial, type StreamAddress } from './connect/dial.js';
import { repositoryAt } from '../workspace/location.js';
import { isLeftBehind } from '../workspace/worktree.js';
import type { Logins } from './connect/loginQueue.js';
import type { LanDiscovery } from './connect/lanMembers.js';
import { rememberMet, rememberRefusal, rememberRemote } from './remotes.js';
import { asThere, openAt, type Repository } from '../workspace/repository.js';
import { widestOf } from '../results/capabilities.js';
import { tellApart, tellHeldBack } from '../results/clocks.js';
import { remoteFile } from '../../sync/remoteFiles.js';

/** State that all exchanges of one command share. Several exchanges may run at the same time. */
export interface Exchanging {
  readonly context: Context;
  readonly here: Repository;
  /** Wraps `here.replica`. Sessions write to it in turns, while others wait for the network. */
  readonly shared: SharedReplica;
  readonly logins: Logins;
  readonly neighbourhood: LanDiscovery;
  /** Messages by all exchanges about remotes that look suspicious but didn't fail. */
  readonly warnings: string[];
  /**
   * True for runs without a user. They pause after refused logins, so that the host doesn't block
   * this machine.
   */
  readonly backOffAfterRefusedLogin?: boolean;
  /** Limits for connecting to a remote. */
  readonly patience?: DialOptions;
  /** Returns the connection that is already open, at the first call. Afterwards null. */
  readonly opened: () => OpenedLine | null;
}

/** `hello` is the greeting, if the remote has already sent it. */
export interface OpenedLine extends Connection {
  readonly hello?: Uint8Array;
}

/** Exchanges with one remote. Throws errors that prevent a session from starting. */
export async function exchangeWith(
  exchanging: Exchanging,
  remote: Remote,
  mode: SyncMode,
): Promise<SyncReport> {
  const { here, shared } = exchanging;
  const address = parseAddress(remote.url, here.location.root);
  const { ports } = here.replica;
  const { storage } = ports;
  const kept = new KeptCheckpoints(storage, () => remoteFile(remote.name, 'checkpoint'));
  const near = shared.store(kept);
  const report =
    address.kind === 'path'
      ? await overPath(exchanging, remote, address.folder, near, mode)
      : address.kind === 'storage'
        ? await (
            await import('./storage.js')
          ).overStorage(exchanging, remote, address.storage, mode)
        : await overLine(exchanging, remote, address, near, mode);
  // A storage can refuse a login, and knows no rights.
  const isRefused = address.kind !== 'storage' && isRefusal(report.error);
  const have = report.peerHave ?? [];
  await Promise.all([
    kept.save(),
    report.ok && rememberRemote(ports, remote.name, have),
    isRefused && rememberRefusal(ports, remote.name),
    report.ok && address.kind === 'relay' && rememberMet(storage, address.device, have),
  ]);
  return { ...report, error: explained(here, remote, report.error) };
}

/** True if the remote refused this device. Its error then has a hint of its own. */
export function isRefusal(error: WnError | null): boolean {
  return error?.code === 'denied' && error.hint !== undefined;
}

const ITS_RIGHT_IS_OVER = 'its device has no valid right to this workspace';

/**
 * Explains the error if this side refused the remote, because this side knows more than it told the
 * remote.
 */
export function explained(
  { replica }: Repository,
  remote: Remote,
  error: WnError | null,
): WnError | null {
  if (error?.code !== 'denied') return error;
  if (isRefusal(error)) {
    const { message, hint = '', details } = error;
    return new WnError('denied', message, { hint: hint + ifNewAnchor(remote), details });
  }
  return rightIsOver(replica, remote, lastPeer(replica.ports.storage, remote.name), error);
}

/** The error for a remote whose right has ended. `device` is the remote's device, if known. */
export function rightIsOver(
  replica: Replica,
  { name }: Remote,
  device: DeviceId | null,
  cause: WnError | null,
): WnError {
  const hint =
    device !== null && wasRevoked(replica, device)
      ? `its right was revoked; to remove it: wn remote remove ${name}; to let it in again, run there ` +
        'wn request, and here wn cap grant LINE'
      : 'to fetch its earlier commits, run there wn bundle FILE, and here wn unbundle FILE; ' +
        'to renew its right, run here wn invite, and there wn join TICKET or wn anchor allow TICKET';
  return new WnError('denied', ITS_RIGHT_IS_OVER, { hint, details: cause?.details ?? {}, cause });
}

/** True if the right was revoked, false if it expired. */
export function wasRevoked(replica: Replica, device: DeviceId): boolean {
  const { authority } = replica;
  const last = widestOf(replica, device);
  const chain = last && authority.chainOf(last.id);
  return chain !== null && authority.isRevoked(chain, null);
}

async function overPath(
  { context, here, shared, warnings }: Exchanging,
  remote: Remote,
  folder: string,
  near: SyncStore,
  mode: SyncMode,
): Promise<SyncReport> {
  const there = await atRemote(remote, () => openRemote(context, here, remote, folder));
  try {
    await settleDue(there.replica);
    const { clock, rng } = here.replica.ports;
    const kept = new KeptCheckpoints(there.replica.ports.storage, peerCheckpointPath);
    const far = new ReplicaStore(there.replica, kept);
    const { signal } = context.interruption;
    const isOver = !near.admit(far.device, far.credential()).ok;
    if (isOver && mode !== 'push' && far.admit(near.device, near.credential()).ok) {
      warnings.push(`${remote.name}: ${ITS_RIGHT_IS_OVER}, so nothing was sent there`);
      return await shared.read(() => takeFrom(near, far, { clock }));
    }
    const { near: report } = await shared.read(() =>
      syncStores(near, far, mode, { clock, rng }, { signal }, (end) => shared.channel(end)),
    );
    if (mode !== 'pull') {
      await atRemote(remote, async () => {
        await leaveRemade(there.own);
        await receiveIn(there);
      });
    }
    await kept.save();
    const aheadMs = clock.wallMs() - (diskTimeMs(there.location.data) ?? clock.wallMs());
    if (Math.abs(aheadMs) > CLOCK_AHEAD_MAX_MS) warnings.push(tellApart(remote.name, aheadMs));
    return report;
  } finally {
    await there.close();
  }
}

async function overLine(
  exchanging: Exchanging,
  remote: Remote,
  address: StreamAddress | LanAddress,
  near: SyncStore,
  mode: SyncMode,
): Promise<SyncReport> {
  const { context, here, shared, logins } = exchanging;
  const { clock, rng, storage } = here.replica.ports;
  const workspace = 'workspace' in address ? address.workspace : null;
  if (workspace !== null && workspace !== here.replica.ws) {
    throw new WnError('unreachable', `the address of ${remote.name} is of another workspace`, {
      hint: 'nothing was exchanged; change the address with: wn remote add',
    });
  }
  const mayAsk = address.kind === 'ssh' && context.interactive;
  const { line, report } = await logins.oneAtATime(mayAsk, async (through) => {
    const line: OpenedLine = exchanging.opened() ?? (await lineTo(exchanging, remote, address));
    const run = () =>
      runSync(
        near,
        shared.channel(through(line.channel)),
        { clock, rng },
        {
          mode,
          likely: lastPeer(storage, remote.name),
          ...(line.hello !== undefined && { hello: line.hello }),
          // The user may be typing a passphrase, or a jump host may be slow.
          admissionMs: SSH_LOGIN_MS,
          signal: context.interruption.signal,
        },
      );
    return { line, report: await shared.read(run) };
  });
  if (report.heldBack > 0) {
    exchanging.warnings.push(tellHeldBack(remote.name, report.heldBack, clock.wallMs()));
  }
  // Waits until the remote has updated its files, so that they are current when the command ends.
  if (report.ok && report.sent + report.blobsSent > 0) await line.gone();
  const fault = report.error?.code === 'unreachable' ? await line.fault() : null;
  return fault === null ? report : { ...report, error: fault };
}

function lineTo(
  { context, here, neighbourhood, patience }: Exchanging,
  remote: Remote,
  address: StreamAddress | LanAddress,
): Promise<Connection> {
  if (address.kind !== 'mdns') return dial(context, here.replica.config, remote, address, patience);
  assert(address.device !== null, 'an exchange with the whole network as if it were a device');
  return neighbourhood.reach(address.device);
}

/** Updates the files of a copy that others push to, unless its owner has disabled that. */
export async function receiveIn({ location, replica, work }: Repository): Promise<void> {
  // The data of a removed Git worktree takes commits, but has no files.
  if (isLeftBehind(location)) return;
  if (settingOf(replica.config, 'receive.materialise')) await work.updateFiles();
}

/** Errors with the same meaning on both sides. */
const OF_EITHER_SIDE: ReadonlySet<string> = new Set([
  'unreachable',
  'denied',
  'busy',
  'interrupted',
  'usage',
]);

/** Turns errors of the remote's disk or data into `unreachable`, because this copy is fine. */
async function atRemote<T>(remote: Remote, work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    if (!(error instanceof WnError) || OF_EITHER_SIDE.has(error.code)) throw error;
    throw new WnError('unreachable', `at ${remote.name}: ${error.message}`, {
      hint: error.hint ?? 'what arrived is kept; fix that, then run the command again',
      details: { reason: error.code },
      cause: error,
    });
  }
}

export async function openRemote(
  context: Context,
  here: Repository,
  remote: Remote,
  folder: string,
): Promise<Repository> {
  const location = repositoryAt(folder);
  if (location === null) {
    throw new WnError('unreachable', `no wn repository at ${folder}`, {
      hint:
        `nothing was exchanged; is the disk there? to make a first copy on it: wn clone . ${quotedIfNeeded(folder)}; ` +
        `if another program carries the folder to other machines: wn remote add ${remote.name} ${quotedIfNeeded(`file:${folder}`)}`,
    });
  }
  if (location.data === here.location.data) {
    throw new WnError('unreachable', `${remote.name} is this repository itself`, {
      hint: 'remove it: wn remote remove',
    });
  }
  const there = await openAt(asThere(context, location), location);
  if (there.replica.ws === here.replica.ws) return there;
  await there.close();
  throw new WnError('unreachable', `${folder} holds another workspace`, {
    hint: 'nothing was exchanged; change the address with: wn remote add',
  });
}
