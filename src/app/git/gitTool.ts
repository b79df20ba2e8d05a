/**
 * Runs the merge tool or diff tool that the user has set up for Git. Git's own library for that,
 * git-mergetool--lib(1), knows how to call Meld, Vim and the others, and reads `mergetool.NAME.cmd`.
 */
import { writeFileSync } from 'node:fs';
import { shell, wn } from '../../core/hints/commandLine.js';
import { onAbort } from '../../core/listeners.js';
import { CLAIM_COMMAND_STOP_GRACE_MS } from '../../consensus/limits.js';
import { WnError } from '../../core/errors.js';
import { say } from '../../core/phrase.js';
import { endingByKey, withTerminal } from '../../core/terminal.js';
import { FILE_MODE, writeFully } from '../../node/disk/durable.js';
import { withOpenFile } from '../../node/disk/readFile.js';
import { outlivingKeys } from '../../node/system/childProcess.js';
import { SYSTEM } from '../../node/system/current.js';
import { GitConfig, isTrue } from '../../node/storage/git/gitConfig.js';
import { GuardedCommand } from '../workspace/guardedCommand.js';
import type { Context } from '../workspace/context.js';
import { settingInForce, syncedFileOf } from './gitPrograms.js';

/** Paths, by the names of Git's variables. */
export type GitToolFiles = Readonly<Record<'BASE' | 'LOCAL' | 'REMOTE' | 'MERGED', string>>;

export interface GitToolChoice {
  readonly mode: 'merge' | 'diff';
  /** Without a name or a command, Git's settings choose the tool. */
  readonly name?: string | undefined;
  /** A line for the shell, which gets the two files as arguments. */
  readonly command?: string | undefined;
  readonly prefersGui?: boolean;
}

const UNKNOWN_TOOL_EXIT = 97;
const OWN_COMMAND = 'command';
const WITHOUT_TOOL = {
  merge: say`to choose without a tool: ${wn('conflicts')}`,
  diff: say`to print the changes: ${wn('diff')}`,
};

/** All names come as variables. Git runs the user's own command in a subshell, which has no traps. */
const SCRIPT = [
  'TOOL_MODE=$WN_TOOL_MODE',
  '. "$(git --exec-path)/git-mergetool--lib"',
  `setup_tool "$WN_TOOL" && (get_merge_tool_path "$WN_TOOL" >/dev/null) || exit ${UNKNOWN_TOOL_EXIT}`,
  `merge_tool_cmd="${outlivingKeys('$merge_tool_cmd')}"`,
  'run_merge_tool "$WN_TOOL" "$WN_HAS_BASE"',
].join('; ');

/** Ctrl-C would end `git`, and the tool with it. But on Windows, only an alias finds Git's shell. */
const COMMAND = SYSTEM.programs.hasProcessGroups
  ? ['/bin/sh', '-c', outlivingKeys(`PATH="$(git --exec-path):$PATH"; ${SCRIPT}`)]
  : ['git', '-c', `alias.wn-tool=!${SCRIPT}`, 'wn-tool'];

export class GitTool {
  private constructor(
    private readonly context: Context,
    private readonly config: GitConfig,
    private readonly choice: GitToolChoice,
    readonly name: string,
  ) {}

  /** Throws `not_found` without Git, `usage` without a tool, and `denied` for a setting that syncs. */
  static find(context: Context, root: string, choice: GitToolChoice): GitTool {
    const { mode, command, prefersGui = false } = choice;
    const config = GitConfig.read(root, '', context.env);
    if (!config.hasGit) {
      throw new WnError('not_found', `there is no program git here, which starts ${mode} tools`, {
        safe: 'nothing was changed',
        hint: say`install Git, or ${WITHOUT_TOOL[mode]}`,
      });
    }
    if (command !== undefined) return new GitTool(context, config, choice, OWN_COMMAND);
    const valueOf = (key: string): string | undefined => {
      const setting = settingInForce(config, key);
      const file = setting && syncedFileOf(setting, root);
      if (file == null) return setting?.value || undefined;
      throw new WnError('denied', `Git’s ${key} comes from ${file}, which others can change`, {
        safe: 'nothing was changed',
        hint: say`move the setting to a file outside of the workspace, or ${WITHOUT_TOOL[mode]}`,
      });
    };
    const sections = mode === 'diff' ? ['diff', 'merge'] : ['merge'];
    const keys = (prefersGui ? ['guitool', 'tool'] : ['tool']).flatMap((name) =>
      sections.map((section) => `${section}.${name}`),
    );
    const name = keys.reduce<string | undefined>(
      (found, key) => found ?? valueOf(key),
      choice.name,
    );
    if (!name) {
      throw new WnError('usage', `no ${mode} tool is set up`, {
        safe: 'nothing was changed',
        hint: say`name one with --tool NAME, or for good: ${shell`git config --global ${mode}`}.tool NAME; ${WITHOUT_TOOL[mode]}`,
      });
    }
    for (const section of sections)
      for (const part of ['cmd', 'path']) valueOf(`${section}tool.${name}.${part}`);
    return new GitTool(context, config, choice, name);
  }

  /** True if the user has told Git that this tool's exit code means nothing. */
  get ignoresExit(): boolean {
    return !this.isOn(`mergetool.${this.name}.trustexitcode`, true);
  }

  /** Reads a setting of Git's type `bool`. */
  isOn(key: string, byDefault: boolean): boolean {
    const setting = settingInForce(this.config, key);
    return setting === undefined ? byDefault : isTrue(setting.value);
  }

  /** Returns the tool's exit code. Throws `usage` if Git doesn't know the tool, or can't find it. */
  run(files: GitToolFiles, hasBase = false): Promise<number> {
    return withTerminal(this.context, 'program', () => this.start(files, hasBase), endingByKey);
  }

  private async start(files: GitToolFiles, hasBase: boolean): Promise<number> {
    const { context, name } = this;
    const { mode, command } = this.choice;
    const { place } = this.config;
    const count = Number(place.env['GIT_CONFIG_COUNT']);
    // Without `trustExitCode`, Git would hide the exit code, and ask the user instead.
    const [key, value] =
      command === undefined
        ? [`mergetool.${name}.trustExitCode`, 'true']
        : [`difftool.${name}.cmd`, `${command} "$LOCAL" "$REMOTE"`];
    const running = new GuardedCommand({ ...context, ...place }, COMMAND, {
      ...files,
      WN_TOOL_MODE: mode,
      WN_TOOL: name,
      WN_HAS_BASE: String(hasBase),
      GIT_CONFIG_COUNT: String(count + 1),
      [`GIT_CONFIG_KEY_${count}`]: key,
      [`GIT_CONFIG_VALUE_${count}`]: value,
    });
    const stop = (): void => running.stop('SIGTERM', CLAIM_COMMAND_STOP_GRACE_MS);
    const exit: number = await running.ended().finally(onAbort(context.interruption.signal, stop));
    if (exit !== UNKNOWN_TOOL_EXIT) return exit;
    throw new WnError('usage', `Git finds no ${mode} tool named ${name}`, {
      safe: 'nothing was changed',
      hint: `see: git ${mode}tool --tool-help`,
    });
  }
}

const NAME_CHARS_MAX = 60;

/** Keeps the ending, by which tools choose a syntax. A tool's command may not quote its variables. */
export function nameForTool(name: string): string {
  return name.slice(-NAME_CHARS_MAX).replace(/[^\p{L}\p{N}._-]|^-/gu, '_');
}

/** Makes a new file that only the user can read. Never writes through a link. */
export function writeForTool(file: string, pieces: Iterable<Uint8Array>): void {
  writeFileSync(file, '', { mode: FILE_MODE, flag: 'wx' });
  withOpenFile(file, 'r+', (fd) => {
    for (const piece of pieces) writeFully(fd, piece);
  });
}
