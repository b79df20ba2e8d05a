/** Shows this device's id and name, imports its key, or changes the key's passphrase. */
import { Flags, WnCommand, type TextOutput } from '../cli/command.js';
import { changePassphrase, type PassphraseChange } from '../app/copies/passphrase.js';
import { deviceKey, keyUnlockerOf } from '../app/workspace/repository.js';
import { toHex } from '../core/bytes.js';
import { showDevice } from '../core/model/ids.js';
import { importDeviceKey, lastingHomeFolder } from '../node/home.js';
import { deviceIdAndName } from '../app/results/authorship.js';
import { resolveTyped } from '../node/disk/nativePaths.js';

interface IdResult extends Partial<PassphraseChange> {
  readonly device: string;
  readonly name: string;
}

export default class Id extends WnCommand<typeof Id, IdResult> {
  static override readonly summary = 'Show the id and name of this device, or protect its key';
  static override readonly purpose = 'people';
  static override readonly description =
    'wn makes the device’s key at its first use and keeps it in WN_HOME. With another WN_HOME, ' +
    'you are another device.\n\n' +
    'With a passphrase, a stolen key file is of no use. wn asks for the passphrase at a terminal. ' +
    'For wn up, schedules and scripts, put a command that prints it, such as that of the system’s ' +
    'key store, into the setting key.passphraseCommand. WN_PASSPHRASE_COMMAND or a file in ' +
    'WN_PASSPHRASE_FILE come before the setting.\n\n' +
    'Commands that take a device’s id also take an Ed25519 key of SSH: the line of its .pub file, or ' +
    'the file. The device then needs the private key, so run wn id --import there before any other ' +
    'command of wn. The key keeps its passphrase.';
  static override readonly flags = {
    import: Flags.string({
      helpValue: 'FILE',
      description: 'Use a copy of this private SSH key as the key of a new device.',
    }),
    passphrase: Flags.boolean({
      allowNo: true,
      exclusive: ['import', 'here'],
      description:
        'Set or change the key’s passphrase; --no-passphrase removes it. Without a terminal, the new one is read from standard input.',
    }),
    here: Flags.boolean({
      exclusive: ['import'],
      description: 'Show the name that the device has in this workspace.',
    }),
  };
  static override readonly examples = [
    'wn id --json',
    'wn id --passphrase',
    "wn config key.passphraseCommand 'secret-tool lookup wn key'",
    'wn id --import ~/.ssh/id_ed25519',
  ];
  static override readonly result =
    '{device, name, passphrase?: set, changed, removed or none, warning?}';

  protected async execute(): Promise<IdResult> {
    if (this.flags.here) {
      const { replica } = await this.repository();
      const { device, deviceName } = deviceIdAndName(replica, replica.device);
      return { device, name: deviceName ?? device };
    }
    const { cwd, env } = this.context;
    const file = this.flags.import;
    if (file !== undefined)
      await importDeviceKey(
        lastingHomeFolder(env),
        resolveTyped(cwd, file),
        keyUnlockerOf(this.context),
      );
    const wanted = this.flags.passphrase as boolean | undefined;
    if (wanted !== undefined) {
      const { key, ...change } = await changePassphrase(this.context, wanted);
      return { device: showDevice(toHex(key.publicKey)), name: key.name, ...change };
    }
    // The copy of an agent has a key of its own, which the import leaves alone.
    const { publicKey, name } = await deviceKey(
      this.context,
      file === undefined ? undefined : null,
    );
    return { device: showDevice(toHex(publicKey)), name };
  }

  protected render({ device, name, passphrase, warning }: IdResult, out: TextOutput): void {
    out.line`${out.style.bold(device)} ${name}`;
    if (passphrase === 'none') out.prose('the key has no passphrase');
    else if (passphrase !== undefined) out.prose`${passphrase} the passphrase of this device’s key`;
    if (warning !== undefined) out.prose`${warning}`;
  }
}
