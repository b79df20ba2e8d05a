/** Checks a capability, and shows where its chain breaks. */
import { Args, WnCommand, type TextOutput } from '../../cli/command.js';
import { rightText } from '../../app/results/capabilities.js';
import { explainCap, type CapWithChain } from '../../app/rights/chains.js';
import { holderText } from '../../app/rights/holders.js';
import { ResultWithExitCode, type Outcome } from '../../app/workspace/outcome.js';
import { EXIT } from '../../core/errors.js';

export default class CapVerify extends WnCommand<typeof CapVerify, CapWithChain> {
  static override readonly summary = 'Check that a capability is valid';
  static override readonly purpose = 'people';
  static override readonly description =
    'A capability is the last link of a chain that begins with the creator of the workspace. The ' +
    'holder of each link signs the next one, and can grant no more than they have. The capability ' +
    'is valid while no link has ended for its holder. If it isn’t valid, wn prints the reason and ' +
    'exits with 1.\n\n' +
    'If somebody ended a link but let the invited devices stay, the link still counts for them.';
  static override readonly args = {
    id: Args.string({
      description: 'The beginning of its id; see wn cap list. Default: the widest of this device.',
    }),
  };
  static override readonly examples = ['wn cap verify', 'wn cap verify 7kq2m'];
  static override readonly result =
    '{valid, why?, cap, device, deviceName, kind, act, path, expires, from?, by?, byName?, chain: [{valid, why?, cap, …}]}';

  protected async execute(): Promise<Outcome<CapWithChain>> {
    const { replica } = await this.repository();
    const explained = explainCap(replica, this.args.id ?? null);
    if (explained.valid) return explained;
    const message = `the capability is not good: ${explained.why ?? ''}`;
    return new ResultWithExitCode(explained, EXIT.failed, message);
  }

  protected render({ chain, valid }: CapWithChain, out: TextOutput): void {
    const { style } = out;
    const ended = valid ? style.yellow('ended, not for those below') : style.red('void');
    out.table(
      chain.map((link) => [
        link.valid ? style.green('good') : ended,
        style.yellow(link.cap.slice(0, 10)),
        style.bold(holderText(link)),
        rightText(link, out.style.time),
      ]),
    );
  }
}
