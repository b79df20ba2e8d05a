/** The checks of `wn doctor` for the schedule, the service of `wn up`, and disks. */
import { existsSync, statSync } from 'node:fs';
import { isAbsolute } from 'node:path';
import { orNull } from '../../core/errors.js';
import { sizeText } from '../../core/text/sizes.js';
import { freeDiskBytes, ROOM_BYTES_MIN } from '../../node/disk/faults.js';
import { parseDuration } from '../../tree/fields/dates.js';
import { timeAgoText } from '../results/counted.js';
import { wordAfter } from '../schedule/plan.js';
import { readSchedules, type ScheduleWithCommand } from '../schedule/schedule.js';
import { checkNoRunHangs, lastRunStartMs } from '../schedule/unattended.js';
import { readUpState } from '../live/upState.js';
import type { Context } from '../workspace/context.js';
import type { Repository } from '../workspace/repository.js';
import { ok, orOk, problem, warning, type Finding } from './finding.js';
import type { RemoteProbe } from '../remotes/probe.js';

const LOW_DISK_BYTES = 256 * 1024 * 1024;
/** One missed run is no trouble, and a run may start up to one interval late. */
const OVERDUE_INTERVALS = 3;

export async function checkSchedule(
  context: Context,
  { replica, location }: Repository,
): Promise<readonly Finding[]> {
  const { storage, clock } = replica.ports;
  const schedules = readSchedules(context, location);
  if (schedules.length === 0) return [ok('none')];
  await checkNoRunHangs(storage, clock);
  const lastRunMs = await lastRunStartMs(storage);
  return schedules.map((schedule) => scheduleFinding(schedule, lastRunMs, clock.wallMs()));
}

function scheduleFinding(
  schedule: ScheduleWithCommand,
  lastRunMs: number | null,
  nowMs: number,
): Finding {
  const { using, every, jitter, commit, words, folder, here, active, variables } = schedule;
  const tolerate = wordAfter('--tolerate', words) ?? '0';
  const again = `wn schedule --every ${every} --jitter ${jitter} --tolerate ${tolerate} --using ${using}${commit ? ' --commit' : ''}`;
  if (!here) return problem(`the schedule syncs ${folder ?? 'nothing'}, not this folder`, again);
  const program = words.slice(0, words.indexOf('-C')).slice(-2).filter(isAbsolute);
  const missing = [...program, ...(variables ? [variables.file] : [])].find(
    (path) => !existsSync(path),
  );
  if (missing !== undefined) return problem(`the schedule needs ${missing}, which is gone`, again);
  const restart = `make sure that ${using} runs, then: ${again}`;
  if (!active) return problem(`${using} doesn’t run the schedule`, restart);
  // `wn schedule` writes the variables, so their file has the time from which runs are due.
  const installedMs = variables ? statSync(variables.file).mtimeMs : 0;
  const idleMs = nowMs - Math.max(lastRunMs ?? 0, installedMs);
  const last = lastRunMs === null ? 'no run yet' : `last run ${timeAgoText(nowMs - lastRunMs)}`;
  const everyMs = orNull(() => parseDuration(every)) ?? Infinity;
  return idleMs > OVERDUE_INTERVALS * everyMs
    ? problem(
        `${using} should sync every ${every}, but doesn’t: ${last}`,
        `unless this machine was asleep, ${restart}`,
      )
    : ok(`every ${every} by ${using}; ${last}`);
}

export async function checkService({ replica }: Repository): Promise<readonly Finding[]> {
  const state = await readUpState(replica);
  return [ok(state === null ? 'wn up is off' : 'wn up runs')];
}

export function checkDisk(
  { location }: Repository,
  probes: readonly RemoteProbe[],
): readonly Finding[] {
  const freeBytes = Math.min(freeDiskBytes(location.root), freeDiskBytes(location.data));
  const repair =
    'free some space; to drop old versions that a remote keeps: wn gc --old-versions 30d';
  const findings = probes
    .filter(({ isDiskFull }) => isDiskFull)
    .map(({ name }) =>
      problem(`the disk of ${name} is full`, `free some space there, then run: wn sync ${name}`),
    );
  if (freeBytes < ROOM_BYTES_MIN)
    findings.push(problem('the disk of this copy is full', 'free some space, then run: wn sync'));
  else if (freeBytes < LOW_DISK_BYTES)
    findings.push(warning(`the disk of this copy has only ${sizeText(freeBytes)} free`, repair));
  return orOk(findings, 'has room');
}
