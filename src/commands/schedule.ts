/** Schedules a workspace's sync by a scheduler of the system. */
import { Flags, WnCommand } from '../cli/command.js';
import { nextCronStartMs } from '../app/schedule/crontab.js';
import { localTimeText } from '../core/text/localTime.js';
import { checkNewSchedule, hasNoRemote } from '../app/schedule/newSchedule.js';
import type { ScheduleObstacle } from '../app/schedule/plan.js';
import { failedRuns } from '../app/schedule/stoppedSchedule.js';
import { removeUnusedKeys } from '../app/schedule/variables.js';
import { styleFor, TextOutput } from '../cli/output.js';
import { shellQuoteIfNeeded } from '../core/text/shellQuote.js';
import { elsewhere, shell, wn } from '../core/hints/commandLine.js';
import { say, type UserText } from '../core/phrase.js';
import { invocationOf } from '../app/workspace/invocation.js';
import {
  listSchedules,
  removalCommand,
  removeSchedules,
  scheduleSync,
  type SchedulerName,
  type ScheduleListResult,
} from '../app/schedule/schedule.js';
import { partlyIf, type Outcome } from '../app/workspace/outcome.js';
import { durationText } from '../core/text/durations.js';
import { parseRelativeTimeMs } from '../tree/fields/dates.js';

const SCHEDULE_EVERY_MS = 15 * 60_000;
/**
 * By default, a scheduled sync reports a remote only after it has been unreachable for this long.
 */
const SCHEDULE_TOLERATE_MS = 24 * 3_600_000;

const ONLY = ['every', 'jitter', 'tolerate', 'using', 'commit'];

function whyNotActive(using: SchedulerName, file: string): UserText {
  return {
    cron: say`cron doesn’t run it now; to start it, run ${wn('schedule')} again`,
    systemd: say`your systemd doesn’t run it now; to start it: ${shell`systemctl --user enable --now ${shellQuoteIfNeeded(file)}`}`,
    launchd: say`launchd doesn’t run it now; log in at this Mac’s screen, and run ${wn('schedule')} again`,
    schtasks: say`the task is disabled or deleted; to start it, run ${wn('schedule')} again`,
  }[using];
}

const SCHEDULER_NAMES: Readonly<Record<SchedulerName, string>> = {
  cron: 'Cron',
  systemd: 'A timer of systemd',
  launchd: 'A launch agent',
  schtasks: 'The Task Scheduler',
};

/** `15 minutes` for `15m`, and `hour` for `1h`. */
function intervalText(every: string): string {
  const ms = parseRelativeTimeMs(every);
  return ms === null ? every : durationText(ms, 'long', Infinity).replace(/^1 (?=\w+$)/, '');
}

interface ScheduleResult extends ScheduleListResult {
  /** What will keep a new schedule from syncing, or why the last run has failed. */
  readonly warnings?: readonly ScheduleObstacle[];
}

export default class Schedule extends WnCommand<typeof Schedule, ScheduleResult> {
  static override readonly summary = 'Sync every few minutes';
  static override readonly purpose = 'sync';
  static override readonly description =
    'Has cron, systemd, launchd or the Task Scheduler of Windows run wn schedule run. It ' +
    'reports only failures, conflicts and warnings, and starts no second run while one is still ' +
    'working. Each workspace has one schedule, and a new one replaces it. Other lines of the ' +
    'crontab stay as they are. The environment variables for logins are stored in a file that ' +
    'only you can read.\n\n' +
    'wn then tries the logins as a run would. If they fail, or will end with your login, it keeps ' +
    'the schedule, says how to repair them, and exits with 3. ' +
    'At a terminal, it offers to install an SSH key that may only sync.';
  static override readonly allowsMissingFolder = true;
  static override readonly flags = {
    every: Flags.duration({
      default: SCHEDULE_EVERY_MS,
      description: 'Time between runs (15m). Cron needs an even part of an hour or a day.',
    }),
    jitter: Flags.duration({
      description: 'Wait a random time, up to this, before each run. Default: a tenth of --every.',
    }),
    tolerate: Flags.duration({
      default: SCHEDULE_TOLERATE_MS,
      description: 'Report an unreachable or unreadable remote only after this time (1d).',
    }),
    commit: Flags.boolean({ description: 'Commit your changes before each sync.' }),
    using: Flags.option({
      options: ['cron', 'systemd', 'launchd', 'schtasks'] as const,
      description:
        'The scheduler to use. Default: launchd on macOS, schtasks on Windows, else cron or systemd.',
    })(),
    list: Flags.boolean({
      description: 'Show the schedule of this workspace.',
      exclusive: ['remove', ...ONLY],
    }),
    remove: Flags.boolean({
      description: 'Remove the schedule of this workspace. With -C, its folder may be gone.',
      exclusive: ONLY,
    }),
  };
  static override readonly examples = [
    'wn schedule --every 15m --commit',
    'wn schedule --list',
    'wn schedule --remove',
  ];
  static override readonly result =
    '{items: [{using, every, jitter, times?, at, active, folder, here, commit, log, variables: {file, names}}], total, next, removed, notKept, notes, warnings?: [{message, repair, isAfterLogout?}]}';

  /** True if a new schedule has nobody to sync with. */
  #isAlone = false;

  protected async execute(): Promise<Outcome<ScheduleResult>> {
    if (this.flags.list) return this.list();
    if (this.flags.remove) return this.remove();
    const { every: everyMs, jitter: jitterMs = null, tolerate: tolerateMs, commit } = this.flags;
    const options = { everyMs, jitterMs, tolerateMs, commit };
    const result = await scheduleSync(this.context, this.flags.using ?? null, options);
    removeUnusedKeys(this.context.env);
    const warnings = await checkNewSchedule(this.context);
    this.#isAlone = await hasNoRemote(this.context);
    if (!this.context.json) await this.notices(result.notes).then(() => this.warnOf(warnings));
    const needsRepair = warnings.length > 0 || result.items.some(({ active }) => !active);
    return partlyIf(
      { ...result, warnings: warnings.map(({ steps: _, ...warning }) => warning) },
      needsRepair ? 'the schedule was made, but still needs a repair' : null,
    );
  }

  private async remove(): Promise<ScheduleResult> {
    const result = await removeSchedules(this.context);
    if (!this.context.json) await this.notices(result.notes);
    return result;
  }

  private async list(): Promise<ScheduleResult> {
    const result = listSchedules(this.context);
    const warnings = await failedRuns(this.context);
    if (warnings.length === 0) return result;
    if (!this.context.json) await this.warnOf(warnings);
    return { ...result, warnings };
  }

  private async warnOf(warnings: readonly ScheduleObstacle[]): Promise<void> {
    const { stderr, quiet } = this.context;
    const out = new TextOutput(styleFor(this.context), false, invocationOf(this.context));
    if (out.style.isPlain && stderr.isTty && !quiet) {
      renderObstacles(warnings, out);
      return stderr.write(out.content());
    }
    for (const { message, repair } of warnings)
      await this.notices([`warning: ${message}`, say`repair: ${repair}`]);
  }

  protected render(result: ScheduleListResult, out: TextOutput): void {
    const { items, removed, notKept } = result;
    const { style } = out;
    if (style.isPlain) return this.renderScreen(result, out);
    for (const item of items) {
      const { using, every, jitter, at, active, folder, here, commit, log, variables } = item;
      const where = folder ?? '?';
      out.line`every ${style.bold(every)}, up to ${jitter} later, in ${where}, by ${using}: ${at}`;
      if (variables !== null)
        out.line`it takes ${variables.names.join(', ') || 'nothing'} from ${variables.file}`;
      if (log !== null) out.line`it writes failures to ${log}`;
      if (!here) {
        const again = wn('schedule', { every, commit });
        out.line`${style.yellow('!')} this workspace is no longer there, so the schedule doesn’t sync it; to sync it here: ${again}`;
      }
      if (!active) out.line`${style.yellow('!')} ${whyNotActive(using, at)}`;
    }
    if (notKept.length > 0) {
      out.line`${style.yellow('!')} the schedule doesn’t keep ${notKept.join(', ')}, because these keys expire; for a bucket, set AWS_PROFILE and run ${wn('schedule')} again`;
    }
    if (items.length > 0) return;
    out.line(removed > 0 ? 'not scheduled any more' : 'nothing is scheduled for this workspace');
  }

  private renderScreen({ items, removed, notKept }: ScheduleListResult, out: TextOutput): void {
    const { style } = out;
    for (const { using, every, at, active, folder, here, commit, log, times } of items) {
      const where = folder === null ? 'another folder' : style.folder(folder);
      const when = times ? `at your times (${times})` : `every ${intervalText(every)}`;
      const does = `${commit ? 'commits and syncs' : 'syncs'} ${where} ${when}`;
      const nextMs = using === 'cron' ? nextCronStartMs(at, this.context.clock.wallMs()) : null;
      const next = nextMs === null ? '' : `, next at ${localTimeText(nextMs).slice(11, 16)}`;
      if (!here) {
        out.prose`The schedule doesn’t sync, because its workspace is no longer in ${where}.`;
        const again = elsewhere(wn('schedule', { every, commit }));
        out.nextStep('To go on, run at its new place', again);
      } else if (!active) {
        const why = whyNotActive(using, at);
        out.prose`The schedule doesn’t sync yet: ${why}`;
      } else out.prose`${SCHEDULER_NAMES[using]} ${does}${next}.`;
      if (here && !commit)
        out.line('It sends only what you have committed, unless you add --commit.');
      if (log !== null) out.prose`It writes failures to ${style.folder(log)}.`;
    }
    if (this.#isAlone)
      out.nextStep(
        'It has no remote to sync with. To add one',
        wn('remote add', ['NAME', 'ADDRESS']),
      );
    if (notKept.length > 0) {
      out.prose`It doesn’t keep ${notKept.join(', ')}, because these keys expire. For a bucket, set AWS_PROFILE and run ${wn('schedule')} again.`;
    }
    if (items.length > 0) {
      const isHere = this.flags.directory === undefined;
      const stop = isHere ? wn('schedule', { remove: true }) : removalCommand(this.context.cwd);
      out.nextStep('To stop', stop);
    } else if (removed > 0) out.line('Removed the schedule. Your files stay as they are.');
    else {
      out.line('This workspace has no schedule.');
      out.nextStep('To make one', wn('schedule', { every: '15m', commit: true }));
    }
  }
}

/**
 * Shows at a terminal what will keep a new schedule from syncing. Warnings with the same repair
 * share it. Each command of a longer repair can be copied by itself.
 */
function renderObstacles(obstacles: readonly ScheduleObstacle[], out: TextOutput): void {
  for (const [repair, group] of Map.groupBy(obstacles, (each) => out.printed(each.repair))) {
    for (const { message } of group) out.prose`warning: ${message}`;
    const { steps = [] } = group[0]!;
    out.prose(steps.length === 0 ? `repair: ${repair}` : 'repair:');
    for (const [at, { purpose, command }] of steps.entries()) {
      if (command === undefined) out.prose`  ${at + 1}. ${purpose}`;
      else out.nextStep(`  ${at + 1}. ${purpose}`, command);
    }
  }
}
