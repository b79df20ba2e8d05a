/** Runs one scheduled sync. The system's scheduler calls this command. */
import { Flags, WnCommand, type ResultWithExitCode, type TextOutput } from '../../cli/command.js';
import {
  hasNothingToReport,
  runScheduledSync,
  type SkippedSyncResult,
} from '../../app/schedule/unattended.js';
import type { SyncResult } from '../../app/sync/types.js';
import { renderSync } from '../../cli/render/sync.js';

export default class ScheduleRun extends WnCommand<
  typeof ScheduleRun,
  SyncResult | SkippedSyncResult
> {
  static override readonly summary = 'Sync once, as wn schedule does';
  static override readonly purpose = 'sync';
  static override readonly description =
    'The schedule runs this command, which syncs with all remotes. If the previous run is still ' +
    'working, it does nothing. If that has worked for an hour, it fails with exit 11. With ' +
    '--quiet it reports only failures, new conflicts, and files in which it restored overwritten changes.';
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
    '{remotes: [{name, ok, sent, received, bytes, ms, error?}], applied, conflicts, newConflicts?, refused} or {skipped}';

  protected async execute(): Promise<
    SyncResult | SkippedSyncResult | ResultWithExitCode<SyncResult | SkippedSyncResult> | undefined
  > {
    const { jitter: jitterMs, commit, tolerate: tolerateMs, variables } = this.flags;
    const options = { jitterMs, commit, tolerateMs, variablesFile: variables ?? null };
    const result = await runScheduledSync(this.context, options);
    const { quiet, json } = this.context;
    return quiet && !json && hasNothingToReport(result) ? undefined : result;
  }

  protected render(result: SyncResult | SkippedSyncResult, out: TextOutput): void {
    if ('skipped' in result) out.line('the previous run is still working; nothing was done');
    else renderSync(result, out);
  }
}
