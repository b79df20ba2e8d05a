/** Revokes one capability. */
import { Args } from '../../cli/command.js';
import { capByPrefix } from '../../app/rights/chains.js';
import { RevokeCommand, runRevokeCommand, revokeFlags } from '../../cli/options/revokeCommand.js';
import type { RevokeResult } from '../../app/rights/endRights.js';

export default class CapRevoke extends RevokeCommand<typeof CapRevoke> {
  static override readonly summary = 'End a single right or a ticket';
  static override readonly description =
    'If you end a ticket, nobody can join with it any more. Devices that joined with it stay, ' +
    'unless you add --with-invited. The command first fetches from the remotes; a device that ' +
    'has joined, but that none of them knows, loses its access. It tells the remotes afterwards.\n\n' +
    'If you end a right of a device, its other rights stay. To end them all, run wn device ' +
    'revoke.\n\n' +
    'Commits that were made under the right stay if this copy has them after the fetch. A device ' +
    'commits its other work again at its next sync, if one of its remaining rights allows that.';
  static override readonly args = {
    capability: Args.string({
      required: true,
      description: 'The beginning of its id; see wn cap list.',
    }),
  };
  static override readonly flags = revokeFlags;
  static override readonly examples = ['wn cap revoke 7k2m9xq4c1'];

  protected async execute(): Promise<RevokeResult> {
    const repository = await this.repository();
    const { capability } = this.args;
    const rights = () => [capByPrefix(repository.replica, capability)];
    const target = { what: capability, withTickets: false };
    return runRevokeCommand(this.flags, this.context, repository, rights, target);
  }
}
