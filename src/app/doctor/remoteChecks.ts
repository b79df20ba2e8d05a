/** The checks of `wn doctor` that judge the answers of the remotes. */
import { CLOCK_AHEAD_MAX_MS } from '../../core/limits.js';
import { showDevice } from '../../core/model/ids.js';
import { VERSION } from '../../core/version.js';
import { isDeviceUnavailableError } from '../../sync/relay/client.js';
import { coveringRemote } from '../remotes/failover.js';
import { MISSING_KEY_HINT } from '../remotes/lag.js';
import { remoteStatuses, type RemoteStatus } from '../remotes/remotes.js';
import { deviceNameOrShortKey } from '../results/authorship.js';
import { clockSkewText, commitsWaitingForTime } from '../results/clocks.js';
import { countWithNoun } from '../results/counted.js';
import { listDevicesByTicket } from '../rights/devices.js';
import { readUpState } from '../up/state.js';
import type { Repository } from '../workspace/repository.js';
import { ok, orOk, problem, repairOf, warning, type Finding } from './finding.js';
import type { RemoteProbe } from '../remotes/probe.js';

export async function checkRemotes(
  { replica }: Repository,
  probes: readonly RemoteProbe[],
): Promise<readonly Finding[]> {
  if (probes.length === 0) {
    if ((await readUpState(replica)) !== null) return [ok('none; wn up looks for other devices')];
    return [
      warning(
        'this copy has no remote',
        'unless others sync with it, add one: wn remote add NAME ADDRESS',
      ),
    ];
  }
  const statuses = new Map((await remoteStatuses(replica)).map((each) => [each.name, each]));
  const working = probes.filter(({ error }) => error === null).map(({ name }) => name);
  return probes.map((probe) => {
    const { name } = probe;
    const status = statuses.get(name);
    const finding = remoteFinding(probe, status ?? {});
    const others = working.filter((other) => other !== name);
    const wasEverReached = status?.lastOkAt != null;
    const isCovered =
      coveringRemote(replica.config, { name, wasEverReached }, others) !== undefined;
    return isCovered && finding.level === 'problem' ? { ...finding, level: 'warning' } : finding;
  });
}

function remoteFinding(
  { name, error }: RemoteProbe,
  { failure, lockedAt, ahead = 0 }: Partial<RemoteStatus>,
): Finding {
  const sync = `wn sync ${name}`;
  if (error !== null) {
    // A device behind a relay is often off, and gets the commits as mail.
    const finding = isDeviceUnavailableError(error) ? warning : problem;
    const repair = repairOf(error, 'check its machine, and its address: wn remote list');
    const forget =
      error.code === 'unreachable' ? `; if it is gone for good: wn remote remove ${name}` : '';
    return finding(`${name}: ${error.message}`, (repair + forget).replace('?;', '?'));
  }
  if (lockedAt !== undefined)
    return problem(`this device can’t read part of ${name}`, MISSING_KEY_HINT);
  // A probe writes nothing, so only a sync can show that the cause is gone.
  if (failure !== undefined)
    return problem(`${name} answers, but the last sync failed: ${failure.message}`, sync);
  return ok(`${name} answers${ahead === 0 ? '' : `; ${countWithNoun(ahead, 'commit')} to send`}`);
}

export function checkClocks(
  { replica }: Repository,
  probes: readonly RemoteProbe[],
): readonly Finding[] {
  const repair =
    'correct the wrong clock (on Linux: timedatectl set-ntp true), then run in each copy on that machine: wn commit && wn sync';
  const skewed = probes.flatMap(({ name, aheadMs = 0 }) =>
    Math.abs(aheadMs) > CLOCK_AHEAD_MAX_MS ? clockSkewText(name, aheadMs) : [],
  );
  const early = commitsWaitingForTime(replica).early.map(
    ({ name, commits }) =>
      `${name} made ${countWithNoun(commits, 'commit')} with a time that is still in the future here`,
  );
  const compared = probes.flatMap(({ name, aheadMs }) => (aheadMs === undefined ? [] : name));
  return orOk(
    [...skewed, ...early].map((message) => problem(message, repair)),
    compared.length > 0
      ? `this clock agrees with ${compared.join(', ')}`
      : 'no commit is from the future',
  );
}

export function checkVersions(
  { replica }: Repository,
  probes: readonly RemoteProbe[],
): readonly Finding[] {
  const peers = new Map<string, { readonly name: string; readonly program: string | undefined }>();
  for (const { device, name, self, right, version } of listDevicesByTicket(replica, {
    limit: 0,
    after: undefined,
  }).items) {
    if (!self && right?.valid === true && version !== undefined)
      peers.set(device, { name: deviceNameOrShortKey(device, name), program: version });
  }
  for (const { device, name, program } of probes) {
    if (device === undefined) continue;
    const key = showDevice(device);
    peers.set(key, { name, program: program ?? peers.get(key)?.program });
  }
  const findings = [...peers.values()].flatMap(({ name, program }) => {
    if (program === VERSION) return [];
    const isNewer =
      program !== undefined && program.localeCompare(VERSION, 'en', { numeric: true }) > 0;
    return warning(
      `${name} runs ${program === undefined ? 'an older wn' : `wn ${program}`}, and this device wn ${VERSION}`,
      isNewer
        ? 'update wn on this machine (see wn help update)'
        : `update wn at ${name} (see wn help update), restart it if it is a server, and sync with it`,
    );
  });
  const { held } = replica.view.waiting();
  if (held > 0) {
    findings.push(
      problem(
        `wn ${VERSION} can’t read ${countWithNoun(held, 'commit')}`,
        'update wn on this machine (see wn help update)',
      ),
    );
  }
  const names = [...peers.values()].map(({ name }) => name).join(', ');
  return orOk(findings, `wn ${VERSION} here${names && ` and at ${names}`}`);
}
