/** Shows help for all commands or for one. The manual comes from the same descriptions. */
import { Args, Flags, WnCommand, WnError, type TextOutput } from '../cli/command.js';
import type { CommandDescription } from '../cli/help/describe.js';
import {
  commandHelp,
  fullOverview,
  gitHelp,
  membersHelp,
  shortOverview,
  topicHelp,
  updateHelp,
} from '../cli/help/help.js';
import { hasGitSpellings } from '../cli/git/lookUp.js';
import { readCommandDescriptions } from '../cli/help/manifest.js';
import { didYouMeanHint } from '../cli/suggest.js';

interface HelpResult {
  readonly version: string;
  readonly commands: readonly CommandDescription[];
  readonly text: string;
}

export default class Help extends WnCommand<typeof Help, HelpResult> {
  static override readonly summary = 'Show help for a command';
  static override readonly purpose = 'care';
  static override readonly args = {
    command: Args.string({ multiple: true, description: 'The command, as in wn help remote add.' }),
  };
  static override readonly flags = {
    all: Flags.boolean({ description: 'List all commands, not only the everyday ones.' }),
    version: Flags.boolean({ description: 'Show the version instead.' }),
  };
  static override readonly examples = [
    'wn help',
    'wn help --all',
    'wn help commit',
    'wn help remote add',
    'wn help git',
    'wn help members',
    'wn help update',
  ];
  static override readonly result = '{version, commands: [{id, summary, args, flags, …}], text}';
  static override readonly paged = true;

  protected async execute(): Promise<HelpResult> {
    const { version } = this.context.table;
    if (this.flags.version) return { version, commands: [], text: `wn ${version}\n` };
    const all = await readCommandDescriptions(this.context.table);
    const words = this.args.command ?? [];
    if (words.length === 0) {
      // With --json, the overview lists all commands, because programs that read it expect them
      // all.
      const list = this.flags.all || this.context.json ? fullOverview : shortOverview;
      return { version, commands: [], text: list(all, version) };
    }
    const id = words.join(' ');
    if (id === 'update') return { version, commands: [], text: updateHelp(version) };
    if (id === 'git') return { version, commands: [], text: gitHelp() };
    if (id === 'members') return { version, commands: [], text: membersHelp() };
    const command = all.find((candidate) => candidate.id === id);
    const below = all.filter((candidate) => candidate.id.startsWith(`${id} `));
    if (command === undefined && below.length === 0) {
      if (hasGitSpellings(id)) return { version, commands: [], text: gitHelp(id) };
      const names = all.map((candidate) => candidate.id);
      const hint = didYouMeanHint(id, names, 'wn help ', 'wn help --all lists the commands');
      throw new WnError('usage', `no command: ${id}`, { hint });
    }
    const texts = command === undefined ? [] : [commandHelp(command)];
    if (below.length > 0) texts.push(topicHelp(id, below));
    const commands = command === undefined ? below : [command, ...below];
    return { version, commands, text: texts.join('\n') };
  }

  protected render({ text }: HelpResult, out: TextOutput): void {
    out.raw(text);
  }
}
