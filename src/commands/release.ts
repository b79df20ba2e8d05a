/** Releases a claim. */
import { Args, WnCommand, type TextOutput } from '../cli/command.js';
import { pushAndReleaseClaim, tokenFromArguments } from '../app/claims/claims.js';
import { timeoutFlag, tokenFlag } from '../cli/options/groupFlags.js';
import { ConsensusClient } from '../app/group/client.js';

interface ReleaseResult {
  readonly path: string;
  readonly token: number;
}

export default class Release extends WnCommand<typeof Release, ReleaseResult> {
  static override readonly summary = 'Give up a claim';
  static override readonly purpose = 'tasks';
  static override readonly description =
    'Others can claim the task at once. wn first sends them your commits, so that nobody does it ' +
    'again. Name the claim by its token or by its path. Without either, wn uses the token in WN_TOKEN.';
  static override readonly args = {
    path: Args.string({ description: 'The claimed file.' }),
  };
  static override readonly flags = { token: tokenFlag, timeout: timeoutFlag };
  static override readonly examples = [
    'wn release --token 901702395547215',
    'wn release tasks/7.md',
  ];
  static override readonly reports = true;
  static override readonly result = '{path, token}';

  protected async execute(): Promise<ReleaseResult> {
    const repository = await this.repository();
    const token = tokenFromArguments(this.context, repository, this.args.path, this.flags.token);
    const group = new ConsensusClient(this.context, repository);
    const { path, isSent } = await pushAndReleaseClaim(
      this.context,
      group,
      token,
      this.flags.timeout,
    );
    if (!isSent) {
      await this.notice(
        `others don’t have your last changes to ${path} yet, and may do the task again; to send them: wn sync`,
      );
    }
    return { path, token };
  }

  protected render({ path, token }: ReleaseResult, out: TextOutput): void {
    out.line`released ${path}, token ${token}`;
  }
}
