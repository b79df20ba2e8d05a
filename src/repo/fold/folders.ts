/**
 * Folder moves of a repository, loaded from the index on first use. `crdt/tree` decides which move
 * counts when several would form a cycle.
 */
import { fromHex, toHex } from '../../core/bytes.js';
import { asArray, decodeCanonical, encodeCanonical } from '../../core/encoding/canonical.js';
import { stamp, stampLog, stampTime } from '../../core/model/hlc.js';
import type { NodeId } from '../../core/model/ids.js';
import { FolderMoves, type FolderMove, type Placement } from '../../crdt/tree.js';
import type { History } from '../history/history.js';
import { key, parseFolderMoveKey, type Tables } from '../index/tables.js';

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
      this.tables.put(
        key.folderMove(stampTime(move.at), log),
        encodeCanonical([fromHex(move.node), fromHex(move.parent), move.name, move.live]),
      );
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

  /** Live moves without effect, because each would have put a folder into itself. */
  skipped(): readonly FolderMove[] {
    return this.loaded().skipped();
  }

  /** Clears the cache, because another process may have changed the index. */
  refresh(): void {
    this.moves = null;
  }

  private loaded(): FolderMoves {
    if (this.moves !== null) return this.moves;
    const known: FolderMove[] = [];
    for (const [at, bytes] of this.tables.prefix(key.table('folderMove'))) {
      const { time, log } = parseFolderMoveKey(at);
      const [node, parent, name, live] = asArray(decodeCanonical(bytes), 'folder move', 4);
      known.push({
        node: toHex(node as Uint8Array),
        parent: toHex(parent as Uint8Array),
        name: name as string,
        live: live === true,
        at: stamp(time, this.history.logOfNumber(log)),
      });
    }
    this.moves = new FolderMoves(this.createdUnder, known);
    return this.moves;
  }
}
