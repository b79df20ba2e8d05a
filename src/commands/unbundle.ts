/** Reads a bundle from another copy. */
import { Args, WnCommand, type Outcome, type TextOutput } from '../cli/command.js';
import { importBundleFile, type UnbundleResult } from '../app/copies/bundles.js';
import { skippedPathsMessage } from '../app/results/committed.js';
import { countWithNoun } from '../app/results/counted.js';
import { quarantineText } from '../app/results/quarantined.js';
import { REFUSED_COMMITS_SHAPE, refusedCommitsText } from '../app/results/refusedCommits.js';
import { partlyIf } from '../app/workspace/outcome.js';
import { renderNotices } from '../cli/render/notices.js';

export default class Unbundle extends WnCommand<typeof Unbundle, UnbundleResult> {
  static override readonly summary = 'Read the commits of a bundle';
  static override readonly purpose = 'sync';
  static override readonly description =
    'Checks every commit, adds those that this copy lacks, and updates your files. If a ' +
    'commit was altered or has lost its content, wn refuses it, keeps the sound ones, names what it refused, and exits with 3. ' +
    'It also exits with 3 if it can’t write a file.';
  static override readonly args = {
    file: Args.string({ required: true, description: 'The file that wn bundle wrote.' }),
  };
  static override readonly examples = ['wn unbundle /media/stick/notes.bundle'];
  static override readonly reports = true;
  static override readonly result =
    '{commits, added, pending, blobs, applied, conflicts, unwritten?: [{path, reason, why, repair?}], quarantined?, early?: [text], note?, ' +
    REFUSED_COMMITS_SHAPE +
    '}';

  protected async execute(): Promise<Outcome<UnbundleResult>> {
    const result = await importBundleFile(this.context, this.args.file);
    const { refusedCommits, unwritten = [] } = result;
    return partlyIf(
      result,
      refusedCommitsText(refusedCommits) ?? skippedPathsMessage([], unwritten),
    );
  }

  protected render(result: UnbundleResult, out: TextOutput): void {
    out.line`${result.added} of ${countWithNoun(result.commits, 'commit')} new; ${countWithNoun(result.applied, 'file')} written, ${countWithNoun(result.conflicts, 'conflict')}`;
    renderNotices({ unwritten: result.unwritten ?? [] }, out);
    if (result.note !== undefined) out.line(result.note);
    for (const line of result.early ?? []) out.line(line);
    if (result.quarantined !== undefined) out.line(quarantineText(result.quarantined));
  }
}
