/** `--config KEY=VALUE` of `wn join` and `wn clone`: settings that hold from a copy's first file on. */
import { rethrowIfBug, WnError } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import {
  checkSettingName,
  isDeviceSetting,
  parseSetting,
  type SettingName,
  type SettingValue,
} from '../../repo/config/api.js';
import type { Context } from '../workspace/context.js';
import { findRepository } from '../workspace/location.js';
import { withRepositoryAt } from '../workspace/repository.js';
import { checkedLinkPath, deliverNow, storeSettings, type Delivery } from './deliverySettings.js';
import { announceToRemotes } from '../remotes/reportCalls.js';

export type GivenSettings = Partial<Record<SettingName, SettingValue>>;

/** Throws `usage`, before anything is made. */
export function parseGivenSettings(context: Context, pairs: readonly string[] = []): GivenSettings {
  const settings: GivenSettings = {};
  for (const pair of pairs) {
    const [, key, text] = /^([^=]*)=(.*)$/s.exec(pair) ?? [];
    if (key === undefined || text === undefined) {
      throw new WnError('usage', `--config takes KEY=VALUE, not ${pair}`, {
        safe: 'nothing was changed',
        hint: 'for example: --config receive.tag=live',
      });
    }
    const name = checkSettingName(key);
    if (isDeviceSetting(name)) {
      throw new WnError('usage', `${name} belongs to the device, not to a copy`, {
        safe: 'nothing was changed',
        hint: say`first run: ${wn('config', [name, 'VALUE'])}`,
      });
    }
    const value = parseSetting(name, text);
    settings[name] = name === 'publish.link' ? checkedLinkPath(context, text, null) : value;
  }
  return settings;
}

/**
 * The settings for the first sync. The link waits until it can be compared with the copy's folder.
 * The hook waits with it, or it would run for files that no check has passed. Their default for
 * conflicts can't wait, since the first sync would take a disputed state.
 */
export function settingsFromStart(given: GivenSettings): GivenSettings {
  const { 'publish.link': link, 'hooks.arrived': _hook, ...others } = given;
  return link === undefined ? given : { 'receive.conflicts': 'hold', ...others };
}

/** Ends a join or clone, which may have renewed a copy that lacks the settings. Null without any. */
export async function applyGivenSettings(
  context: Context,
  root: string,
  given: GivenSettings,
): Promise<Delivery | null> {
  if (Object.keys(given).length === 0) return null;
  const link = given['publish.link'];
  if (link !== undefined) checkedLinkPath(context, String(link), root);
  return withRepositoryAt(context, findRepository(root, {}), async (repository) => {
    await storeSettings(repository, given);
    const delivery = await deliverNow(context, repository);
    await announceToRemotes(context, repository).catch(rethrowIfBug);
    return delivery;
  });
}
