/** What the working directory knows of a Git checkout around it. */

/** A file of Git's attributes outside the working directory. */
export interface OuterAttributesFile {
  /** Path from the folder where the patterns start to the working directory. */
  readonly place: string;
  readonly text: string;
  /** True if it is stronger than the files inside the working directory. */
  readonly overrides: boolean;
}

/** What Git's files outside the working directory say about its filters. */
export interface GitSettings {
  /** The weakest first. Empty outside a work tree. */
  attributes(): readonly OuterAttributesFile[];
  /** The commands of each filter that Git's configuration defines, by the filter's name. */
  filterCommands(): ReadonlyMap<string, string>;
  /** Asks Git for the attribute `filter` of each path. Null outside a work tree, or without Git. */
  filtersOf(paths: readonly string[]): ReadonlyMap<string, string> | null;
}

/** The Git work tree that the working directory may be in. */
export interface GitCheckout {
  /** Changes when Git switches branches, pulls or resets. '' outside a work tree. */
  position(): string;
  /**
   * The version of a file that Git has checked out since that position; without `text` if that commit
   * lacks the file. Null if Git has checked out nothing. `on disk` if Git may have written any text.
   */
  versionPutSince(position: string, file: string): { readonly text?: string } | 'on disk' | null;
}
