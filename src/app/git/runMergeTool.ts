/**
 * Runs the merge tool that the user has set up for Git. Git's own library for that,
 * git-mergetool--lib(1), knows how to call Meld, Vim and the others, and reads `mergetool.NAME.cmd`.
 */
import { onAbort } from '../../core/listeners.js';
import { CLAIM_COMMAND_STOP_GRACE_MS } from '../../consensus/limits.js';
import { WnError } from '../../core/errors.js';
import { isExitByKey, withTerminal } from '../../core/terminal.js';
import { outlivingKeys } from '../../node/system/childProcess.js';
import { SYSTEM } from '../../node/system/current.js';
import { GitConfig, isTrue } from '../../node/storage/git/gitConfig.js';
import { GuardedCommand } from '../workspace/guardedCommand.js';
import type { Context } from '../workspace/context.js';

/** Absolute paths, by the names of Git's variables. */
export type MergeToolFiles = Readonly<Record<'BASE' | 'LOCAL' | 'REMOTE' | 'MERGED', string>>;

const UNKNOWN_TOOL_EXIT = 97;

/** All names come as variables. Git runs the user's own command in a subshell, which has no traps. */
const SCRIPT = [
  'TOOL_MODE=merge',
  '. "$(git --exec-path)/git-mergetool--lib"',
  `setup_tool "$WN_MERGE_TOOL" || exit ${UNKNOWN_TOOL_EXIT}`,
  `merge_tool_cmd="${outlivingKeys('$merge_tool_cmd')}"`,
  'run_merge_tool "$WN_MERGE_TOOL" "$WN_HAS_BASE"',
].join('; ');

/** Ctrl-C would end `git`, and the tool with it. But on Windows, only an alias finds Git's shell. */
const COMMAND = SYSTEM.programs.hasProcessGroups
  ? ['/bin/sh', '-c', outlivingKeys(`PATH="$(git --exec-path):$PATH"; ${SCRIPT}`)]
  : ['git', '-c', `alias.wn-mergetool=!${SCRIPT}`, 'wn-mergetool'];

export class MergeTool {
  private constructor(
    private readonly context: Context,
    private readonly config: GitConfig,
    readonly name: string,
  ) {}

  /** The tool of that name, or else Git's `merge.tool`. Throws `not_found` and `usage`. */
  static find(context: Context, root: string, name: string | undefined): MergeTool {
    const config = GitConfig.read(root, '', context.env);
    if (!config.hasGit) {
      throw new WnError('not_found', 'there is no program git here, which starts merge tools', {
        hint: 'nothing was changed; install Git, or edit the file and commit',
      });
    }
    const chosen = name ?? config.get('merge', 'tool') ?? '';
    if (chosen !== '') return new MergeTool(context, config, chosen);
    throw new WnError('usage', 'no merge tool is set up', {
      hint: 'nothing was changed; name one with --tool NAME, or for good: git config --global merge.tool NAME',
    });
  }

  /** True if the user has told Git that this tool's exit code means nothing. */
  get ignoresExit(): boolean {
    const trust = this.config.settings.findLast(
      ({ section, subsection, name }) =>
        section === 'mergetool' && subsection === this.name && name === 'trustexitcode',
    );
    return trust !== undefined && !isTrue(trust.value);
  }

  /** Returns the tool's exit code. Throws `usage` if Git doesn't know the tool. */
  run(files: MergeToolFiles, hasBase: boolean): Promise<number> {
    return withTerminal(this.context, 'program', () => this.start(files, hasBase), isExitByKey);
  }

  private async start(files: MergeToolFiles, hasBase: boolean): Promise<number> {
    const { context, name } = this;
    const { place } = this.config;
    const count = Number(place.env['GIT_CONFIG_COUNT']);
    const running = new GuardedCommand({ ...context, ...place }, COMMAND, {
      ...files,
      WN_MERGE_TOOL: name,
      WN_HAS_BASE: String(hasBase),
      // Otherwise Git would hide the exit code, and ask the user instead.
      GIT_CONFIG_COUNT: String(count + 1),
      [`GIT_CONFIG_KEY_${count}`]: `mergetool.${name}.trustExitCode`,
      [`GIT_CONFIG_VALUE_${count}`]: 'true',
    });
    const stop = (): void => running.stop('SIGTERM', CLAIM_COMMAND_STOP_GRACE_MS);
    const exit: number = await running.ended().finally(onAbort(context.interruption.signal, stop));
    if (exit !== UNKNOWN_TOOL_EXIT) return exit;
    throw new WnError('usage', `Git knows no merge tool named ${name}`, {
      hint: 'nothing was changed; see: git mergetool --tool-help',
    });
  }
}
