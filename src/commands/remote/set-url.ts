/** Changes the address of a remote. */
import { Args, WnCommand, type TextOutput } from '../../cli/command.js';
import { changeAddress, type AddressChange } from '../../app/remotes/changeAddress.js';
import { withLastCopyWarning } from '../../app/remotes/lastCopyWarning.js';
import { openRepositoryToHeal } from '../../app/workspace/repository.js';
import { elsewhere, wn } from '../../core/hints/commandLine.js';

export default class RemoteSetUrl extends WnCommand<typeof RemoteSetUrl, AddressChange> {
  static override readonly summary = 'Change the address of a remote';
  static override readonly purpose = 'sync';
  static override readonly description =
    'The change applies to this copy. If the remote decides claims, an administrator then runs wn ' +
    'anchors add with its name, once for the whole workspace.\n\n' +
    'Give a file: remote its own address again to let the next sync fill another disk at that place.';
  static override readonly args = {
    name: Args.string({ required: true, description: 'Name of the remote.' }),
    url: Args.string({ required: true, description: 'The new address, as for wn remote add.' }),
  };
  static override readonly examples = ['wn remote set-url origin git@github.com:team/notes.git'];
  static override readonly reports = true;
  static override readonly result = '{name, url, oldUrl, oldUrlDecides, warning?}';

  protected async execute(): Promise<AddressChange> {
    const { context, args } = this;
    const repository = await openRepositoryToHeal(context);
    return withLastCopyWarning(context, repository.replica, args.name, () =>
      changeAddress(context, repository, args.name, args.url),
    );
  }

  protected render({ name, url, oldUrlDecides }: AddressChange, out: TextOutput): void {
    out.line`${out.style.bold(name)} is ${url}`;
    if (oldUrlDecides)
      out.line`claims go to the old address until an administrator has run: ${elsewhere(wn('anchors add', [name]))}`;
  }
}
