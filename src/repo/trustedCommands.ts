/**
 * Settings that run a command: `core.sshCommand`, hooks, and a remote's serve program. A repository may
 * come from elsewhere, such as an archive or a USB drive, and must not run commands then. So these
 * settings count only in the location where the user made them, and only for the repository's owner
 * (compare Git's CVE-2022-24765).
 *
 * Either of two marks shows that location. The place mark has the machine in it, so it changes in each
 * new container. The device mark has the user's key in it instead.
 */
import type { Config } from './config/configFiles.js';
import type { CopyLocation } from './strong/seat.js';
import { wn } from '../core/hints/commandLine.js';
import { say, type UserText } from '../core/phrase.js';

/** A user relies on these, so `wn` reports when they are off. The link makes `wn` write outside of the copy. */
export const REPORTED_WHEN_OFF = [
  'hooks.arrived',
  'hooks.check',
  'hooks.scheduled',
  'publish.link',
] as const;
const COMMANDS = ['core.sshCommand', ...REPORTED_WHEN_OFF];

/** Stays in the settings in place of a removed one. */
export function distrustMarkOf(setting: string): string {
  return `${setting}.distrusted`;
}

export function isDistrusted({ settings }: Config, setting: string): boolean {
  return settings[distrustMarkOf(setting)] === true;
}

/** Reports a setting that `isDistrusted`. */
export function distrustText(setting: string): { message: string; repair: UserText } {
  const value = setting === 'publish.link' ? 'PATH' : 'COMMAND';
  return {
    message: `wn doesn’t use ${setting} since this folder was copied or restored`,
    repair: say`set it again: ${wn('config', [setting, value])}; or drop it: ${wn('config', [setting], { unset: true })}`,
  };
}

/**
 * Removes the configured commands, unless they were set in this very folder and the current user
 * owns it.
 */
export function withoutUntrustedCommands(config: Config, place: CopyLocation): Config {
  if (areCommandsTrusted(config, place)) return config;
  const settings = { ...config.settings };
  for (const name of REPORTED_WHEN_OFF)
    if (settings[name] !== undefined) settings[distrustMarkOf(name)] = true;
  for (const name of COMMANDS) delete settings[name];
  const remotes = config.remotes.map(({ servePath: _program, ...remote }) => remote);
  return { ...config, settings, remotes };
}

function areCommandsTrusted(config: Config, place: CopyLocation): boolean {
  const { commandsMark, commandsDeviceMark } = config;
  // Most repositories have no such command, so the marks are only computed if there is one.
  if (commandsMark === undefined || place.isOthers === true) return false;
  if (commandsMark === place.placeMark) return true;
  return commandsDeviceMark !== undefined && commandsDeviceMark === place.deviceMark?.();
}

/** True after an update of `wn`, or a new passphrase. Any change of the configuration stores the mark. */
export function isDeviceMarkOutdated(config: Config, place: CopyLocation): boolean {
  if (!areCommandsTrusted(config, place)) return false;
  return (place.deviceMark?.() ?? config.commandsDeviceMark) !== config.commandsDeviceMark;
}

/** Applies a user's change. Commands in the result count as set in this location. */
export function applyTrustedConfigChange(
  config: Config,
  place: CopyLocation,
  change: (config: Config) => Config,
): Config {
  const changed = change(withoutUntrustedCommands(config, place));
  const names =
    COMMANDS.some((name) => changed.settings[name] !== undefined) ||
    changed.remotes.some((remote) => remote.servePath !== undefined);
  const { commandsMark: _mark, commandsDeviceMark: former, ...plain } = changed;
  if (!names) return plain;
  const commandsDeviceMark = place.deviceMark?.() ?? former;
  return {
    ...plain,
    commandsMark: place.placeMark,
    ...(commandsDeviceMark && { commandsDeviceMark }),
  };
}
