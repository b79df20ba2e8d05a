/** Runs one scheduled sync. The system's scheduler calls this command. */
import { Flags, WnCommand, WnError, type TextOutput } from '../../cli/command.js';
import type { CopyFinding } from '../../app/findings/finding.js';
import { mergeEqual } from '../../app/findings/mergeEqual.js';
import { hasOneTimeNews, reportOfRun } from '../../app/schedule/runReport.js';
import { runScheduledHook } from '../../app/schedule/scheduledHook.js';
import {
  runScheduledSync,
  type ScheduledRun,
  type SkippedSyncResult,
} from '../../app/schedule/unattended.js';
import type { SyncResult } from '../../app/sync/types.js';
import {
  ResultWithExitCode,
  type CommandEnding,
  type Outcome,
} from '../../app/workspace/outcome.js';
import { renderSync } from '../../cli/render/sync.js';
import { isKeptOutByRule } from '../../tree/paths/holds.js';
import { countWithNoun } from '../../app/results/counted.js';
import { wn } from '../../core/hints/commandLine.js';

type RunResult = (SyncResult & { readonly findings?: readonly CopyFinding[] }) | SkippedSyncResult;

export default class ScheduleRun extends WnCommand<typeof ScheduleRun, RunResult> {
  static override readonly summary = 'Sync once, as wn schedule does';
  static override readonly purpose = 'sync';
  static override readonly asksInPipes = false;
  static override readonly description =
    'A schedule runs this command, and so can a crontab of your own. It syncs with all remotes. ' +
    'If the previous run is still working, it does nothing. If that run has worked for an hour, ' +
    'it fails with exit 11.\n\n' +
    'With --quiet it prints only failures, the problems that wn status finds, new conflicts, and ' +
    'warnings such as a file that has become private. Unless the output is a terminal or JSON, ' +
    'it prints a lasting failure once, so cron sends one mail. The exit code shows the failure ' +
    'at each run, and hooks.scheduled gets it.';
  static override readonly allowsMissingFolder = true;
  static override readonly flags = {
    jitter: Flags.duration({
      default: 0,
      description: 'First wait a random time, up to this.',
    }),
    commit: Flags.boolean({ description: 'Commit your changes first.' }),
    tolerate: Flags.duration({
      default: 0,
      description:
        'Ignore an unreachable remote if the last sync with it was this recent. Ignore a missing key for just as long.',
    }),
    variables: Flags.string({
      helpValue: 'FILE',
      description: 'Use the environment variables that wn schedule has stored in this file.',
    }),
  };
  static override readonly examples = ['wn -C ~/notes schedule run --quiet'];
  static override readonly result =
    '{remotes, applied, conflicts, …} as of wn sync, with newConflicts?; or {skipped}';

  #isSilent = false;
  #run: ScheduledRun | null = null;
  #variablesFile: string | null = null;
  #newlyHeld: ReadonlySet<string> = new Set();

  override async run(): Promise<CommandEnding<RunResult>> {
    const ending = await super.run();
    const { exit, markTold } = ending;
    const [run, variablesFile] = [this.#run, this.#variablesFile];
    await runScheduledHook(this.context, { run, exit, variablesFile, isMailed: this.#isMailed });
    return this.#isSilent ? { exit, ...(markTold && { markTold }) } : ending;
  }

  protected override get isQuiet(): boolean {
    return this.#isSilent;
  }

  get #isMailed(): boolean {
    const { quiet, json, stdout, inBatch } = this.context;
    return quiet && !json && !stdout.isTty && !inBatch;
  }

  protected async execute(): Promise<Outcome<RunResult>> {
    const { jitter: jitterMs, commit, tolerate: tolerateMs, variables } = this.flags;
    const { context } = this;
    const variablesFile = (this.#variablesFile = variables ?? null);
    const options = { jitterMs, commit, tolerateMs, variablesFile };
    const run = (this.#run = await runScheduledSync(context, options));
    const report = this.#isMailed ? await reportOfRun(context, run, variablesFile) : null;
    this.#isSilent = report?.isNews === false;
    if (report !== null) this.#newlyHeld = report.newlyHeld;
    const { ending } = run;
    if (ending instanceof WnError) throw ending;
    if (ending instanceof ResultWithExitCode) return ending;
    if (report?.findings.length) return { ...ending, findings: report.findings };
    this.#isSilent = context.quiet && !context.json && !hasOneTimeNews(run);
    return ending;
  }

  protected render(result: RunResult, out: TextOutput): void {
    if ('skipped' in result) {
      out.line('the previous run is still working; nothing was done');
      return;
    }
    const fresh = result.refused.filter(
      (held) => this.#newlyHeld.has(held.path) || isKeptOutByRule(held),
    );
    const refused = this.#newlyHeld.size > 0 ? fresh : result.refused;
    renderSync({ ...result, refused }, out);
    const earlier = result.refused.length - refused.length;
    if (earlier > 0)
      out.line`${countWithNoun(earlier, 'other path')} still left out; to list all: ${wn('status')}`;
    for (const { message, repair } of mergeEqual(result.findings ?? []))
      out.line`! ${message}; ${repair}`;
  }
}
