/** Lists the devices of a workspace. */
import { Args, Flags, WnCommand, type TextOutput } from '../../cli/command.js';
import type { Style } from '../../cli/output.js';
import { rightText, type RightResult } from '../../app/results/capabilities.js';
import { votingDevices } from '../../app/group/summary.js';
import { listDevices, listDevicesByTicket, type DeviceResult } from '../../app/rights/devices.js';
import { deviceNameOrShortKey } from '../../app/results/authorship.js';
import { type Page } from '../../app/results/paging.js';
import {
  pageFlags,
  pageOptions,
  renderNextPageHint,
  SCREEN_LIMIT,
} from '../../cli/render/pages.js';
import { anchorNamesOf } from '../../app/rights/anchorNames.js';
import type { RemoteNames } from '../../app/remotes/remoteNames.js';
import { wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';

export default class DeviceList extends WnCommand<typeof DeviceList, Page<DeviceResult>> {
  static override readonly summary = 'List devices and their rights';
  static override readonly purpose = 'people';
  static override readonly description =
    'Shows this device first. For each device, you see its widest right, who granted that, and ' +
    'when it last wrote something that arrived here. If all its rights have ended, you see the ' +
    'last one. Rights beside a member’s role follow, as in wn member list. For all: wn cap list.\n\n' +
    'A new device appears once its first commit has arrived: run wn sync. Its version of wn ' +
    'appears once it has synced with this copy over a direct connection.\n\n' +
    'At a terminal, ids, versions and exact times need --verbose. ' +
    'There, the runners of one ticket (wn join --as) share a line, and so do more than eight devices of ' +
    'one ticket. The line ends with the ticket’s id for wn cap revoke. A pipe and --json list each device.';
  static override readonly args = {
    text: Args.string({
      description:
        'Only devices with this text in their or their member’s name, or with this part of their id.',
    }),
  };
  static override readonly flags = {
    all: Flags.boolean({ description: 'Give each runner a line of its own.' }),
    ...pageFlags(SCREEN_LIMIT),
  };
  static override readonly examples = [
    'wn device list',
    'wn device list ann',
    'wn device list --json',
  ];
  static override readonly result =
    '{items: [{device, name, member?, self, right: {act, path, from, expires, valid, why?} or null, moreRights?, by, byName, lastWriteAt, ticket, runner, version?}], total, next}';

  #anchorNames: RemoteNames = new Map();

  protected async execute(): Promise<Page<DeviceResult>> {
    const { replica } = await this.repository();
    const { text } = this.args;
    const { json, stdout } = this.context;
    this.#anchorNames = anchorNamesOf(replica);
    const paging = pageOptions(this.flags, this.context, SCREEN_LIMIT);
    const page = { ...paging, voters: await votingDevices(replica) };
    const isEach = this.flags.all || json || !stdout.isTty || text !== undefined;
    return isEach ? listDevices(replica, page, text) : listDevicesByTicket(replica, page);
  }

  protected render(page: Page<DeviceResult>, out: TextOutput): void {
    const { style } = out;
    if (style.isPlain) renderPlainRows(page.items, this.#anchorNames, out);
    else
      out.table(
        page.items.map((item) => [
          item.self ? '*' : ' ',
          style.bold(nameText(item)),
          rightsText(item, (right) => rightText(right, style.time)),
          grantedByText(item),
          activityText(item, style),
          style.dim(item.count === undefined ? item.device : `ticket ${item.ticket ?? ''}`),
        ]),
      );
    renderNextPageHint(page, out);
    const { text } = this.args;
    const hasMore = page.next !== null || page.items.some(({ count }) => count !== undefined);
    if (text !== undefined && page.total === 0)
      out.prose`no device matches ${text}; a new one appears after: ${wn('sync')}`;
    else if (text === undefined && hasMore && style.isTerminal)
      out.footnote(say`to find a device: ${wn('device list', ['NAME'])}`);
  }
}

function renderPlainRows(
  devices: readonly DeviceResult[],
  anchorNames: RemoteNames,
  out: TextOutput,
): void {
  const { bold, dim, when } = out.style;
  out.fittedTable(
    devices.map((item) => [
      bold(`${item.self ? '*' : ' '} ${anchorNames.get(item.device) ?? nameText(item)}`),
      dim(anchorNames.has(item.device) ? 'anchor' : grantedByText(item)),
      rightsText(item, (right) => plainRightText(right, out.style)),
      item.lastWriteAt === null ? 'never wrote' : `wrote ${when(item.lastWriteAt)}`,
    ]),
    1,
  );
  // A command needs an id where a name doesn't identify one device.
  const names = new Set(
    devices.flatMap(({ name, count }) => (count === undefined ? (name ?? []) : [])),
  );
  if (names.size < devices.length)
    out.nextStep('To see the ids', wn('device list', { verbose: true }));
}

function rightsText(
  { right, moreRights = [] }: DeviceResult,
  show: (right: RightResult) => string,
): string {
  return right === null ? 'no right' : [right, ...moreRights].map(show).join('; ');
}

function plainRightText(right: RightResult, { when }: Style): string {
  const end = right.valid && right.expires !== null ? `, ends ${when(right.expires)}` : '';
  return rightText({ ...right, expires: null }) + end;
}

function nameText({ name, count }: DeviceResult): string {
  return `${name ?? '(no name yet)'}${count === undefined ? '' : ` and ${count - 1} more`}`;
}

function grantedByText({ by, byName, right, member }: DeviceResult): string {
  if (typeof member === 'string') return `belongs to ${member}`;
  if (member === null && by !== null)
    return `no member, let in by ${deviceNameOrShortKey(by, byName)}`;
  if (by !== null) return `let in by ${deviceNameOrShortKey(by, byName)}`;
  return right === null ? '' : 'made the workspace';
}

function activityText({ lastWriteAt, version, self }: DeviceResult, style: Style): string {
  const wrote = lastWriteAt === null ? 'never wrote' : `wrote ${style.time(lastWriteAt)}`;
  return version === undefined || self ? wrote : `${wrote}, runs wn ${version}`;
}
