/** Shows and changes the settings of this copy. */
import { isAbsolute } from 'node:path';
import { keptWarmText } from '../app/doctor/warmCheck.js';
import { stopKeepingWarm } from '../app/warm/keepWarm.js';
import { Args, Flags, WnCommand, WnError, type TextOutput } from '../cli/command.js';
import { parseRelayLocation } from '../app/remotes/connect/address.js';
import { orNull } from '../core/errors.js';
import { printText, say, type UserText } from '../core/phrase.js';
import { readDeviceSettings, writeDeviceSetting } from '../node/deviceSettings.js';
import {
  checkSettingName,
  defaultOf,
  isDeviceSetting,
  parseSetting,
  settingOf,
  SETTINGS,
  splitFolderList,
  type SettingName,
  type SettingValue,
} from '../repo/config/api.js';
import { defaultForConflicts } from '../tree/hold/heldFiles.js';
import {
  affectsDelivery,
  checkedLinkPath,
  deliverNow,
  storeSettings,
  undeliveredText,
} from '../app/copies/deliverySettings.js';
import { updateOmittedFiles } from '../app/copies/omitFolders.js';
import { pathInside } from '../node/disk/nativePaths.js';
import { droppedFoldersText } from '../tree/scan/allowedSecrets.js';
import { isSizeLimit, sizeLimitOf } from '../tree/scan/largeFiles.js';
import { nameOmissionsByKey } from '../repo/upkeep/api.js';
import { wn } from '../core/hints/commandLine.js';
import { commandName } from '../core/hints/commandName.js';
import { partlyIf, type Outcome } from '../app/workspace/outcome.js';
import type { Page } from '../app/results/paging.js';

interface SettingResult {
  readonly key: string;
  readonly value: SettingValue;
  readonly default: SettingValue;
  /** True if the user has set it. */
  readonly set: boolean;
  readonly allowed: string;
  readonly description: string;
}

type ConfigResult = SettingResult | Page<SettingResult>;

/** The settings that say what a warm process keeps, and for how long. */
const WARM_SETTINGS: readonly SettingName[] = ['core.keepWarm', 'core.sshPersist'];

export default class Config extends WnCommand<typeof Config, ConfigResult> {
  static override readonly summary = 'Show or change settings of this copy';
  static override readonly purpose = 'care';
  static override readonly description =
    'Without KEY, wn lists all settings. They belong to this copy, and wn never sends them to ' +
    'others. Only core.sshCommand, key.passphraseCommand and the hooks can run a program.\n\n' +
    'receive.tag, receive.conflicts, receive.localEdits, links.outside and publish.link take effect at once. If the files can’t be ' +
    'written or published yet, wn keeps the setting and exits with 3.\n\n' +
    'discovery.internet, discovery.relay, disk.onlyWriter, key.passphraseCommand and ' +
    'up.bytesPerSecondMax belong to the ' +
    'device instead, and you can set them outside a workspace. disk.onlyWriter holds only on the ' +
    'machine where you set it, even if others share your home folder.';
  static override readonly args = {
    key: Args.string({ description: 'Name of the setting.' }),
    value: Args.string({ description: 'The new value.' }),
  };
  static override readonly flags = {
    unset: Flags.boolean({ description: 'Go back to the default.' }),
  };
  static override readonly examples = [
    'wn config',
    'wn config commit.newFileBytesMax 500MB',
    'wn config receive.without videos,photos/raw',
    "wn config hooks.arrived 'nginx -s reload'",
    'wn config receive.tag live',
    'wn config publish.link /srv/live',
    'wn config receive.materialise false',
    'wn config receive.materialise --unset',
  ];
  static override readonly result =
    '{key, value, default, set, allowed, description}; without KEY {items: […], total, next}';

  protected async execute(): Promise<Outcome<ConfigResult>> {
    const { key, value } = this.args;
    const { unset } = this.flags;
    if (key === undefined) {
      if (unset)
        throw new WnError('usage', '--unset needs a key', { hint: say`see: ${wn('config')}` });
      const names = Object.keys(SETTINGS) as SettingName[];
      const items: SettingResult[] = [];
      for (const name of names) items.push(await this.read(name));
      await this.sayWhatIsKept();
      return { items, total: items.length, next: null };
    }
    const name = checkSettingName(key);
    if (unset && value !== undefined) {
      throw new WnError('usage', 'a value and --unset contradict each other', {
        safe: 'nothing was changed',
      });
    }
    if (unset) await this.change(name, null);
    else if (value !== undefined) await this.change(name, await this.typedValue(name, value));
    else if (WARM_SETTINGS.includes(name)) await this.sayWhatIsKept();
    if (isSizeLimit(name)) {
      const { config } = (await this.repository()).replica;
      const bytes = sizeLimitOf(config, name, settingOf(config, 'up.allFiles'));
      if (bytes !== sizeLimitOf(config, name))
        await this.notice(
          say`this is the limit of ${commandName('commit')}; ${commandName('up')} takes up to ${bytes} bytes`,
        );
    }
    const undone = unset || value !== undefined ? await this.deliver(name) : null;
    const result = await this.read(name);
    return partlyIf(result, undone === null ? null : say`the setting has changed, but ${undone}`);
  }

  private async typedValue(name: SettingName, typed: string): Promise<SettingValue> {
    if (name !== 'commit.allowSecrets') return parseSetting(name, typed);
    const { replica, location } = await this.repository();
    // In /etc, people type /etc/ssl for ssl.
    const inside = (item: string): string =>
      isAbsolute(item) ? (pathInside(location.root, item) ?? item) || '.' : item;
    const value = parseSetting(name, splitFolderList(typed).map(inside).join());
    const warning = droppedFoldersText(replica, String(value));
    if (warning !== null) await this.notice(warning);
    return value;
  }

  private async sayWhatIsKept(): Promise<void> {
    const text = await keptWarmText(this.context, await this.repository());
    if (text !== null) await this.notice(printText(text));
  }

  /** Returns what is left undone. */
  private async deliver(name: SettingName): Promise<UserText | null> {
    if (isDeviceSetting(name)) return null;
    const repository = await this.repository();
    if (!affectsDelivery(name, repository)) return null;
    return undeliveredText(await deliverNow(this.context, repository));
  }

  protected render(result: ConfigResult, out: TextOutput): void {
    const { style } = out;
    if (!('items' in result)) {
      out.line(String(result.value));
      return;
    }
    out.table(
      result.items.map(({ key, value, set, description }) => [
        style.bold(key),
        set ? String(value) : style.dim(String(value)),
        style.dim(description),
      ]),
    );
  }

  private async read(name: SettingName): Promise<SettingResult> {
    const config = isDeviceSetting(name)
      ? { settings: readDeviceSettings(this.context.env) }
      : (await this.repository()).replica.config;
    const { allowed, description } = SETTINGS[name];
    const set = Object.hasOwn(config.settings, name);
    const usual =
      name === 'receive.conflicts'
        ? defaultForConflicts((await this.repository()).replica)
        : defaultOf(config, name);
    const given = set ? settingOf(config, name) : usual;
    const value = isSizeLimit(name) ? sizeLimitOf(config, name) : given;
    return { key: name, value, default: usual, set, allowed, description };
  }

  /** A null `value` restores the default. */
  private async change(name: SettingName, value: SettingValue | null): Promise<void> {
    if (name === 'discovery.relay' && value !== null) checkRelay(String(value));
    if (isDeviceSetting(name)) return writeDeviceSetting(this.context.env, name, value);
    const repository = await this.repository();
    const isLink = name === 'publish.link' && value !== null;
    await storeSettings(repository, {
      [name]: isLink
        ? checkedLinkPath(this.context, String(value), repository.location.root)
        : value,
    });
    if (WARM_SETTINGS.includes(name)) await stopKeepingWarm(this.context, repository);
    if (name === 'hooks.arrived' && value === null) await repository.arrivals.forget();
    if (name !== 'receive.without' && name !== 'receive.only') return;
    await nameOmissionsByKey(repository.replica);
    await this.notices(await updateOmittedFiles(repository));
  }
}

function checkRelay(address: string): void {
  if (orNull(() => parseRelayLocation(address)) !== null) return;
  throw new WnError('usage', `discovery.relay can’t be ${address}`, {
    safe: 'nothing was changed',
    hint: `it takes ${SETTINGS['discovery.relay'].allowed}`,
  });
}
