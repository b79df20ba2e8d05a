/** Lists the capabilities in a workspace. */
import { Args, WnCommand, type TextOutput } from '../../cli/command.js';
import { rightText } from '../../app/results/capabilities.js';
import { listCaps, type CapResult } from '../../app/rights/chains.js';
import { holderText } from '../../app/rights/holders.js';
import { deviceNameOrShortKey } from '../../app/results/authorship.js';
import { type Page } from '../../app/results/paging.js';
import {
  pageFlags,
  pageOptions,
  renderNextPageHint,
  SCREEN_LIMIT,
} from '../../cli/render/pages.js';
import { wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';

export default class CapList extends WnCommand<typeof CapList, Page<CapResult>> {
  static override readonly summary = 'List who may do what';
  static override readonly purpose = 'people';
  static override readonly description =
    'Valid capabilities come first. Those that ended or were never valid follow, with the reason. ' +
    'A ticket has a capability of its own. The rights of all who joined with the ticket depend on ' +
    'it.\n\n' +
    'A folder limits only changes: every member can read everything.';
  static override readonly args = {
    text: Args.string({
      description: 'Only holders with this text in their name, or with this part of their id.',
    }),
  };
  static override readonly flags = pageFlags(SCREEN_LIMIT);
  static override readonly examples = ['wn cap list', 'wn cap list ann', 'wn cap list --json'];
  static override readonly result =
    '{items: [{cap, device, deviceName, kind: device, ticket or recovery, act, path, fields?, from, expires, valid, why?, by, byName}], total, next}';

  protected async execute(): Promise<Page<CapResult>> {
    const { replica } = await this.repository();
    return listCaps(replica, pageOptions(this.flags, this.context, SCREEN_LIMIT), this.args.text);
  }

  protected render(page: Page<CapResult>, out: TextOutput): void {
    out.table(
      page.items.map((item) => [
        out.style.yellow(item.cap.slice(0, 10)),
        out.style.bold(holderText(item)),
        rightText(item, out.style.time),
        item.by === null ? '' : out.style.dim(`by ${deviceNameOrShortKey(item.by, item.byName)}`),
      ]),
    );
    renderNextPageHint(page, out);
    const { text } = this.args;
    if (text !== undefined && page.total === 0)
      out.line`no holder matches ${text}; a new one appears after: ${wn('sync')}`;
    else if (text === undefined && page.next !== null && out.style.isTerminal)
      out.footnote(say`to find a holder: ${wn('cap list', ['NAME'])}`);
  }
}
