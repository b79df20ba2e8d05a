/** Adds a remote. */
import { Args, WnCommand, type TextOutput } from '../../cli/command.js';
import { checkServeCommand } from '../../app/remotes/connect/dialSsh.js';
import { checkRemoteName, putRemote } from '../../app/remotes/remotes.js';
import { withLastCopyWarning } from '../../app/remotes/lastCopyWarning.js';
import { prepareRemote } from '../../app/remotes/newRemote.js';
import { keepAnchorSecret } from '../../app/remotes/anchorSecrets.js';
import { completeAddress } from '../../app/remotes/changeAddress.js';
import { openRepositoryToHeal } from '../../app/workspace/repository.js';
import { serveCommandFlag } from '../../cli/options/newCopy.js';
import { addressText } from '../../cli/render/addresses.js';
import { wn } from '../../core/hints/commandLine.js';
import type { Remote } from '../../repo/config/api.js';
import { say } from '../../core/phrase.js';

type RemoteAddResult = Pick<Remote, 'name' | 'url'> & {
  /** The address that this one has replaced. */
  readonly before?: string;
};

export default class RemoteAdd extends WnCommand<typeof RemoteAdd, RemoteAddResult> {
  static override readonly summary = 'Add a remote';
  static override readonly purpose = 'sync';
  static override readonly description =
    'An address can be one of these:\n\n' +
    '  /media/stick/notes      a folder on this machine, a disk or a USB drive\n' +
    '  me@desk:notes           a folder on a machine that ssh reaches\n' +
    '  ssh://me@desk:22/path   the same, with a port\n' +
    '  wn://…, wn+relay://…    as wn serve and wn anchor allow print it\n' +
    '  wn://KEY/WORKSPACE      a device or an anchor that is found in the DHT\n' +
    '  https://github.com/me/notes.git, git@github.com:me/notes.git\n' +
    '                          an empty repository at a Git host; write\n' +
    '                          git+ssh://HOST/PATH if the user isn’t git and\n' +
    '                          the path doesn’t end in .git; add #branches=PREFIX\n' +
    '                          for other branches than wn/…\n' +
    '  s3://bucket/notes       a bucket of Amazon S3 or a service like it\n' +
    '  sftp://nas/notes        a folder on a host with SFTP, such as a NAS\n' +
    '  file:~/Dropbox/notes    a folder that another program carries\n\n' +
    'The last four need wn only on your own machines. They get encrypted files, which nobody else can ' +
    'read. wn makes a missing file: folder. Choose an empty one: a file: address of a folder with a ' +
    'workspace in it means that copy.\n\n' +
    'If a remote has this name already, it gets the new address.';
  static override readonly args = {
    name: Args.string({ required: true, description: 'A short name.' }),
    url: Args.string({ required: true, description: 'The address.' }),
  };
  static override readonly flags = {
    'serve-command': serveCommandFlag,
  };
  static override readonly examples = [
    'wn remote add usb /media/stick/notes',
    'wn remote add desk ssh://me@desk/~/notes --serve-command ~/.local/bin/wn',
  ];
  static override readonly reports = true;
  static override readonly result = '{name, url, before?, warning?}';

  protected async execute(): Promise<RemoteAddResult> {
    const repository = await openRepositoryToHeal(this.context);
    const { name } = this.args;
    checkRemoteName(name);
    const url = completeAddress(this.context, repository, this.args.url);
    const servePath = checkServeCommand(this.flags['serve-command'], url);
    prepareRemote(repository, url);
    await keepAnchorSecret(this.context, this.args.url, url);
    const before = repository.replica.config.remotes.find((one) => one.name === name)?.url;
    const replaces = before !== undefined && before !== url;
    const added = await withLastCopyWarning(this.context, repository.replica, name, async () => {
      await putRemote(repository.replica, { name, url, ...servePath });
      return { name, url, ...(replaces && { before }) };
    });
    if (replaces)
      await this.notice(
        say`this replaces the address of ${name}; to go back to the old one: ${wn('remote set-url', [name, before])}`,
      );
    return added;
  }

  protected render({ name, url, before }: RemoteAddResult, out: TextOutput): void {
    const { style } = out;
    if (!style.isPlain) return out.line`${style.bold(name)} is ${url}`;
    out.prose`${before === undefined ? 'Added' : 'Changed'} the remote ${style.bold(name)}: ${addressText(url, style)}`;
    out.nextStep('To sync with it', wn('sync', [name]));
  }
}
