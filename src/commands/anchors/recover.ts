/** Continues the consensus group after a majority of its voters was lost for good. */
import { Flags, WnCommand, type TextOutput } from '../../cli/command.js';
import { timeoutFlag } from '../../cli/options/groupFlags.js';
import { raisedText } from '../../app/anchors/settleFork.js';
import { settleVoidDecisions } from '../../app/strong/raiseNumbers.js';
import { wn, asTyped } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import { countWithNoun } from '../../app/results/counted.js';
import {
  followStorage,
  recoverLostGroup,
  type GroupRecoveryResult,
} from '../../app/anchors/recover.js';
import { NOTHING_CHANGED } from '../../cli/render/memberWords.js';
import { USUAL_SKIP } from '../../app/group/voterRenewal.js';

const SKIP_MAX = 1_000_000_000;

export default class AnchorsRecover extends WnCommand<typeof AnchorsRecover, GroupRecoveryResult> {
  static override readonly summary = 'Replace a consensus group that has lost most anchors';
  static override readonly purpose = 'decisions';
  static override readonly description =
    'Use this command only if most anchors, or the storage that decides, are lost for good, or if wn says that the decisions have forked. If anchors ' +
    'can come back, wait for them or start them again. For a new address, use wn anchors add.\n\n' +
    'This copy collects the decisions from all voters and remotes, and names each place whose ' +
    'decisions it can’t get. So first add the copies that were in use last as remotes, and try ' +
    '--dry-run. From then on this copy decides ' +
    'alone. Fields, claims and tokens stay. Next, add anchors again with wn anchors add, also ' +
    'those that are left. End the rights of the lost ones with wn anchors remove.\n\n' +
    'Decisions that this copy lacks are void; wn anchors void lists those that other copies ' +
    'still have. After a fork, the branch with the most decisions counts. Members never trust the ' +
    'old group again.\n\n' +
    'A counter goes on above the highest number that this copy knows, and each copy that has ' +
    'seen a higher one raises it at its next sync. But CI jobs keep no copy, so nobody may know their ' +
    'last number. Give --skip with more than they can have drawn since the last sync. If there are ' +
    'counters and you don’t, wn asks at a terminal, and refuses in a script.\n\n' +
    'Run the command on an owner’s device, or give the recovery key. If both happened, the recovery with the key counts. ' +
    'Without members, the owner is the device that made the workspace. If this device may not add anchors, first run wn ' +
    'recover with the key.';
  static override readonly flags = {
    key: Flags.string({ helpValue: 'FILE', description: 'The recovery key that wn init wrote.' }),
    'dry-run': Flags.boolean({
      description: 'Only collect the decisions, and say what would be dropped.',
    }),
    skip: Flags.integer({
      helpValue: 'N',
      min: 0,
      max: SKIP_MAX,
      description: 'Leave out the next N numbers of each counter.',
    }),
    'follow-storage': Flags.boolean({
      description: 'Instead, drop the decisions here that the deciding storage has lost.',
      exclusive: ['key', 'dry-run', 'skip'],
    }),
    timeout: timeoutFlag,
  };
  static override readonly examples = [
    'wn anchors recover --dry-run',
    'wn anchors recover --skip 100',
    'wn anchors recover --key ../runbooks.recovery',
  ];
  static override readonly reports = true;
  static override readonly result =
    '{group, predecessor, upTo, without, dropped: [{place, why}], voided?, raised?: [{path, field, value}], counters?: [{path, field, value}], dryRun?}';

  protected async execute(): Promise<GroupRecoveryResult> {
    const group = await this.group();
    const { key, timeout: timeoutMs, 'dry-run': dryRun, skip } = this.flags;
    if (!this.flags['follow-storage'])
      return recoverLostGroup(group, { key, timeoutMs, dryRun, skip });
    const result = await followStorage(group, timeoutMs);
    for (const text of await settleVoidDecisions(group, timeoutMs)) await this.notice(text);
    return result;
  }

  protected render(result: GroupRecoveryResult, out: TextOutput): void {
    const { upTo, dropped, voided, raised = [], dryRun } = result;
    for (const { place, why } of dropped)
      out.prose`can’t read the decisions of ${place}, so any that this copy lacks ${dryRun ? 'would be' : 'are'} void: ${why}`;
    if (voided !== undefined)
      out.line`${dryRun ? 'would drop' : 'dropped'} ${countWithNoun(voided, 'decision')} that the remaining log lacks`;
    for (const number of raised) out.line(raisedText(number));
    this.renderCounters(result, out);
    if (out.style.isPlain) return this.renderOutcome(dryRun === true, out);
    if (this.flags['follow-storage']) {
      out.line`this copy goes on from the storage’s entry ${upTo}`;
      return;
    }
    if (dryRun) {
      out.line`the group would go on from entry ${upTo}; to do that, leave out --dry-run`;
      return;
    }
    out.line`the group goes on from entry ${upTo}; this copy decides alone`;
    out.line`next: ${wn('anchors add', ['URL'])}, for each anchor; ${wn('sync')} tells the others`;
  }

  private renderOutcome(isDryRun: boolean, out: TextOutput): void {
    if (this.flags['follow-storage']) return out.prose('This copy follows the storage again.');
    if (isDryRun)
      return out.prose`This device would decide strong commits alone. ${NOTHING_CHANGED}`;
    out.prose('Strong commits work again. This device decides them alone.');
    out.nextStep('To add each anchor again', wn('anchors add', ['ADDRESS']));
    out.nextStep('To tell the other devices', wn('sync'));
  }

  private renderCounters({ counters = [], dryRun }: GroupRecoveryResult, out: TextOutput): void {
    for (const { path, field, value } of counters)
      out.line`${path}: ${field} ${dryRun ? 'would go' : 'goes'} on after ${value}`;
    // A recovery with counters has always skipped, if only after a question.
    const skip = this.flags.skip ?? (counters.length > 0 && !dryRun ? USUAL_SKIP : undefined);
    const set = wn('set', [asTyped('FILE'), `FIELD+=${skip ?? USUAL_SKIP}`], { strong: true });
    if (skip !== undefined)
      return out.prose`--skip covers only counters that this copy has seen drawn; for any other, run before the jobs go on: ${set}`;
    const way =
      counters.length > 0 ? `add --skip ${USUAL_SKIP}` : say`run for each counter: ${set}`;
    out.prose`CI jobs keep no copy, so they may have drawn later numbers, which would go out twice; to leave a gap, ${way}`;
  }
}
