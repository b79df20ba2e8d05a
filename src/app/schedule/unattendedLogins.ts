/**
 * Sets up and tests the logins of a schedule or of `wn up`, while their user is still there. Neither can
 * ask for a passphrase or password, so a login that works at the terminal may fail for them.
 */
import { rethrowIfBug, WnError } from '../../core/errors.js';
import { CONNECT_MS } from '../../core/limits.js';
import { joinTexts, say, type UserText } from '../../core/phrase.js';
import { shellQuoteIfNeeded } from '../../core/text/shellQuote.js';
import type { Remote } from '../../repo/config/api.js';
import { repairOf } from '../findings/finding.js';
import { endLoginPause } from '../remotes/connect/logins.js';
import { endpointOrNull, isBySsh, type Endpoint } from '../remotes/endpoint.js';
import { notice, type Context } from '../workspace/context.js';
import type { Repository } from '../workspace/repository.js';
import {
  installCommands,
  installKey,
  keygenCommands,
  planKeys,
  type KeyInstallation,
  type KeyPlan,
} from './keySetup.js';
import type { RepairStep, ScheduleObstacle } from './plan.js';
import { probeUnattended, type FailedRemote, type UnattendedStart } from './probe.js';
import { ownKeysOf } from './variables.js';

/** A login that takes longer counts as a host that is away. */
const PROBE_LIMIT_MS = 3 * CONNECT_MS;

export interface UnattendedUse extends UnattendedStart {
  readonly variablesFile: string;
  /** True if it goes on after a logout, which ends the user's agent. */
  readonly outlivesLogin: boolean;
  /** The command that sets it up again. */
  readonly again: UserText;
  readonly wording: {
    /** Such as "the schedule". */
    readonly owner: string;
    /** Such as "scheduled runs". */
    readonly runs: string;
    /** The words before the name of a remote at which they fail. */
    readonly failsAt: string;
  };
}

interface FailedLogin extends FailedRemote {
  readonly endpoint: Endpoint;
  /** True if it works for as long as the user's agent runs. */
  readonly isAfterLogout: boolean;
  /** Null if no key would help. */
  readonly plan: KeyPlan | null;
}

/** The remotes that need a password, a token or an SSH key. */
export function remotesWithLogin(remotes: readonly Remote[], root: string): readonly Endpoint[] {
  return remotes
    .flatMap((remote) => endpointOrNull(remote, root) ?? [])
    .filter(({ ssh, storage }) => ssh !== null || (storage && storage.kind !== 'folder'));
}

/**
 * Returns what is left for the user to repair. A host that is away now is no obstacle, since laptops are
 * often offline. Call this once the variables are stored. Throws `interrupted`.
 */
export async function setUpUnattendedLogins(
  context: Context,
  here: Repository,
  use: UnattendedUse,
): Promise<readonly ScheduleObstacle[]> {
  const { config, ports } = here.replica;
  const endpoints = remotesWithLogin(config.remotes, here.location.root);
  let failed = await failedLogins(context, here, use, endpoints);
  if (await offerKeys(context, use, failed))
    failed = await failedLogins(
      context,
      here,
      use,
      failed.map(({ endpoint }) => endpoint),
    );
  // New variables or keys may work where the old ones were refused.
  for (const { remote } of endpoints) await endLoginPause(ports.storage, remote.name);
  return obstaclesOf(use, failed);
}

/** Costs each host one refusal at most, since hosts block a machine after a few. */
async function failedLogins(
  context: Context,
  { replica }: Repository,
  use: UnattendedUse,
  endpoints: readonly Endpoint[],
): Promise<readonly FailedLogin[]> {
  const keys = ownKeysOf(use.variablesFile);
  const failedAmong = async (
    tried: readonly Endpoint[],
    withoutAgent: boolean,
  ): Promise<readonly FailedRemote[]> => {
    if (tried.length === 0) return [];
    const remotes = tried.map(({ remote }) => remote.name);
    const limits = { timeoutMs: CONNECT_MS, limitMs: PROBE_LIMIT_MS };
    const probe = await probeUnattended(context, use, { remotes, withoutAgent, ...limits });
    return probe.kind === 'tried' ? probe.failed : [];
  };
  const now = await failedAmong(endpoints, false);
  const working = endpoints.filter(({ remote }) => !now.some(({ name }) => name === remote.name));
  const mayLoseAgent = use.outlivesLogin && Boolean(context.env['SSH_AUTH_SOCK']);
  const later = await failedAmong(mayLoseAgent ? working.filter(isBySsh) : [], true);
  const failed = [...now, ...later].filter(({ isLogin }) => isLogin);
  return Promise.all(
    failed.map(async (each) => {
      const endpoint = endpoints.find(({ remote }) => remote.name === each.name)!;
      const needsKey = each.isRefused && isBySsh(endpoint);
      const plan = needsKey ? await planKeys(context, replica.config, keys, endpoint) : null;
      return { ...each, endpoint, plan, isAfterLogout: later.includes(each) };
    }),
  );
}

/** Two remotes may share a jump host. */
function installationsOf(failed: readonly FailedLogin[]): readonly KeyInstallation[] {
  const all = failed.flatMap(({ plan }) => plan?.installations ?? []);
  return [...new Map(all.map((each) => [each.key.file, each])).values()];
}

/** True if the user has agreed, and a host has taken a key. */
async function offerKeys(
  context: Context,
  { wording: { owner, runs } }: UnattendedUse,
  failed: readonly FailedLogin[],
): Promise<boolean> {
  const installations = installationsOf(failed);
  if (!context.interactive || installations.length === 0) return false;
  const hosts = [...new Set(installations.map(({ target }) => target.host))].join(', ');
  const why = failed.every(({ isAfterLogout }) => isAfterLogout)
    ? `${runs} will lose your ssh agent when you log out`
    : `${runs} can’t ask for your passphrase or password`;
  await notice(context, `${why}, so ${owner} needs a key of its own, without a passphrase`);
  const text = `Add a key that may only sync this workspace to ~/.ssh/authorized_keys at ${hosts}`;
  if (!(await context.prompter.confirm(context, { text, flag: '--json' }))) return false;
  let isAnyInstalled = false;
  for (const installation of installations) {
    const error = await installKey(context, installation).catch(rethrowIfBug);
    if (!(error instanceof WnError)) isAnyInstalled = true;
    else if (error.code === 'interrupted') throw error;
    else await notice(context, `no key was added at ${installation.target.host}: ${error.message}`);
  }
  return isAnyInstalled;
}

async function obstaclesOf(
  use: UnattendedUse,
  failed: readonly FailedLogin[],
): Promise<readonly ScheduleObstacle[]> {
  const { runs, failsAt } = use.wording;
  const withPlan = failed.filter(({ plan }) => plan !== null);
  const byKey = withPlan.length === 0 ? null : await repairByKeys(use, withPlan);
  const repairFor = ({ plan, hint }: FailedLogin): Pick<ScheduleObstacle, 'repair' | 'steps'> =>
    (plan && byKey) ?? {
      repair: say`${repairOf({ hint }, 'correct the login')}; then: ${use.again}`,
    };
  return failed.map((each) => {
    const { name, message, isAfterLogout } = each;
    if (!isAfterLogout) return { message: `${failsAt} ${name}: ${message}`, ...repairFor(each) };
    return {
      message: `${runs} log in at ${name} only through your ssh agent, so they will fail when the agent ends, as after a logout`,
      ...repairFor(each),
      isAfterLogout,
    };
  });
}

/** One repair for all remotes. At a Git or SFTP host, only the user can add a key and restrict it. */
async function repairByKeys(
  { variablesFile, again, wording }: UnattendedUse,
  failed: readonly FailedLogin[],
): Promise<Pick<ScheduleObstacle, 'repair' | 'steps'>> {
  const { general } = ownKeysOf(variablesFile);
  const storages = failed.flatMap(({ name, endpoint }) => (endpoint.storage ? name : []));
  const commands = [
    ...(storages.length === 0 ? [] : keygenCommands(general)),
    ...(await Promise.all(installationsOf(failed).map(installCommands))).flat(),
  ];
  const proxied = failed.flatMap(({ name, plan }) => (plan?.hasProxyCommand ? name : []));
  const lead = [
    proxied.length > 0 &&
      `if the ProxyCommand for ${proxied.join(', ')} logs in at a jump host, write ProxyJump instead; then `,
    !failed.every(({ isAfterLogout }) => isAfterLogout) &&
      'load your key with ssh-add and repeat this command, or ',
    `give ${wording.owner} a key of its own${storages.length === 0 ? ' that may only sync' : ''}, without a passphrase`,
  ]
    .filter(Boolean)
    .join('');
  const first: RepairStep = {
    purpose: lead,
    ...(commands.length > 0 && { command: commands.join(' && ') }),
  };
  const last: RepairStep = { purpose: `make ${wording.owner} again`, command: again };
  if (storages.length === 0)
    return {
      repair: say`${lead}: ${joinTexts([...commands, again], ' && ')}`,
      steps: [first, last],
    };
  const where = `at ${storages.join(', ')} as a key that may write only there, such as a deploy key, or else it opens the whole account`;
  const adding: RepairStep = {
    purpose: `add the public key ${where}; to print it`,
    command: `cat ${shellQuoteIfNeeded(`${general}.pub`)}`,
  };
  const before = commands.length === 0 ? '' : `${commands.join(' && ')}; `;
  return {
    repair: say`${lead}: ${before}add ${general}.pub ${where}; then: ${again}`,
    steps: [first, adding, last],
  };
}
