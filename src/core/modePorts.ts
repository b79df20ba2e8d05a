/** What the working directory knows of a path's owner and permissions. */

export interface ClosedMode {
  /** Set if somebody has chosen this mode or its group, so that it stays when the path becomes private. */
  readonly isOwn?: boolean;
  /** Set if the path had such a mode under a version for which that didn't make it private. */
  readonly isFromEarlierVersion?: boolean;
}

/**
 * What keeps an account from reading a path although its `stat` isn't private: an access list, a mode
 * such as 000, a mode such as 640 with another group than a new file gets in that folder, or only the umask.
 */
export type Restriction = 'access list' | 'locked' | 'group' | 'umask';

/** A path's own access list, and the one that a folder gives to new paths: Linux's bytes, in base64. */
export interface AccessLists {
  readonly access?: string | undefined;
  readonly default?: string | undefined;
}

export interface Ownership {
  readonly uid: number;
  readonly gid: number;
  readonly mode: number;
  /** A `stat` doesn't read these; `WorkDir.ownershipOf` does. */
  readonly lists?: AccessLists | undefined;
  /** See `ClosedMode`. */
  readonly isFromEarlierVersion?: boolean;
  /** Set if the path was private, and its access list shut an account out. */
  readonly isPrivateByList?: true | undefined;
  /** Set if the owner is another account than that of this process. */
  readonly isOthers?: true;
}
