/** Shows `wn doctor` at a terminal: the diagnosis first, then the findings that it doesn't explain. */
import type { DoctorResult } from '../../app/doctor/doctor.js';
import { explains, type Diagnosis } from '../../app/findings/diagnosis.js';
import { countWithNoun } from '../../app/results/counted.js';
import { namesInProse } from '../../app/results/inWords.js';
import { groupBy } from '../../core/collections.js';
import type { TextOutput } from '../output.js';
import { renderFindingTable } from './findings.js';
import { wn } from '../../core/hints/commandLine.js';

type Findings = DoctorResult['findings'];

export function renderDoctorScreen(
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
  renderFindingTable(
    bad.filter((each) => !explains(diagnosis, each)),
    out,
    false,
  );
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
export function countFindings(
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
  for (const [repair, names] of groupBy(diagnosis.remotes, repairOf))
    if (repair !== null) out.prose`  repair for ${namesInProse(names)}: ${repair}`;
}
