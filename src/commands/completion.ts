/** Prints a script for the shell's tab completion, and answers that script at each Tab. */
import { homedir } from 'node:os';
import { resolve } from 'node:path';
import { listMembers } from '../app/members/list.js';
import { remoteStatuses } from '../app/remotes/remotes.js';
import { listDevices } from '../app/rights/devices.js';
import { openCurrentRepository } from '../app/workspace/repository.js';
import { Args, Flags, WnCommand, type TextOutput } from '../cli/command.js';
import { COMPLETION_SCRIPTS, offerLine, SHELLS, type Shell } from '../cli/help/completion.js';
import { readCommandDescriptions } from '../cli/help/manifest.js';
import { findOffers, readTypedLine, type NameKind } from '../cli/help/offers.js';
import { WnError, rethrowIfBug } from '../core/errors.js';
import { listTags } from '../repo/tags/api.js';

interface CompletionResult {
  readonly shell: Shell;
  readonly script: string;
}

export default class Completion extends WnCommand<typeof Completion, CompletionResult> {
  static override readonly summary = 'Print a completion script';
  static override readonly purpose = 'care';
  static override readonly description =
    'Load the script from your shell’s start-up file, as the examples show. It completes ' +
    'commands, flags, remotes, tags, members, devices, settings and help topics.';
  static override readonly args = {
    shell: Args.option({ options: SHELLS })({ required: true, description: 'Your shell.' }),
  };
  static override readonly flags = {
    line: Flags.string({ hidden: true, description: 'Print what Tab offers after this text.' }),
  };
  static override readonly examples = [
    'source <(wn completion bash)',
    'wn completion zsh > "${fpath[1]}/_wn"',
    'wn completion fish > ~/.config/fish/completions/wn.fish',
  ];
  static override readonly result = '{shell, script}';

  protected async execute(): Promise<CompletionResult | void> {
    const { shell } = this.args;
    if (this.flags.line === undefined) return { shell, script: COMPLETION_SCRIPTS[shell] };
    const typed = readTypedLine(this.flags.line);
    const all = await readCommandDescriptions(this.context.table);
    const offers = await findOffers(typed, all, async (kind, directory) => {
      const names = await this.readNames(kind, directory).catch(rethrowIfBug);
      // Without a workspace, or without a list of members, there are no such names.
      return names instanceof WnError ? [] : names;
    });
    await this.context.stdout.write(
      offers.map((one) => `${offerLine(shell, typed, one)}\n`).join(''),
    );
  }

  private async readNames(kind: NameKind, directory: string): Promise<readonly string[]> {
    const cwd = resolve(
      this.context.cwd,
      directory.replace(/^(~|\$HOME)(?=\/|$)/, () => homedir()),
    );
    const { replica } = await openCurrentRepository({ ...this.context, cwd });
    const page = { limit: 0, after: undefined };
    const items = await {
      remote: () => remoteStatuses(replica),
      tag: () => listTags(replica),
      member: async () =>
        (await listMembers(replica, { ...page, text: undefined, withRemoved: false })).items,
      device: () => listDevices(replica, page).items,
    }[kind]();
    return items.flatMap(({ name }) => name ?? []);
  }

  protected render({ script }: CompletionResult, out: TextOutput): void {
    out.raw(script);
  }
}
