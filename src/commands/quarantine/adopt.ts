/** Adopts work from quarantine: commits without effect because a right was revoked. */
import {
  Args,
  Flags,
  WnCommand,
  WnError,
  type Outcome,
  type TextOutput,
} from '../../cli/command.js';
import type { Repository } from '../../app/workspace/repository.js';
import {
  adoptSelected,
  type AdoptCommandResult,
  type AdoptSelection,
} from '../../app/rights/quarantine.js';
import { withSshKeyAsId } from '../../app/workspace/deviceArgument.js';
import { findDeviceByNameOrId } from '../../app/rights/revoke.js';
import { countWithNoun } from '../../app/results/counted.js';
import { revisionArgument } from '../../cli/options/revisionArgument.js';
import { tokenFlag } from '../../cli/options/groupFlags.js';
import { workCopyAfterClaimCheck } from '../../app/strong/commitLevel.js';
import type { CommitRef } from '../../repo/history/api.js';
import { renderCommitted, renderNotUndone } from '../../cli/render/committed.js';
import { wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';

export default class QuarantineAdopt extends WnCommand<typeof QuarantineAdopt, AdoptCommandResult> {
  static override readonly summary = 'Bring back work that a revocation made void';
  static override readonly purpose = 'people';
  static override readonly description =
    'First look at the work with wn quarantine list and wn show COMMIT. This command makes a new ' +
    'commit with the same changes, merged with everything done since. To take it back, run wn ' +
    'undo. Your uncommitted edits stay.\n\n' +
    'wn leaves out places that others have changed since, and changes that this device has no ' +
    'right to make. It lists them and exits with 3.';
  static override readonly args = {
    commit: Args.string({ multiple: true, description: 'The beginning of the commit’s id.' }),
  };
  static override readonly flags = {
    all: Flags.boolean({ description: 'Adopt everything in quarantine.' }),
    device: Flags.string({
      helpValue: 'NAME',
      exclusive: ['all'],
      description: 'Adopt all work of this device; see wn device list.',
    }),
    token: tokenFlag,
  };
  static override readonly examples = [
    'wn quarantine adopt 3f2a9c81qk',
    'wn quarantine adopt --device laptop',
  ];
  static override readonly reports = true;
  static override readonly result =
    '{commit, hlc, ops, level, adopted: [commit], notAdopted: [{path, field?, why}], left: [{commit, why}], …} as in wn commit';

  protected async execute(): Promise<Outcome<AdoptCommandResult>> {
    const repository = await this.flushedRepository();
    const wanted = await this.wanted(repository);
    const work = await workCopyAfterClaimCheck(this.context, repository, this.flags);
    return adoptSelected(work, wanted);
  }

  private async wanted({ replica }: Repository): Promise<AdoptSelection> {
    const { all, device } = this.flags;
    const words = this.args.commit ?? [];
    if (words.length > 0 === (all || device !== undefined)) {
      throw new WnError('usage', 'no commit to adopt was named', {
        safe: 'nothing was changed',
        hint: say`name commits of ${wn('quarantine list')}, or add --device NAME or --all`,
      });
    }
    if (device !== undefined)
      return { device: findDeviceByNameOrId(replica, withSshKeyAsId(this.context, device)) };
    if (all) return { device: null };
    const commits: CommitRef[] = [];
    for (const word of words) {
      const { commit } = await revisionArgument(this.context, replica, word);
      if (commit === null) {
        throw new WnError('usage', `${word} names no commit`, {
          hint: say`see ${wn('quarantine list')}`,
        });
      }
      commits.push(commit);
    }
    return { commits };
  }

  protected render(result: AdoptCommandResult, out: TextOutput): void {
    const { style } = out;
    const { commit, adopted, notAdopted, left } = result;
    if (adopted.length === 0) out.line('nothing is in quarantine');
    else if (commit === null)
      out.line('nothing to change: others have done the same, or more, since');
    else {
      renderCommitted(result, out);
      out.line`adopted: ${countWithNoun(adopted.length, 'change')}`;
    }
    renderNotUndone(notAdopted, out);
    for (const each of left) {
      out.line`${style.yellow('left out')} ${each.commit.slice(0, 10)}: ${each.why}`;
    }
  }
}
