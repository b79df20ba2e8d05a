/**
 * Schedules a workspace's sync by a scheduler of the system. Each workspace has at most one schedule.
 */
import { existsSync, realpathSync, rmSync, statSync } from 'node:fs';
import { orNull, withHint, WnError } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { say, joinTexts, type UserText } from '../../core/phrase.js';
import { pathInside } from '../../node/disk/nativePaths.js';
import { checkOwner } from '../../node/disk/trustedRoot.js';
import { SYSTEM } from '../../node/system/current.js';
import { parseDuration } from '../../tree/fields/dates.js';
import type { Context } from '../workspace/context.js';
import {
  findRepository,
  findRepositoryOrNull,
  repositoryLocationAt,
  type RepositoryLocation,
} from '../workspace/location.js';
import { CRON_SCHEDULER } from './crontab.js';
import { forgetLastRun } from './failedRun.js';
import { LAUNCHD_SCHEDULER } from './launchAgent.js';
import {
  buildSchedulePlan,
  logFile,
  scheduleId,
  wordAfter,
  type SchedulePlanOptions,
  type ScheduleEntry,
  type ScheduleObstacle,
} from './plan.js';
import type { UnattendedStart } from './probe.js';
import { SYSTEMD_SCHEDULER } from './systemd.js';
import { checkKeyOpensInBackground } from './unattendedLogins.js';
import {
  expiringVariables,
  hasEverScheduled,
  ownKeysOf,
  readVariables,
  removeUnusedKeys,
  removeVariables,
  storeVariablesFor,
  variablesFile,
} from './variables.js';
import { WINDOWS_SCHEDULER } from './windowsTask.js';

const SCHEDULERS = {
  cron: CRON_SCHEDULER,
  systemd: SYSTEMD_SCHEDULER,
  launchd: LAUNCHD_SCHEDULER,
  schtasks: WINDOWS_SCHEDULER,
} as const;
export type SchedulerName = keyof typeof SCHEDULERS;
const NAMES = Object.keys(SCHEDULERS) as readonly SchedulerName[];

export interface InstalledSchedule extends Omit<ScheduleEntry, 'words' | 'edited'> {
  readonly using: SchedulerName;
  /** The folder that it syncs. Null if somebody has edited the command. */
  readonly folder: string | null;
  /** True if `folder` is this workspace's folder. False if the workspace was moved afterwards. */
  readonly here: boolean;
  readonly commit: boolean;
  /** The stored variables, without their values. Null if the schedule has none. */
  readonly variables: { readonly file: string; readonly names: readonly string[] } | null;
}

export interface ScheduleListResult {
  readonly items: readonly InstalledSchedule[];
  readonly total: number;
  readonly next: null;
  readonly removed: number;
  /** The variables that a new schedule has left out, because their values expire. */
  readonly notKept: readonly string[];
  /** What else has changed on this machine, such as the user's edits of the crontab's line. */
  readonly notes: readonly UserText[];
}

/** Replaces the previous schedule. Throws `usage`, `no_repository` or `failed`. */
export async function scheduleSync(
  context: Context,
  using: SchedulerName | null,
  options: SchedulePlanOptions,
): Promise<ScheduleListResult> {
  const { env } = context;
  const location = findScheduledRepository(context);
  checkOwner(location.data);
  await checkKeyOpensInBackground(context, location);
  const chosen = using ?? schedulerHere(context);
  const plan = buildSchedulePlan(context, location, options);
  const note = await storeVariablesFor(env, plan.id, () =>
    SCHEDULERS[chosen].install(env, plan, context.clock),
  );
  const others = idsOf(context, location).filter((id) => id !== plan.id);
  const removed = [
    ...removeFrom(env, [plan.id], (name) => name !== chosen),
    ...removeWhole(env, others),
  ];
  return {
    ...list(context, location, [plan.id]),
    removed: removed.length,
    notKept: expiringVariables(env),
    notes: [note || [], notesOnRemoval(removed)].flat(),
  };
}

export function listSchedules(context: Context): ScheduleListResult {
  const { location, ids } = schedulesHere(context);
  return list(context, location, ids);
}

export async function removeSchedules(context: Context): Promise<ScheduleListResult> {
  const { location, ids } = schedulesHere(context);
  const hadKeys = ids.some((id) => existsSync(ownKeysOf(variablesFile(context.env, id)).folder));
  const removed = removeWhole(context.env, ids);
  if (location !== null) await forgetLastRun(context, location);
  const notes = [...notesOnRemoval(removed), ...(hadKeys ? [KEY_LINE_STAYS] : [])];
  return { ...list(context, location, ids), removed: removed.length, notes };
}

/** For a workspace that this device has left. Returns what to tell the user. */
export function removeScheduleOf(
  context: Context,
  location: RepositoryLocation,
): readonly string[] {
  const { env } = context;
  const removed = hasEverScheduled(env) ? removeWhole(env, idsOf(context, location)) : [];
  if (removed.length === 0) return [];
  return ['removed the schedule of this workspace', ...notesOnRemoval(removed)];
}

const KEY_LINE_STAYS =
  'the schedule’s own key is deleted; its line in ~/.ssh/authorized_keys at the server ends with wn-sync-only, and can go';

function notesOnRemoval(removed: readonly RemovedEntry[]): readonly string[] {
  const lines = removed.flatMap(({ edited = [] }) => edited);
  return lines.map((line) => `you had changed the crontab’s line, which was: ${line}`);
}

/** Works even if the folder is gone. */
export function removalCommand(folder: string): UserText {
  return wn('schedule', { C: folder, remove: true });
}

/**
 * The schedules of the workspace around the current folder. If the folder or its `.wn` is gone,
 * those that still name it, with no location. Throws `no_repository` or `usage` if there are none.
 */
function schedulesHere(context: Context): {
  readonly location: RepositoryLocation | null;
  readonly ids: readonly string[];
} {
  const { cwd, env } = context;
  const isWorkspace = (folder: string): boolean => repositoryLocationAt(folder) !== null;
  const mayBeOrphaned = !isWorkspace(cwd) && !env['WN_DIR'] && hasEverScheduled(env);
  const orphans = mayBeOrphaned ? scheduledFolders(env).filter(([, at]) => !isWorkspace(at)) : [];
  const ids = orphans.flatMap(([id, folder]) => (pathInside(folder, cwd) === null ? [] : id));
  const around = existsSync(cwd) ? findRepositoryOrNull(cwd, env) : null;
  const isNamed = orphans.some(([, folder]) => folder === cwd);
  if (isNamed || (around === null && ids.length > 0)) return { location: null, ids };
  try {
    const location = findScheduledRepository(context);
    return { location, ids: idsOf(context, location) };
  } catch (error) {
    if (!(error instanceof WnError) || orphans.length === 0) throw error;
    const commands = joinTexts(
      orphans.map(([, folder]) => removalCommand(folder)),
      '; ',
    );
    throw withHint(error, say`to stop a schedule whose workspace is gone: ${commands}`);
  }
}

function findScheduledRepository({ cwd, env }: Context): RepositoryLocation {
  if (statSync(cwd, { throwIfNoEntry: false })?.isDirectory()) return findRepository(cwd, env);
  throw new WnError('usage', `no such folder: ${cwd}`, { hint: '-C takes a folder' });
}

function scheduledFolders(env: Context['env']): readonly (readonly [id: string, folder: string])[] {
  return Object.values(SCHEDULERS).flatMap((scheduler) =>
    scheduler.ids(env, null).flatMap((id) => {
      const folder = wordAfter('-C', scheduler.entry(env, id)?.words ?? []);
      return folder === null ? [] : [[id, folder] as const];
    }),
  );
}

/**
 * The ids of this workspace's schedules. Includes those of earlier workspaces at the same path,
 * because they now sync this one.
 */
function idsOf({ env }: Context, location: RepositoryLocation): readonly string[] {
  const { root } = location;
  const ids = NAMES.flatMap((name) => SCHEDULERS[name].ids(env, root));
  return [...new Set([scheduleId(location), ...ids])];
}

type RemovedEntry = Pick<ScheduleEntry, 'edited'>;

/** Also deletes the log, and what may be secret: the stored variables and the SSH key. */
function removeWhole(env: Context['env'], ids: readonly string[]): readonly RemovedEntry[] {
  const removed = removeFrom(env, ids);
  for (const id of ids) {
    removeVariables(variablesFile(env, id));
    rmSync(logFile(env, id), { force: true });
  }
  removeUnusedKeys(env);
  return removed;
}

function removeFrom(
  env: Context['env'],
  ids: readonly string[],
  which: (name: SchedulerName) => boolean = () => true,
): readonly RemovedEntry[] {
  const programs = NAMES.filter(which).map((name) => SCHEDULERS[name]);
  return ids.flatMap((id) =>
    programs.flatMap((program) => {
      const entry: RemovedEntry = program.entry(env, id) ?? {};
      return program.remove(env, id) ? entry : [];
    }),
  );
}

export interface ScheduleWithCommand extends InstalledSchedule, Pick<ScheduleEntry, 'words'> {
  readonly id: string;
}

export function startOfSchedule({ env }: Context, schedule: ScheduleWithCommand): UnattendedStart {
  return {
    launch: SCHEDULERS[schedule.using].launch(env, schedule.id),
    folder: schedule.folder ?? '',
    variablesFile: schedule.variables?.file ?? null,
  };
}

export function schedulerObstacle(
  { env }: Context,
  { using, active }: InstalledSchedule,
): ScheduleObstacle | null {
  return (active && SCHEDULERS[using].obstacle?.(env)) || null;
}

/** The command that makes this schedule again, with the variables and the program of this shell. */
export function scheduleAgainCommand(schedule: ScheduleWithCommand, folder?: string): UserText {
  const { using, every, commit, words } = schedule;
  // The user may have put the starts in the crontab closer together than the jitter.
  const [jitterMs, everyMs] = [schedule.jitter, every].map((each) =>
    orNull(() => parseDuration(each)),
  );
  const jitter = (jitterMs ?? 0) < (everyMs ?? Infinity) ? schedule.jitter : undefined;
  const tolerate = wordAfter('--tolerate', words) ?? '0';
  return wn('schedule', { C: folder, every, jitter, tolerate, using, commit });
}

export function readSchedules(
  context: Context,
  location: RepositoryLocation | null,
  ids = location === null ? [] : idsOf(context, location),
): readonly ScheduleWithCommand[] {
  return ids.flatMap((id) =>
    NAMES.flatMap((using) => {
      const entry = SCHEDULERS[using].entry(context.env, id);
      if (entry === null) return [];
      const { every, jitter, at, active, log, words, times } = entry;
      const shown = { using, every, jitter, at, active, log, ...(times && { times }) };
      return [{ id, words, ...shown, ...ranBy(words, location?.root) }];
    }),
  );
}

function list(
  context: Context,
  location: RepositoryLocation | null,
  ids: readonly string[],
): ScheduleListResult {
  const items = readSchedules(context, location, ids).map(
    ({ id: _id, words: _words, ...item }) => item,
  );
  return { items, total: items.length, next: null, removed: 0, notKept: [], notes: [] };
}

/**
 * Reads the synced folder from the command. Schedules are found by the folder's identity, so the
 * command may have an old path.
 */
function ranBy(
  words: readonly string[],
  root: string | undefined,
): Pick<InstalledSchedule, 'folder' | 'here' | 'commit' | 'variables'> {
  const folder = wordAfter('-C', words);
  const here =
    folder !== null &&
    root !== undefined &&
    existsSync(folder) &&
    realpathSync(folder) === realpathSync(root);
  const file = wordAfter('--variables', words);
  const variables =
    file === null ? null : { file, names: Object.keys(readVariables(file) ?? {}).sort() };
  return { folder, here, commit: words.includes('--commit'), variables };
}

export function hasScheduler(env: Context['env']): boolean {
  return SYSTEM.programs.schedulers.some((name) => SCHEDULERS[name].isHere(env));
}

function schedulerHere({ env }: Context): SchedulerName {
  const { schedulers } = SYSTEM.programs;
  const found = schedulers.find((name) => SCHEDULERS[name].isHere(env));
  if (found !== undefined) return found;
  throw new WnError(
    'failed',
    `no scheduler is on this machine; not found: ${schedulers.join(', ')}`,
    {
      safe: 'nothing was changed',
      hint: say`have another scheduler run: ${wn('schedule run', { C: 'DIR', quiet: true })}`,
    },
  );
}
