/** Finds out whether a new schedule will sync, also after a logout, while its user is still there. */
import { existsSync } from 'node:fs';
import { CONNECT_MS } from '../../core/limits.js';
import { shellQuoteIfNeeded } from '../../core/text/shellQuote.js';
import { readHostSettings } from '../../node/ssh/hostSettings.js';
import { jumpHostsOf } from '../../node/ssh/jumpHosts.js';
import { byHand, type SshTarget } from '../../node/ssh/sshArguments.js';
import type { Config } from '../../repo/config/api.js';
import { sshCommand } from '../remotes/connect/sshCall.js';
import { repairOf } from '../findings/finding.js';
import { endLoginPause } from '../remotes/connect/logins.js';
import { endpointOrNull, isBySsh, type Endpoint } from '../remotes/endpoint.js';
import type { Context } from '../workspace/context.js';
import { rethrowIfBug } from '../../core/errors.js';
import { say, joinTexts } from '../../core/phrase.js';
import { openCurrentRepository, type Repository } from '../workspace/repository.js';
import type { ScheduleObstacle } from './plan.js';
import { probeSchedule, type FailedRemote } from './probe.js';
import {
  readSchedules,
  scheduleAgainCommand,
  schedulerObstacle,
  type ScheduleWithCommand,
} from './schedule.js';
import { isGoneAfterLogout, wnProgram } from './systemJob.js';
import { sshKeyFile, variablesFile } from './variables.js';

const PROBE_LIMIT_MS = 2 * CONNECT_MS;

/** A host that is away now is no obstacle, since laptops are often offline. */
export async function checkNewSchedule(context: Context): Promise<readonly ScheduleObstacle[]> {
  let here: Repository;
  try {
    here = await openCurrentRepository(context);
  } catch (thrown) {
    const error = rethrowIfBug(thrown);
    const message = `scheduled runs can’t open this copy: ${error.message}`;
    return [{ message, repair: repairOf(error, 'wn doctor') }];
  }
  const { location, replica } = here;
  const [schedule] = readSchedules(context, location);
  if (schedule === undefined) return [];
  const logins = replica.config.remotes
    .flatMap((remote) => endpointOrNull(remote, location.root) ?? [])
    .filter(({ ssh, storage }) => ssh !== null || (storage && storage.kind !== 'folder'));
  // The new variables may work where the old ones were refused.
  for (const { remote } of logins) await endLoginPause(replica.ports.storage, remote.name);
  return [
    schedulerObstacle(context, schedule),
    temporaryProgram(context, schedule),
    ...(await loginObstacles(context, replica.config, schedule, logins)),
  ].filter((obstacle) => obstacle !== null);
}

/** No obstacle, because others may sync with this copy, and a schedule may be meant only to commit. */
export async function hasNoRemote(context: Context): Promise<boolean> {
  try {
    return (await openCurrentRepository(context)).replica.config.remotes.length === 0;
  } catch (error) {
    // `checkNewSchedule` reports that.
    rethrowIfBug(error);
    return false;
  }
}

function temporaryProgram(
  { env }: Context,
  schedule: ScheduleWithCommand,
): ScheduleObstacle | null {
  const path = wnProgram(env).find((each) => isGoneAfterLogout(each, env));
  if (path === undefined) return null;
  return {
    message: `scheduled runs need ${path}, which the system removes when you log out`,
    repair: say`install it in a folder that stays, then: ${scheduleAgainCommand(schedule)}`,
    isAfterLogout: true,
  };
}

async function loginObstacles(
  context: Context,
  config: Config,
  schedule: ScheduleWithCommand,
  logins: readonly Endpoint[],
): Promise<readonly ScheduleObstacle[]> {
  const refusedAmong = async (
    tried: readonly { readonly name: string }[],
    withoutAgent: boolean,
  ): Promise<readonly FailedRemote[]> => {
    if (tried.length === 0) return [];
    const remotes = tried.map(({ name }) => name);
    const options = { remotes, withoutAgent, timeoutMs: CONNECT_MS, limitMs: PROBE_LIMIT_MS };
    const probe = await probeSchedule(context, schedule, options);
    return probe.kind === 'tried' ? probe.failed.filter(({ isLogin }) => isLogin) : [];
  };
  // launchd and Windows run a schedule only during a login, and so with that login's agent.
  const mayLoseAgent =
    Boolean(context.env['SSH_AUTH_SOCK']) && ['cron', 'systemd'].includes(schedule.using);
  const all = logins.map(({ remote }) => remote);
  const later = await refusedAmong(all, mayLoseAgent);
  const now = mayLoseAgent ? await refusedAmong(later, false) : later;
  const bySsh = logins.filter(isBySsh);
  if (later.length === 0) return [];
  const ownKey = await ownKeyRepair(context, config, schedule, bySsh);
  const obstacles = now.map(({ name, message, hint, isRefused }): ScheduleObstacle => {
    const needsKey = isRefused && bySsh.some(({ remote }) => remote.name === name);
    const remedy = say`${repairOf({ hint }, 'correct the login')}; then: ${scheduleAgainCommand(schedule)}`;
    return {
      message: `scheduled runs can’t log in at ${name}: ${message}`,
      ...(needsKey ? ownKey : { repair: remedy }),
    };
  });
  const byAgent = later
    .map(({ name }) => name)
    .filter((name) => !now.some((each) => each.name === name));
  if (byAgent.length === 0) return obstacles;
  const message = `scheduled runs log in at ${byAgent.join(', ')} only through your ssh agent, so they will fail when the agent ends, as after a logout`;
  return [...obstacles, { message, ...ownKey, isAfterLogout: true }];
}

/**
 * Names every SSH remote and its jump hosts, because `ssh` doesn't try its default key files once it
 * is given a key.
 */
async function ownKeyRepair(
  context: Context,
  config: Config,
  schedule: ScheduleWithCommand,
  remotes: readonly Endpoint[],
): Promise<Pick<ScheduleObstacle, 'repair' | 'steps'>> {
  const file = sshKeyFile(variablesFile(context.env, schedule.id));
  const key = shellQuoteIfNeeded(file);
  const settings = sshCommand(context, config);
  const copies: string[] = [];
  let proxies = '';
  for (const { ssh, storage } of remotes) {
    const target = ssh ?? (storage as SshTarget);
    const host = await readHostSettings(settings, target);
    const jumpHosts = (await jumpHostsOf(settings, host)).map((each) => each.target);
    for (const each of [...jumpHosts, ...(ssh ? [ssh] : [])])
      copies.push(byHand(each, `ssh-copy-id -f -i ${key}`));
    if (host?.get('proxycommand') !== undefined)
      proxies = `if the ProxyCommand of ${target.host} logs in at a jump host, write ProxyJump instead; then `;
  }
  const commands = [
    ...(existsSync(file) ? [] : [`ssh-keygen -q -t ed25519 -N '' -f ${key}`]),
    ...new Set(copies),
  ];
  const storages = remotes.flatMap(({ storage, remote }) => (storage ? remote.name : []));
  const again = scheduleAgainCommand(schedule);
  const lead = `${proxies}give the schedule a key of its own, without a passphrase`;
  if (storages.length === 0)
    return { repair: say`${lead}: ${joinTexts([...commands, again], ' && ')}` };
  const first = commands.length === 0 ? '' : `${commands.join(' && ')}; `;
  const where = `at ${storages.join(', ')} as a key that may write`;
  return {
    repair: say`${lead}: ${first}add ${file}.pub ${where}; then: ${again}`,
    steps: [
      { purpose: lead, ...(commands.length > 0 && { command: commands.join(' && ') }) },
      {
        purpose: `add the public key ${where}; to print it`,
        command: `cat ${shellQuoteIfNeeded(`${file}.pub`)}`,
      },
      { purpose: 'make the schedule again', command: again },
    ],
  };
}
