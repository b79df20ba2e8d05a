/**
 * Reads and writes `oclif.manifest.json`, the built description of all commands in oclif's format.
 * Help and completion use it, because reading it is faster than loading sixty classes.
 */
import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

import type { CommandTable } from '../table.js';
import { describeAll, type CommandDescription } from './describe.js';

interface Manifest {
  readonly version: string;
  readonly commands: Readonly<Record<string, ManifestCommand>>;
}

/** oclif uses names as keys for arguments and flags, and joins a command's words with a colon. */
interface ManifestCommand extends Omit<CommandDescription, 'args' | 'flags'> {
  readonly args: Readonly<Record<string, CommandDescription['args'][number]>>;
  readonly flags: Readonly<Record<string, CommandDescription['flags'][number]>>;
}

const byName = <T extends { readonly name: string }>(items: readonly T[]): Record<string, T> =>
  Object.fromEntries(items.map((item) => [item.name, item]));

export function toManifest(version: string, commands: readonly CommandDescription[]): Manifest {
  const entries = commands.map((command): [string, ManifestCommand] => {
    const id = command.id.replace(' ', ':');
    return [id, { ...command, id, args: byName(command.args), flags: byName(command.flags) }];
  });
  return { version, commands: Object.fromEntries(entries) };
}

function fromManifest(manifest: Manifest): readonly CommandDescription[] {
  return Object.values(manifest.commands).map((command) => ({
    ...command,
    id: command.id.replace(':', ' '),
    args: Object.values(command.args),
    flags: Object.values(command.flags),
  }));
}

/** The folder of package.json. Works from the bundle in `dist` and from the sources. */
export function packageRoot(): string {
  let folder = import.meta.dirname;
  while (!existsSync(join(folder, 'package.json'))) folder = dirname(folder);
  return folder;
}

/** All commands. Loads the classes if there is no manifest yet. */
export async function readCommandDescriptions(
  table: CommandTable,
): Promise<readonly CommandDescription[]> {
  const path = join(packageRoot(), 'oclif.manifest.json');
  if (!existsSync(path)) return describeAll(table);
  return fromManifest(JSON.parse(readFileSync(path, 'utf8')) as Manifest);
}
