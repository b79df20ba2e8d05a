/**
 * The types of the library that programs import: `import { openWorkspace } from '@wn-sync/wn'`. The
 * build publishes this file as its type declarations. A method returns what the command of the same
 * name prints with `--json`. It throws an `Error` with a `code` and usually a `hint`.
 */

export interface Workspace {
  /** The folder with the files. Write to them with any program. */
  readonly root: string;
  /** Changes on disk that aren't committed. */
  status(): Promise<readonly FileChange[]>;
  /** A committed file, or null. */
  read(path: string): Promise<WorkspaceFile | null>;
  /** The files that a query finds, as in `wn list`: `tasks/ status=todo`. Without one: all. */
  list(query?: string): Promise<readonly FoundFile[]>;
  commit(options?: CommitRequest): Promise<CommitAnswer>;
  /** Changes fields of a file, with assignments as in `wn set`: `status=done`, `build++`. */
  set(path: string, assignments: readonly string[], options?: SetRequest): Promise<SetAnswer>;
  /** Exchanges commits with the remotes of these names, or with all. */
  sync(remotes?: readonly string[]): Promise<SyncAnswer>;
  /**
   * Makes this device the only owner of a task, and updates the files with the work of earlier
   * owners. Throws `conflict` if somebody else has it.
   */
  claim(path: string, options?: ClaimRequest): Promise<Claim>;
  /** Yields each change to a file, whoever made it. Ends when `signal` is aborted. */
  watch(options?: WatchRequest): AsyncIterable<SeenChange>;
  /** Queues a command for the workers of the workspace. */
  submitJob(command: readonly string[]): Promise<JobAnswer>;
  /** Queues a script of the workspace, such as `release.js`, whose steps are recorded. */
  submitScript(path: string, input?: Readonly<Record<string, unknown>>): Promise<JobAnswer>;
  job(name: string): Promise<JobAnswer>;
  /** Waits for running calls, and closes the repository. */
  close(): Promise<void>;
}

export interface FileChange {
  readonly path: string;
  readonly change: 'added' | 'modified' | 'deleted' | 'moved';
  /** The old path of a moved file. */
  readonly from?: string;
}

export interface FoundFile {
  readonly id: string;
  readonly path: string;
  /** The front matter. */
  readonly fields: Readonly<Record<string, unknown>>;
}

export interface WorkspaceFile extends FoundFile {
  /** The text below the front matter; null for folders and binary files. */
  readonly body: string | null;
}

export interface SetRequest {
  readonly message?: string;
  /** Lets the consensus group decide. Then `build++` gives each caller the next number. */
  readonly strong?: boolean;
  /** With `strong`: conditions such as `a.md#owner=ann`. If one is false, the call fails with `conflict`. */
  readonly expect?: readonly string[];
  /** The token of a claim that must still hold; `WN_TOKEN` by default. */
  readonly token?: number;
}

export interface SetAnswer extends CommitAnswer {
  /** The values that the group gave to fields changed with `++`, `--`, `+=` or `-=`. */
  readonly values?: Readonly<Record<string, unknown>>;
  /** Values that the group had decided before this change, each with its author. */
  readonly replaced?: readonly {
    readonly field: string;
    readonly value: unknown;
    readonly device: string;
    readonly deviceName: string | null;
    readonly time: string;
  }[];
}

export interface CommitRequest extends SetRequest {
  /** Only changes at or below these paths. */
  readonly paths?: readonly string[];
}

export interface CommitAnswer {
  /** Null if nothing had changed. */
  readonly commit: string | null;
  readonly ops: number;
  /** Files that were left out. */
  readonly refused: readonly { readonly path: string; readonly why: string }[];
  readonly claimed?: readonly ClaimedByOther[];
  /** Named paths that a rule ignores. */
  readonly ignored?: readonly { readonly path: string; readonly why: string }[];
  /** Files in which somebody else changed the same place. `wn conflicts` shows both versions. */
  readonly clashing?: readonly string[];
}

/** A file that this device changed while another device has claimed it. The change counts. */
export interface ClaimedByOther {
  readonly path: string;
  readonly owner: string;
  readonly ownerName: string | null;
}

export interface SyncAnswer {
  readonly remotes: readonly {
    readonly name: string;
    readonly ok: boolean;
    readonly sent: number;
    readonly received: number;
    /** Present if the remote has the commits, but couldn't write files or run its hook. */
    readonly files?: {
      /** The first 20 of `total`. */
      readonly unwritten: readonly { readonly path: string; readonly why: string }[];
      readonly total: number;
      readonly failure: string | null;
    };
    readonly error?: { readonly code: string; readonly message: string; readonly hint?: string };
  }[];
  /** How many files were written. */
  readonly applied: number;
  /** How many conflicts are open. */
  readonly conflicts: number;
  readonly claimed?: readonly ClaimedByOther[];
  /** Present if this copy or a remote refused commits, with one entry for each log. */
  readonly refusedCommits?: readonly {
    /** A remote's name, or `here`. */
    readonly from: string;
    readonly by: string;
    readonly commit: string | null;
    readonly deviceName: string | null;
    readonly count: number;
    readonly why: string;
    readonly hint: string;
  }[];
  /** Present if this copy isn't whole, or the others don't accept its work. */
  readonly gaps?: readonly {
    readonly kind: string;
    /** What happened, and what to do. */
    readonly message: string;
    readonly remote?: string;
  }[];
  /** Warnings, such as that files of a storage have disappeared. */
  readonly note?: string;
}

export interface ClaimRequest {
  /** How long the claim lasts unless it is renewed; ten minutes by default. */
  readonly leaseMs?: number;
  /** How long to wait if the task is taken; not at all by default. */
  readonly waitMs?: number;
}

export interface Claim {
  readonly path: string;
  /** The fencing token: pass it to whatever the owner changes. */
  readonly token: number;
  /** When it ends, in ISO 8601. */
  readonly until: string;
  renew(): Promise<Claim>;
  /** Sends your commits to the next owner, then gives up the claim. Uncommitted changes stay here. */
  release(): Promise<void>;
}

export interface WatchRequest {
  /** As in `list`. Without one: all files. */
  readonly query?: string;
  readonly signal?: AbortSignal;
}

export interface SeenChange {
  readonly path: string;
  readonly change: string;
  /** The name of the device that made the change. Null for a file that matched from the start. */
  readonly byName: string | null;
  readonly time: string | null;
}

export interface JobAnswer {
  readonly job: string;
  readonly state: string;
  /** What the job waits for besides a free worker, or why no worker will run it. */
  readonly waits?: string;
  readonly attempt: number;
}

export interface OpenOptions {
  /** Environment variables to use instead of `process.env`, such as `WN_HOME` and proxies. */
  readonly env?: Readonly<Record<string, string | undefined>>;
  /** Gets what a command would warn of, such as a file that a query left out. By default, `process.emitWarning`. */
  readonly onWarning?: (text: string) => void;
}

/** Opens the workspace that a folder is in. Throws `no_repository`. */
export type OpenWorkspace = (folder: string, options?: OpenOptions) => Promise<Workspace>;
