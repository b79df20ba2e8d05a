/** Compacts the repository's files to save disk space. */
import { Flags, WnCommand, type TextOutput } from '../cli/command.js';
import { packRepository } from '../app/copies/maintenance.js';
import { blobsOfOwnReleases } from '../app/delivery/ownReport.js';
import { namesInProse } from '../app/results/inWords.js';
import { countWithNoun } from '../app/results/counted.js';
import type { CompactionResult } from '../repo/upkeep/api.js';
import { dropOldVersions, type DroppedVersions } from '../app/remotes/oldVersions.js';
import { ANCHOR_KEEPS_ALL, FETCH_OLD_VERSIONS } from '../app/results/oldVersions.js';
import { sizeText } from '../core/text/sizes.js';
import { wn } from '../core/hints/commandLine.js';
import { say } from '../core/phrase.js';
import { unfinished } from '../core/hints/commandName.js';
import { partlyIf, type Outcome } from '../app/workspace/outcome.js';

interface GcResult extends CompactionResult {
  readonly oldVersions?: DroppedVersions;
}

export default class Gc extends WnCommand<typeof Gc, GcResult> {
  static override readonly summary = 'Compress the copy, and free space';
  static override readonly purpose = 'care';
  static override readonly description =
    'Compresses the logs, the index and large files now; wn compresses new data by itself. ' +
    'It deletes what failed or killed commands have left, and the edits that wn restore --saved ' +
    'has kept for 7 days. Edits that a pull has merged into go sooner if they exceed 256 MiB ' +
    'together. The history stays complete.\n\n' +
    'With --old-versions, wn also drops old versions of files above 1 MiB from this copy, if an ' +
    'anchor or a storage has them. To be sure of that, wn pulls, and downloads them once more. ' +
    'Other devices don’t count. If some have to stay, wn exits with 3. wn restore fetches a ' +
    'dropped version again. In the folders of the setting receive.without, wn drops the current ' +
    'versions, too. A copy that follows a tag drops old versions of any size, but keeps the ' +
    'release that it shows, and the one before.';
  static override readonly flags = {
    'old-versions': Flags.duration({
      description: 'Drop versions that were replaced or deleted at least this long ago; 0 for all.',
    }),
  };
  static override readonly examples = ['wn gc', 'wn gc --old-versions 30d'];
  static override readonly reports = true;
  static override readonly result =
    '{sealed, bytesBefore, bytesAfter, freed, note?, oldVersions?: {freed, unconfirmed, keptAt?, failed: [{name, message}]}}';

  protected async execute(): Promise<Outcome<GcResult>> {
    const packed = await packRepository(this.context);
    const ageMs = this.flags['old-versions'];
    if (ageMs === undefined) return packed;
    const repository = await this.repository();
    const oldVersions = await dropOldVersions(this.context, repository, ageMs, () =>
      blobsOfOwnReleases(repository),
    );
    const result = { ...packed, oldVersions };
    if (oldVersions.keptAt !== undefined) {
      await this.notice(
        say`this copy now relies on ${namesInProse(oldVersions.keptAt)} for the dropped versions; before the data there is deleted, run: ${FETCH_OLD_VERSIONS}`,
      );
    }
    if (oldVersions.unconfirmed === 0) return result;
    const stay = `${sizeText(oldVersions.unconfirmed)} of old versions stay`;
    if (repository.replica.ports.isBare === true)
      return partlyIf(result, `${stay}: ${ANCHOR_KEEPS_ALL}`);
    const message = say`${stay}, because no anchor or storage has confirmed them; add one with ${unfinished('remote add')} if there is none, run ${wn('sync')}, then repeat the command`;
    return partlyIf(result, message);
  }

  protected render(
    { sealed, bytesBefore, bytesAfter, freed, note, oldVersions }: GcResult,
    out: TextOutput,
  ): void {
    out.line`${countWithNoun(sealed, 'segment')} sealed: ${bytesBefore} bytes are ${bytesAfter} now`;
    if (freed > 0) out.line`unused data: ${sizeText(freed)} freed`;
    if (note !== undefined) out.line`${out.style.yellow('!')} ${note}`;
    if (oldVersions === undefined) return;
    out.line`old versions: ${sizeText(oldVersions.freed)} freed`;
    for (const { name, message } of oldVersions.failed)
      out.line`${out.style.yellow('!')} ${name}: ${message}`;
  }
}
