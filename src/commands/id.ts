/** Shows this device's id and name. */
import { resolve } from 'node:path';
import { Flags, WnCommand, type TextOutput } from '../cli/command.js';
import { deviceKey } from '../app/workspace/repository.js';
import { toHex } from '../core/bytes.js';
import { showDevice } from '../core/model/ids.js';
import { importDeviceKey, lastingHomeFolder } from '../node/home.js';
import { deviceIdAndName } from '../app/results/authorship.js';

interface IdResult {
  readonly device: string;
  readonly name: string;
}

export default class Id extends WnCommand<typeof Id, IdResult> {
  static override readonly summary = 'Show the id and name of this device';
  static override readonly purpose = 'people';
  static override readonly description =
    'wn makes the device’s key at its first use and keeps it in WN_HOME. With another WN_HOME, ' +
    'you are another device.\n\n' +
    'Commands that take a device’s id also take an Ed25519 key of SSH: the line of its .pub file, or ' +
    'the file. The device then needs the private key, so run wn id --import there before any other ' +
    'command of wn. If that key has a passphrase, put it into a file, and name the file in WN_PASSPHRASE_FILE.';
  static override readonly flags = {
    import: Flags.string({
      helpValue: 'FILE',
      description: 'Use a copy of this private SSH key as the key of a new device.',
    }),
    here: Flags.boolean({
      exclusive: ['import'],
      description: 'Show the name that the device has in this workspace.',
    }),
  };
  static override readonly examples = ['wn id --json', 'wn id --import ~/.ssh/id_ed25519'];
  static override readonly result = '{device, name}';

  protected async execute(): Promise<IdResult> {
    if (this.flags.here) {
      const { replica } = await this.repository();
      const { device, deviceName } = deviceIdAndName(replica, replica.device);
      return { device, name: deviceName ?? device };
    }
    const { cwd, env } = this.context;
    const file = this.flags.import;
    if (file !== undefined) {
      const passphraseFile = env['WN_PASSPHRASE_FILE'];
      const options = passphraseFile === undefined ? {} : { passphraseFile };
      await importDeviceKey(lastingHomeFolder(env), resolve(cwd, file), options);
    }
    // The copy of an agent has a key of its own, which the import leaves alone.
    const { publicKey, name } = await deviceKey(
      this.context,
      file === undefined ? undefined : null,
    );
    return { device: showDevice(toHex(publicKey)), name };
  }

  protected render({ device, name }: IdResult, out: TextOutput): void {
    out.line`${out.style.bold(device)} ${name}`;
  }
}
