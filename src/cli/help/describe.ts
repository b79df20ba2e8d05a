/**
 * Describes the command classes as plain data, in the form of oclif's manifest. Help, manual,
 * command reference and completion all use this data, so they can't differ.
 */
import type { CommandClass } from '../command.js';
import type { CommandTable } from '../table.js';
import type { CommandPurpose } from '../purposes.js';

export interface ArgDescription {
  readonly name: string;
  readonly description?: string | undefined;
  readonly required?: boolean | undefined;
  readonly multiple?: boolean | undefined;
  readonly options?: readonly string[] | undefined;
}

export interface FlagDescription extends ArgDescription {
  readonly type: 'boolean' | 'option';
  readonly char?: string | undefined;
  readonly helpGroup?: 'GLOBAL' | undefined;
  readonly helpValue?: string | undefined;
  readonly allowNo?: boolean | undefined;
}

export interface CommandDescription {
  /** The command's words, separated by spaces: `remote add`. */
  readonly id: string;
  readonly summary: string;
  /** The group in `wn help`. Hidden commands have none. */
  readonly purpose?: CommandPurpose | undefined;
  readonly description?: string | undefined;
  readonly args: readonly ArgDescription[];
  readonly flags: readonly FlagDescription[];
  readonly examples: readonly string[];
  readonly result?: string | undefined;
  readonly trailing?: string | undefined;
  readonly hidden: boolean;
}

export function describeCommand(command: CommandClass, id: string): CommandDescription {
  const args = Object.entries(command.args).map(([name, arg]) => ({
    name,
    description: arg.description,
    required: arg.required,
    multiple: arg.multiple,
    options: arg.options as readonly string[] | undefined,
  }));
  const flags = Object.entries({ ...command.flags, ...command.baseFlags })
    .filter(([, flag]) => flag.hidden !== true)
    .map(([name, flag]): FlagDescription => ({
      name,
      type: flag.type,
      char: flag.char,
      description: flag.description ?? flag.summary,
      helpGroup: name in command.baseFlags ? 'GLOBAL' : undefined,
      required: flag.required,
      ...(flag.type === 'boolean'
        ? { allowNo: flag.allowNo }
        : {
            helpValue: [flag.helpValue].flat()[0],
            options: flag.options,
            multiple: flag.multiple,
          }),
    }));
  return {
    id,
    summary: command.summary ?? '',
    purpose: command.purpose,
    description: command.description,
    args: args.filter((arg) => command.args[arg.name]?.hidden !== true),
    flags,
    examples: command.examples,
    result: command.result,
    trailing: command.trailing,
    hidden: command.hidden,
  };
}

/** Loads every command. Slow, so only the build and the generators use it. */
export async function describeAll(table: CommandTable): Promise<readonly CommandDescription[]> {
  const ids = [...table.ids].sort();
  return Promise.all(ids.map(async (id) => describeCommand(await table.load(id), id)));
}
