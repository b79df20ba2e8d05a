/** Lists work in quarantine: commits without effect because a right was revoked. */
import { WnCommand, type TextOutput } from '../../cli/command.js';
import { listQuarantine, type QuarantineItem } from '../../app/rights/quarantine.js';
import { deviceNameOrShortKey } from '../../app/results/authorship.js';
import { type Page } from '../../app/results/paging.js';
import { pageFlags, pageOptions, renderNextPageHint } from '../../cli/render/pages.js';
import { firstFew } from '../../core/text/firstFew.js';
import { commitCells } from '../../cli/render/logLine.js';
import { wn } from '../../core/hints/commandLine.js';

const PATHS_SHOWN = 3;

export default class QuarantineList extends WnCommand<typeof QuarantineList, Page<QuarantineItem>> {
  static override readonly summary = 'List work that a revocation made void';
  static override readonly purpose = 'people';
  static override readonly description =
    'When somebody revokes a device, its commits that hadn’t reached the revoking device are void ' +
    'everywhere. Some of them may be honest work. This command lists them, newest first. Look at ' +
    'one with wn show COMMIT, and bring it back with wn quarantine adopt.';
  static override readonly flags = pageFlags();
  static override readonly examples = ['wn quarantine list', 'wn quarantine list --json'];
  static override readonly result =
    '{items: [{commit, time, by, byName, msg, paths}], total, next}';
  static override readonly paged = true;

  protected async execute(): Promise<Page<QuarantineItem>> {
    const repository = await this.flushedRepository();
    return listQuarantine(repository.replica, pageOptions(this.flags, this.context));
  }

  protected render(page: Page<QuarantineItem>, out: TextOutput): void {
    out.table(
      page.items.map(({ by, byName, msg, paths, ...commit }) => [
        ...commitCells(commit, deviceNameOrShortKey(by, byName), out.style),
        [msg?.split('\n', 1)[0] ?? '', firstFew(paths, PATHS_SHOWN)]
          .filter((text) => text !== '')
          .join(': '),
      ]),
    );
    if (page.items.length === 0) out.line('nothing is in quarantine');
    else {
      renderNextPageHint(page, out);
      out.line`next: ${wn('show', ['COMMIT'])}, to see what it did; ${wn('quarantine adopt', ['COMMIT'])}, or --all`;
    }
  }
}
