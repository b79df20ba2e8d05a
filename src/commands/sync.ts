/** Exchanges commits with remotes, once or continuously. */
import { Flags, type Outcome, type TextOutput } from '../cli/command.js';
import {
  ExchangeCommand,
  exchangeFlags,
  type ExchangeReport,
} from '../cli/options/exchangeCommand.js';
import type { FollowReport } from '../app/live/follower.js';
import { stayInSync } from '../app/sync/stayInSync.js';
import type { SynchroniseOptions, SyncResult } from '../app/sync/types.js';
import { renderFollowReport } from '../cli/render/sync.js';

export default class Sync extends ExchangeCommand<FollowReport> {
  static override readonly summary = 'Send your commits to remotes and fetch theirs';
  static override readonly description =
    'Syncs with several remotes at a time, passes on what one of them lacks, and updates your ' +
    'files. If one remote fails, the others still sync. Merging never needs an answer from you. ' +
    'If two devices changed the same place, wn conflicts lists both versions, and standard error ' +
    'names the file once, even with --quiet. If either side ' +
    'refuses a commit, because it was altered or has lost its content, wn names it and exits with 3. ' +
    'It also exits with 3 if this copy isn’t whole afterwards, or if an uncommitted edit keeps a file ' +
    'at its old version, and with 12 if its right has ended.\n\n' +
    'wn keeps a remote for each anchor of the workspace and each address of your ticket. Unless you ' +
    'name remotes, one of those that answers makes up for others that are away, but not for one ' +
    'that refuses this device. Of several anchors, wn calls the nearest, which passes your commits ' +
    'on to the others before the sync ends. It calls only those others that the nearest one can’t ' +
    'answer for.\n\n' +
    'With --follow, wn stays connected to anchors, and to copies that it reaches by ssh or that ' +
    'run wn serve. It sends your commits at once and updates your files as changes arrive. It ' +
    'prints a line for each exchange and reconnects by itself. If a remote refuses this device, ' +
    'wn goes on with the others and exits with 3 at the end. You can add and remove remotes ' +
    'meanwhile. With --commit or -m, it also commits each file that you save from then on. wn up ' +
    'does all this in the background.';
  static override readonly flags = {
    ...exchangeFlags,
    follow: Flags.boolean({
      description: 'Stay connected and exchange changes at once.',
      exclusive: ['dry-run', 'fail-on-conflict', 'fail-on-undelivered', 'lan', 'retry', 'tolerate'],
    }),
  };
  static override readonly endless = 'follow';
  static override readonly examples = [
    'wn sync -m "fix the intro"',
    'wn sync',
    'wn sync --dry-run',
    'wn sync usb',
    'wn sync --follow',
    'wn sync --lan',
    'wn sync --retry 2m --tolerate 1d',
  ];
  static override readonly result =
    `${ExchangeCommand.result}; ` +
    'with --follow a line each time: {remote, error, sent, received, applied, conflicts, files?}, and the lists above that aren’t empty';

  protected readonly mode = 'sync';

  protected override exchange(options: SynchroniseOptions): Promise<Outcome<SyncResult> | void> {
    if (!this.has('follow')) return super.exchange(options);
    return stayInSync(this.context, options, (what) => this.print(what));
  }

  protected override render(result: ExchangeReport | FollowReport, out: TextOutput): void {
    if ('remote' in result) renderFollowReport(result, out);
    else super.render(result, out);
  }
}
