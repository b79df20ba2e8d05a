/**
 * Manages a task of Windows' Task Scheduler, through schtasks.exe and the XML of Microsoft's "Task
 * Scheduler Schema". A task can't set variables or keep output, and it replaces `%NAME%` in its
 * arguments. So it runs a small script, which has the command as JSON and starts it without a shell.
 */
import { existsSync, rmSync } from 'node:fs';
import { userInfo } from 'node:os';
import { dirname, join } from 'node:path';
import { parseJson } from '../../core/encoding/json.js';
import { WnError } from '../../core/errors.js';
import type { Clock } from '../../core/ports.js';
import { sleep } from '../../core/retry.js';
import { readText } from '../../node/disk/readFile.js';
import { userConfigDir } from '../../node/home.js';
import {
  PARENT_CHECK_MS,
  RUN_ONCE,
  runAsService,
  taskScript,
} from '../../node/system/windowsTaskScript.js';
import {
  idsOfFiles,
  jobOfPlan,
  launchOf,
  scheduleName,
  type ScheduledLaunch,
  showDuration,
  type SchedulePlan,
  type ScheduleEntry,
  type SchedulerProgram,
} from './plan.js';
import {
  escapeXml,
  RESTART_SECONDS,
  runTool,
  type Env,
  type ServiceManager,
  type SystemJob,
} from './systemJob.js';
import { withoutLoginVariables, writeIfChanged, writePrivateFile } from './variables.js';

const FIRST_RUN_AFTER_MS = 60_000;

export const WINDOWS_SCHEDULER: SchedulerProgram = {
  isHere: (env) => schtasks(env, '/?').error === undefined,
  entry: taskEntry,
  ids: (env, folder) =>
    idsOfFiles(dirname(scriptFile(env, '')), (id) => readScript(env, id)?.words ?? [], folder),
  install: installSchedule,
  remove: (env, id) => removeTask(env, scheduleName(id)),
  launch: taskLaunch,
};

export const WINDOWS_SERVICES: ServiceManager = {
  start: startService,
  remove(env, name) {
    // Deleting a task leaves its program running.
    if (existsSync(scriptFile(env, name))) schtasks(env, '/end', '/tn', name);
    return removeTask(env, name);
  },
};

/** Not in `WN_HOME`, so that a workspace has one schedule whichever device made it. */
function scriptFile(env: Env, name: string): string {
  return join(userConfigDir(env), 'wn/tasks', `${name}.cjs`);
}

function readScript(env: Env, id: string): Partial<ScheduleEntry & Pick<SystemJob, 'env'>> | null {
  const script = readText(scriptFile(env, scheduleName(id)));
  if (script === null) return null;
  const json = /\nconst task = ([^\n]*);\r?\n/.exec(script)?.[1] ?? '';
  return parseJson(json) ?? {};
}

function taskEntry(env: Env, id: string): ScheduleEntry | null {
  const script = readScript(env, id);
  if (script === null) return null;
  const { every = '?', jitter = '?', words = [], log = null } = script;
  // The other formats of `/query` are in the user's language.
  const { status, stdout } = schtasks(env, '/query', '/tn', scheduleName(id), '/xml');
  const active = status === 0 && !stdout.replaceAll('\0', '').includes('<Enabled>false<');
  return { at: scheduleName(id), every, jitter, active, log, words };
}

/** A task has the user's lasting variables, which can't be told apart from those of this shell. */
function taskLaunch(env: Env, id: string): ScheduledLaunch | null {
  const script = readScript(env, id);
  return launchOf(script?.words ?? [], { ...withoutLoginVariables(env), ...script?.env });
}

/** Runs may overlap, because only the later one can report that the earlier hangs. */
async function installSchedule(env: Env, plan: SchedulePlan, clock: Clock): Promise<void> {
  const job = jobOfPlan(plan);
  const start = new Date(clock.wallMs() + FIRST_RUN_AFTER_MS).toISOString().slice(0, 19);
  const seconds = plan.everyMs / 1_000;
  const interval = `PT${Math.floor(seconds / 60)}M${seconds % 60 === 0 ? '' : `${seconds % 60}S`}`;
  const created = await createTask(env, job, {
    trigger: `<TimeTrigger><StartBoundary>${start}Z</StartBoundary><Repetition><Interval>${interval}</Interval></Repetition></TimeTrigger>`,
    settings: ['<MultipleInstancesPolicy>Parallel</MultipleInstancesPolicy>'],
  });
  if (created.status !== 0) throw refused(created);
  const [every, jitter] = [plan.everyMs, plan.jitterMs].map(showDuration);
  const heading = 'Written by wn schedule. To end the task: wn schedule --remove';
  const script = taskScript(heading, { every, jitter, ...job }, RUN_ONCE);
  await writeIfChanged(scriptFile(env, job.name), script);
}

/**
 * The script restarts the job, since the scheduler waits at least a minute for that. A trigger
 * without a user would need an administrator. By default, a task runs with low priority, and ends
 * after three days.
 */
async function startService(
  env: Env,
  job: SystemJob,
  clock: Clock,
): ReturnType<ServiceManager['start']> {
  const { USERDOMAIN: domain, USERNAME: name = userInfo().username } = env;
  const user = escapeXml(domain ? `${domain}\\${name}` : name);
  const created = await createTask(env, job, {
    trigger: `<LogonTrigger><UserId>${user}</UserId></LogonTrigger>`,
    settings: [
      '<MultipleInstancesPolicy>IgnoreNew</MultipleInstancesPolicy>',
      '<ExecutionTimeLimit>PT0S</ExecutionTimeLimit>',
      '<Priority>5</Priority>',
    ],
  });
  if (created.status !== 0) return null;
  const script = taskScript(
    'Written by wn up. To end the task, run wn down in each workspace.',
    job,
    runAsService(RESTART_SECONDS * 1_000),
  );
  const wasInstalled = existsSync(scriptFile(env, job.name));
  if (await writeIfChanged(scriptFile(env, job.name), script)) {
    schtasks(env, '/end', '/tn', job.name);
    // A new process would leave the work to the old one, which is about to end.
    if (wasInstalled) await sleep(clock, 2 * PARENT_CHECK_MS);
  }
  return schtasks(env, '/run', '/tn', job.name).status === 0 ? {} : null;
}

/** The elements of the XML that differ between a schedule and a service. */
interface TaskTiming {
  readonly trigger: string;
  readonly settings: readonly string[];
}

async function createTask(
  env: Env,
  job: SystemJob,
  timing: TaskTiming,
): Promise<ReturnType<typeof schtasks>> {
  const script = scriptFile(env, job.name);
  const file = `${script}.xml`;
  // UTF-16 with a byte order mark, as Windows itself exports tasks.
  await writePrivateFile(file, Buffer.from(`\ufeff${taskXml(job, script, timing)}`, 'utf16le'));
  const created = schtasks(env, '/create', '/tn', job.name, '/xml', file, '/f');
  rmSync(file, { force: true });
  return created;
}

function removeTask(env: Env, name: string): boolean {
  const script = scriptFile(env, name);
  if (!existsSync(script)) return false;
  const deleted = schtasks(env, '/delete', '/tn', name, '/f');
  if (deleted.status !== 0 && schtasks(env, '/query', '/tn', name).status === 0)
    throw refused(deleted);
  rmSync(script, { force: true });
  return true;
}

/**
 * The task runs in the user's login, so it needs no password and reaches stored credentials.
 * `conhost --headless` keeps a window from opening at each run. By default, Windows would start no
 * task on battery.
 */
function taskXml({ description, words }: SystemJob, script: string, timing: TaskTiming): string {
  const paths = [words[0] ?? '', script];
  const line = ['--headless', ...paths.map((path) => `"${path}"`)].join(' ');
  if (/%.*%/.test(line)) {
    const path = paths.find((each) => each.includes('%'));
    throw new WnError('usage', `Windows would take % for the start of a variable in ${path}`, {
      safe: 'nothing was scheduled',
      hint: 'rename that folder',
    });
  }
  return [
    '<?xml version="1.0" encoding="UTF-16"?>',
    '<Task version="1.3" xmlns="http://schemas.microsoft.com/windows/2004/02/mit/task">',
    '  <RegistrationInfo>',
    `    <Description>${escapeXml(description)}</Description>`,
    '  </RegistrationInfo>',
    '  <Triggers>',
    `    ${timing.trigger}`,
    '  </Triggers>',
    '  <Principals>',
    '    <Principal id="Author"><LogonType>InteractiveToken</LogonType></Principal>',
    '  </Principals>',
    '  <Settings>',
    ...timing.settings.map((setting) => `    ${setting}`),
    '    <DisallowStartIfOnBatteries>false</DisallowStartIfOnBatteries>',
    '    <StopIfGoingOnBatteries>false</StopIfGoingOnBatteries>',
    '    <StartWhenAvailable>true</StartWhenAvailable>',
    '  </Settings>',
    '  <Actions Context="Author">',
    '    <Exec>',
    '      <Command>%SystemRoot%\\System32\\conhost.exe</Command>',
    `      <Arguments>${escapeXml(line)}</Arguments>`,
    '    </Exec>',
    '  </Actions>',
    '</Task>',
    '',
  ].join('\r\n');
}

function refused({ error, stderr }: ReturnType<typeof schtasks>): WnError {
  if (error !== undefined) {
    return new WnError('failed', `schtasks of Windows can’t be run (${error.message})`, {
      safe: 'nothing was changed',
      hint: 'on another system, leave out --using',
      cause: error,
    });
  }
  const why = stderr.trim().split(/\r?\n/, 1)[0] || 'it said nothing';
  return new WnError('failed', `the Task Scheduler refused: ${why}`, {
    safe: 'nothing was changed',
    hint: 'ask who looks after this machine',
  });
}

function schtasks(env: Env, ...args: readonly string[]) {
  return runTool(env, 'schtasks', args);
}
