/** Replaces the recovery key. */
import { noteRecoveryKeyFile } from '../../app/copies/recoveryKeyPlace.js';
import { endingOfVote } from '../../app/members/decide.js';
import {
  agreeToRecoveryKey,
  makeRecoveryKey,
  type RecoveryKeyResult,
} from '../../app/members/recoveryKey.js';
import { Flags, WnCommand, WnError, type Outcome, type TextOutput } from '../../cli/command.js';
import { VOTE_SHAPE, decisionFlags, decisionOptionsOf } from '../../cli/options/memberFlags.js';
import { renderNotDone } from '../../cli/render/members.js';
import { resolveTyped } from '../../node/disk/nativePaths.js';
import { corrected } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';

export default class MemberRecoveryKey extends WnCommand<
  typeof MemberRecoveryKey,
  RecoveryKeyResult
> {
  static override readonly summary = 'Replace the recovery key';
  static override readonly purpose = 'people';
  static override readonly description =
    'Makes a new recovery key, and ends the old one with all rights that it has given. This also ' +
    'works in a workspace that has none. Keep the file offline, and away from this machine.\n\n' +
    'More than half of the owners must agree. Until then the command exits with 4, and prints the ' +
    'line that the others run. Only you get the file.\n\n' +
    'The key also ends when you are no longer an owner, because you may have kept a copy.';
  static override readonly flags = {
    out: Flags.string({
      helpValue: 'FILE',
      description: 'Write the new key to this file, outside of the workspace.',
    }),
    key: Flags.string({
      helpValue: 'KEY',
      exclusive: ['out'],
      description: 'Agree to the key that another owner has made.',
    }),
    ...decisionFlags,
  };
  static override readonly examples = ['wn member recovery-key --out /media/usb/notes.recovery'];
  static override readonly reports = true;
  static override readonly result = `{key, file, vote?: ${VOTE_SHAPE}, rivals?: [as vote]}`;

  protected async execute(): Promise<Outcome<RecoveryKeyResult>> {
    const { context, flags } = this;
    const [repository, options] = [await this.repository(), decisionOptionsOf(flags)];
    if (flags.key !== undefined)
      return endingOfVote(await agreeToRecoveryKey(context, repository, flags.key, options));
    if (flags.out === undefined) {
      throw new WnError('usage', 'the new recovery key needs a file', {
        safe: 'nothing was changed',
        hint: say`name one outside of the workspace: ${corrected('member recovery-key', { flags: { out: 'FILE' } })}`,
      });
    }
    const file = resolveTyped(context.cwd, flags.out);
    const made = await makeRecoveryKey(context, repository, file, options);
    await noteRecoveryKeyFile(repository.replica.ports.storage, file);
    return endingOfVote(made);
  }

  protected render(result: RecoveryKeyResult, out: TextOutput): void {
    const { file, rivals = [], vote } = result;
    const when = vote === undefined ? '' : ', and works once the owners agree';
    if (file !== null)
      out.prose`the new recovery key is in ${file}${when}; move it off this machine`;
    if (!renderNotDone(result, out))
      out.prose('the recovery key is replaced; no earlier one works');
    for (const { voted, command } of rivals)
      out.prose`${voted.join(', ')} voted for another key; to agree to that one instead: ${command}`;
  }
}
