/** Renews a claim. */
import { Args, WnCommand, type TextOutput } from '../cli/command.js';
import { renewClaim, tokenFromArguments, type ClaimResult } from '../app/claims/claims.js';
import { leaseFlag, timeoutFlag, tokenFlag } from '../cli/options/groupFlags.js';
import { requireToken, ticketFlags, withTicket } from '../cli/options/ticketFlags.js';

export default class Renew extends WnCommand<typeof Renew, ClaimResult> {
  static override readonly summary = 'Extend a claim';
  static override readonly purpose = 'tasks';
  static override readonly description =
    'The claim now lasts as long as --for says, counted from this moment. Name the claim by its ' +
    'token or by its path. Without either, wn uses the token in WN_TOKEN.\n\n' +
    'wn also sends your commits to the consensus group, so that the next holder gets them.\n\n' +
    'If the claim has expired, wn says who has the task now and exits with 14. Then stop working ' +
    'on it.';
  static override readonly args = {
    path: Args.string({ description: 'The claimed file.' }),
  };
  static override readonly flags = {
    for: leaseFlag,
    token: tokenFlag,
    timeout: timeoutFlag,
    ...ticketFlags,
  };
  static override readonly examples = [
    'wn renew --token 901702395547215 --for 30m',
    'wn renew tasks/7.md',
  ];
  static override readonly reports = true;
  static override readonly result = '{path, owner, ownerName?, token, until}';

  protected async execute(): Promise<ClaimResult> {
    const { context, args, flags } = this;
    const terms = { leaseMs: flags.for, timeoutMs: flags.timeout };
    if (flags.ticket !== undefined) {
      return withTicket(context, flags, [], (session) =>
        session.access.renew(requireToken(session, args.path), terms),
      );
    }
    const group = await this.group();
    const token = tokenFromArguments(context, group.repository, args.path, flags.token);
    return renewClaim(group, token, { ...terms, handsIn: true });
  }

  protected render({ path, token, until }: ClaimResult, out: TextOutput): void {
    out.line`${path} token ${token}, until ${out.style.exactTime(until)}`;
  }
}
