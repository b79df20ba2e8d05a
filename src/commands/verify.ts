/** Verifies the receipt of a strong commit. Needs no network and no repository. */
import { Args, Flags, WnCommand, type TextOutput } from '../cli/command.js';
import { checkReceipt, readReceipt, type ReceiptCheckResult } from '../app/strong/verifyReceipt.js';
import { say } from '../core/phrase.js';
import { ResultWithExitCode, type Outcome } from '../app/workspace/outcome.js';
import { EXIT } from '../core/errors.js';

export default class Verify extends WnCommand<typeof Verify, ReceiptCheckResult> {
  static override readonly summary = 'Check the receipt of a strong commit, offline';
  static override readonly purpose = 'decisions';
  static override readonly description =
    'A receipt proves that a majority of the consensus group recorded a commit with this outcome. ' +
    'Get one with wn show --receipt or wn commit --strong --json. If the receipt proves nothing, ' +
    'wn prints the reason and exits with 1.\n\n' +
    'A receipt from wn show --strong --receipt also proves that the commit was the latest one to ' +
    'its file. To be sure that this proof is new, choose a text yourself. Have it signed with ' +
    '--nonce there, and give the same text here.\n\n' +
    'wn checks the receipt against the workspace of the current folder, or the one in ' +
    '--workspace. Without either, it prints the id of the workspace: compare it with the one that ' +
    'you expect.';
  static override readonly args = {
    receipt: Args.string({
      required: true,
      description: 'The receipt: a file, - for standard input, or the text itself.',
    }),
  };
  static override readonly flags = {
    workspace: Flags.string({
      helpValue: 'ID',
      description: 'Id of the workspace to which the receipt must belong.',
    }),
    nonce: Flags.string({
      helpValue: 'TEXT',
      description: 'The text that the voters must have signed.',
    }),
  };
  static override readonly examples = ['wn show --receipt release.md > proof && wn verify proof'];
  static override readonly result =
    '{valid, why?, workspace, index, term, time, outcome, effects: [{effect, id, …}], latest: {id, nonce, signers} or null, signers: [device], storage?}';

  protected async execute(): Promise<Outcome<ReceiptCheckResult>> {
    const receipt = await readReceipt(this.context, this.args.receipt);
    const verified = checkReceipt(this.context, receipt, this.flags);
    if (verified.valid) return verified;
    const message = say`the receipt proves nothing: ${verified.why ?? ''}`;
    return new ResultWithExitCode(verified, EXIT.failed, message);
  }

  protected render(result: ReceiptCheckResult, out: TextOutput): void {
    const { valid, index, term, outcome, time, effects, latest, signers, workspace } = result;
    if (!valid) return;
    out.line`${out.style.green('valid')}: entry ${index}, term ${term}, ${time && out.style.exactTime(time)}: ${outcome}`;
    for (const { effect, id, field, value } of effects) {
      const written = value === undefined ? '' : ` = ${JSON.stringify(value)}`;
      out.line`  ${effect} ${id ?? ''}${field === undefined ? '' : ` ${field}${written}`}`;
    }
    out.line`workspace ${workspace}`;
    for (const signer of signers) out.line`signed by ${signer}`;
    if (result.storage === true)
      out.line`a storage decided: this member vouches for the entry, and only the storage shows that no other took its place`;
    if (latest === null) return;
    out.line`the latest on ${latest.id} when the nonce ${latest.nonce} came`;
    for (const signer of latest.signers) out.line`signed by ${signer}`;
  }
}
