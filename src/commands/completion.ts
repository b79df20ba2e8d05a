/** Prints a script for the shell's tab completion, built from the commands' descriptions. */
import { Args, WnCommand, type TextOutput } from '../cli/command.js';
import { completionScript, SHELLS, type Shell } from '../cli/help/completion.js';
import { readCommandDescriptions } from '../cli/help/manifest.js';

interface CompletionResult {
  readonly shell: Shell;
  readonly script: string;
}

export default class Completion extends WnCommand<typeof Completion, CompletionResult> {
  static override readonly summary = 'Print a completion script';
  static override readonly purpose = 'care';
  static override readonly description =
    'Load the script from your shell’s start-up file, as the examples show. It completes ' +
    'commands, flags, remotes, tags and settings.';
  static override readonly args = {
    shell: Args.option({ options: SHELLS })({ required: true, description: 'Your shell.' }),
  };
  static override readonly examples = [
    'source <(wn completion bash)',
    'wn completion zsh > "${fpath[1]}/_wn"',
    'wn completion fish > ~/.config/fish/completions/wn.fish',
  ];
  static override readonly result = '{shell, script}';

  protected async execute(): Promise<CompletionResult> {
    const { shell } = this.args;
    return {
      shell,
      script: completionScript(shell, await readCommandDescriptions(this.context.table)),
    };
  }

  protected render({ script }: CompletionResult, out: TextOutput): void {
    out.raw(script);
  }
}
