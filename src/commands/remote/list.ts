/** Lists the remotes, each with the number of commits that it hasn't received yet. */
import { Flags, WnCommand, type TextOutput } from '../../cli/command.js';
import { remoteStatuses, type RemoteStatus } from '../../app/remotes/remotes.js';
import { openRepositoryToHeal } from '../../app/workspace/repository.js';
import { styleFor, type Style } from '../../cli/output.js';
import { addressText } from '../../cli/render/addresses.js';
import { wn } from '../../core/hints/commandLine.js';
import { unsentText, withUnsentWork } from '../../app/remotes/unsentWork.js';

interface RemoteListResult {
  readonly items: readonly RemoteStatus[];
}

export default class RemoteList extends WnCommand<typeof RemoteList, RemoteListResult> {
  static override readonly summary = 'List remotes';
  static override readonly purpose = 'sync';
  static override readonly description =
    'Shows how many commits each remote lacked when you last reached it. At a terminal, ' +
    'addresses have their keys only with --verbose.';
  static override readonly flags = {
    names: Flags.boolean({ description: 'Print only the names, as wn remote does.' }),
  };
  static override readonly examples = ['wn remote list'];
  static override readonly result =
    '{items: [{name, url, learned?, ahead, behind, lastOkAt, refusedAt?, lockedAt?, lacks?}]}';

  protected async execute(): Promise<RemoteListResult> {
    const { replica } = await openRepositoryToHeal(this.context);
    const items = await remoteStatuses(replica);
    const isPlain = styleFor(this.context).isPlain && !this.context.json;
    return { items: isPlain ? await withUnsentWork(replica, items) : items };
  }

  protected render({ items }: RemoteListResult, out: TextOutput): void {
    if (this.flags.names) return out.table(items.map(({ name }) => [name]));
    const { style } = out;
    if (style.isPlain) return renderScreen(items, out);
    const { exactTime } = style;
    out.table(
      items.map(({ name, url, ahead, lastOkAt, refusedAt, lockedAt }) => [
        out.style.bold(name),
        url,
        `${ahead} to send`,
        lastOkAt === null ? 'never reached' : `last ${exactTime(lastOkAt)}`,
        refusedAt !== undefined
          ? `refuses this device since ${exactTime(refusedAt)}`
          : lockedAt !== undefined
            ? `partly unreadable since ${exactTime(lockedAt)}`
            : '',
      ]),
    );
  }
}

function renderScreen(items: readonly RemoteStatus[], out: TextOutput): void {
  const { style } = out;
  if (items.length === 0)
    return out.nextStep('There are no remotes. To add one', wn('remote add', ['NAME', 'ADDRESS']));
  out.fittedTable(
    items.map((one) => [style.bold(one.name), addressText(one.url, style), stateText(one, style)]),
  );
}

function stateText(remote: RemoteStatus, { when }: Style): string {
  const { ahead, lastOkAt, refusedAt, lockedAt, failure } = remote;
  if (refusedAt !== undefined) return 'refuses this device';
  if (lockedAt !== undefined) return 'partly unreadable';
  if (failure !== undefined) return `failed ${when(failure.at)}`;
  if (lastOkAt === null) return 'never reached';
  return `synced ${when(lastOkAt)}${ahead === 0 ? '' : `, ${unsentText([remote])} to send`}`;
}
