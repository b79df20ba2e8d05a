/** Fetches commits from remotes. */
import { Flags, type Outcome } from '../cli/command.js';
import { keepAllVersions } from '../app/remotes/oldVersions.js';
import { partlyIfOldVersionsMissing } from '../app/sync/pulledOldVersions.js';
import type { SynchroniseOptions, SyncResult } from '../app/sync/types.js';
import { ExchangeCommand, exchangeFlags } from '../cli/options/exchangeCommand.js';
import { gitFlagsOfPull } from '../cli/options/gitExchangeHabits.js';
import { omittedContentsText } from '../app/results/oldVersions.js';
import { say } from '../core/phrase.js';
import { wn } from '../core/hints/commandLine.js';

export default class Pull extends ExchangeCommand {
  static override readonly summary = 'Fetch commits from remotes';
  static override readonly description =
    'Fetches the commits that this copy lacks and updates your files. wn merges your uncommitted ' +
    'edits and never overwrites them. If an edit can’t be merged, its file stays as it is, and the ' +
    'exit code is 3 until you commit or drop the edit.\n\n' +
    'Git’s --rebase, --autostash and origin main are accepted, and change nothing.';
  static override readonly flags = {
    ...exchangeFlags,
    ...gitFlagsOfPull,
    'old-versions': Flags.boolean({
      description:
        'Also fetch the old versions of large files that this copy has left out, and skip none from now on. Exit with 3 if some are still missing.',
    }),
  };
  static override readonly examples = [
    'wn pull',
    'wn pull usb',
    'wn pull --dry-run -p',
    'wn pull --old-versions',
  ];

  protected readonly mode = 'pull';

  protected override async exchange(
    options: SynchroniseOptions,
  ): Promise<Outcome<SyncResult> | void> {
    if (!this.has('old-versions')) return super.exchange(options);
    await keepAllVersions(await this.repository());
    const pulled = await super.exchange(options);
    const { replica } = await this.repository();
    const omitted = await omittedContentsText(replica);
    if (omitted !== null)
      await this.notice(
        say`this doesn’t fetch ${omitted}; to read one: ${wn('show', ['REV:PATH'], { raw: true })}`,
      );
    return pulled && partlyIfOldVersionsMissing(replica, pulled);
  }
}
