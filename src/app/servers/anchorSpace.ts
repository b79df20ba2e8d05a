/** Shares an anchor's disk among its workspaces: their sizes, their quotas, and the spare file. */
import { showId, type WorkspaceId } from '../../core/model/ids.js';
import type { Clock } from '../../core/ports.js';
import type { Room, RoomPort } from '../../core/model/room.js';
import {
  diskSpaceAt,
  folderBytes,
  roomOnDisk,
  updateAnchorSpareFile,
} from '../../node/disk/room.js';
import { metricLabel, type SpaceGauges } from '../../node/net/metrics.js';
import { quotaOf, type AnchorConfig } from './anchorConfig.js';
import type { AnchorFolder } from './anchorFolder.js';

/** A size is measured again after a pause of this many times the time that measuring took. */
const MEASURING_PAUSE_FACTOR = 100;
const MEASURING_PAUSE_MS_MIN = 200;

interface Size {
  /** As measured, plus what was written since. */
  bytes: number;
  readonly validUntilMs: number;
}

export class AnchorSpace {
  private readonly sizes = new Map<WorkspaceId, Size>();

  constructor(
    private readonly folder: AnchorFolder,
    private readonly clock: Clock,
    private readonly config: () => AnchorConfig,
  ) {}

  roomOf(workspace: WorkspaceId): RoomPort {
    return {
      read: () => this.read(workspace),
      noteWrite: (bytes) => {
        const size = this.sizes.get(workspace);
        if (size !== undefined) size.bytes += bytes;
      },
      updateSpareFile: this.updateSpareFile,
    };
  }

  readonly updateSpareFile = (): void => updateAnchorSpareFile(this.folder.root);

  /** Call this after a purge or a removal. */
  forgetSize(workspace: WorkspaceId): void {
    this.sizes.delete(workspace);
  }

  gauges(): SpaceGauges {
    const workspaces = this.folder.hosted().map((workspace) => ({
      workspace: metricLabel(showId(workspace)),
      bytes: this.bytesOf(workspace),
      quotaBytes: quotaOf(this.config(), workspace),
    }));
    return { ...diskSpaceAt(this.folder.root), workspaces };
  }

  private read(workspace: WorkspaceId): Room {
    // An operator may have mounted another disk for one workspace.
    const onDisk = roomOnDisk(this.folder.locate(workspace).data);
    const quotaBytes = quotaOf(this.config(), workspace);
    const left = quotaBytes === null ? Infinity : quotaBytes - this.bytesOf(workspace);
    if (left < onDisk.largeBytes) return { largeBytes: left, smallBytes: left, quotaBytes };
    return { ...onDisk, smallBytes: Math.min(left, onDisk.smallBytes) };
  }

  private bytesOf(workspace: WorkspaceId): number {
    const startMs = this.clock.monotonicMs();
    if (startMs >= (this.sizes.get(workspace)?.validUntilMs ?? 0)) this.sizes.delete(workspace);
    return this.sizes.getOrInsertComputed(workspace, () => {
      const bytes = folderBytes(this.folder.locate(workspace).data);
      const nowMs = this.clock.monotonicMs();
      const pauseMs = Math.max(MEASURING_PAUSE_MS_MIN, (nowMs - startMs) * MEASURING_PAUSE_FACTOR);
      return { bytes, validUntilMs: nowMs + pauseMs };
    }).bytes;
  }
}
