/** `wn up` and `wn down`: change the list of workspaces, and wait until the process has followed. */
import { WnError, receivedHint, rethrowIfBug } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { commandName } from '../../core/hints/commandName.js';
import { checkOwner } from '../../node/disk/trustedRoot.js';
import { sleep } from '../../core/retry.js';
import { shellQuoteIfNeeded } from '../../core/text/shellQuote.js';
import { printText, say, type UserText } from '../../core/phrase.js';
import { readConfig } from '../../repo/config/api.js';
import { makeWorkspace } from '../copies/create.js';
import { prepareForNotesPrograms } from '../copies/notesPrograms.js';
import { backgroundStatus, type DeviceStatus } from '../findings/backgroundStatus.js';
import { askAboutInternet } from '../remotes/connect/discovery.js';
import type { ScheduleObstacle } from '../schedule/plan.js';
import {
  checkKeyOpensInBackground,
  remotesWithLogin,
  setUpUnattendedLogins,
} from '../schedule/unattendedLogins.js';
import { parseListenAddress } from '../servers/listen.js';
import { letGoOfWorkspaces } from '../../node/warm/askProcess.js';
import type { Context } from '../workspace/context.js';
import { interruptedError } from '../workspace/failure.js';
import {
  findRepository,
  findRepositoryOrNull,
  migrateOutOfWorktree,
  repositoryLocationAt,
  type RepositoryLocation,
} from '../workspace/location.js';
import { createDiskPorts, withRepositoryAt, type Repository } from '../workspace/repository.js';
import { UpRegistry, type OpeningResult, type Registration } from './registry.js';
import {
  forgetLoginVariables,
  installService,
  removeService,
  serviceLogins,
  serviceLogText,
  storeLoginVariables,
  type InstalledService,
} from './service.js';
import { forgetUpState } from '../live/upState.js';
import { previewFolder } from './allFiles.js';
import { resolveTyped } from '../../node/disk/nativePaths.js';
import { invocationOf } from '../workspace/invocation.js';

const LOOK_MS = 50;
/** After an upgrade, opening a large workspace may include rebuilding its index. */
const OPEN_MS = 120_000;
/** A process that hasn't appeared by now is started once more: the last one may just have ended. */
const START_MS = 10_000;
const CLOSE_MS = 15_000;

export interface UpResult {
  readonly name: string;
  readonly path: string;
  /** What runs the process. `foreground` if a `wn up --foreground` has taken the workspace. */
  readonly service: InstalledService['kind'] | 'foreground';
  readonly pid: number;
  /** Present if the process listens at an address that the user gave. */
  readonly address?: string;
  readonly notes: readonly UserText[];
  /** The logins that fail, or will. `notes` has them as text. Absent if there are none. */
  readonly warnings?: readonly Omit<ScheduleObstacle, 'steps'>[];
}

export interface DownResult {
  /** The folders that were up. */
  readonly paths: readonly string[];
  /** The folders that are still up. */
  readonly left: readonly string[];
  /** The folders that were only kept warm. Absent if there are none. */
  readonly wereWarm?: readonly string[];
}

/** The workspace around the current folder. At a terminal, offers to make one if there is none. */
export async function findOrOfferWorkspace(
  context: Context,
  note: (text: UserText) => Promise<void>,
): Promise<RepositoryLocation> {
  const { cwd, env, interactive, prompter } = context;
  const isOffered = interactive && !env['WN_DIR'] && findRepositoryOrNull(cwd, env) === null;
  if (isOffered) for (const line of previewFolder(context)) await note(line);
  const text = `${cwd} is no workspace yet. Make it one, and sync these files`;
  const flag = printText(wn('init'), invocationOf(context));
  if (!isOffered || !(await prompter.confirm(context, { text, flag })))
    return migrateOutOfWorktree(findRepository(cwd, env));
  const options = { folder: '.', noRecoveryKey: false, here: false };
  const { location, recoveryKey } = await makeWorkspace(context, options);
  await withRepositoryAt(context, location, async ({ work }) => prepareForNotesPrograms(work.dir));
  if (recoveryKey !== null) await note(`recovery key: ${recoveryKey} (keep it somewhere else)`);
  return location;
}

/**
 * Has the workspace sync in the background from now on. `listen` replaces the stored address of the
 * service. Throws the reason if the process can't open the workspace or listen there.
 */
export async function bringUp(
  context: Context,
  location: RepositoryLocation,
  listen?: string,
): Promise<UpResult> {
  if (listen !== undefined) parseListenAddress(listen);
  checkOwner(location.data);
  const { storage } = createDiskPorts(context, location);
  const { name, remotes } = await readConfig(storage);
  const registry = new UpRegistry(context);
  const isForeground = (await registry.processInfo())?.isService === false;
  if (!isForeground) await checkKeyOpensInBackground(context, location);
  await askAboutInternet(context);
  if (isForeground && listen !== undefined) {
    throw new WnError(
      'busy',
      `${commandName('up')} --foreground runs, and keeps the address that it was given`,
      {
        safe: 'nothing was changed',
        hint: 'leave out --listen, or stop that process first',
      },
    );
  }
  const listenBefore = await registry.listenAddress();
  const registration = registry.registrationOf(location.root);
  const warning = isForeground ? null : await storeLoginVariables(context, registration.root);
  if (listen !== undefined) await registry.setListenAddress(listen);
  const wasUp = (await registry.list()).some(({ root }) => root === registration.root);
  try {
    // A process in the foreground has its own variables, and shows its failures itself.
    const hasLogins = !isForeground && remotesWithLogin(remotes, location.root).length > 0;
    const warnings = hasLogins ? await setUpLogins(context, location, registration) : [];
    await registry.add(registration);
    const service = isForeground ? null : await installService(context);
    const { pid, path, address } = await untilOpened(context, registry, registration, listen);
    const logins = warnings.map(({ message, repair }) => say`warning: ${message}; ${repair}`);
    const notes = [service?.note ?? [], warning ?? [], logins].flat();
    const kind = service?.kind ?? 'foreground';
    return {
      name,
      path,
      service: kind,
      pid,
      ...(address && { address }),
      notes,
      ...(warnings.length > 0 && { warnings }),
    };
  } catch (error) {
    if (listen !== undefined) await registry.setListenAddress(listenBefore);
    if (!wasUp) await unregister(context, registry, [registration]);
    throw error;
  }
}

async function setUpLogins(
  context: Context,
  location: RepositoryLocation,
  { root }: Registration,
): Promise<readonly Omit<ScheduleObstacle, 'steps'>[]> {
  try {
    const obstacles = await withRepositoryAt(context, location, (here) =>
      setUpUnattendedLogins(context, here, serviceLogins(context, root)),
    );
    return obstacles.map(({ steps: _, ...warning }) => warning);
  } catch (error) {
    if (rethrowIfBug(error).code === 'interrupted') throw error;
    // The process may still be able to open the workspace. If not, it reports why.
    return [];
  }
}

/** The first line that `wn up` prints. */
export function upText({ name, service }: UpResult): string {
  if (service === 'foreground')
    return `${name} syncs while ${commandName('up')} --foreground runs.`;
  return `${name} syncs in the background${service === 'detached' ? '' : ', also after a restart'}.`;
}

async function untilOpened(
  context: Context,
  registry: UpRegistry,
  { id }: Registration,
  listen: string | undefined,
): Promise<OpeningResult & { readonly pid: number }> {
  const { clock, interruption } = context;
  const startMs = clock.monotonicMs();
  let kind: InstalledService['kind'] | null = null;
  for (let starts = 1; clock.monotonicMs() - startMs < OPEN_MS;) {
    const info = await registry.processInfo();
    const opened = info?.workspaces[id];
    if (info !== null && opened !== undefined) {
      const error = opened.error ?? (listen === undefined ? undefined : info.listenError);
      if (error === undefined) return { ...opened, pid: info.pid };
      throw new WnError(error.code, error.message, { hint: receivedHint(error.hint) });
    }
    if (info === null && clock.monotonicMs() - startMs > starts * START_MS) {
      if (++starts > 2) break;
      ({ kind } = await installService(context));
    }
    await sleep(clock, LOOK_MS, interruption.signal);
    if (interruption.signal.aborted) throw interruptedError();
  }
  throw new WnError('failed', 'the background process doesn’t start', {
    hint: say`your files are unchanged; to see why, run ${wn('up', { foreground: true })}, or read its log: ${serviceLogText(context, kind)}`,
  });
}

/**
 * Stops syncing a folder, by default the current workspace, or with `all` every folder. The folder
 * needn't exist any more. Throws `not_found` if a folder that was named isn't up.
 */
export async function takeDown(
  context: Context,
  which: { readonly folder: string | undefined; readonly all: boolean },
): Promise<DownResult> {
  const { cwd, env } = context;
  const registry = new UpRegistry(context);
  const registered = await registry.list();
  const folderOf = (): string =>
    which.folder === undefined ? findRepository(cwd, env).root : resolveTyped(cwd, which.folder);
  const root = which.all ? null : registry.registrationOf(folderOf()).root;
  const chosen = registered.filter((each) => root === null || each.root === root);
  const isUp = (folder: string): boolean => chosen.some((each) => each.root === folder);
  const wereWarm = (await letGoOfWorkspaces(context.env, root)).filter((folder) => !isUp(folder));
  const wasKnown = chosen.length + wereWarm.length > 0;
  if (root !== null && !wasKnown && repositoryLocationAt(root) === null) {
    const roots = registered.map((each) => shellQuoteIfNeeded(each.root)).join(', ');
    throw new WnError('not_found', `${root} is neither up nor a workspace`, {
      hint: roots === '' ? 'no workspace is up' : `these are up: ${roots}`,
    });
  }
  const left = await unregister(context, registry, chosen);
  return {
    paths: chosen.map((each) => each.root),
    left: left.map((each) => each.root),
    ...(wereWarm.length > 0 && { wereWarm }),
  };
}

/** Returns the workspaces that are left. Without any, also removes the service. */
async function unregister(
  context: Context,
  registry: UpRegistry,
  chosen: readonly Registration[],
): Promise<readonly Registration[]> {
  const { clock } = context;
  for (const registration of chosen) await registry.remove(registration);
  const left = await registry.list();
  if (chosen.length === 0) return left;
  for (const untilMs = clock.monotonicMs() + CLOSE_MS; clock.monotonicMs() < untilMs;) {
    const info = await registry.processInfo();
    if (info === null || (left.length > 0 && !chosen.some(({ id }) => id in info.workspaces)))
      break;
    await sleep(clock, LOOK_MS);
  }
  for (const { root } of chosen) {
    forgetLoginVariables(context, root);
    const location = repositoryLocationAt(root);
    if (location !== null) await forgetUpState(createDiskPorts(context, location).storage);
  }
  if (left.length === 0) {
    await registry.setListenAddress(null);
    await removeService(context);
  }
  return left;
}

const TELL_DEVICES_MS = 3_000;
const JUST_NOW_MS = 1_000;
const TELL_LOOK_MS = 100;

const ENDED = `${commandName('up')} has told the connected devices, and no longer syncs this workspace`;
const STILL_UP = say`no other device is connected, so ${commandName('up')} goes on until you run ${wn('down')}; do that after one was online`;

/**
 * Ends `wn up` for a workspace that this device has left.
 * Gives `wn up` a moment to tell the connected devices, and then takes the workspace down. It stays
 * up if that is the only way in which anybody can still hear of it. Returns a note for the user.
 */
export async function takeDownAfterLeaving(
  context: Context,
  repository: Repository,
): Promise<UserText | null> {
  const { clock } = context;
  const untilMs = clock.monotonicMs() + TELL_DEVICES_MS;
  const sinceMs = clock.wallMs() - JUST_NOW_MS;
  // A device that hears of it may hang up without confirming the commit.
  const hasHeard = ({ behind, lastSeenAt }: DeviceStatus): boolean =>
    behind === 0 || (lastSeenAt !== null && Date.parse(lastSeenAt) >= sinceMs);
  for (;;) {
    const { up, devices } = await backgroundStatus(repository);
    if (up === 'off') return null;
    if (devices.length === 0 || devices.some(hasHeard)) break;
    if (clock.monotonicMs() < untilMs) await sleep(clock, TELL_LOOK_MS);
    else if (repository.replica.config.remotes.length === 0) return STILL_UP;
    else break;
  }
  await takeDown(context, { folder: repository.location.root, all: false });
  return ENDED;
}
