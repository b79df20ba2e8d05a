/** A way to reach other devices of a workspace, and to be reached by them. */
import type { WnError } from '../../../core/errors.js';
import type { DeviceId } from '../../../core/model/ids.js';
import type { SecureChannel } from '../../../core/ports.js';
import type { Connection } from '../../../node/net/connection.js';
import type { HostPort } from '../../../node/net/tcp.js';
import type { WayName } from '../../live/followSessions.js';
import type { LiveWorkspace } from '../../live/liveWorkspace.js';
import type { Context } from '../../workspace/context.js';

export interface Way {
  readonly name: WayName;
  /** The head start of the other ways. It ends once those with less delay have failed. */
  readonly delayMs?: number;
  /** Resolves once the device has proven its key. Throws `unreachable`. */
  dial(device: DeviceId, signal: AbortSignal): Promise<Connection>;
  /** False if a dial would fail at once. Absent for a way that can search for any device. */
  knows?(device: DeviceId): boolean;
  /** Gets the other members at the start, and after each change. */
  setMembers?(members: readonly DeviceId[]): void;
  /** Called after sleep, and when this machine's addresses have changed. */
  networkChanged?(): void;
  close(): Promise<void>;
}

/** What a way gets from the workspace that it serves. */
export interface WayHost {
  /** Interrupted when the workspace closes. */
  readonly context: Context;
  readonly live: LiveWorkspace;
  /** The secret of the device that works in this workspace. */
  readonly seed: Uint8Array;
  /** The address of `--listen`, at which the process answers for all workspaces. */
  readonly listen: HostPort | null;
  /** Serves a caller, and closes its channel. Resolves when the caller has left. Never rejects. */
  answer(channel: SecureChannel, from: string, way: WayName): Promise<void>;
  /** Says that earlier dials may succeed now. */
  wake(): void;
  /** Says in which local networks a member is announced now. */
  announced(device: DeviceId, networks: readonly string[]): void;
  /** Says why a way doesn't work, or with null that it works again. */
  report(way: WayName, error: WnError | null): void;
}

export interface DialledConnection {
  readonly connection: Connection;
  readonly way: WayName;
  /** Resolves if a direct way succeeds later, while this connection is open. Never rejects. */
  readonly better?: Promise<DialledConnection | null>;
}
