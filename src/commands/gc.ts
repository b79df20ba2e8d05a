/** Compacts the repository's files to save disk space. */
import { WnCommand, type TextOutput } from '../cli/command.js';
import { packRepository } from '../app/copies/maintenance.js';
import { countWithNoun } from '../app/results/counted.js';
import type { CompactionResult } from '../repo/upkeep/checkAndRepair.js';

export default class Gc extends WnCommand<typeof Gc, CompactionResult> {
  static override readonly summary = 'Compress the repository';
  static override readonly purpose = 'care';
  static override readonly description =
    'Compresses the logs. It also deletes saved copies of replaced files that are older than 7 ' +
    'days, or that exceed 256 MiB together. The history stays complete.';
  static override readonly examples = ['wn gc'];
  static override readonly reports = true;
  static override readonly result = '{sealed, bytesBefore, bytesAfter}';

  protected async execute(): Promise<CompactionResult> {
    return packRepository(this.context);
  }

  protected render({ sealed, bytesBefore, bytesAfter }: CompactionResult, out: TextOutput): void {
    out.line`${countWithNoun(sealed, 'segment')} sealed: ${bytesBefore} bytes are ${bytesAfter} now`;
  }
}
