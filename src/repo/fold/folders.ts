/**
 * Folder moves of a repository, loaded from the index on first use. `crdt/tree` decides which move
 * counts when several would form a cycle.
 */
import { decodeCanonical } from '../../core/encoding/canonical.js';
import { flag, hex, record, text } from '../../core/encoding/codec.js';
import { stamp, stampLog, stampTime } from '../../core/model/hlc.js';
import type { NodeId } from '../../core/model/ids.js';
import { FolderMoves, type FolderMove, type Placement } from '../../crdt/tree.js';
import type { History } from '../history/history.js';
import { key, parseFolderMoveKey, type Tables } from '../index/tables.js';

/** The key has the move's stamp. */
export const FOLDER_MOVE = record('folder move', {
  node: hex('folder', 16),
  parent: hex('parent', 16),
  name: text('name'),
  live: flag,
});

export class FolderMoveStore {
  private moves: FolderMoves | null = null;

  constructor(
    private readonly tables: Tables,
    private readonly history: History,
    private readonly createdUnder: (node: NodeId) => Placement | null,
  ) {}

  /**
   * Adds folder moves, or new verdicts on known ones. Returns the folders that have moved as a
   * result.
   */
  put(moves: readonly FolderMove[]): ReadonlyMap<NodeId, Placement> {
    const all = this.loaded();
    for (const move of moves) {
      const log = this.history.log(stampLog(move.at))?.number ?? 0;
      this.tables.write(key.folderMove(stampTime(move.at), log), FOLDER_MOVE, move);
    }
    const changed = new Map<NodeId, Placement>();
    for (const node of all.put(moves)) {
      const placement = all.placement(node);
      if (placement !== null) changed.set(node, placement);
    }
    return changed;
  }

  placement(node: NodeId): Placement | null {
    return this.loaded().placement(node);
  }

  /** Clears the cache, because another process may have changed the index. */
  refresh(): void {
    this.moves = null;
  }

  private loaded(): FolderMoves {
    if (this.moves !== null) return this.moves;
    this.moves = new FolderMoves(this.createdUnder, storedFolderMoves(this.tables, this.history));
    return this.moves;
  }
}

/** All moves of folders, also void ones, oldest first. */
export function storedFolderMoves(tables: Tables, history: History): readonly FolderMove[] {
  return Array.from(tables.prefix(key.table('folderMove')), ([at, bytes]) => {
    const { time, log } = parseFolderMoveKey(at);
    const move = FOLDER_MOVE.decode(decodeCanonical(bytes));
    return { ...move, at: stamp(time, history.logOfNumber(log)) };
  });
}
