/** Shows the members of the consensus group, and which of them are reachable. */
import { Flags, WnCommand, type TextOutput } from '../../cli/command.js';
import { timeoutFlag } from '../../cli/options/groupFlags.js';
import { fetchGroupStatus, rightlessAdvice, whyVoteless } from '../../app/anchors/groupStatus.js';
import { anchorLagText } from '../../app/anchors/holdings.js';
import { checkGroup, type GroupCheckResult } from '../../app/doctor/groupCheck.js';
import { FORKED_REPAIR, FORKED_TEXT } from '../../app/workspace/ledgerForks.js';
import { renderAnchorsScreen } from '../../cli/render/anchorsScreen.js';
import type { Remote } from '../../repo/config/api.js';
import { joinTexts, say } from '../../core/phrase.js';
import { withLoneVoterAsked } from '../../app/anchors/loneVoter.js';
import { remoteNamesOf, type RemoteNames } from '../../app/remotes/remoteNames.js';
import { wn } from '../../core/hints/commandLine.js';
import { ResultWithExitCode, type Outcome } from '../../app/workspace/outcome.js';
import { EXIT } from '../../core/errors.js';

export default class AnchorsStatus extends WnCommand<typeof AnchorsStatus, GroupCheckResult> {
  static override readonly summary = 'Show who votes, who answers, and who lags';
  static override readonly purpose = 'decisions';
  static override readonly description =
    'Asks every member of the consensus group. The group can decide while more than half of its ' +
    'voters reach each other.\n\n' +
    'An anchor lags if it lacks commits that another anchor has, or chunks of files. Anchors that ' +
    'reach each other catch up within seconds. If all of them lack chunks, run wn sync on the ' +
    'device that committed the files.\n\n' +
    'With --check, wn exits with 4 if a voter can’t vote or doesn’t answer, the group has no ' +
    'majority, decisions have forked or are void, or the ticket of an anchor or of CI has expired.';
  static override readonly flags = {
    timeout: timeoutFlag,
    check: Flags.boolean({ description: 'Exit with 4 if the group needs a repair.' }),
  };
  static override readonly examples = ['wn anchors status', 'wn anchors status --check --quiet'];
  static override readonly result =
    '{group, term, leader, commit, leaderCommit?, members: [{device, name, address, role, state, hint?, diskFull?, rightless?, renewal?, lacks?: {commits, chunks}, storage?, ssh?, problem?}], lost: [{file, from, entries}], needsRecovery?, forked?, cannotAsk?: {message, repair}, findings?: [{level, kind?, subject?, message, repair}]}; findings only with --check';

  #remotes: readonly Remote[] = [];
  #remoteNames: RemoteNames = new Map();

  protected async execute(): Promise<Outcome<GroupCheckResult>> {
    const repository = await this.repository();
    const { check, timeout } = this.flags;
    const ask = check ? checkGroup : fetchGroupStatus;
    const asked: GroupCheckResult = await ask(this.context, repository, timeout);
    const status = await withLoneVoterAsked(await this.group(), asked, timeout);
    this.#remotes = repository.replica.config.remotes;
    this.#remoteNames = remoteNamesOf(repository);
    const messages = (status.findings ?? []).map(({ message }) => message);
    if (messages.length === 0) return status;
    return new ResultWithExitCode(status, EXIT.conditionNotMet, joinTexts(messages, '; '));
  }

  protected render(shown: GroupCheckResult, out: TextOutput): void {
    const { cannotAsk } = shown;
    if (cannotAsk !== undefined) return out.prose`${cannotAsk.message}; ${cannotAsk.repair}`;
    if (out.style.isPlain) renderAnchorsScreen(shown, this.#remotes, this.#remoteNames, out);
    else this.renderLines(shown, out);
    // The lines above have the repairs of the other kinds.
    for (const { kind, message, repair } of shown.findings ?? [])
      if ([undefined, 'ticket_expired', 'void_decisions', 'draws_stopped'].includes(kind))
        out.prose`${message}; ${repair}`;
  }

  private renderLines(shown: GroupCheckResult, out: TextOutput): void {
    const { members, leader, commit, lost, needsRecovery = false, forked = false } = shown;
    for (const { device, name, address, role, state, storage, problem, lacks } of members) {
      if (storage === true) {
        out.line`${out.style.bold(name ?? '')} decides: ${address}`;
        if (problem !== undefined) out.line(problem);
        continue;
      }
      const where = address === '' ? 'a copy without an address' : address;
      const lag = lacks === undefined ? '' : ` (lags: lacks ${anchorLagText(lacks)})`;
      const why = problem === undefined ? '' : say` (${problem})`;
      out.line`${out.style.bold(state)} ${name ?? device} ${role} ${where}${lag}${why}`;
    }
    for (const member of members) {
      const { device, hint } = member;
      if (hint === undefined || forked) continue;
      out.line`${device} answers, but can’t vote: ${whyVoteless(member)}; to let it vote again: ${hint}`;
    }
    for (const member of members.filter(({ rightless }) => rightless === true)) {
      const { what, goal, command } = rightlessAdvice(member, needsRecovery);
      out.line`${member.device} ${what}; ${goal}: ${command}`;
    }
    if (forked) out.line`${FORKED_TEXT}; ${FORKED_REPAIR}`;
    out.line`${leader === null ? 'no leader; ' : ''}decided up to entry ${commit}`;
    const isOneAway = members.some(({ state }) => state === 'unreachable');
    if (leader === null && !needsRecovery && !forked && isOneAway)
      out.line`if an address has changed: ${wn('anchors add', ['ADDRESS'])}; for a place that is lost for good, see: ${wn('help', ['anchors'])}`;
    for (const { file, from, entries } of lost) {
      out.line`the recovered group lacks ${entries} that were decided here, from entry ${from} on: they are void, and kept in ${file}`;
    }
  }
}
