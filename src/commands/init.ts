/** Turns a folder of ordinary files into a workspace. */
import { resolve } from 'node:path';
import { checkIsFolder } from '../app/copies/folderArgument.js';
import { Args, Flags, WnCommand, type TextOutput } from '../cli/command.js';
import { initWorkspace, replaceWorkspace, type CreatedWorkspace } from '../app/copies/create.js';
import { describeWideFolder } from '../app/copies/nesting.js';
import { prepareForNotesPrograms, type PreparedFolder } from '../app/copies/notesPrograms.js';
import { outsideCommit, type PathOutsideCommit } from '../app/findings/outsideCommit.js';
import { packageAdvice } from '../app/findings/packageAdvice.js';
import { countWithNoun } from '../app/results/counted.js';
import { firstFew } from '../core/text/firstFew.js';
import { FORMER_FOLDER } from '../app/workspace/purgeLeftovers.js';
import { declareBacklog } from '../app/tasks/backlog.js';
import {
  defaultTaskFolder,
  existingWorkspace,
  hasTaskType,
  setUpTasks,
} from '../app/tasks/setUp.js';
import { closeRepositorySession } from '../app/workspace/context.js';
import { moveDataBesideFiles } from '../app/workspace/sandbox.js';
import { SCHEMA_PATH } from '../tree/fields/committedSchema.js';
import { withRepositoryAt, type Repository } from '../app/workspace/repository.js';
import { adviceText, WnError } from '../core/errors.js';
import { showDevice, showId } from '../core/model/ids.js';
import { shellQuoteIfNeeded } from '../core/text/shellQuote.js';
import { sizeText } from '../core/text/sizes.js';
import { elsewhere, shell, wn } from '../core/hints/commandLine.js';
import { pointHintsAt } from '../app/workspace/invocation.js';
import type { PackageFolder } from '../tree/scan/packageFolders.js';
import { resolveTyped } from '../node/disk/nativePaths.js';
import { commandName } from '../core/hints/commandName.js';
import type { HeldPath } from '../tree/paths/holds.js';

interface InitResult extends PreparedFolder {
  readonly workspace: string;
  readonly device: string;
  readonly name: string;
  readonly path: string;
  /** Files that the first commit would include. */
  readonly tracked: { readonly files: number; readonly bytes: number };
  readonly refused: readonly HeldPath[];
  /** `refused`, and all else that the first commit would leave out. Absent if there is nothing. */
  readonly leftOut?: readonly PathOutsideCommit[];
  /** Folders with installed packages or caches, which the first commit would take. Absent if none. */
  readonly packages?: readonly PackageFolder[];
  /** The path of the recovery key. Null if there is none. */
  readonly recoveryKey: string | null;
  /** Present if it is a folder of Backlog.md, or has one. `wn.yaml` then describes its tasks. */
  readonly backlog?: string;
  /** With `--tasks`: the files with instructions for agents. */
  readonly instructions?: readonly string[];
  /** Present if the folder was a workspace already. */
  readonly existed?: true;
  /** With `--sandbox`: the folder with the data. */
  readonly data?: string;
  readonly note?: string;
}

const IGNORED_SHOWN = 10;

export default class Init extends WnCommand<typeof Init, InitResult> {
  static override readonly summary = 'Make a folder a workspace';
  static override readonly purpose = 'files';
  static override readonly description =
    'Your files stay where they are, and nothing is committed yet. wn shows what the first commit ' +
    'will take and what it will leave out. In an Obsidian vault or a Logseq graph, wn adds the ' +
    'program’s window state and caches to .wnignore. In a folder of Backlog.md, it describes the tasks in wn.yaml.\n\n' +
    'With --tasks, wn declares tasks in wn.yaml, and tells coding agents how to take them: in AGENTS.md and in .agents/skills. At the top of a Git checkout, the folder is then tasks.\n\n' +
    'In a workspace that exists, --tasks only adds what is missing, and --sandbox moves the data out of Git’s folder.\n\n' +
    'On a terminal, wn also writes a recovery key beside the folder, or in a Git checkout into .git. If that place is read-only, the key goes beside the device’s key. With it, you can take the ' +
    'workspace back after you lost every device (wn recover). So can anybody else who has the ' +
    'key: keep it in a safe place.';
  static override readonly args = {
    dir: Args.string({
      description: 'The folder; wn makes it if it is missing. Default: this one.',
    }),
  };
  static override readonly flags = {
    name: Flags.string({
      helpValue: 'NAME',
      description: 'The workspace’s name. Default: the folder’s.',
    }),
    'recovery-key': Flags.string({
      helpValue: 'FILE',
      exclusive: ['no-recovery-key'],
      description: 'Write the recovery key to this file, outside of the workspace.',
    }),
    'no-recovery-key': Flags.boolean({ description: 'Make no recovery key.' }),
    tasks: Flags.boolean({ description: 'Make it a task list for coding agents, and commit.' }),
    sandbox: Flags.boolean({
      description: 'Keep the data in the folder’s .wn, for sandboxes that make .git read-only.',
    }),
    here: Flags.boolean({ description: 'Allow the top folder of a Git checkout.' }),
    yes: Flags.boolean({
      char: 'y',
      description: 'Don’t ask in your home folder, or inside or above another workspace.',
    }),
    fresh: Flags.boolean({
      description:
        'In a workspace’s top folder: move its history and settings to .wn-former, and start a new workspace with the files.',
    }),
  };
  static override readonly examples = [
    'cd ~/runbooks && wn init',
    'wn init notes --name notes',
    'wn init --tasks',
  ];
  static override readonly reports = true;
  static override readonly result =
    '{workspace, device, name, path, tracked, refused, leftOut?: [{path, kind, why}], packages?: [{path, line}], ignored, programs: [{name, what, patterns}], recoveryKey, backlog?, instructions?, existed?, data?, note?}';

  #data = '';

  protected async execute(): Promise<InitResult> {
    const { name, here, tasks, sandbox, fresh, 'recovery-key': recoveryKey } = this.flags;
    const { dir } = this.args;
    checkIsFolder(dir);
    const folder = dir ?? (tasks && !here ? defaultTaskFolder(this.context) : '.');
    const noRecoveryKey = this.flags['no-recovery-key'];
    const options = { folder, name, recoveryKey, noRecoveryKey, here, sandbox };
    // Only the workspace of this very folder is replaced, not one above it or that of WN_DIR.
    const where = fresh ? (dir ?? '.') : dir;
    const existing = tasks || sandbox || fresh ? existingWorkspace(this.context, where) : null;
    if (fresh && existing === null) {
      throw new WnError('usage', `${dir ?? 'this folder'} is not the top folder of a workspace`, {
        safe: 'nothing was changed',
        hint: 'run this in the top folder, or leave out --fresh for a new workspace',
      });
    }
    // An open batch would keep files of the data open.
    if (existing !== null) await closeRepositorySession(this.context);
    let made: CreatedWorkspace;
    if (existing === null) made = await initWorkspace(this.context, options, this.flags.yes);
    else if (fresh) made = await replaceWorkspace(this.context, existing, options);
    else if (sandbox) made = { location: await moveDataBesideFiles(existing), recoveryKey: null };
    else made = { location: existing, recoveryKey: null };
    this.#data = made.location.data;
    if (dir !== undefined) pointHintsAt(this.context, dir);
    // Opens the new repository by its location, since a batch or WN_DIR may point to another one.
    return withRepositoryAt(this.context, made.location, (repository) =>
      this.resultOf(repository, made, existing === null || fresh),
    );
  }

  private async resultOf(
    repository: Repository,
    made: CreatedWorkspace,
    isNew: boolean,
  ): Promise<InitResult> {
    const { work, replica } = repository;
    const prepared = prepareForNotesPrograms(work.dir);
    const backlog =
      isNew || !hasTaskType(work) ? declareBacklog(work.dir, made.location.root) : null;
    const instructions = this.flags.tasks
      ? await setUpTasks(this.context, repository, isNew)
      : null;
    const status = await work.status();
    // A workspace that existed may have edits which the user isn't ready to commit.
    const commit = { message: 'set up the tasks', ...(!isNew && { under: [SCHEMA_PATH] }) };
    if (this.flags.tasks) await repository.own.commit(commit);
    return {
      workspace: showId(replica.ws),
      device: showDevice(replica.device),
      name: replica.config.name,
      path: made.location.root,
      tracked: { files: status.files, bytes: status.bytes },
      refused: status.refused,
      ...outsideCommit(repository, status),
      ...(status.packages && { packages: status.packages }),
      ...prepared,
      ignored: prepared.ignored.filter((path) => !path.startsWith(`${FORMER_FOLDER}/`)),
      recoveryKey: made.recoveryKey,
      ...(instructions && { instructions }),
      ...(!isNew && { existed: true }),
      ...(this.flags.sandbox && { data: made.location.data }),
      ...(backlog !== null && { backlog }),
      ...(made.note !== undefined && { note: made.note }),
    };
  }

  protected render(result: InitResult, out: TextOutput): void {
    const { tracked, refused, recoveryKey, name, programs, ignored } = result;
    if (out.style.isPlain) return this.renderScreen(result, out);
    const parts = [`${countWithNoun(tracked.files, 'file')}, ${sizeText(tracked.bytes)}`];
    if (refused.length > 0) parts.push(`refused: ${refused.map(({ path }) => path).join(', ')}`);
    out.line`${out.style.bold(name)}: ${result.existed ? 'a workspace already' : parts.join('; ')}`;
    for (const { path, kind, why } of result.leftOut ?? [])
      if (kind !== 'left_out') out.line`left out ${path}: ${why}`;
    for (const advice of packageAdvice(result.packages ?? [])) out.line`${adviceText(advice)}`;
    if (result.note !== undefined) out.line`${result.note}`;
    if (result.data !== undefined)
      out.line`its data is in ${result.data}; git clean -dx would delete it`;
    for (const program of programs) {
      out.line`${program.name}: .wnignore keeps its ${program.what} on this device`;
    }
    if (result.backlog !== undefined) out.line('Backlog.md: wn.yaml describes its tasks');
    if (ignored.length > 0) {
      out.line`ignore files keep out: ${firstFew(ignored, IGNORED_SHOWN)}`;
      out.line('to sync one of them anyway, add the line !NAME to the .wnignore in its folder');
    }
    if (recoveryKey !== null) out.line`recovery key: ${recoveryKey} (keep it somewhere else)`;
    else if (!result.existed && !this.flags['no-recovery-key'])
      out.line(
        `made no recovery key, so if you lose all devices, a backup of this workspace can only be read; without a terminal, ${commandName('init')} makes the key only with --recovery-key FILE`,
      );
    if (result.instructions !== undefined)
      out.line`instructions for agents: ${result.instructions.join(', ')}`;
    else if (!result.existed) out.line`next: ${wn('commit', { m: 'import' })}`;
  }

  private renderScreen(result: InitResult, out: TextOutput): void {
    const { style } = out;
    const { tracked, leftOut = [], recoveryKey, name, programs, ignored, instructions } = result;
    const files = `${countWithNoun(tracked.files, 'file')} (${sizeText(tracked.bytes)})`;
    const state = instructions === undefined ? ' Nothing is committed yet.' : '';
    if (result.existed) out.prose`${style.bold(name)} is a workspace already.`;
    else out.prose`Made the workspace ${style.bold(name)} of ${files}.${state}`;
    if (result.note !== undefined) out.prose`Note: ${result.note}.`;
    if (result.data !== undefined)
      out.prose`Its data is in ${style.folder(result.data)}, where ${shell`git clean -dx`} would delete it.`;
    for (const { path, why } of leftOut.slice(0, IGNORED_SHOWN))
      out.prose`${style.yellow('Left out')} ${path}: ${why}`;
    if (leftOut.length > IGNORED_SHOWN)
      out.nextStep(`${leftOut.length - IGNORED_SHOWN} more are left out`, wn('status'));
    for (const advice of packageAdvice(result.packages ?? []))
      out.prose`${style.yellow('!')} ${adviceText(advice)}`;
    for (const program of programs)
      out.prose`.wnignore keeps the ${program.what} of ${program.name} on this device.`;
    if (result.backlog !== undefined) out.line('wn.yaml describes the tasks of Backlog.md.');
    if (ignored.length > 0) {
      out.prose`Ignore files keep out ${firstFew(ignored, IGNORED_SHOWN)}.`;
      out.line('To sync one anyway, add the line !NAME to the .wnignore in its folder.');
    }
    if (recoveryKey !== null) {
      out.line('If you lose all devices, you need this recovery key. Move it to a safe place:');
      out.line`  ${style.folder(resolveTyped(this.context.cwd, recoveryKey))}`;
    } else if (!result.existed && !this.flags['no-recovery-key'])
      out.prose('Made no recovery key, so if you lose all devices, a backup can only be read.');
    if (!result.existed && describeWideFolder(this.context, result.path) !== null)
      out.nextStep(
        'To take this back, and keep your files',
        shell`rm -r ${shellQuoteIfNeeded(this.#data)}`,
      );
    const { dir } = this.args;
    const { cwd, directory } = this.context;
    const isBelowShell =
      resolve(cwd) !== result.path && dir !== undefined && directory === undefined;
    const commit = wn('commit', { m: 'import' });

    if (instructions !== undefined)
      out.prose`Coding agents find their instructions in ${instructions.join(', ')}.`;
    else if (!result.existed)
      out.nextStep(
        'Next',
        isBelowShell ? shell`cd ${shellQuoteIfNeeded(dir)} && ${elsewhere(commit)}` : commit,
      );
  }
}
