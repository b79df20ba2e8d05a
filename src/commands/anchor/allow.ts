/** Lets an anchor host a workspace. */
import { allowWorkspace, type AllowResult } from '../../app/servers/operate.js';
import { Args, WnCommand, type TextOutput } from '../../cli/command.js';
import { isWildcardAddress, ANCHOR_ADDRESS_HINT } from '../../app/remotes/connect/address.js';
import { LITERAL_TICKET_WARNING, readTicketArgument } from '../../app/rights/tickets.js';
import { anchorRootFlag } from '../../cli/options/anchorFlags.js';
import { elsewhere, wn } from '../../core/hints/commandLine.js';

export default class AnchorAllow extends WnCommand<typeof AnchorAllow, AllowResult> {
  static override readonly summary = 'Let an anchor host a workspace';
  static override readonly purpose = 'sync';
  static override readonly description =
    'The anchor joins the workspace with a ticket. A ticket made with --act read is enough, ' +
    'because the anchor only stores and forwards commits. You don’t need to restart a running ' +
    'anchor.\n\n' +
    'The anchor starts empty. The first member that syncs with it brings the history.\n\n' +
    'If the anchor already hosts the workspace, a new ticket renews its right. New connections ' +
    'use the renewed right at once.\n\n' +
    'Run this command as the owner of DIR, or as root. New files belong to the owner of DIR ' +
    'either way.';
  static override readonly args = {
    ticket: Args.string({
      required: true,
      description: 'The ticket: a file, - for standard input, or the line itself.',
    }),
  };
  static override readonly flags = { root: anchorRootFlag };
  static override readonly examples = [
    'wn invite --act read --expires 52w --out ticket && wn anchor allow ticket --root /var/lib/wn',
  ];
  static override readonly result = '{workspace, name, path, address, expires, renewed}';

  protected async execute(): Promise<AllowResult> {
    const { text, literal } = await readTicketArgument(this.context, this.args.ticket);
    if (literal) await this.notice(LITERAL_TICKET_WARNING);
    return allowWorkspace(this.context, this.flags.root, text);
  }

  protected render({ name, address, renewed, expires }: AllowResult, out: TextOutput): void {
    const until = expires === null ? '' : `, until ${out.style.exactTime(expires)}`;
    out.line`${renewed ? 'renewed' : 'hosted'}: ${out.style.bold(name)}${until}`;
    if (address === null) out.line`the anchor has no address yet: start it with ${wn('anchor')}`;
    else if (isWildcardAddress(address))
      out.line`members can’t call ${address}: ${ANCHOR_ADDRESS_HINT}`;
    else out.line`members add it: ${elsewhere(wn('remote add', ['anchor', address]))}`;
  }
}
