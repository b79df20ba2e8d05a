/** Restores this device's rights with the recovery key. */
import { Args, Flags, WnCommand, WnError, type Outcome, type TextOutput } from '../cli/command.js';
import { closeRepositorySession } from '../app/workspace/context.js';
import { regainRights, type RegainRightsResult } from '../app/copies/recovery.js';
import { corrected, wn } from '../core/hints/commandLine.js';
import { checkIsFolder } from '../app/copies/folderArgument.js';
import { recoverFromAddress } from '../app/copies/recoverFromAddress.js';
import type { JoinResult } from '../app/copies/renewal.js';
import { GAPS_SHAPE } from '../app/remotes/gaps.js';
import { countWithNoun } from '../app/results/counted.js';
import { REFUSED_COMMITS_SHAPE } from '../app/results/refusedCommits.js';
import { newCopySetup, serveCommandFlag } from '../cli/options/newCopy.js';
import { renderNotices } from '../cli/render/notices.js';
import { say } from '../core/phrase.js';
import { resolveTyped } from '../node/disk/nativePaths.js';

type Recovered = RegainRightsResult & Partial<JoinResult>;

export default class Recover extends WnCommand<typeof Recover, Recovered> {
  static override readonly summary = 'Take a workspace back with its recovery key';
  static override readonly purpose = 'care';
  static override readonly description =
    'Gives this device all rights for ever, even if its own rights have ended. You can use any ' +
    'copy that is left, or one that you restored from a backup. The others hear of it with the ' +
    'next wn sync.\n\n' +
    'With an address, it first fetches a copy from that anchor or SSH server. The key is neither ' +
    'stored nor sent. An anchor prints its address when it starts. With only a storage, you need ' +
    'a copy or a backup.\n\n' +
    'Lost and stolen devices keep their rights until you end them: wn device revoke NAME.\n\n' +
    'If you also lost most anchors, or the machine on which the workspace was made, nobody can ' +
    'decide claims and strong commits. Then run wn anchors recover with the same key.';
  static override readonly args = {
    address: Args.string({ description: 'Where to fetch a copy. Default: use this copy.' }),
    dir: Args.string({ description: 'The new folder. Default: one with the workspace’s name.' }),
  };
  static override readonly flags = {
    key: Flags.string({
      required: true,
      helpValue: 'FILE',
      description: 'The recovery key that wn init wrote.',
    }),
    'serve-command': serveCommandFlag,
  };
  static override readonly examples = [
    'wn recover --key ../runbooks.recovery',
    'wn recover --key notes.recovery me@server:notes',
    'wn restore-backup notes.backup notes && wn -C notes recover --key notes.recovery',
  ];
  static override readonly reports = true;
  static override readonly result = `{workspace, device, name, regained, hasMembers?, path?, commits?, expires?, note?, unwritten?: [{path, reason, why, repair?}], ${REFUSED_COMMITS_SHAPE}, ${GAPS_SHAPE}}`;

  protected async execute(): Promise<Outcome<Recovered>> {
    // Closes the repository that `wn batch` may have open, since it could hold the lock.
    await closeRepositorySession(this.context);
    const { context } = this;
    const { address, dir } = this.args;
    const { key, 'serve-command': serveCommand } = this.flags;
    if (address !== undefined) {
      checkIsFolder(dir);
      const { finish } = newCopySetup(context, {});
      return finish(await recoverFromAddress(context, key, { address, dir, serveCommand }));
    }
    return regainRights(context, key).catch((error: unknown) => {
      if (!(error instanceof WnError) || error.code !== 'no_repository') throw error;
      throw new WnError('no_repository', error.wording.message, {
        safe: 'nothing was changed',
        hint: say`run this in a copy, or fetch one from an anchor or an SSH server: ${corrected('recover', { args: ['ADDRESS'] })}; an anchor prints its address when it starts`,
      });
    });
  }

  protected render(result: Recovered, out: TextOutput): void {
    const { name, device, regained, hasMembers, path, commits = 0, unwritten = [], note } = result;
    if (path !== undefined) {
      if (out.style.isPlain) out.prose`Copied the workspace to ${out.style.folder(path)}.`;
      else out.line`${path}: ${countWithNoun(commits, 'commit')} fetched`;
      renderNotices({ unwritten }, out);
      if (note !== undefined) out.prose(note);
    }
    if (out.style.isPlain || path !== undefined) return this.renderNextSteps(result, out);
    if (!regained) {
      out.line`${name} may do everything here already; nothing was changed`;
      return;
    }
    out.line`${name} may do everything here again; to end the rights of lost devices: ${wn('device revoke', ['NAME'])}`;
    if (hasMembers === true)
      out.line`to make it an owner’s device, which can manage members: ${wn('member invite', ['NAME'], { key: device, 'recovery-key': 'FILE' })}`;
    out.line`next: ${wn('sync')}; if claims no longer work, also run: ${wn('anchors recover', { key: 'FILE' })}`;
  }

  private renderNextSteps(
    { name, device, regained, hasMembers, path }: Recovered,
    out: TextOutput,
  ): void {
    out.prose`This device, ${out.style.bold(name)}, ${regained ? 'now' : 'already'} has all rights.`;
    if (!regained && path === undefined) return out.prose('Nothing was changed.');
    // -C changes the folder at which a relative path starts.
    const key =
      path === undefined ? this.flags.key : resolveTyped(this.context.cwd, this.flags.key);
    out.prose('Lost devices keep their rights until you revoke them.');
    out.nextStep('To tell the other copies', wn('sync'));
    out.nextStep('If the deciding device or most anchors are lost', wn('anchors recover', { key }));
    if (hasMembers === true)
      out.nextStep(
        'To make this a device of the owner NAME',
        wn('member invite', ['NAME'], { key: device, 'recovery-key': key }),
      );
    out.nextStep('To revoke a lost device', wn('device revoke', ['NAME']));
  }
}
