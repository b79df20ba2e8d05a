/** Looks for what keeps this copy from syncing and deciding, and names the repairs. */
import { Flags, WnCommand, type TextOutput } from '../cli/command.js';
import { runChecks, type DoctorResult } from '../app/doctor/doctor.js';
import { withOneCause } from '../app/doctor/oneCause.js';
import { explains, type Diagnosis } from '../app/findings/diagnosis.js';
import { styleFor } from '../cli/output.js';
import { countWithNoun } from '../app/results/counted.js';
import { renderFindingTable } from '../cli/render/findings.js';
import { openRepositoryToHeal } from '../app/workspace/repository.js';
import { ResultWithExitCode, type Outcome } from '../app/workspace/outcome.js';
import { EXIT } from '../core/errors.js';
import { namesInProse } from '../app/results/inWords.js';
import { wn } from '../core/hints/commandLine.js';

/** Long enough to find a device in the DHT. */
const ANSWER_MS = 15_000;

export default class Doctor extends WnCommand<typeof Doctor, DoctorResult> {
  static override readonly summary = 'Find out what is wrong, and how to repair it';
  static override readonly purpose = 'care';
  static override readonly description =
    'Reports all that wn status finds: work that isn’t committed, sent, accepted or written. It ' +
    'also checks the remotes, the quorum, clocks, versions of wn, rights that end soon, the key’s passphrase, whether one lost machine would lose old versions or control of the workspace, the ' +
    'schedule, and disks. It calls each remote and voter, but commits and syncs ' +
    'nothing. Each problem and warning comes with its repair.\n\n' +
    'wn exits with 4 if there is a problem. With --quiet it prints nothing otherwise, so cron ' +
    'sends mail only if you need to act. To check the stored data, run wn fsck.';
  static override readonly flags = {
    all: Flags.boolean({
      description:
        'Give each finding a line, also similar ones, and those that follow from one cause.',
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

  /** Null unless the output is a screen. */
  #diagnosis: Diagnosis | null = null;

  protected async execute(): Promise<Outcome<DoctorResult>> {
    const { context, flags } = this;
    const repository = await openRepositoryToHeal(context);
    const { isPlain, when } = styleFor(context);
    const isForScreen = isPlain && !context.json && !flags.all;
    const shown = isPlain && !context.json && { showEndAs: when };
    const options = { timeoutMs: flags.timeout, isForScreen, ...shown };
    const checked = await runChecks(context, repository, options);
    const output = isForScreen ? 'screen' : context.json || flags.all ? 'list' : 'table';
    const result = await withOneCause(context, repository, checked, output);
    this.#diagnosis = isForScreen ? checked.diagnosis : null;
    if (result.problems === 0 && (result.warnings === 0 || !flags.strict)) return result;
    return new ResultWithExitCode(result, EXIT.conditionNotMet, summaryOf(result, this.#diagnosis));
  }

  protected render({ findings }: DoctorResult, out: TextOutput): void {
    const { all } = this.flags;
    const { quiet } = this.context;
    if (out.style.isPlain && !all) return renderDoctorScreen(findings, this.#diagnosis, quiet, out);
    const shown = quiet ? findings.filter(({ level }) => level !== 'ok') : findings;
    renderFindingTable(shown, out, all);
  }
}

function summaryOf({ findings }: DoctorResult, diagnosis: Diagnosis | null): string {
  const { problems, warnings } = countFindings(findings, diagnosis);
  if (diagnosis?.cause === 'offline' && problems === 1)
    return 'the remotes can’t be checked while this copy is offline';
  return `found ${countWithNoun(problems, 'problem')} and ${countWithNoun(warnings, 'warning')}`;
}

type Findings = DoctorResult['findings'];

/** Shows `wn doctor` at a terminal: the diagnosis first, then the findings that it doesn't explain. */
function renderDoctorScreen(
  findings: Findings,
  diagnosis: Diagnosis | null,
  isQuiet: boolean,
  out: TextOutput,
): void {
  const bad = findings.filter(({ level }) => level !== 'ok');
  const { problems, warnings } = countFindings(findings, diagnosis);
  if (diagnosis !== null) out.prose(diagnosis.message);
  // After a problem, the error's line has the numbers.
  else if (!isQuiet && problems === 0)
    out.line(
      warnings === 0 ? 'All is well.' : `No problem, but ${countWithNoun(warnings, 'warning')}.`,
    );
  if (diagnosis?.cause === 'away' && diagnosis.repair === null) renderRepairs(bad, diagnosis, out);
  const unexplained = bad.filter((each) => !explains(diagnosis, each));
  renderFindingTable(unexplained, out, false);
  const passed = new Set(findings.map(({ check }) => check));
  for (const { check } of bad) passed.delete(check);
  // It tells what is kept, which its name among the others wouldn't.
  const warm = passed.delete('warm') ? findings.find(({ check }) => check === 'warm') : undefined;
  if (!isQuiet && passed.size > 0 && diagnosis?.cause !== 'access')
    out.prose`Passed: ${[...passed].join(', ')}.`;
  if (!isQuiet && warm !== undefined) out.prose`Note: ${warm.message}`;
  if (diagnosis?.repair) out.nextStep(diagnosis.repair.purpose, diagnosis.repair.command);
  if (diagnosis?.cause === 'offline')
    out.nextStep('If your network works, see what each remote says', wn('doctor', { all: true }));
}

/** All that the diagnosis explains counts as one finding, of the worst level among them. */
function countFindings(
  findings: Findings,
  diagnosis: Diagnosis | null,
): { readonly problems: number; readonly warnings: number } {
  const levelsOf = (isExplained: boolean): readonly string[] =>
    findings.filter((each) => explains(diagnosis, each) === isExplained).map(({ level }) => level);
  const worst = ['problem', 'warning'].find((level) => levelsOf(true).includes(level));
  const count = (level: string): number =>
    [...levelsOf(false), worst].filter((each) => each === level).length;
  return { problems: count('problem'), warnings: count('warning') };
}

/** Each remote gets the repair of its last finding. For a voter, that is the one of the quorum. */
function renderRepairs(findings: Findings, diagnosis: Diagnosis, out: TextOutput): void {
  const repairOf = (name: string): string | null => {
    const last = findings.findLast((each) => each.subject === name && explains(diagnosis, each));
    return last === undefined || last.level === 'ok' ? null : out.printed(last.repair);
  };
  for (const [repair, names] of Map.groupBy(diagnosis.remotes, repairOf))
    if (repair !== null) out.prose`  repair for ${namesInProse(names)}: ${repair}`;
}
