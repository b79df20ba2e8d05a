/** Renames this device. */
import { Args, WnCommand, type TextOutput } from '../../cli/command.js';
import { renameDevice, type RenameDeviceResult } from '../../app/rights/devices.js';

export default class DeviceRename extends WnCommand<typeof DeviceRename, RenameDeviceResult> {
  static override readonly summary = 'Rename this device';
  static override readonly purpose = 'people';
  static override readonly description =
    'Others see the new name after the next wn sync, also on earlier commits. Other workspaces ' +
    'and wn id keep the old name.';
  static override readonly args = {
    name: Args.string({ required: true, description: 'The new name.' }),
  };
  static override readonly examples = ['wn device rename laptop'];
  static override readonly reports = true;
  static override readonly result = '{device, name, before}';

  protected async execute(): Promise<RenameDeviceResult> {
    return renameDevice(await this.repository(), this.args.name);
  }

  protected render({ name, before }: RenameDeviceResult, out: TextOutput): void {
    if (before === name) out.line`this device is called ${out.style.bold(name)} already`;
    else out.line`${before ?? 'this device'} is called ${out.style.bold(name)} now`;
  }
}
