/** Takes back an owner's vote. */
import { withdrawVote, type WithdrawnVote } from '../../app/members/decide.js';
import { Args, WnCommand, type TextOutput } from '../../cli/command.js';
import { timeoutFlag } from '../../cli/options/groupFlags.js';

export default class MemberWithdraw extends WnCommand<typeof MemberWithdraw, WithdrawnVote> {
  static override readonly summary = 'Take back your vote as an owner';
  static override readonly purpose = 'people';
  static override readonly description =
    'Works until the change has happened. A vote also ends by itself after 14 days, and when the ' +
    'owners or the recovery key change.';
  static override readonly args = {
    vote: Args.string({ required: true, description: 'The vote’s id; see wn member list.' }),
  };
  static override readonly flags = { timeout: timeoutFlag };
  static override readonly examples = ['wn member withdraw 4f7k2m9q1c'];
  static override readonly reports = true;
  static override readonly result = '{vote, command}';

  protected async execute(): Promise<WithdrawnVote> {
    const options = { timeoutMs: this.flags.timeout };
    return withdrawVote(this.context, await this.repository(), this.args.vote, options);
  }

  protected render({ command }: WithdrawnVote, out: TextOutput): void {
    out.prose`you no longer vote for: ${command}`;
  }
}
