/** The checks of `wn doctor` for the service of `wn up`, and for disks. */
import { commandName } from '../../core/hints/commandName.js';
import { sizeText } from '../../core/text/sizes.js';
import { elsewhere, wn } from '../../core/hints/commandLine.js';
import { say, named } from '../../core/phrase.js';
import { freeDiskBytes, ROOM_BYTES_MIN } from '../../node/disk/room.js';
import { isScrubOverdue, readScrubState } from '../../repo/upkeep/api.js';
import { countWithNoun, timeAgoText } from '../results/counted.js';
import { readUpState } from '../live/upState.js';
import type { Repository } from '../workspace/repository.js';
import { ok, orOk, problem, warning, type Finding } from './finding.js';
import { meansAllLanMembers } from '../remotes/connect/address.js';
import type { RemoteProbe } from '../remotes/probe.js';

const LOW_DISK_BYTES = 256 * 1024 * 1024;

export async function checkService({ replica }: Repository): Promise<readonly Finding[]> {
  const state = await readUpState(replica);
  return [ok(state === null ? `${commandName('up')} is off` : `${commandName('up')} runs`)];
}

export function checkDisk(
  { location, replica }: Repository,
  probes: readonly RemoteProbe[],
): readonly Finding[] {
  const freeBytes = Math.min(freeDiskBytes(location.root), freeDiskBytes(location.data));
  const drop = replica.config.remotes.some(({ url }) => !meansAllLanMembers(url))
    ? say`to drop old versions that a remote keeps: ${wn('gc', { 'old-versions': '30d' })}`
    : say`to see the largest files: ${wn('stats')}`;
  const repair =
    replica.ports.isBare === true
      ? 'free some space, or give the anchor a larger disk'
      : say`free some space; ${drop}`;
  const findings = probes
    .filter(({ isDiskFull }) => isDiskFull)
    .map(({ name }) =>
      problem(
        `the disk of ${name} is full`,
        say`free some space there, then run: ${wn('sync', [name])}`,
      ),
    );
  if (freeBytes < ROOM_BYTES_MIN)
    findings.push(
      problem('the disk of this copy is full', say`free some space, then run: ${wn('sync')}`),
    );
  else if (freeBytes < LOW_DISK_BYTES)
    findings.push(warning(`the disk of this copy has only ${sizeText(freeBytes)} free`, repair));
  return orOk(findings, 'has room');
}

/** Damage in this copy comes from the list of findings. */
export function checkDamage(
  { replica: { ports } }: Repository,
  probes: readonly RemoteProbe[],
): readonly Finding[] {
  const findings = probes
    .filter(({ isDamaged }) => isDamaged)
    .map(({ name }) =>
      problem(
        `${name} has damaged data`,
        say`to heal it, run here or on another device: ${wn('sync', [name])}; for details, run there: ${elsewhere(wn('fsck'))}`,
      ),
    );
  for (const { name, damagedFiles = 0 } of probes) {
    const what = say`${named(name)} has ${countWithNoun(damagedFiles, 'damaged file')}`;
    if (damagedFiles > 0)
      findings.push(
        problem(what, say`to heal it, run here or on another device: ${wn('sync', [name])}`, name),
      );
  }
  const state = readScrubState(ports.storage);
  if (state !== null && isScrubOverdue(state, ports.clock.wallMs())) {
    const due = 'a check for damage is due: some stored data wasn’t read for over a month';
    const repair = say`to check it now: ${wn('fsck', { full: true })}; ${commandName('up')} and ${commandName('schedule')} do that in the background`;
    return [...findings, warning(due, repair)];
  }
  // The doctor has just read all of a small copy, which needs no line.
  if (state === null || state.isSmall || state.passMs === null) return findings;
  const age = timeAgoText(ports.clock.wallMs() - state.passMs);
  return [...findings, ok(`the last check of all stored data ended ${age}`)];
}
