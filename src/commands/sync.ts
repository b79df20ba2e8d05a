/** Exchanges commits with remotes, once or continuously. */
import { Flags, WnCommand, type Outcome, type TextOutput } from '../cli/command.js';
import {
  EXCHANGE_SHAPE,
  exchangeArgs,
  exchangeFlags,
  syncOptionsFromFlags,
} from '../cli/options/exchangeCommand.js';
import type { FollowReport } from '../app/live/follower.js';
import { stayInSync } from '../app/sync/stayInSync.js';
import { synchronise } from '../app/sync/synchronise.js';
import type { SyncResult } from '../app/sync/types.js';
import { renderFollowReport, renderSync } from '../cli/render/sync.js';
import { GAPS_SHAPE } from '../app/remotes/gaps.js';
import { REFUSED_COMMITS_SHAPE } from '../app/results/refusedCommits.js';

export default class Sync extends WnCommand<typeof Sync, SyncResult | FollowReport> {
  static override readonly summary = 'Send your commits to remotes and fetch theirs';
  static override readonly purpose = 'sync';
  static override readonly description =
    'Syncs with several remotes at a time, passes on what one of them lacks, and updates your ' +
    'files. If one remote fails, the others still sync. Merging never needs an answer from you. ' +
    'If two devices changed the same place, wn conflicts lists both versions. If either side ' +
    'refuses a commit, because it was altered or has lost its content, wn names it and exits with 3. ' +
    'It also exits with 3 if this copy isn’t whole afterwards, and with 12 if its right has ended.\n\n' +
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
  static override readonly args = exchangeArgs;
  static override readonly flags = {
    ...exchangeFlags,
    follow: Flags.boolean({
      description: 'Stay connected and exchange changes at once.',
      exclusive: ['fail-on-conflict', 'lan', 'retry', 'tolerate'],
    }),
  };
  static override readonly endless = 'follow';
  static override readonly idempotent = true;
  static override readonly examples = [
    'wn sync',
    'wn sync usb',
    'wn sync --lan',
    'wn sync --follow',
    'wn sync --retry 2m --tolerate 1d',
  ];
  static override readonly reports = true;
  static override readonly result =
    `{remotes: [{name, ok, sent, received, bytes, ms, error?, toleratedMs?, coveredBy?, through?, files?: {unwritten: [{path, why}], total, failure}}], ${EXCHANGE_SHAPE}, ` +
    `healed?: {commits, chunks, others}, ${REFUSED_COMMITS_SHAPE}, ${GAPS_SHAPE}}; ` +
    'with --follow a line each time: {remote, error, sent, received, applied, conflicts, files?, unwritten?, unsynced?, overridden?, takenOut?}';

  protected async execute(): Promise<Outcome<SyncResult> | void> {
    const options = syncOptionsFromFlags(this.context, 'sync', this.args.remote, this.flags);
    if (this.flags.follow) return stayInSync(this.context, options, (what) => this.print(what));
    return synchronise(this.context, options);
  }

  protected render(result: SyncResult | FollowReport, out: TextOutput): void {
    if ('remote' in result) renderFollowReport(result, out);
    else renderSync(result, out);
  }
}
