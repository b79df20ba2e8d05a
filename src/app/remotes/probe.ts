/** Finds out whether a remote answers and admits this device, without exchanging any commit. */
import { commandName } from '../../core/hints/commandName.js';
import { timeLimitClock } from '../../core/terminal.js';
import { retryBrokenLogin } from './connect/logins.js';
import { WnError, rethrowIfBug } from '../../core/errors.js';
import { SSH_LOGIN_MS } from '../../core/limits.js';
import type { DeviceId } from '../../core/model/ids.js';
import { isDiskFull } from '../../node/disk/room.js';
import { diskTimeMs } from '../../node/disk/probes.js';
import type { Connection } from '../../node/net/connection.js';
import type { ChunkOrList } from '../../repo/blobs/api.js';
import { holdsWhole } from '../../repo/upkeep/api.js';
import type { Remote } from '../../repo/config/api.js';
import { aboutThisSide } from '../../sync/about.js';
import { greetForPurpose } from '../../sync/handover.js';
import { ReplicaStore } from '../../sync/replicaStore.js';
import { decodeMessage, encodeMessage } from '../../sync/session/frames.js';
import { notAdmittedError } from '../../sync/session/hello.js';
import { HoldingsQuery } from '../../sync/session/keeperQuestions.js';
import { StrongLogProbe, type StrongLogComparison } from '../../sync/session/strongProbe.js';
import { reportedFiles } from '../../sync/storage/damage.js';
import { segmentsInListing, workspaceFolderName } from '../../sync/storage/names.js';
import { isPeerFailure, refusedByPeerError } from '../../sync/session/refusal.js';
import { refuseAbsentDisk } from './absentDisk.js';
import { LanDiscovery } from './connect/lanMembers.js';
import { openStorage } from './connect/openStorage.js';
import { endpointOf } from './endpoint.js';
import { noMemberFound } from './lan.js';
import { openFolderRemote } from './overFolder.js';
import { explainDenial } from './refusals.js';
import type { Context } from '../workspace/context.js';
import type { Repository } from '../workspace/repository.js';

/** Each kind of remote reveals only some of this. */
interface ProbeAnswer {
  /** Set if a wn answered. */
  readonly device?: DeviceId;
  readonly program?: string;
  /** How far this machine's clock is ahead of the remote's. */
  readonly aheadMs?: number;
  readonly isDiskFull?: boolean;
  readonly isDamaged?: boolean;
  /** The files of a storage that devices have reported as damaged. */
  readonly damagedFiles?: number;
  readonly decisions?: StrongLogComparison;
  /** Which of the given `chunks` it has. */
  readonly holdings?: Pick<HoldingsQuery, 'isKeeper' | 'answers'>;
}

export interface RemoteProbe extends ProbeAnswer {
  readonly name: string;
  readonly error: WnError | null;
}

export async function probeRemote(
  context: Context,
  here: Repository,
  remote: Remote,
  timeoutMs: number,
  { comparesDecisions = false, chunks = [] as readonly ChunkOrList[] } = {},
): Promise<RemoteProbe> {
  const { name } = remote;
  const log = comparesDecisions ? await strongLogProbeOf(here) : null;
  const answer = await retryBrokenLogin(
    context,
    () => ask(context, here, remote, timeoutMs, log, chunks),
    timeoutMs,
  ).catch(rethrowIfBug);
  return answer instanceof WnError ? { name, error: answer } : { name, error: null, ...answer };
}

/** Other checks report a ledger that can't be opened. */
async function strongLogProbeOf({ replica }: Repository): Promise<StrongLogProbe | null> {
  const probe = await StrongLogProbe.open(new ReplicaStore(replica).strong).catch(rethrowIfBug);
  return probe instanceof WnError ? null : probe;
}

async function ask(
  context: Context,
  here: Repository,
  remote: Remote,
  timeoutMs: number,
  log: StrongLogProbe | null,
  chunks: readonly ChunkOrList[],
): Promise<ProbeAnswer> {
  const endpoint = endpointOf(remote, here.location.root);
  const { storage, folder, lan, device } = endpoint;
  if (storage !== null) {
    if (storage.kind === 'folder') await refuseAbsentDisk(here, remote, storage.folder);
    const files = openStorage(context, storage, here, remote.name);
    const listed = await files.list('').finally(() => files.close());
    const top = `${workspaceFolderName(here.replica.ws)}/`;
    const reported = reportedFiles(listed.filter(({ name }) => name.startsWith(top)));
    // A report can be wrong about the `keys` file of an earlier version.
    return {
      damagedFiles: segmentsInListing(reported).length,
      isDiskFull: storage.kind === 'folder' && isDiskFull(storage.folder),
    };
  }
  const explain = (error: unknown): never => {
    throw explainDenial(here, remote, rethrowIfBug(error))!;
  };
  if (folder !== null) return askFolder(context, here, remote, folder, log, chunks).catch(explain);
  // An address without a device's key needs a login, which may ask for a passphrase.
  const answerMs = device !== null ? timeoutMs : Math.max(timeoutMs, SSH_LOGIN_MS);
  const late = new AbortController();
  const cancel = timeLimitClock(context).after(answerMs, () =>
    late.abort(new Error('no answer in time')),
  );
  const signal = AbortSignal.any([late.signal, context.interruption.signal]);
  const connection = await (
    lan !== null
      ? connectInLan(new LanDiscovery(context, here.replica), lan.device)
      : endpoint.open(context, here.replica.config, { signal })
  ).finally(cancel);
  try {
    return await askProgram(here, connection, answerMs, log, chunks).catch(explain);
  } catch (error) {
    throw isPeerFailure(error) ? error : ((await connection.fault()) ?? error);
  }
}

async function connectInLan(lan: LanDiscovery, named: DeviceId | null): Promise<Connection> {
  const device = named ?? (await lan.findMembers())[0];
  if (device === undefined) throw noMemberFound();
  return lan.connect(device);
}

async function askFolder(
  context: Context,
  here: Repository,
  remote: Remote,
  folder: string,
  log: StrongLogProbe | null,
  chunks: readonly ChunkOrList[],
): Promise<ProbeAnswer> {
  const there = await openFolderRemote(context, here, remote, folder);
  try {
    const [near, far] = [new ReplicaStore(here.replica), new ReplicaStore(there.replica)];
    if (!far.admit(near.device, near.credential()).ok)
      throw refusedByPeerError('denied', notAdmittedError().message);
    if (!near.admit(far.device, far.credential()).ok) throw notAdmittedError();
    const { data } = there.location;
    const timeMs = diskTimeMs(data);
    const other = log && (await strongLogProbeOf(there));
    const answers = new Map(chunks.map((one) => [one.hash, holdsWhole(there.replica, one)]));
    return {
      holdings: { isKeeper: far.keepsAllVersions, answers },
      ...(log && other && { decisions: log.compareWith(other) }),
      isDiskFull: isDiskFull(data),
      isDamaged: there.replica.knownDamage.isAny,
      ...(timeMs !== null && { aheadMs: context.clock.wallMs() - timeMs }),
    };
  } finally {
    await there.close();
  }
}

/** Begins a session, and leaves it after the greetings. */
async function askProgram(
  { replica }: Repository,
  connection: Connection,
  timeoutMs: number,
  log: StrongLogProbe | null,
  chunks: readonly ChunkOrList[],
): Promise<ProbeAnswer> {
  const { ports } = replica;
  const { clock } = ports;
  const store = new ReplicaStore(replica);
  const { channel, device } = await greetForPurpose('pull', store, connection.channel, ports, {
    timeoutMs,
  });
  const cancel = clock.after(timeoutMs, () => void channel.close());
  let answer: ProbeAnswer | null = null;
  const holdings = new HoldingsQuery();
  try {
    await channel.send(encodeMessage(aboutThisSide(clock)));
    for (const frame of log?.frames ?? []) await channel.send(frame);
    for (const frame of holdings.ask(chunks)) await channel.send(frame);
    const text = `${commandName('doctor')} has only checked the connection`;
    await channel.send(encodeMessage({ type: 'error', code: 'interrupted', text }));
    let isDamaged = false;
    for await (const frame of channel.frames()) {
      const message = decodeMessage(frame);
      log?.take(message);
      holdings.take(message);
      if (message?.type === 'damage') isDamaged = message.isKnown;
      if (message?.type !== 'about') continue;
      const { program, wallMs, isDiskFull } = message;
      answer = { program, aheadMs: clock.wallMs() - wallMs, isDiskFull, isDamaged };
      if (log === null) break;
    }
  } catch (error) {
    // The peer has answered, however it hangs up.
    if (answer === null || !(error instanceof WnError)) throw error;
  } finally {
    cancel();
    await channel.close();
  }
  return { device, holdings, ...answer, ...(log && { decisions: log.result }) };
}
