/** Reverts an undo. */
import { WnCommand, type Outcome, type TextOutput } from '../cli/command.js';
import { undoCommandResult, type UndoCommandResult } from '../app/results/committed.js';
import { tokenFlag } from '../cli/options/groupFlags.js';
import { workCopyAfterClaimCheck } from '../app/strong/commitLevel.js';
import { redo } from '../tree/history/undo.js';
import { renderUndoResult } from '../cli/render/committed.js';
import { fetchRevivedBlobs } from '../app/remotes/oldVersions.js';
import { undoConfirmation } from '../app/history/confirmUndo.js';
import { reportUndone, type CommitLabel } from '../app/history/othersCommits.js';
import { yesFlag } from '../cli/options/deletionFlags.js';

export default class Redo extends WnCommand<typeof Redo, UndoCommandResult> {
  static override readonly summary = 'Take back an undo';
  static override readonly purpose = 'files';
  static override readonly description =
    'Takes back this device’s newest undo that is still in effect. wn restores only what nobody ' +
    'has changed since. It lists the rest and exits with 3.';
  static override readonly flags = { yes: yesFlag, token: tokenFlag };
  static override readonly examples = ['wn undo && wn redo'];
  static override readonly reports = true;
  static override readonly result =
    '{commit, hlc, ops, level, undone, undoneCommit: {device, deviceName, member?, msg}, notUndone: [{path, field?, why}], …} as in wn commit';

  #label: CommitLabel | undefined;

  protected async execute(): Promise<Outcome<UndoCommandResult>> {
    const repository = await this.repository();
    const work = await workCopyAfterClaimCheck(this.context, repository, this.flags);
    const redone = await redo(
      work,
      undoConfirmation(this.context, repository.replica, this.flags, 'undo'),
    );
    this.#label = await reportUndone(this.context, repository.replica, redone);
    await this.notices(await fetchRevivedBlobs(this.context, repository));
    return undoCommandResult(repository.replica, redone);
  }

  protected render(result: UndoCommandResult, out: TextOutput): void {
    renderUndoResult(result, this.#label, out, 'taken back');
  }
}
