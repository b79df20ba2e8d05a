/** Rebuilds the index. */
import { WnCommand, type TextOutput } from '../cli/command.js';
import { rebuildIndex, type ReindexResult } from '../app/copies/maintenance.js';
import { countWithNoun } from '../app/results/counted.js';

export default class Reindex extends WnCommand<typeof Reindex, ReindexResult> {
  static override readonly summary = 'Rebuild the index from the logs';
  static override readonly purpose = 'care';
  static override readonly description =
    'The index is only a cache. If it is missing or damaged, wn rebuilds it by itself, so you ' +
    'rarely need this command.';
  static override readonly examples = ['wn reindex'];
  static override readonly reports = true;
  static override readonly result = '{commits, viewHash}';

  protected async execute(): Promise<ReindexResult> {
    return rebuildIndex(this.context);
  }

  protected render({ commits, viewHash }: ReindexResult, out: TextOutput): void {
    out.line`${countWithNoun(commits, 'commit')} folded; view ${viewHash}`;
  }
}
