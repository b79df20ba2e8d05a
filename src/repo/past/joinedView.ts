/** One view of a release's parts. Each path shows the part with the longest path at or above it. */
import type { NodeId } from '../../core/model/ids.js';
import { TextDocumentStore } from '../fold/documents.js';
import { Fold } from '../fold/fold.js';
import { copyNodeWith, type NodeRecord } from '../fold/node.js';
import type { NodeOp } from '../fold/nodeOps.js';
import type { History } from '../history/history.js';
import type { ReplicaState } from '../replicaState.js';
import { View, type ViewEntry } from '../view.js';
import type { StateAtMoment } from './past.js';

export interface StatePart {
  readonly path: string;
  readonly state: StateAtMoment;
}

/** `parts` is sorted by path, and begins with ''. `history` has the commits of all parts. */
export function joinStates(
  replica: ReplicaState,
  history: History,
  parts: readonly StatePart[],
): Pick<StateAtMoment, 'view' | 'fold'> {
  const sources = new PartSources(parts, replica.view);
  const fold = new JoinedFold(replica, history, sources);
  return { fold, view: new JoinedView(replica, history, fold, sources) };
}

/** The folders above a path, beginning with the nearest, and ending with ''. */
export function* foldersAbove(path: string): Generator<string> {
  for (let at = path; at !== '';) yield (at = at.slice(0, Math.max(0, at.lastIndexOf('/'))));
}

/** Knows from which part each path and each worknode is read. */
class PartSources {
  private readonly byPath: ReadonlyMap<string, StateAtMoment>;
  private readonly below = new Map<string, StatePart[]>();
  private readonly states: readonly StateAtMoment[];
  private readonly showing = new Map<NodeId, StateAtMoment | null>();

  constructor(
    parts: readonly StatePart[],
    private readonly present: View,
  ) {
    this.byPath = new Map(parts.map(({ path, state }) => [path, state]));
    this.states = [...new Set(this.byPath.values())];
    for (const part of parts)
      for (const folder of foldersAbove(part.path))
        this.below.getOrInsertComputed(folder, () => []).push(part);
  }

  partsBelow(path: string): readonly StatePart[] {
    return this.below.get(path) ?? [];
  }

  ofRegion(path: string): StateAtMoment {
    return this.byPath.get(path) ?? this.ofRegion(foldersAbove(path).next().value as string);
  }

  /** A part brings the folders above it that the others lack. */
  ofPath(path: string): StateAtMoment {
    const own = this.ofRegion(path);
    const inner = this.partsBelow(path);
    if (inner.length === 0 || path === '' || own.view.entry(path)?.type === 'folder') return own;
    return inner.find((part) => part.state.view.entry(part.path) !== null)?.state ?? own;
  }

  /** Null if the release doesn't show the worknode. */
  showingNode(node: NodeId): StateAtMoment | null {
    return this.showing.getOrInsertComputed(node, () => {
      const shows = (state: StateAtMoment): boolean => {
        const path = state.view.pathOf(node);
        return path !== null && this.ofPath(path) === state;
      };
      // Asking an old part would take a file of the builds back through all of them.
      const path = this.present.pathOf(node);
      if (path !== null && shows(this.ofRegion(path))) return this.ofRegion(path);
      return this.states.findLast(shows) ?? null;
    });
  }

  /** For a hidden worknode, prefers a part that hides it, too. */
  ofNode(node: NodeId): StateAtMoment {
    const { states } = this;
    return (
      this.showingNode(node) ?? states.find(({ fold }) => !fold.node(node).shown) ?? states[0]!
    );
  }

  /** Spares the search for worknodes that were found by their path. */
  noted(entry: ViewEntry): ViewEntry {
    const state = this.ofPath(entry.path);
    for (const node of entry.united) this.showing.set(node, state);
    return entry;
  }
}

class JoinedView extends View {
  constructor(
    { blobs, ws }: ReplicaState,
    history: History,
    fold: Fold,
    private readonly sources: PartSources,
  ) {
    super(history, fold, blobs, ws);
  }

  override entry(path: string): ViewEntry | null {
    const found = this.sources.ofPath(path).view.entry(path);
    return found && this.sources.noted(found);
  }

  override children(path: string): readonly ViewEntry[] | null {
    const { sources } = this;
    const own = sources
      .ofRegion(path)
      .view.children(path)
      ?.map((entry) => [entry.path, entry] as const);
    const inner = sources.partsBelow(path);
    if (own === undefined && (inner.length === 0 || this.entry(path)?.type !== 'folder'))
      return null;
    const entries = new Map<string, ViewEntry | null>(own);
    const depth = path === '' ? 1 : path.split('/').length + 1;
    for (const step of inner.map((part) => part.path.split('/', depth).join('/')))
      entries.set(step, this.entry(step));
    const all = [...entries.values()].flatMap((entry) => (entry ? sources.noted(entry) : []));
    return inner.length === 0 ? all : all.sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  override *walk(path = ''): Iterable<ViewEntry> {
    const { sources } = this;
    if (sources.partsBelow(path).length === 0) {
      for (const entry of sources.ofRegion(path).view.walk(path)) yield sources.noted(entry);
      return;
    }
    for (const entry of this.children(path) ?? []) {
      yield entry;
      if (entry.type === 'folder') yield* this.walk(entry.path);
    }
  }

  override namedIn(path: string, name: string): readonly NodeId[] {
    return this.sources.ofPath(path === '' ? name : `${path}/${name}`).view.namedIn(path, name);
  }

  override entryOf(node: NodeId): ViewEntry | null {
    return this.sources.showingNode(node)?.view.entryOf(node) ?? null;
  }

  override latestOps(node: NodeId): Iterable<NodeOp> {
    return this.sources.ofNode(node).view.latestOps(node);
  }
}

class JoinedFold extends Fold {
  override readonly documents: TextDocumentStore;

  constructor(
    { ports }: ReplicaState,
    history: History,
    private readonly sources: PartSources,
  ) {
    super(history, ports.diamondTypes);
    const documents = new TextDocumentStore(history, this.groups, ports.diamondTypes, (node) =>
      this.node(node),
    );
    this.documents = Object.assign(
      documents,
      readersOfTexts((node) => sources.ofNode(node).fold.documents),
    );
  }

  override node(id: NodeId): NodeRecord {
    const record = this.sources.ofNode(id).fold.node(id);
    // Each part has the worknode at a path that belongs to another part.
    const isMasked = record.shown && this.sources.showingNode(id) === null;
    return isMasked ? copyNodeWith(record, { shown: false }) : record;
  }
}

/** All that reads the text of one worknode. */
type TextReaders = Pick<
  TextDocumentStore,
  | 'text'
  | 'storedBytes'
  | 'savedStart'
  | 'textAt'
  | 'textAfter'
  | 'textByRules'
  | 'edited'
  | 'clashes'
  | 'clashesAt'
  | 'basesOf'
  | 'ops'
>;

function readersOfTexts(of: (node: NodeId) => TextReaders): TextReaders {
  return {
    text: (node, ...rest) => of(node).text(node, ...rest),
    storedBytes: (node, ...rest) => of(node).storedBytes(node, ...rest),
    savedStart: (node, ...rest) => of(node).savedStart(node, ...rest),
    textAt: (node, ...rest) => of(node).textAt(node, ...rest),
    textAfter: (node, ...rest) => of(node).textAfter(node, ...rest),
    textByRules: (node, ...rest) => of(node).textByRules(node, ...rest),
    edited: (node, ...rest) => of(node).edited(node, ...rest),
    clashes: (node) => of(node).clashes(node),
    clashesAt: (node, ...rest) => of(node).clashesAt(node, ...rest),
    basesOf: (node, ...rest) => of(node).basesOf(node, ...rest),
    ops: (node, ...rest) => of(node).ops(node, ...rest),
  };
}
