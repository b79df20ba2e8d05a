/** What the layers below the command line know of a command that runs in the warm process. */

export interface WarmRun {
  /** Ends the command as Ctrl-C would, so that its client runs it cold. Call it before any change. */
  handBack(why: string): never;
  /** Call this when the command has opened its repository as `shared.session`. May hand it back. */
  noteOpened(): Promise<void>;
  /**
   * Call this before each signature and exchange. The command can't be handed back afterwards, because
   * a second run would repeat it, or not report it. Throws `interrupted` if the client is gone.
   */
  noteEffect(): void;
  /**
   * Call this before the commit of an exchange with these remotes, or with all. Hands the command
   * back unless each of them is known to ask nothing.
   */
  beforeExchange(names: readonly string[] | null): Promise<void>;
  /** The same for a command that is going to ask the consensus group. */
  beforeRequests(): void;
  /** Call this before a login that may ask. Hands the command back unless one of those two has passed. */
  beforeLogin(): void;
  /** Gives text to the client's pager. */
  page(chunks: Iterable<string | Uint8Array> | AsyncIterable<string | Uint8Array>): Promise<void>;
}
