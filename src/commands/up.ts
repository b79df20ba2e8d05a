/** `wn up`: keeps a workspace in sync, by one background process for all workspaces. */
import { Flags, WnCommand, type TextOutput } from '../cli/command.js';
import { runWarmProcess } from '../cli/warm/commandServer.js';
import { askAboutInternet } from '../app/remotes/connect/discovery.js';
import { runUpProcess, runUpService } from '../app/up/process.js';
import { UpRegistry, type OpeningResult } from '../app/up/registry.js';
import { bringUp, findOrOfferWorkspace, upText, type UpResult } from '../app/up/start.js';
import { findRepositoryOrNull } from '../app/workspace/location.js';
import { partlyIf, type Outcome } from '../app/workspace/outcome.js';
import { wn } from '../core/hints/commandLine.js';
import { say } from '../core/phrase.js';

export default class Up extends WnCommand<typeof Up, UpResult> {
  static override readonly summary = 'Keep this folder in sync, in the background';
  static override readonly purpose = 'sync';
  static override readonly description =
    'From now on, wn commits each file that you save, sends it to your other devices and remotes, ' +
    'and writes their changes to your files. Other commands work as before. If the folder is no ' +
    'workspace yet, wn shows its size and what would stay behind, and offers to make it one. ' +
    'wn down stops this.\n\n' +
    'Unlike wn commit, wn up takes password databases, and files of any kind up to 2 GB, unless ' +
    'you have set a limit with wn config.\n\n' +
    'One process syncs all workspaces of this device. wn installs it as a service, so that it ' +
    'also runs after a restart. Only members of the workspace get an answer.\n\n' +
    'wn finds other devices that run wn up in the local network. It asks once whether it may also ' +
    'search the internet, through a public DHT; without a terminal the answer is no. The setting ' +
    'discovery.internet holds the answer, and WN_DHT names a private DHT. Where no direct ' +
    'connection is possible, wn uses the relay of the setting discovery.relay.\n\n' +
    'If most files vanish or hundreds change at once, wn holds that commit back and tells you. To ' +
    'make it, tick its box in WN-CONFLICTS.md, or run wn commit --allow-mass-change.';
  static override readonly flags = {
    foreground: Flags.boolean({
      description: 'Run the process here until Ctrl-C, and install no service.',
    }),
    listen: Flags.string({
      helpValue: 'HOST:PORT',
      description:
        'Also answer at this address, as wn serve does. A loopback address turns off the search in the local network.',
    }),
    service: Flags.boolean({
      exclusive: ['foreground', 'listen'],
      description: 'Run the workspaces that are up already. The installed service does this.',
    }),
    /** Commands start the warm process with it, for the workspace in this folder. */
    warm: Flags.string({ hidden: true, exclusive: ['foreground', 'listen', 'service'] }),
  };
  static override readonly endless = 'foreground';
  static override readonly graceMs = 5_000;
  static override readonly reports = true;
  static override readonly examples = ['cd ~/notes && wn up', 'wn up --foreground --listen :5000'];
  static override readonly result =
    '{name, path, service, pid, address?, notes, warnings?: [{message, repair, isAfterLogout?}]}; with --foreground, once it runs: {ready, address?, workspaces: [{path, address?, error?}]}';

  protected async execute(): Promise<Outcome<UpResult> | undefined> {
    const { context } = this;
    const { foreground, service, listen, warm } = this.flags;
    const find = (): ReturnType<typeof findOrOfferWorkspace> =>
      findOrOfferWorkspace(context, this.notice);
    if (warm !== undefined) await runWarmProcess(context, warm);
    else if (service && !context.inBatch) await runUpService(context);
    else if (!foreground) {
      const result = await bringUp(context, await find(), listen);
      return partlyIf(result, result.warnings ? 'it runs, but a login still needs a repair' : null);
    } else {
      const isOutside = findRepositoryOrNull(context.cwd, context.env) === null;
      const runsOthers = isOutside && (await new UpRegistry(context).list()).length > 0;
      const here = runsOthers ? null : await find();
      await askAboutInternet(context);
      await runUpProcess(context, {
        here,
        isService: false,
        listen: listen ?? null,
        ready: (workspaces) => this.sayReady(workspaces),
      });
    }
    return undefined;
  }

  private async sayReady(workspaces: readonly OpeningResult[]): Promise<void> {
    const address = workspaces[0]?.address;
    const document = { ready: true, ...(address && { address }), workspaces };
    if (this.context.json) return this.announce(document, '');
    for (const { path, address, error } of workspaces) {
      const where = address === undefined ? '' : `; listening: ${address}`;
      if (error === undefined) await this.announce(document, `syncing ${path}${where}`);
    }
  }

  protected render(result: UpResult, out: TextOutput): void {
    const { isPlain } = out.style;
    out.prose`${upText(result)}${isPlain ? '' : say` To add a device: ${wn('pair')}`}`;
    if (result.address !== undefined) out.line`listening: ${result.address}`;
    for (const note of result.notes) out.prose`${note}`;
    if (isPlain) out.nextStep('To add a device', wn('pair'));
  }
}
