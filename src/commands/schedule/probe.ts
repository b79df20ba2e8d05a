/** What `wn doctor` and `wn schedule` start in a schedule's own environment. */
import { Flags, WnCommand, type TextOutput } from '../../cli/command.js';
import { tryRemotesAsScheduled, type FailedRemote } from '../../app/schedule/probe.js';
import { CONNECT_MS } from '../../core/limits.js';

interface ScheduleProbeResult {
  readonly failed: readonly FailedRemote[];
}

export default class ProbeSchedule extends WnCommand<typeof ProbeSchedule, ScheduleProbeResult> {
  static override readonly hidden = true;
  static override readonly summary = 'Try remotes as a scheduled run would, without syncing';
  static override readonly description =
    'wn doctor and wn schedule run this with the variables that the scheduler sets.';
  static override readonly flags = {
    remote: Flags.string({ multiple: true, helpValue: 'NAME', description: 'A remote to try.' }),
    variables: Flags.string({
      helpValue: 'FILE',
      description: 'Use the environment variables that wn schedule has stored in this file.',
    }),
    'without-agent': Flags.boolean({ description: 'Use no SSH agent.' }),
    timeout: Flags.duration({
      default: CONNECT_MS,
      description: 'Wait this long for each anchor or device.',
    }),
  };
  static override readonly result =
    '{failed: [{name, message, hint?, isLogin, isRefused, isAway}]}';

  protected async execute(): Promise<ScheduleProbeResult> {
    const { remote, variables, timeout: timeoutMs, 'without-agent': withoutAgent } = this.flags;
    const options = { remotes: remote ?? [], withoutAgent, timeoutMs };
    return { failed: await tryRemotesAsScheduled(this.context, variables ?? null, options) };
  }

  protected render({ failed }: ScheduleProbeResult, out: TextOutput): void {
    for (const { name, message } of failed) out.line`${name}: ${message}`;
  }
}
