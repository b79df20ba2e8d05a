/**
 * Runs `wn doctor`: takes the list of findings, and adds what only a probe can show. No check commits
 * or syncs, and one that fails stops no other.
 */
import { existsSync } from 'node:fs';
import { WnError, rethrowIfBug } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { REMOTES_AT_ONCE_MAX } from '../../core/limits.js';
import { say } from '../../core/phrase.js';
import { mapConcurrent } from '../../core/pool.js';
import { isRefusedLogin } from '../../core/retry.js';
import { chunksOrListOf, type ChunkOrList } from '../../repo/blobs/api.js';
import { SharedReplica } from '../../sync/shared.js';
import type { Diagnosis } from '../findings/diagnosis.js';
import { repairOf, type CopyFinding } from '../findings/finding.js';
import { listFindings } from '../findings/listFindings.js';
import { withFailedSyncs } from '../findings/roomFindings.js';
import { decidingRemoteOf } from '../remotes/decidingStorage.js';
import { leastDistanceText } from '../remotes/lag.js';
import { throughUpLinks } from '../remotes/linked.js';
import { remoteNamesOf, type RemoteNames } from '../remotes/remoteNames.js';
import { remoteStatuses } from '../remotes/remotes.js';
import { readSchedules } from '../schedule/schedule.js';
import { ownKeysOf } from '../schedule/variables.js';
import type { Context } from '../workspace/context.js';
import { interruptedError } from '../workspace/failure.js';
import { watchLedger } from '../workspace/ledgerCheck.js';
import type { Repository } from '../workspace/repository.js';
import { checkBeforeSync } from '../sync/healStep.js';
import { checkControl } from './controlCheck.js';
import { checkDamage, checkDisk, checkService } from './machineChecks.js';
import { fromList, ok, problem, type Finding } from './finding.js';
import { checkFormat } from './formatCheck.js';
import { checkKey } from './keyCheck.js';
import { checkClosedModes } from './modeCheck.js';
import { checkOlderMerges } from './olderMergesCheck.js';
import { checkOldVersions, oldVersionsToCheck } from './oldVersionsCheck.js';
import { probeRemote, type RemoteProbe } from '../remotes/probe.js';
import { diagnoseByProbes } from './probedDiagnosis.js';
import { checkQuorum } from './quorumCheck.js';
import { checkClocks, checkRemotes, checkVersions } from './remoteChecks.js';
import { checkRights } from './rightsCheck.js';
import { checkSchedule } from './scheduleCheck.js';
import { isSeriousWarning } from './strictness.js';
import { checkWarm } from './warmCheck.js';

export interface DoctorResult {
  readonly findings: readonly (Finding & { readonly check: string })[];
  readonly problems: number;
  /** Only the serious ones. */
  readonly warnings: number;
}

export interface DoctorOptions {
  readonly timeoutMs: number;
  /** Calls each machine by its remote's name, and doesn't wait for voters that can't answer. */
  readonly isForScreen: boolean;
  /** Formats the time at which a right ends. By default as UTC. */
  readonly showEndAs?: (iso: string) => string;
}

export async function runChecks(
  given: Context,
  here: Repository,
  { timeoutMs, isForScreen, showEndAs }: DoctorOptions,
): Promise<DoctorResult & { readonly diagnosis: Diagnosis | null }> {
  await checkBeforeSync(given, here, { isForced: true });
  await watchLedger(new SharedReplica(here.replica, given.clock)).catch(rethrowIfBug);
  const listed = await listFindings(here, { showDistance: leastDistanceText }).catch(rethrowIfBug);
  // The check of the disk reports a history that can't be read.
  const old = await oldVersionsToCheck(here.replica).catch(rethrowIfBug);
  const versions = old instanceof WnError ? [] : old;
  const chunks = versions.flatMap(chunksOrListOf);
  const { context, probes } = await probeWithAnyLogin(given, here, timeoutMs, chunks);
  const diagnosis = await diagnoseByProbes(context, here, probes);
  const isCutOff = diagnosis?.cause === 'offline' && probes.every(({ error }) => error !== null);
  const asksVoters = !isForScreen || !(isCutOff || diagnosis?.cause === 'access');
  const names: RemoteNames = isForScreen ? remoteNamesOf(here) : new Map();
  const checks: Record<string, () => readonly Finding[] | Promise<readonly Finding[]>> = {
    remotes: () => checkRemotes(here, probes),
    history: () => checkOldVersions(here, versions, probes),
    quorum: () => (asksVoters ? checkQuorum(context, here, probes, timeoutMs, names) : []),
    clocks: () => checkClocks(probes),
    versions: () => [
      ...checkVersions(here, probes, names),
      ...checkOlderMerges(here, probes),
      ...checkFormat(here),
    ],
    rights: () => checkRights(here, names, showEndAs),
    control: () => checkControl(here),
    key: () => checkKey(context, here),
    schedule: () => checkSchedule(context, here, probes, timeoutMs),
    service: () => checkService(here),
    warm: () => checkWarm(context, here),
    disk: () => [...checkDisk(here, probes), ...checkDamage(here, probes)],
    files: () => [
      listed instanceof WnError ? failureOf(listed) : ok('all are committed and up to date'),
      ...checkClosedModes(here),
    ],
    commits: () => (listed instanceof WnError ? [] : [ok('none waits')]),
  };
  const findings: DoctorResult['findings'][number][] = [];
  for (const [check, run] of Object.entries(checks)) {
    if (context.interruption.signal.aborted) throw interruptedError();
    const found = await Promise.resolve().then(run).catch(rethrowIfBug);
    const probed = found instanceof WnError ? [failureOf(found)] : found;
    const all = combine(
      probed,
      listed instanceof WnError ? [] : listed.filter((each) => each.check === check),
    );
    findings.push(...all.map((finding) => ({ check, ...finding })));
  }
  const problems = findings.filter(({ level }) => level === 'problem').length;
  let warnings = 0;
  for (const each of findings) if (await isSeriousWarning(here.replica, each)) warnings += 1;
  const isFull = context.json && findings.some((each) => 'kind' in each && each.kind === 'no_room');
  const remotes = isFull ? await remoteStatuses(here.replica) : [];
  return { findings: withFailedSyncs(findings, remotes), problems, warnings, diagnosis };
}

function failureOf(error: WnError): Finding {
  return problem(error.message, repairOf(error, say`to look for damage: ${wn('fsck')}`));
}

/**
 * What a probe has found about a subject is newer than what the list has. Its "ok" counts only if
 * the list has nothing on that subject, or, without a subject, on the whole check.
 */
function combine(probed: readonly Finding[], listed: readonly CopyFinding[]): readonly Finding[] {
  const failed = new Set(probed.map((each) => each.level !== 'ok' && each.subject));
  const added = listed.filter(({ subject }) => !failed.has(subject));
  const isOverruled = ({ level, subject }: Finding): boolean =>
    level === 'ok' && added.some((each) => subject === undefined || each.subject === subject);
  return [...probed.filter((each) => !isOverruled(each)), ...added.map(fromList)];
}

/** Under cron, nobody can type a passphrase, and only the schedule's own keys may get in. */
async function probeWithAnyLogin(
  given: Context,
  here: Repository,
  timeoutMs: number,
  chunks: readonly ChunkOrList[],
): Promise<{ readonly context: Context; readonly probes: readonly RemoteProbe[] }> {
  const probes = await probeRemotes(given, here, timeoutMs, chunks);
  const isRefused = probes.some(({ error }) => error !== null && isRefusedLogin(error));
  const [schedule] = isRefused && !given.interactive ? readSchedules(given, here.location) : [];
  const ownKeys = schedule?.variables && ownKeysOf(schedule.variables.file);
  if (!ownKeys || ![ownKeys.general, ownKeys.folder].some((path) => existsSync(path)))
    return { context: given, probes };
  const context = { ...given, sshLogin: { ownKeys } };
  return { context, probes: await probeRemotes(context, here, timeoutMs, chunks) };
}

async function probeRemotes(
  context: Context,
  here: Repository,
  timeoutMs: number,
  chunks: readonly ChunkOrList[],
): Promise<readonly RemoteProbe[]> {
  const remotes = await throughUpLinks(here, here.replica.config.remotes, true);
  const storage = decidingRemoteOf(here);
  const isListed = storage === null || remotes.some(({ name }) => name === storage.name);
  // Two logins must not ask for their passphrases at the same time.
  const atOnce = context.interactive ? 1 : REMOTES_AT_ONCE_MAX;
  return mapConcurrent(atOnce, isListed ? remotes : [...remotes, storage], (remote) =>
    probeRemote(context, here, remote, timeoutMs, { comparesDecisions: true, chunks }),
  );
}
