/** Fetches commits from remotes. */
import { Flags, type Outcome } from '../cli/command.js';
import { keepAllVersions } from '../app/remotes/oldVersions.js';
import type { SyncResult } from '../app/sync/types.js';
import { ExchangeCommand, exchangeFlags } from '../cli/options/exchangeCommand.js';

export default class Pull extends ExchangeCommand {
  static override readonly summary = 'Fetch commits from remotes';
  static override readonly purpose = 'sync';
  static override readonly description =
    'Fetches the commits that this copy lacks and updates your files. wn merges your uncommitted ' +
    'edits and never overwrites them.';
  static override readonly flags = {
    ...exchangeFlags,
    'old-versions': Flags.boolean({
      description: 'Also fetch the old versions of large files that this copy has left out.',
    }),
  };
  static override readonly idempotent = true;
  static override readonly examples = ['wn pull', 'wn pull usb', 'wn pull --old-versions'];

  protected readonly mode = 'pull';

  protected override async execute(): Promise<Outcome<SyncResult>> {
    if ('old-versions' in this.flags && this.flags['old-versions'] === true)
      await keepAllVersions(await this.repository());
    return super.execute();
  }
}
