/** What the hooks of this copy refuse, or haven't done yet. */
import { asTyped, shell, wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import { distrustText, isDistrusted, REPORTED_WHEN_OFF } from '../../repo/trustedCommands.js';
import { COMMIT_UNCHECKED, readRefusal } from '../workspace/checkHook.js';
import type { Repository } from '../workspace/repository.js';
import { finding, type CopyFinding } from './finding.js';

/** `isRefusing` is false if the changes that the check has refused are gone. */
export function hookFindings(repository: Repository, isRefusing: boolean): readonly CopyFinding[] {
  const { replica, arrivals } = repository;
  const off = REPORTED_WHEN_OFF.filter((name) => isDistrusted(replica.config, name));
  const found = off.map((subject) => finding('hook_off', { subject, ...distrustText(subject) }));
  const refusal = isRefusing ? readRefusal(repository) : null;
  if (refusal !== null) {
    const repair = say`correct the files, then run: ${wn('commit')}; to drop an edit: ${wn('restore', [asTyped('PATH')], { discard: true })}; to skip the check: ${shell`${COMMIT_UNCHECKED} ${wn('commit')}`}`;
    found.push(finding('check_refused', { message: refusal, repair }));
  }
  const { failure } = arrivals;
  if (failure !== null) {
    const repair = say`remove the cause, then run the hook again: ${wn('sync')}`;
    found.push(finding('hook_failed', { message: failure, repair }));
  } else if (arrivals.isDue) {
    const message = 'hooks.arrived hasn’t finished for the last arrival';
    const repair = say`once all files are written, ${wn('sync')} runs it`;
    found.push(finding('hook_due', { message, repair }));
  }
  return found;
}
