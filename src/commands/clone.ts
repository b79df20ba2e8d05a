/** Makes another copy of a workspace, here or on a host that SSH reaches. */
import { resolve } from 'node:path';
import { Args, Flags, WnCommand, WnError, type Outcome, type TextOutput } from '../cli/command.js';
import { ADOPTED_FILES_SHAPE } from '../app/results/adoptedFiles.js';
import { closeRepositorySession } from '../app/workspace/context.js';
import { countWithNoun } from '../app/results/counted.js';
import { cloneAndGetRight, type CloneResult } from '../app/copies/ssh/getRight.js';
import { cloneToHost, type HostCloneResult } from '../app/copies/ssh/cloneToHost.js';
import { checkIsFolder, looksLikeAddress } from '../app/copies/folderArgument.js';
import { rightText } from '../app/results/capabilities.js';
import { cloneForAgent } from '../app/copies/agent.js';
import { renderNotices } from '../cli/render/notices.js';
import { renderAdoptedFiles } from '../cli/render/adoptedFiles.js';
import { grantEndText } from '../app/results/grantEnd.js';
import { GAPS_SHAPE } from '../app/remotes/gaps.js';
import { REFUSED_COMMITS_SHAPE } from '../app/results/refusedCommits.js';
import { confirmCopyInside, withSwappedHint } from '../cli/options/cloneMistakes.js';
import { rethrowIfBug } from '../core/errors.js';
import { newCopyFlags, newCopySetup, serveCommandFlag } from '../cli/options/newCopy.js';
import { renderClonedScreen, withFileCount } from '../cli/render/newCopyScreen.js';
import { elsewhere, wn } from '../core/hints/commandLine.js';
import { say } from '../core/phrase.js';
import { commandName } from '../core/hints/commandName.js';

type Cloned = CloneResult | HostCloneResult;

export default class Clone extends WnCommand<typeof Clone, Cloned> {
  static override readonly summary = 'Make another copy of a workspace';
  static override readonly purpose = 'sync';
  static override readonly description =
    'wn clone ADDRESS makes a copy here, and the address becomes its remote origin. If the folder ' +
    'has files already, wn merges them as wn join does. If the workspace has anchors, the new copy ' +
    'then pulls from them.\n\n' +
    'wn clone . HOST:DIR makes a copy on a machine that ssh reaches. That machine ' +
    'gets a right, and becomes a remote here: origin, or the host’s name if origin is taken. If ' +
    'the transfer stops, repeat the command. With a list of members, that copy becomes one.\n\n' +
    'That machine needs only Node.js. If it has no wn, this command offers to upload one. In ' +
    'scripts, add --install. The same flag updates wn there later, but never to an older version.\n\n' +
    'A new device needs a right. wn clone HOST:DIR offers to get one, by running wn cap grant ' +
    'there with your login. In scripts, add --grant. Without such a login, use wn pair or wn member invite.\n\n' +
    'In both directions, the new device may write, claim and add devices for ever, as far as the ' +
    'granting device may. To give less, use --act, --path and --for.\n\n' +
    'With --as, the copy is a device of its own with limited rights. Use this for coding agents.';
  static override readonly args = {
    address: Args.string({ required: true, description: 'Where the workspace is.' }),
    dir: Args.string({
      description:
        'The folder, new or with files, or HOST:DIR. Default: a new folder with the workspace’s name.',
    }),
  };
  static override readonly flags = {
    grant: Flags.boolean({
      exclusive: ['as'],
      description: 'If this device has no right, get one through the SSH login without asking.',
    }),
    install: Flags.boolean({
      exclusive: ['as', 'serve-command'],
      description:
        'With HOST:DIR as the target: upload this wn to that machine, or update it there.',
    }),
    fresh: Flags.boolean({
      exclusive: ['as', 'install'],
      description:
        'If the folder is a workspace already: move its history to .wn-former, and merge its files into the new copy.',
    }),
    as: Flags.string({
      helpValue: 'NAME',
      exclusive: ['serve-command'],
      description: 'Make the copy a device of its own with this name, for example for an agent.',
    }),
    act: Flags.string({
      helpValue: 'A,…',
      description:
        'Rights of the new device, as in wn invite. Default: write,strong,delegate; with --as, write.',
    }),
    path: Flags.string({
      helpValue: 'P',
      description: 'Let that device change only this folder. It can still read everything.',
    }),
    for: Flags.duration({
      description: 'How long the rights of that device are valid; 0 means for ever.',
    }),
    ...newCopyFlags,
    'serve-command': serveCommandFlag,
  };
  static override readonly examples = [
    'wn clone . me@server:notes',
    'wn clone . /media/usb/notes',
    'wn clone . me@server:notes --install',
    'wn clone . ../a1 --as a1 --act write,strong --path tasks/ --for 8h',
  ];
  static override readonly reports = true;
  static override readonly hasFinalResult = true;
  static override readonly result =
    `{workspace, path, commits, note?, expires?, endsEarly?: {asked, why}, remote?: {name, url}, installed?: {path, version}, granted?: {cap, device, deviceName, act, path, expires, endsEarly?}, folder?: ${ADOPTED_FILES_SHAPE}, unwritten?: [{path, reason, why, repair?}], ` +
    `${REFUSED_COMMITS_SHAPE}, ${GAPS_SHAPE}}`;

  protected async execute(): Promise<Outcome<Cloned>> {
    const { context } = this;
    // An open batch could hold the lock of the workspace to copy.
    await closeRepositorySession(context);
    const { as, grant, install, act, path, for: forMs, 'serve-command': serveCommand } = this.flags;
    const { address, dir } = this.args;
    const limits = { act, path, forMs };
    const { settings, finish } = newCopySetup(context, this.flags);
    if (as !== undefined) {
      checkIsFolder(dir);
      const agent = { ...limits, act: act ?? 'write', as, settings, dir };
      const joined = await cloneForAgent(context, address, agent);
      await this.notice(
        `these limits don’t hold for programs that can read your own keys: ${as} has its own in ${joined.path}`,
      );
      return withFileCount(context, await finish(joined));
    }
    if (dir !== undefined && looksLikeAddress(dir)) {
      for (const flag of ['without', 'config', 'fresh'] as const) {
        const value = this.flags[flag];
        if (value !== true && !(value && value.length > 0)) continue;
        throw new WnError('usage', `--${flag} is for a copy on this machine`, {
          safe: 'nothing was changed',
          hint: `leave it out, or run ${commandName('clone')} or ${commandName('join')} with it on that machine`,
        });
      }
      const cloned = await cloneToHost(context, address, dir, { limits, serveCommand, install });
      return withFileCount(context, cloned, resolve(context.cwd, address));
    }
    if (install) {
      throw new WnError('usage', '--install is for a copy that you make on another machine', {
        safe: 'nothing was changed',
        hint: say`leave it out, or run this in a workspace: ${elsewhere(wn('clone', ['.', 'HOST:DIR'], { install: true }))}`,
      });
    }
    if (!grant && (act ?? path ?? forMs) !== undefined) {
      throw new WnError('usage', '--act, --path and --for limit the right of a new device', {
        safe: 'nothing was changed',
        hint: 'add --as NAME or --grant, or leave them out',
      });
    }
    const options = { dir, serveCommand, grant, limits, settings, isFresh: this.flags.fresh };
    await confirmCopyInside(context, address, dir);
    const cloned = await cloneAndGetRight(context, address, options).catch((error: unknown) => {
      throw withSwappedHint(context, rethrowIfBug(error), address, dir);
    });
    return withFileCount(context, await finish(cloned));
  }

  protected render(result: Cloned, out: TextOutput): void {
    if (out.style.isPlain) return renderClonedScreen(result, out);
    const { path, commits, name, granted, folder, unwritten = [], note } = result;
    const remote = 'remote' in result ? result.remote : null;
    if ('installed' in result && result.installed !== undefined)
      out.line`installed wn ${result.installed.version} there, as ${result.installed.path}`;
    out.line`cloned ${out.style.bold(name)}: ${countWithNoun(commits, 'commit')}, in ${remote?.url ?? path}`;
    if (granted !== undefined)
      out.line`${granted.deviceName} may ${rightText(granted, out.style.time)}`;
    const end = granted ?? { ...result, expires: result.expires ?? null };
    if (end.endsEarly !== undefined || (granted === undefined && end.expires !== null))
      out.line(grantEndText('the new copy’s right', end, out.style.exactTime));
    if (remote !== null)
      out.line`that copy is the remote ${out.style.bold(remote.name)}; next: ${wn('sync', { m: 'MESSAGE' })}`;
    if (folder !== undefined) {
      if (remote !== null) out.line('that folder had files already; wn on that machine reports:');
      renderAdoptedFiles(folder, out);
    }
    renderNotices({ unwritten }, out);
    if (note !== undefined) out.line(note);
  }
}
