/** Keeps `wn doctor` from showing one cause as many, or from blaming machines that it couldn't ask. */
import { wn } from '../../core/hints/commandLine.js';
import { explains, unsentCommits, type Diagnosis } from '../findings/diagnosis.js';
import { repairOf } from '../findings/finding.js';
import { remoteStatuses } from '../remotes/remotes.js';
import { countWithNoun } from '../results/counted.js';
import type { Context } from '../workspace/context.js';
import type { Repository } from '../workspace/repository.js';
import type { DoctorResult } from './doctor.js';
import { problem, warning, withKind } from './finding.js';
import { lockedKeyError } from './keyCheck.js';
import { isSeriousWarning } from './strictness.js';
import { say, printText } from '../../core/phrase.js';

type Findings = DoctorResult['findings'];

/** A `screen` shows the diagnosis by itself. A `list` keeps a finding for each remote, as in JSON. */
export type DoctorOutput = 'screen' | 'table' | 'list';

const IF_OFFLINE = 'none if this machine is offline';

export async function withOneCause(
  context: Context,
  here: Repository,
  { diagnosis, ...result }: DoctorResult & { readonly diagnosis: Diagnosis | null },
  output: DoctorOutput,
): Promise<DoctorResult> {
  let findings = await withKeyAsCause(context, here, result.findings);
  if (diagnosis !== null && diagnosis.cause !== 'away' && output !== 'screen') {
    const unsent = unsentCommits(await remoteStatuses(here.replica));
    findings = findings.flatMap((each) => corrected(each, diagnosis, unsent));
    if (output === 'table') findings = withDiagnosisFirst(findings, diagnosis);
  }
  if (findings === result.findings) return result;
  let warnings = 0;
  for (const each of findings) if (await isSeriousWarning(here.replica, each)) warnings += 1;
  const problems = findings.filter(({ level }) => level === 'problem').length;
  return { findings, problems, warnings };
}

function isFailedCall({ level, check }: Findings[number]): boolean {
  return level !== 'ok' && (check === 'remotes' || check === 'quorum');
}

/** Without the key, each call fails with the key's error. */
async function withKeyAsCause(
  context: Context,
  here: Repository,
  findings: Findings,
): Promise<Findings> {
  const error = findings.some(isFailedCall) ? await lockedKeyError(context, here) : null;
  if (error === null) return findings;
  // Of the last syncs and of the voters, only stored texts say why they failed.
  const rest = findings.filter(
    (each) => !isFailedCall(each) || !printText(each.message).endsWith(error.message),
  );
  if (rest.length === findings.length) return findings;
  const cause = problem(error.message, repairOf(error, say`see ${wn('help', ['id'])}`));
  return [{ check: 'remotes', ...cause }, ...rest];
}

/** A copy that is offline or has no access knows nothing about the voters, or about newer files. */
function corrected(each: Findings[number], diagnosis: Diagnosis, unsent: number): Findings {
  const { check } = each;
  if (each.level === 'ok') {
    if (check === 'files') return [{ ...each, message: 'all are committed' }];
    if (check !== 'commits' || unsent === 0) return [each];
    const message = `${countWithNoun(unsent, 'commit')} to send`;
    const repair = say`once a remote ${diagnosis.cause === 'access' ? 'admits this device' : 'answers'}: ${wn('sync')}`;
    return [{ check, ...withKind('unsynced', warning(message, repair)) }];
  }
  if (check !== 'quorum' || !explains(diagnosis, each)) return [each];
  if (diagnosis.cause === 'access') return [];
  const repair = say`${IF_OFFLINE}; otherwise: ${each.repair}`;
  return [diagnosis.mayLackNetwork === true ? { ...each, repair } : each];
}

/** A single failed call stays, since its own error says more. */
function withDiagnosisFirst(findings: Findings, diagnosis: Diagnosis): Findings {
  if (diagnosis.cause !== 'access' && diagnosis.mayLackNetwork !== true) return findings;
  const effects = findings.filter((each) => isFailedCall(each) && explains(diagnosis, each));
  if (effects.length < 2) return findings;
  const { message, repair } = diagnosis;
  const cause = (effects.some(({ level }) => level === 'problem') ? problem : warning)(
    message,
    repair
      ? say`${repair.purpose.toLowerCase()}: ${repair.command}`
      : say`${IF_OFFLINE}; otherwise, see what each remote says: ${wn('doctor', { all: true })}`,
  );
  return [{ check: 'remotes', ...cause }, ...findings.filter((each) => !effects.includes(each))];
}
