/** Looks for what keeps this copy from syncing and deciding, and names the repairs. */
import {
  EXIT,
  Flags,
  ResultWithExitCode,
  WnCommand,
  type Outcome,
  type TextOutput,
} from '../cli/command.js';
import { runChecks, type DoctorResult } from '../app/doctor/doctor.js';
import { countWithNoun } from '../app/results/counted.js';
import { renderFindingTable } from '../cli/render/findings.js';
import { openRepositoryToHeal } from '../app/workspace/repository.js';

/** Long enough to find a device in the DHT. */
const ANSWER_MS = 15_000;

export default class Doctor extends WnCommand<typeof Doctor, DoctorResult> {
  static override readonly summary = 'Find out what is wrong, and how to repair it';
  static override readonly purpose = 'care';
  static override readonly description =
    'Reports all that wn status finds: work that isn’t committed, sent, accepted or written. It ' +
    'also checks the remotes, the quorum, clocks, versions of wn, rights that end soon, the key’s passphrase, whether one lost machine would lose control of the workspace, the ' +
    'schedule, and disks. It calls each remote and voter, but commits and syncs ' +
    'nothing. Each problem and warning comes with its repair.\n\n' +
    'wn exits with 4 if there is a problem. With --quiet it prints nothing otherwise, so cron ' +
    'sends mail only if you need to act. To check the stored data, run wn fsck.';
  static override readonly flags = {
    all: Flags.boolean({
      description: 'Give each finding a line, instead of grouping similar ones.',
    }),
    strict: Flags.boolean({
      description:
        'Exit with 4 for warnings, too, except those about control, and work that only waits for the next commit or sync.',
    }),
    timeout: Flags.duration({
      default: ANSWER_MS,
      description: 'Wait this long for each anchor or device (15s).',
    }),
  };
  static override readonly examples = ['wn doctor', 'wn doctor --quiet --strict'];
  static override readonly reports = true;
  static override readonly result =
    '{findings: [{check, level: ok|warning|problem, message, repair?, kind?, subject?}], problems, warnings}; warnings counts those for which --strict fails';

  protected async execute(): Promise<Outcome<DoctorResult>> {
    const repository = await openRepositoryToHeal(this.context);
    const result = await runChecks(this.context, repository, this.flags.timeout);
    const { findings, problems, warnings } = result;
    if (problems === 0 && (warnings === 0 || !this.flags.strict)) return result;
    const shown = findings.filter(({ level }) => level === 'warning').length;
    const message = `found ${countWithNoun(problems, 'problem')} and ${countWithNoun(shown, 'warning')}`;
    return new ResultWithExitCode(result, EXIT.conditionNotMet, message);
  }

  protected render({ findings }: DoctorResult, out: TextOutput): void {
    const { all } = this.flags;
    const { quiet } = this.context;
    const isBrief = out.style.isPlain && !all;
    const bad = findings.filter(({ level }) => level !== 'ok');
    // After a problem, the error's line has the numbers.
    if (isBrief && !quiet && bad.every(({ level }) => level === 'warning'))
      out.line(
        bad.length === 0
          ? 'All is well.'
          : `No problem, but ${countWithNoun(bad.length, 'warning')}.`,
      );
    renderFindingTable(isBrief || quiet ? bad : findings, out, all);
    const passed = new Set(findings.map(({ check }) => check));
    for (const { check } of bad) passed.delete(check);
    if (isBrief && !quiet && passed.size > 0) out.prose`Passed: ${[...passed].join(', ')}.`;
  }
}
