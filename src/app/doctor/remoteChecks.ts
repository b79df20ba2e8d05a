/** The checks of `wn doctor` that judge the answers of the remotes. */
import { commandName } from '../../core/hints/commandName.js';
import { CLOCK_AHEAD_MAX_MS } from '../../core/limits.js';
import { showDevice } from '../../core/model/ids.js';
import { VERSION } from '../../core/version.js';
import { isDeviceUnavailableError } from '../../sync/relay/client.js';
import { stateOfError } from '../remotes/failover.js';
import { repairOf } from '../findings/finding.js';
import { CORRECT_CLOCK } from '../findings/historyFindings.js';
import { whyOutOfReach } from '../remotes/outOfReach.js';
import { remoteStatuses } from '../remotes/remotes.js';
import { deviceNameOrShortKey } from '../results/authorship.js';
import { clockSkewText } from '../results/clocks.js';
import { listDevicesByTicket } from '../rights/devices.js';
import { readUpState } from '../live/upState.js';
import { isOverloaded } from '../../core/retry.js';
import { wn } from '../../core/hints/commandLine.js';
import { say, named, joinTexts, printText } from '../../core/phrase.js';
import type { Repository } from '../workspace/repository.js';
import { firstFew } from '../../core/text/firstFew.js';
import { NAMES_SHOWN } from '../findings/mergeEqual.js';
import { ok, orOk, problem, warning, type Finding } from './finding.js';
import type { RemoteProbe } from '../remotes/probe.js';
import type { RemoteNames } from '../remotes/remoteNames.js';
import { coveredRemotes, workingRemote, type RemoteStanding } from '../remotes/exchangeVerdict.js';

const BUSY_REMOTE =
  'syncs try again by themselves; if this lasts at an anchor, raise connections in its anchor.json';

export async function checkRemotes(
  { replica }: Repository,
  probes: readonly RemoteProbe[],
): Promise<readonly Finding[]> {
  if (probes.length === 0) {
    if ((await readUpState(replica)) !== null)
      return [ok(`none; ${commandName('up')} looks for other devices`)];
    return [
      warning(
        'this copy has no remote',
        say`unless others sync with it, add one: ${wn('remote add', ['NAME', 'ADDRESS'])}`,
      ),
    ];
  }
  const statuses = new Map((await remoteStatuses(replica)).map((each) => [each.name, each]));
  const states = probes.map(({ name, error }): RemoteStanding => {
    if (error === null) return workingRemote(name);
    const wasEverReached = statuses.get(name)?.lastOkAt != null;
    return { name, state: stateOfError(error, wasEverReached), wasEverReached };
  });
  const covered = coveredRemotes(states, replica.config);
  // If nothing answers, the fault is most likely here, and no remote is gone.
  const isOffline =
    probes.every(({ error }) => error !== null) &&
    probes.some(({ error }) => error && whyOutOfReach(error));
  return probes.map((probe) => {
    const finding = remoteFinding(probe, isOffline);
    const isCovered = covered.has(probe.name);
    return isCovered && finding.level === 'problem' ? { ...finding, level: 'warning' } : finding;
  });
}

/** A probe writes nothing, so a remote that answers keeps the findings of its last sync. */
function remoteFinding({ name, error }: RemoteProbe, isOffline: boolean): Finding {
  if (error === null) return { ...ok(`${name} answers`), subject: name };
  if (isOverloaded(error)) return warning(say`${named(name)}: ${error.message}`, BUSY_REMOTE, name);
  // A device behind a relay is often off, and gets the commits as mail.
  const finding = isDeviceUnavailableError(error) ? warning : problem;
  const repair = repairOf(error, say`check its machine, and its address: ${wn('remote list')}`);
  const forget =
    error.code === 'unreachable' && !isOffline
      ? say`if it is gone for good: ${wn('remote remove', [name])}`
      : '';
  return finding(
    say`${named(name)}: ${error.message}`,
    forget === ''
      ? repair
      : joinTexts([repair, forget], printText(repair).endsWith('?') ? ' ' : '; '),
    name,
  );
}

export function checkClocks(probes: readonly RemoteProbe[]): readonly Finding[] {
  const skewed = probes.flatMap(({ name, aheadMs = 0 }) =>
    Math.abs(aheadMs) > CLOCK_AHEAD_MAX_MS
      ? problem(clockSkewText(named(name), aheadMs), CORRECT_CLOCK, name)
      : [],
  );
  const compared = probes.flatMap(({ name, aheadMs }) => (aheadMs === undefined ? [] : name));
  return orOk(
    skewed,
    compared.length > 0
      ? `this clock agrees with ${firstFew(compared, NAMES_SHOWN)}`
      : 'no commit is from the future',
  );
}

export function checkVersions(
  { replica }: Repository,
  probes: readonly RemoteProbe[],
  remoteNames: RemoteNames,
): readonly Finding[] {
  const peers = new Map<string, { readonly name: string; readonly program: string }>();
  const { items } = listDevicesByTicket(replica, { limit: 0, after: undefined });
  for (const { device, name, self, right, version } of items) {
    if (!self && right?.valid === true && version !== undefined)
      peers.set(device, {
        name: remoteNames.get(device) ?? deviceNameOrShortKey(device, name),
        program: version,
      });
  }
  for (const { device, name, program } of probes) {
    if (device !== undefined && program !== undefined)
      peers.set(showDevice(device), { name, program });
  }
  const findings = [...peers.values()].flatMap(({ name, program }) => {
    if (program === VERSION) return [];
    const isNewer = program.localeCompare(VERSION, 'en', { numeric: true }) > 0;
    return warning(
      say`${named(name)} runs wn ${program}, and this device wn ${VERSION}`,
      isNewer
        ? say`update wn on this machine (see ${wn('help', ['update'])})`
        : say`update wn at ${name} (see ${wn('help', ['update'])}), restart it if it is a server, and sync with it`,
      name,
    );
  });
  const names = firstFew(
    [...peers.values()].map(({ name }) => name),
    NAMES_SHOWN,
  );
  return orOk(findings, `wn ${VERSION} here${names && ` and at ${names}`}`);
}
