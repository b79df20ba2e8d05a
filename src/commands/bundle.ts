/** Writes a bundle: one file with commits for another copy. */
import { Args, Flags, WnCommand, type Outcome, type TextOutput } from '../cli/command.js';
import { writeBundleFile, type BundleFileResult } from '../app/copies/bundles.js';
import { countWithNoun } from '../app/results/counted.js';
import { renderOldVersionsLeftOut } from '../cli/render/oldVersions.js';

export default class Bundle extends WnCommand<typeof Bundle, BundleFileResult> {
  static override readonly summary = 'Write commits to one file';
  static override readonly purpose = 'sync';
  static override readonly description =
    'Use a bundle to carry commits on a USB drive or by mail. On the other side, wn unbundle ' +
    'reads it. With --for, the bundle holds only commits that the remote lacked when you last ' +
    'reached it. wn replaces an older bundle of this workspace, but no other file.';
  static override readonly args = {
    file: Args.string({ required: true, description: 'The file to write.' }),
  };
  static override readonly flags = {
    for: Flags.string({
      helpValue: 'REMOTE',
      description: 'Write only commits that this remote lacks.',
    }),
  };
  static override readonly examples = ['wn bundle /media/stick/notes.bundle'];
  static override readonly reports = true;
  static override readonly result = '{file, bytes, oldVersionsLeftOut?}';

  protected async execute(): Promise<Outcome<BundleFileResult>> {
    return writeBundleFile(this.context, this.args.file, this.flags.for ?? null);
  }

  protected render(result: BundleFileResult, out: TextOutput): void {
    out.line`${result.file}: ${countWithNoun(result.bytes, 'byte')}`;
    renderOldVersionsLeftOut(result, out);
  }
}
