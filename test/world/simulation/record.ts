/** What people did in a simulated run, what they had seen, and what `wn` answered. */
import assert from 'node:assert/strict';
import type { Answer, Json } from '../../commands/machine.js';
import type { CopyState } from '../observer.js';
import type { SimMachine } from '../world.js';

/** `unknown`: the command was killed, still runs, or said that it doesn't know. */
export type Fate = 'done' | 'refused' | 'unknown';

export function fateOf(answer: Answer | null): Fate {
  if (answer === null || answer.failure?.code === 'unknown_outcome') return 'unknown';
  return answer.exit === 0 ? 'done' : 'refused';
}

export interface Write {
  /** Unique. It is the commit's message, and the value that is written. */
  readonly label: string;
  readonly by: string;
  readonly path: string;
  readonly kind: 'line' | 'status' | 'count' | 'tag' | 'delete';
  readonly level: 'ordinary' | 'token' | 'strong';
  /** The claim of a write with a token. */
  readonly claim: Claim | null;
  /** The labels that the author's copy held when the command began. */
  readonly saw: ReadonlySet<string>;
  /** The length of its strong log then. It also counts claims, which have no label. */
  readonly sawEntries: number;
  /** More than `saw` if a second process on that copy could fetch while the command began. */
  mayHaveSeen: (label: string) => boolean;
  fate: Fate;
}

export interface Claim {
  readonly by: string;
  readonly path: string;
  readonly token: number;
  /** A copy with this many entries of the strong log knows of the claim. */
  readonly entries: number;
  /** The labels that the holder's copy held when `wn claim` returned. */
  readonly beganWith: ReadonlySet<string>;
}

/** The group's write of a field, or its release. */
export interface Decision {
  readonly path: string;
  readonly field: string;
  /** Undefined for a release. */
  readonly value: unknown;
}

export class RunRecord {
  readonly writes = new Map<string, Write>();
  readonly claims: Claim[] = [];
  /** By a task's path: the labels that its holders have handed in. */
  readonly handedIn = new Map<string, Set<string>>();
  /** By a server's name: the labels that it is known to hold. */
  readonly pushed = new Map<string, Set<string>>();
  /** Each `number++ --strong`: the number that its caller got, or else its fate. */
  readonly draws: (number | Fate)[] = [];
  /** By the job's name. */
  readonly jobs = new Map<string, Fate>();
  /** Files that nobody has read yet. */
  readonly bundles: string[] = [];
  /** The device that lost its rights. Its writes may become void. */
  revoked: string | null = null;
  /** A version of a large file that its author has left to the remotes. */
  oldVersion: Readonly<Record<'path' | 'commit' | 'content', string>> | null = null;
  /** The devices whose stored files are damaged, and those that have healed since. */
  readonly damaged = new Set<SimMachine>();
  readonly healed = new Set<SimMachine>();
  haveFaultsEnded = false;
  /** What happened besides commands, such as faults. */
  readonly events: [atMs: number, text: string][] = [];

  constructor(private readonly nowMs: () => number) {}

  note(text: string): void {
    this.events.push([this.nowMs(), text]);
  }

  noteDraw(answer: Answer | null): void {
    const drawn = answer?.exit === 0 ? (answer.result.values.number as number) : fateOf(answer);
    const isNew = typeof drawn !== 'number' || !this.draws.includes(drawn);
    assert.ok(isNew, `property 2: ${drawn} was drawn twice`);
    this.draws.push(drawn);
  }

  /** The writes that a copy has and counts as valid, whether they show or not. */
  heldBy(state: CopyState): ReadonlySet<string> {
    const messages = state.log.filter(({ level, valid }) => level === 'local' && valid);
    const labels = [
      ...messages.map(({ msg }) => msg as string).filter((label) => !this.isDecision(label)),
      ...decisionsOf(state).map(({ value }) => value as string),
    ];
    return new Set(labels.filter((label) => this.writes.has(label)));
  }

  /** True if the write is an entry of the strong log, and not a commit. */
  isDecision(label: string): boolean {
    const write = this.writes.get(label);
    return write?.kind === 'status' && write.level !== 'ordinary';
  }

  wasDeleted(path: string | undefined): boolean {
    return [...this.writes.values()].some(
      (write) => write.kind === 'delete' && write.path === path,
    );
  }

  mayBeVoid(label: string): boolean {
    return this.writes.get(label)?.by === this.revoked && !this.isDecision(label);
  }
}

/** In the order of the strong log. */
export function decisionsOf({ log }: CopyState): readonly Decision[] {
  const entries = log.filter(({ level }) => level === 'strong');
  return entries.sort((a, b) => a.index - b.index).flatMap(({ wrote }): Json[] => wrote);
}

/** The line that a write of this kind adds. A repeated commit has a label of its own. */
export function lineOf({ label }: Pick<Write, 'label'>): string {
  return `- ${label.replace(/\+*$/, '')}\n`;
}

export function addAll<K>(sets: Map<K, Set<string>>, key: K, labels: Iterable<string>): void {
  sets.set(key, new Set([...(sets.get(key) ?? []), ...labels]));
}
