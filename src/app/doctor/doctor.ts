/** Runs the checks of `wn doctor`. No check commits or syncs, and one that fails stops no other. */
import { WnError } from '../../core/errors.js';
import { REMOTES_AT_ONCE_MAX } from '../../core/limits.js';
import { mapConcurrent } from '../../core/pool.js';
import { decidingRemoteOf } from '../remotes/decidingStorage.js';
import { throughUpLinks } from '../remotes/linked.js';
import type { Context } from '../workspace/context.js';
import { interruptedError, rethrowIfBug } from '../workspace/failure.js';
import type { Repository } from '../workspace/repository.js';
import { problem, repairOf, type Finding } from './finding.js';
import { checkDisk, checkSchedule, checkService } from './machineChecks.js';
import { probeRemote, type RemoteProbe } from '../remotes/probe.js';
import { checkQuorum } from './quorumCheck.js';
import { checkClocks, checkRemotes, checkVersions } from './remoteChecks.js';
import { checkRights } from './rightsCheck.js';

export interface DoctorResult {
  readonly findings: readonly (Finding & { readonly check: string })[];
  readonly problems: number;
  readonly warnings: number;
}

export async function runChecks(
  context: Context,
  here: Repository,
  timeoutMs: number,
): Promise<DoctorResult> {
  const probes = await probeRemotes(context, here, timeoutMs);
  const checks: Record<string, () => readonly Finding[] | Promise<readonly Finding[]>> = {
    remotes: () => checkRemotes(here, probes),
    quorum: () => checkQuorum(context, here, probes, timeoutMs),
    clocks: () => checkClocks(here, probes),
    versions: () => checkVersions(here, probes),
    rights: () => checkRights(here),
    schedule: () => checkSchedule(context, here),
    service: () => checkService(here),
    disk: () => checkDisk(here, probes),
  };
  const findings: DoctorResult['findings'][number][] = [];
  for (const [check, run] of Object.entries(checks)) {
    if (context.interruption.signal.aborted) throw interruptedError();
    const found = await Promise.resolve().then(run).catch(rethrowIfBug);
    const all =
      found instanceof WnError
        ? [problem(found.message, repairOf(found, 'to look for damage: wn fsck'))]
        : found;
    findings.push(...all.map((finding) => ({ check, ...finding })));
  }
  const count = (wanted: Finding['level']): number =>
    findings.filter(({ level }) => level === wanted).length;
  return { findings, problems: count('problem'), warnings: count('warning') };
}

async function probeRemotes(
  context: Context,
  here: Repository,
  timeoutMs: number,
): Promise<readonly RemoteProbe[]> {
  const remotes = await throughUpLinks(here, here.replica.config.remotes, true);
  const storage = decidingRemoteOf(here);
  const isListed = storage === null || remotes.some(({ name }) => name === storage.name);
  // Two logins must not ask for their passphrases at the same time.
  const atOnce = context.interactive ? 1 : REMOTES_AT_ONCE_MAX;
  return mapConcurrent(atOnce, isListed ? remotes : [...remotes, storage], (remote) =>
    probeRemote(context, here, remote, timeoutMs),
  );
}
