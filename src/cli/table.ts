/**
 * The commands of a program. The entry point (`src/main`) passes them in, because importing them
 * here would be a cycle: the commands import `src/cli`.
 */
import type { Config } from '@oclif/core/config';
import type { CommandClass } from './command.js';

export { VERSION } from '../core/version.js';

export type CommandLoaders = Readonly<Record<string, () => Promise<{ readonly default: unknown }>>>;

export class CommandTable {
  /** Names of one or two words: `commit`, `remote add`. */
  readonly ids: ReadonlySet<string>;
  /** The first words of commands with two words. */
  readonly topics: ReadonlySet<string>;
  /**
   * Replaces oclif's configuration. The real one handles plugins, hooks and updates, and takes longer
   * to load than most commands run.
   */
  readonly oclif: Config;
  readonly #loaders: CommandLoaders;
  /** A batch runs the same few commands thousands of times. */
  readonly #loaded = new Map<string, CommandClass>();

  constructor(
    readonly version: string,
    loaders: CommandLoaders,
  ) {
    this.#loaders = loaders;
    this.ids = new Set(Object.keys(loaders));
    this.topics = new Set(
      [...this.ids].filter((id) => id.includes(' ')).map((id) => id.slice(0, id.indexOf(' '))),
    );
    this.oclif = { bin: 'wn', name: 'wn', version } as Config;
  }

  /** The second words of the commands that begin with `topic`, such as `remote`. */
  below(topic: string): readonly string[] {
    const prefix = `${topic} `;
    return [...this.ids].filter((id) => id.startsWith(prefix)).map((id) => id.slice(prefix.length));
  }

  /** The class of a command. Synchronous once it is loaded. */
  load(id: string): CommandClass | Promise<CommandClass> {
    return this.#loaded.get(id) ?? this.#load(id);
  }

  async #load(id: string): Promise<CommandClass> {
    const load = this.#loaders[id];
    if (load === undefined) throw new Error(`bug: no command ${id}`);
    const { default: command } = (await load()) as unknown as { default: CommandClass };
    command.id = id;
    this.#loaded.set(id, command);
    return command;
  }
}
