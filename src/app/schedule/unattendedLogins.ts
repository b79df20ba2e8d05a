/**
 * Sets up and tests the logins of a schedule or of `wn up`, while their user is still there. Neither can
 * ask for a passphrase or password, so a login that works at the terminal may fail for them.
 */
import { rethrowIfBug, WnError } from '../../core/errors.js';
import { shell, wn } from '../../core/hints/commandLine.js';
import { CONNECT_MS, REMOTES_AT_ONCE_MAX } from '../../core/limits.js';
import { joinTexts, say, type UserText } from '../../core/phrase.js';
import { mapConcurrent } from '../../core/pool.js';
import { shellQuoteIfNeeded } from '../../core/text/shellQuote.js';
import { isDeviceKeyProtected } from '../../node/home.js';
import type { SshTarget } from '../../node/ssh/sshArguments.js';
import type { Remote } from '../../repo/config/api.js';
import { repairOf } from '../findings/finding.js';
import { endLoginPause } from '../remotes/connect/logins.js';
import { endpointOrNull, isBySsh, type Endpoint } from '../remotes/endpoint.js';
import { notice, withoutQuestions, type Context } from '../workspace/context.js';
import type { RepositoryLocation } from '../workspace/location.js';
import { deviceKey, deviceKeyFolder, type Repository } from '../workspace/repository.js';
import {
  authorizedLine,
  installCommands,
  installKey,
  keygenCommands,
  needsRenewal,
  planKeys,
  wasAdded,
  type KeyInstallation,
  type KeyPlan,
} from './keySetup.js';
import type { RepairStep, ScheduleObstacle } from './plan.js';
import {
  probeUnattended,
  type FailedRemote,
  type ScheduleProbe,
  type UnattendedStart,
} from './probe.js';
import { startVariables, userVariables, type Env } from './systemJob.js';
import { loginVariables, ownKeysOf } from './variables.js';

/** A login that takes longer gets a warning. */
const PROBE_LIMIT_MS = 3 * CONNECT_MS;

const WHAT_STILL_RUNS =
  'synced files that the account itself runs as programs, such as dotfiles, can still run';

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

interface FailedProbe extends Omit<FailedRemote, 'hint'> {
  readonly hint?: UserText | undefined;
}

interface FailedLogin extends FailedProbe {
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
  const working = endpoints.filter((each) => !failed.some(({ endpoint }) => endpoint === each));
  const outdated = await renewLaunchers(context, here, use, working);
  const refused = failed.filter(({ plan }) => plan !== null);
  if (await offerKeys(context, use, refused)) {
    const again = refused.map(({ endpoint }) => endpoint);
    const others = failed.filter(({ plan }) => plan === null);
    failed = [...(await failedLogins(context, here, use, again)), ...others];
  }
  // New variables or keys may work where the old ones were refused.
  for (const { remote } of endpoints) await endLoginPause(ports.storage, remote.name);
  const lasting = failed.filter(({ isAway }) => !isAway);
  return [...(await obstaclesOf(use, lasting)), ...outdated];
}

/** Costs each host one refusal at most, since hosts block a machine after a few. */
async function failedLogins(
  context: Context,
  { replica }: Repository,
  use: UnattendedUse,
  endpoints: readonly Endpoint[],
): Promise<readonly FailedLogin[]> {
  const keys = ownKeysOf(use.variablesFile);
  const now = await probeEachHost(context, use, endpoints, false);
  const working = endpoints.filter(({ remote }) => !now.some(({ name }) => name === remote.name));
  const mayLoseAgent = use.outlivesLogin && Boolean(context.env['SSH_AUTH_SOCK']);
  const later = mayLoseAgent
    ? await probeEachHost(context, use, working.filter(isBySsh), true)
    : [];
  return Promise.all(
    [...now, ...later].map(async (each) => {
      const endpoint = endpoints.find(({ remote }) => remote.name === each.name)!;
      const needsKey = each.isRefused && isBySsh(endpoint);
      const isAfterLogout = each.isLogin && later.includes(each);
      if (needsKey && endpoint.ssh?.path.split('/').includes('.ssh') === true) {
        const hint = say`a key that syncs files of .ssh can’t be restricted, so move that copy to another folder, or keep your own key loaded with ${shell`ssh-add`}`;
        return { ...each, endpoint, plan: null, isAfterLogout, hint };
      }
      const plan = needsKey ? await planKeys(context, replica.config, keys, endpoint) : null;
      return { ...each, endpoint, plan, isAfterLogout };
    }),
  );
}

/** Each host gets a process of its own, so that one that hangs hides no other's result. */
async function probeEachHost(
  context: Context,
  start: UnattendedStart,
  endpoints: readonly Endpoint[],
  withoutAgent: boolean,
): Promise<readonly FailedProbe[]> {
  const byHost = Map.groupBy(endpoints, (endpoint) => {
    if (!isBySsh(endpoint)) return endpoint.remote.name;
    const { user, host, port } = endpoint.ssh ?? (endpoint.storage as SshTarget);
    return JSON.stringify([user, host, port]);
  });
  const limits = { timeoutMs: CONNECT_MS, limitMs: PROBE_LIMIT_MS };
  const failed = await mapConcurrent(
    REMOTES_AT_ONCE_MAX,
    [...byHost.values()],
    async (group): Promise<readonly FailedProbe[]> => {
      const remotes = group.map(({ remote }) => remote.name);
      const probe = await probeUnattended(context, start, { remotes, withoutAgent, ...limits });
      if (probe.kind === 'tried') return probe.failed;
      const [message, hint] = [whyUnknown(probe), say`look for the cause: ${wn('doctor')}`];
      return remotes.map((name) => ({
        name,
        message,
        hint,
        isLogin: false,
        isRefused: false,
        isAway: false,
      }));
    },
  );
  return failed.flat();
}

function whyUnknown(probe: Exclude<ScheduleProbe, { kind: 'tried' }>): string {
  switch (probe.kind) {
    case 'broken':
      return probe.message;
    case 'late':
      return `a test of the login didn’t end within ${PROBE_LIMIT_MS / 1000} seconds`;
    case 'rewritten':
      return 'the login wasn’t tried, because the command was changed by hand';
  }
}

/** Needs the user's own login, because a restricted key can't replace its launcher. */
async function renewLaunchers(
  context: Context,
  { replica }: Repository,
  { variablesFile, wording }: UnattendedUse,
  endpoints: readonly Endpoint[],
): Promise<readonly ScheduleObstacle[]> {
  const obstacles: ScheduleObstacle[] = [];
  for (const endpoint of endpoints.filter(({ ssh }) => ssh !== null)) {
    const plan = await planKeys(context, replica.config, ownKeysOf(variablesFile), endpoint);
    const outdated = plan?.installations.find(needsRenewal);
    if (outdated === undefined) continue;
    const launcher = `the launcher for the key of ${wording.owner} at ${outdated.target.host}`;
    await notice(context, `renewing ${launcher}`);
    const error = await installKey(context, outdated, { onlyRenews: true }).catch(rethrowIfBug);
    if (!(error instanceof WnError)) continue;
    if (error.code === 'interrupted') throw error;
    const commands = await installCommands(outdated, { onlyRenews: true });
    obstacles.push({
      message: `${launcher} still works, but wasn’t renewed, so it may run synced programs: ${error.message}`,
      repair: shell`${commands.join(' && ')}`,
    });
  }
  return obstacles;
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
  await notice(
    context,
    `${why}, so ${owner} needs a key of its own, without a passphrase; ${WHAT_STILL_RUNS}`,
  );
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
  const ignored = failed.filter(isKeyIgnored);
  const withPlan = failed.filter((each) => each.plan !== null && !ignored.includes(each));
  const byKey = withPlan.length === 0 ? null : await repairByKeys(use, withPlan);
  const repairFor = ({ plan, hint }: FailedLogin): Pick<ScheduleObstacle, 'repair' | 'steps'> =>
    (plan && byKey) ?? {
      repair: say`${repairOf({ hint }, 'correct the login')}; then: ${use.again}`,
    };
  return Promise.all(
    failed.map(async (each) => {
      const { name, message, isLogin, isAfterLogout } = each;
      if (ignored.includes(each)) return ignoredKeyObstacle(use, each);
      if (!isLogin)
        return { message: `${runs} may fail at ${name}: ${message}`, ...repairFor(each) };
      if (!isAfterLogout) return { message: `${failsAt} ${name}: ${message}`, ...repairFor(each) };
      return {
        message: `${runs} log in at ${name} only through your ssh agent, so they will fail when the agent ends, as after a logout`,
        ...repairFor(each),
        isAfterLogout,
      };
    }),
  );
}

/** True if the login is refused although every host on its way has got a key. */
function isKeyIgnored({ plan, endpoint }: FailedLogin): boolean {
  if (plan === null || plan.hasProxyCommand || endpoint.ssh === null) return false;
  return plan.installations.every(wasAdded);
}

async function ignoredKeyObstacle(
  { again, wording }: UnattendedUse,
  failed: FailedLogin,
): Promise<ScheduleObstacle> {
  const { name, message, isAfterLogout } = failed;
  const installations = installationsOf([failed]);
  const commands = await Promise.all(installations.map((each) => installCommands(each)));
  const steps: readonly Required<RepairStep>[] = [
    ...installations.map(({ key, target }) => ({
      purpose: `at ${target.host}, add this line by hand to the file that AuthorizedKeysFile in sshd_config names${key.path === null ? ' (Dropbear refuses these options)' : ''}`,
      command: shell`${authorizedLine(key)}`,
    })),
    {
      purpose: 'only if the key was removed there, add it again',
      command: shell`${commands.flat().join(' && ')}`,
    },
    { purpose: `make ${wording.owner} again`, command: again },
  ];
  const hosts = installations.map(({ target }) => target.host).join(' or ');
  return {
    message: `${wording.failsAt} ${name}${isAfterLogout ? ' without your ssh agent' : ''}, because ${hosts} ignores the key that was added to ~/.ssh/authorized_keys: ${message}`,
    repair: joinTexts(
      steps.map(({ purpose, command }) => say`${purpose}: ${command}`),
      '; ',
    ),
    steps,
    ...(isAfterLogout && { isAfterLogout }),
  };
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
    ...(await Promise.all(installationsOf(failed).map((each) => installCommands(each)))).flat(),
  ];
  const proxied = failed.flatMap(({ name, plan }) => (plan?.hasProxyCommand ? name : []));
  const lead = [
    proxied.length > 0 &&
      `if the ProxyCommand for ${proxied.join(', ')} logs in at a jump host, write ProxyJump instead; then `,
    !failed.every(({ isAfterLogout }) => isAfterLogout) &&
      'load your key with ssh-add and repeat this command, or ',
    `give ${wording.owner} a key of its own${storages.length === 0 ? ' that may only sync' : ''}${storages.length < failed.length ? ` (${WHAT_STILL_RUNS})` : ''}, without a passphrase`,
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

/**
 * Schedules and the service of `wn up` have no terminal, so a protected key needs a command or a file.
 * Tries the key with no other variables than a background run has. Null if it opens.
 */
export async function keyFailureInBackground(
  context: Context,
  location: RepositoryLocation | null,
  stored: Env = loginVariables(context.env),
): Promise<WnError | null> {
  if (!isDeviceKeyProtected(deviceKeyFolder(context, location))) return null;
  const env = { ...userVariables(context.env), ...startVariables(context.env), ...stored };
  const background = { ...withoutQuestions(context), env, unlockedKeys: new Map() };
  const key = await deviceKey(background, location).catch(rethrowIfBug);
  return key instanceof WnError ? key : null;
}

/** Call this before anything is installed. Throws `denied`, or `not_found` for a missing file. */
export async function checkKeyOpensInBackground(
  context: Context,
  location: RepositoryLocation,
): Promise<void> {
  const failure = await keyFailureInBackground(context, location);
  if (failure === null) return;
  throw new WnError(failure.code, `in the background, ${failure.message}`, {
    hint: failure.wording.hint ?? say`see: ${wn('help', ['id'])}`,
    safe: 'nothing was set up',
  });
}
