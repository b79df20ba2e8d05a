/** Lists grants, revocations, and commits that are void because their author lacked the right. */
import { WnCommand, type TextOutput } from '../cli/command.js';
import type { Style, StyledText } from '../cli/output.js';
import { listAuditEvents, type AuditItem } from '../app/rights/audit.js';
import { rightText } from '../app/results/capabilities.js';
import { holderText } from '../app/rights/holders.js';
import { deviceNameOrShortKey } from '../app/results/authorship.js';
import { countWithNoun } from '../app/results/counted.js';
import { type Page } from '../app/results/paging.js';
import { pageFlags, renderNextPageHint } from '../cli/render/pages.js';

export default class Audit extends WnCommand<typeof Audit, Page<AuditItem>> {
  static override readonly summary = 'Show granted rights and voided work';
  static override readonly purpose = 'people';
  static override readonly description =
    'Lists every right and ticket with the device that granted or ended it, newest first. It also ' +
    'lists the commits that don’t count, with the reason.\n\n' +
    'A dead commit is void, because its author lacked the right. A held commit waits for ' +
    'something that is missing here, such as a newer version of wn.';
  static override readonly flags = pageFlags;
  static override readonly examples = ['wn audit --limit 10', 'wn audit --json --limit 0'];
  static override readonly result =
    '{items: [{what: given or ended, commit, time, by, byName, msg, right: {cap, device, deviceName, act, path, expires, …}} or {what: dead or held, commit, time, by, byName, msg, why, ops}], total, next}';
  static override readonly paged = true;

  protected async execute(): Promise<Page<AuditItem>> {
    const { replica } = await this.repository();
    return listAuditEvents(replica, this.flags);
  }

  protected render(page: Page<AuditItem>, out: TextOutput): void {
    const { style } = out;
    out.table(
      page.items.map((item) => [
        style.yellow(item.commit.slice(0, 10)),
        style.dim(style.time(item.time)),
        style.cyan(deviceNameOrShortKey(item.by, item.byName)),
        whatText(item, style),
      ]),
    );
    renderNextPageHint(page, out);
  }
}

function whatText(item: AuditItem, { red, time }: Style): string | StyledText {
  const message = item.msg?.split('\n', 1)[0];
  if (item.what === 'ended')
    return `ended ${holderText(item.right)}: ${rightText(item.right, time)}`;
  if (item.what !== 'given') {
    return red(`${item.what}: ${message ?? countWithNoun(item.ops, 'operation')}: ${item.why}`);
  }
  const { right } = item;
  if (right.by === null && right.device === item.by) return 'made the workspace';
  // A device without commits has no name yet, so this shows the one in the grant's message.
  const known = right.deviceName !== null || message === undefined ? '' : ` (${message})`;
  return `gave ${holderText(right)}${known}: ${rightText(right, time)}`;
}
