/** Shows a capability and the chain that it depends on. */
import { Args, WnCommand, type TextOutput } from '../../cli/command.js';
import { rightText } from '../../app/results/capabilities.js';
import { explainCap, type CapWithChain } from '../../app/rights/chains.js';
import { holderText } from '../../app/rights/holders.js';
import { deviceNameOrShortKey } from '../../app/results/authorship.js';

export default class CapShow extends WnCommand<typeof CapShow, CapWithChain> {
  static override readonly summary = 'Show a capability and who granted it';
  static override readonly purpose = 'people';
  static override readonly description =
    'Shows the holder, the rights, and the chain of grants that begins with the creator of the ' +
    'workspace.';
  static override readonly args = {
    id: Args.string({ required: true, description: 'The beginning of its id; see wn cap list.' }),
  };
  static override readonly examples = ['wn cap show 7kq2m'];
  static override readonly result =
    '{cap, device, deviceName, kind, act, path, fields?, from, expires, valid, why?, by, byName, chain: [{cap, …}]}';

  protected async execute(): Promise<CapWithChain> {
    const { replica } = await this.repository();
    return explainCap(replica, this.args.id);
  }

  protected render(result: CapWithChain, out: TextOutput): void {
    const { cap, device, by, byName, chain } = result;
    out.line`${out.style.yellow(cap)}`;
    out.line`held by ${out.style.bold(holderText(result))} ${device}`;
    out.line`may ${rightText(result, out.style.time)}`;
    if (by !== null) out.line`given by ${deviceNameOrShortKey(by, byName)} ${by}`;
    for (const link of chain.slice(0, -1).reverse()) {
      out.line`rests on ${out.style.yellow(link.cap.slice(0, 10))} ${holderText(link)}: ${rightText(link, out.style.time)}`;
    }
  }
}
