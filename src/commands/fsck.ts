/** Checks the repository, and repairs it from a remote. */
import { Flags, WnCommand, type TextOutput } from '../cli/command.js';
import { checkRepository, type RepositoryCheckResult } from '../app/copies/maintenance.js';
import { countWithNoun } from '../app/results/counted.js';
import { renderAdoptedFiles } from '../cli/render/adoptedFiles.js';
import { wn } from '../core/hints/commandLine.js';
import { ResultWithExitCode, type Outcome } from '../app/workspace/outcome.js';
import { EXIT } from '../core/errors.js';

export default class Fsck extends WnCommand<typeof Fsck, RepositoryCheckResult> {
  static override readonly summary = 'Check the copy for damage';
  static override readonly purpose = 'care';
  static override readonly description =
    'Reads every record and all stored file contents, and compares them with their hashes. It ' +
    'reports the contents that this copy leaves to its remotes. With --full, it also checks all ' +
    'signatures and rights. ' +
    'If it finds damage, it names the file, the offset and the remedy, and exits with 16. A commit ' +
    'that is stored without its content counts as damage.\n\n' +
    'The next wn sync fetches damaged data again by itself. With --repair, wn does that at once, ' +
    'and in an anchor’s copy it asks the other anchors. It also rebuilds a damaged record of the ' +
    'working directory from the files, and shortens a commit message that is over the limit.\n\n' +
    'If no copy has the data, --accept-loss lets you go on without it. A log then ends before its ' +
    'first lost commit. Your files stay, and what the history now lacks shows as uncommitted. ' +
    'It also pushes to each storage, and deletes the files there that are known to be damaged.';
  static override readonly flags = {
    full: Flags.boolean({ description: 'Also check signatures and rights.' }),
    repair: Flags.boolean({ description: 'Fetch damaged data from the remotes.' }),
    'accept-loss': Flags.boolean({
      description: 'Give up damaged data that no remote has.',
      dependsOn: ['repair'],
    }),
  };
  static override readonly examples = ['wn fsck', 'wn fsck --full', 'wn fsck --repair'];
  static override readonly result =
    '{ok, logs, commits, viewHash, frontier, problems: [{file, offset, what, remedy}], losses?, missing?, lacks?, unknown?, mended, lost?, shortenedMessages?, failed: [{name, message}], folder?: {equal, merged, newHere, newThere, differ: [{path, kept}], former?: [{path, now}]}}';

  protected async execute(): Promise<Outcome<RepositoryCheckResult>> {
    const { full, repair, 'accept-loss': acceptsLoss } = this.flags;
    const checked = await checkRepository(this.context, { full, repair, acceptsLoss });
    return checked.ok ? checked : new ResultWithExitCode(checked, EXIT.damage);
  }

  protected render(result: RepositoryCheckResult, out: TextOutput): void {
    const { style } = out;
    for (const file of result.unknown ?? [])
      out.line`${style.yellow('!')} ${file} is no file of this version of wn, so no check or purge covers it`;
    for (const { file, offset, what, remedy } of result.problems) {
      out.line`${style.red('damage')} ${file}, offset ${offset}: ${what}; ${remedy}`;
    }
    for (const file of result.mended) out.line`${style.green('mended')} ${file}`;
    if (result.shortenedMessages)
      out.line`${style.yellow('!')} shortened each commit message that was over the limit, and kept all changes; to send them: ${wn('sync')}`;
    for (const { name, message } of result.failed) {
      out.line`${style.yellow('!')} ${name} could not help: ${message}`;
    }
    for (const text of result.losses ?? []) out.line`${style.yellow('!')} ${text}`;
    for (const text of result.lost ?? []) out.line`${style.yellow('accepted')} ${text}`;
    if (result.folder !== undefined) renderAdoptedFiles(result.folder, out);
    const { ok, missing, lacks, commits, logs } = result;
    const verdict = missing === undefined && lacks === undefined ? 'whole' : 'no damage';
    if (ok)
      out.line`${verdict}: ${countWithNoun(commits, 'commit')} in ${countWithNoun(logs, 'log')}`;
    if (missing !== undefined && ok) {
      out.line`${style.yellow('!')} this copy lacks ${countWithNoun(missing, 'chunk')} of files; run ${wn('sync')} with a copy that has all`;
    }
    if (lacks !== undefined)
      out.line`${style.yellow('!')} not checked, because this copy lacks them: ${lacks}`;
    out.line`view ${result.viewHash}`;
  }
}
