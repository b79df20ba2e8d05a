/** Makes a workspace of a Git repository's files and their history. */
import { checkIsFolder } from '../../app/copies/folderArgument.js';
import { skippedPathsMessage } from '../../app/results/committed.js';
import { countWithNoun } from '../../app/results/counted.js';
import { WHOLE_REPOSITORY } from '../../app/git/gitLeftBehind.js';
import { importGit, type GitImportResult } from '../../app/git/importGit.js';
import { Args, Flags, WnCommand, type TextOutput } from '../../cli/command.js';
import { posix } from 'node:path';
import { partlyIf, type Outcome } from '../../app/workspace/outcome.js';
import { asTyped, wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import { firstFew } from '../../core/text/firstFew.js';

export default class ImportGit extends WnCommand<typeof ImportGit, GitImportResult> {
  static override readonly purpose = 'files';
  static override readonly summary = 'Make a workspace of a Git repository';
  static override readonly description =
    'Each Git commit of the current branch becomes a commit here, with its message and its author’s date. ' +
    'The author’s name is added to the message. Commits of merged ' +
    'branches come in with their merge.\n\n' +
    'If you name a folder inside a checkout, only that folder and the commits that changed it come ' +
    'in. If the workspace lacks a file of the last commit, such as a submodule, wn names it and exits with 3. It also warns of uncommitted changes and other branches. A partial clone that lacks objects is ' +
    'refused: clone without --filter.\n\n' +
    'wn leaves out each version of a file that looks like a secret, and the plain text of files that Git encrypts. It then exits with 3. At a terminal, it asks.\n\n' +
    'The attributes eol, ident and working-tree-encoding apply, but the settings core.autocrlf and ' +
    'core.eol don’t. Files with filter=lfs get the content that Git has already fetched, so run ' +
    'git lfs fetch --all first.\n\n' +
    'wn runs no other filter, such as git-crypt. If the checkout has that filter set up, the newest ' +
    'version of the file is copied from there, with any uncommitted changes. Other ' +
    'versions come as Git stores them. A warning names each such file. Without the program git, no ' +
    'attribute applies, not even for LFS, and a warning names the .gitattributes file.\n\n' +
    'wn makes a new folder for the workspace. Git’s repository stays as it is, unless you name a folder inside its checkout.';
  static override readonly args = {
    repository: Args.string({
      required: true,
      description: 'A Git checkout, a folder in one, or a bare repository.',
    }),
    dir: Args.string({
      description: "A new or empty folder. Default: the repository's name, here.",
    }),
  };
  static override readonly flags = {
    secret: Flags.string({
      multiple: true,
      helpValue: 'FILE',
      description:
        'Import this file although it looks like a secret. Give its path in the new workspace.',
    }),
  };
  static override readonly examples = ['wn import git ~/code/notes', 'wn import git . ../notes'];
  static override readonly reports = true;
  static override readonly result =
    '{path, commits, refused: [{path, reason, why}], warnings: [{path, why}], recoveryKey, secretsLeftOut}';

  protected async execute(): Promise<Outcome<GitImportResult>> {
    const { repository: from, dir } = this.args;
    checkIsFolder(dir);
    const secrets = this.flags.secret?.map((path) => posix.normalize(path));
    const result = await importGit(this.context, { from, folder: dir, secrets });
    const { secretsLeftOut: left } = result;
    const again = wn('import git', [asTyped(from), asTyped('NEW-DIR')], {
      secret: [...(secrets ?? []), ...left],
    });
    const message = say`left out what looks like a secret in ${firstFew(left)}; the rest is imported; to have that in the history, too, import into another folder: ${again}`;
    return partlyIf(result, left.length > 0 ? message : skippedPathsMessage(result.refused, []));
  }

  protected render(result: GitImportResult, out: TextOutput): void {
    const { path, commits, refused, warnings, recoveryKey } = result;
    out.line`${path}: ${countWithNoun(commits, 'commit')}`;
    if (recoveryKey !== null) out.line`recovery key: ${recoveryKey} (keep it somewhere else)`;
    for (const { path: left, why } of refused) out.line`  left out: ${left} (${why})`;
    for (const { path: file, why } of warnings) {
      if (file === WHOLE_REPOSITORY) out.line`  warning: ${why}`;
      else out.line`  warning: ${file}: ${why}`;
    }
  }
}
