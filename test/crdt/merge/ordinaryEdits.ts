/**
 * Draws edits by two people at different places of a note or a YAML list, with the right result. A
 * file is a set of parts, and an edit sets properties of one part. So the right result has both
 * sides' properties, and needs no merge.
 */
import type { Seeded } from '../../sim/random.js';

type Kind = 'section' | 'paragraph' | 'list' | 'sentence' | 'item' | 'step';

interface Part {
  readonly id: number;
  readonly kind: Kind;
  readonly parent: number;
  /** The order among siblings. Old parts have whole numbers. */
  readonly rank: number;
  readonly text: string;
  /** The column at which a paragraph wraps, or a heading's level, or a step's command. */
  readonly style: number;
  readonly isDeleted?: true;
}

interface Edit {
  readonly changes: readonly (Partial<Part> & Pick<Part, 'id'>)[];
  /** Properties and gaps. If both sides claim one, no single result is right. */
  readonly claims: readonly string[];
  /** If two edits of one side share one of these, the saved text can't tell what happened. */
  readonly near: readonly string[];
}

export interface EditedFile {
  readonly path: string;
  readonly base: string;
  readonly sides: readonly [string, string];
  readonly right: string;
}

const ROOT = 0;
const UNWRAPPED = 1_000;
const COMMON = 'the a we to of and it is on for'.split(' ');
const SYLLABLES = 'ba ce di fo gu ha ke li mo nu pa re si to vu wa'.split(' ');

/** `size` is the number of sections, or half the number of steps. */
export function drawEditedFile(random: Seeded, type: 'md' | 'yml', size: number): EditedFile {
  const author = new Author(random);
  const parts = Array.from({ length: type === 'md' ? size : 2 * size }, (_, rank) =>
    author.write(type === 'md' ? 'section' : 'step', ROOT, rank),
  ).flat();
  for (;;) {
    const from = random.int(0, parts.length - 1);
    const [one, other] = [0, 1].map(() =>
      Array.from({ length: random.int(1, 2) }, () =>
        author.edit(parts, random.pick(parts.slice(Math.max(0, from - 3), from + 4))),
      ),
    ) as [Edit[], Edit[]];
    const isAmbiguous =
      hasRepeats([...one, ...other].flatMap(({ claims }) => claims)) ||
      [one, other].some((edits) => hasRepeats(edits.flatMap(({ near }) => [...new Set(near)])));
    const [base, first, second, right] = [[], one, other, [...one, ...other]].map((edits) =>
      print(applied(parts, edits), ROOT),
    ) as [string, string, string, string];
    // A part without children has vanished, and so has the place of the other side's edit.
    if (!isAmbiguous && ![first, second, right].some((text) => text.includes(EMPTY)))
      return { path: `file.${type}`, base, sides: [first, second], right };
  }
}

/** What a reader sees: the text without its line breaks in paragraphs, and its spacing. */
export function asRead(text: string): string {
  return text.replace(/(?<=[\w.]) *\n(?=\w)/g, ' ').replace(/\n+(?=#)|\n{3,}/g, '\n\n');
}

class Author {
  private lastId = ROOT;

  constructor(private readonly random: Seeded) {}

  /** A new part and its descendants. */
  write(kind: Kind, parent: number, rank: number): Part[] {
    const { random } = this;
    const id = (this.lastId += 1);
    const style = { section: 2, step: id }[kind as string] ?? random.pick([60, UNWRAPPED]);
    const text = this.words(kind === 'sentence' ? random.int(4, 11) : random.int(1, 3));
    const children = { section: 2, paragraph: 3, list: 3 }[kind as string] ?? 0;
    const kindOfChild = (): Kind =>
      kind === 'section'
        ? random.pick(['paragraph', 'paragraph', 'list'])
        : kind === 'list'
          ? 'item'
          : 'sentence';
    return [
      { id, kind, parent, rank, text, style },
      ...Array.from({ length: children }, (_, at) => this.write(kindOfChild(), id, at)).flat(),
    ];
  }

  edit(parts: readonly Part[], part: Part): Edit {
    const { random } = this;
    const { id, kind, parent, rank } = part;
    const gapsBeside = [-0.5, 0.5].map((step) => `gap ${parent} ${rank + step}`);
    const near = [...gapsBeside, `part ${id}`];
    const action = random.pick(['add', 'add', 'change', 'change', 'delete', 'move']);
    if (action === 'add') {
      const at = rank + random.pick([-0.5, 0.5]);
      const claims = [`gap ${parent} ${at}`];
      return { changes: this.write(kind, parent, at), claims, near: claims };
    }
    if (action === 'delete') {
      const inside = descendantsOf(parts, id).flatMap((each) => [
        ...['text', 'style', 'place'].map((property) => `${property} ${each.id}`),
        ...[-0.5, 0.5, 1.5, 2.5].map((gap) => `gap ${each.id} ${gap}`),
      ]);
      return { changes: [{ id, isDeleted: true }], claims: inside, near };
    }
    if (action === 'move') {
      const beside = random.pick(parts.filter((each) => each.kind === kind));
      const to = { parent: beside.parent, rank: beside.rank + random.pick([-0.5, 0.5]) };
      const gap = `gap ${to.parent} ${to.rank}`;
      const claims = [`place ${id}`, gap, ...gapsBeside];
      return { changes: [{ id, ...to }], claims, near: [...near, gap] };
    }
    if (kind === 'paragraph' || kind === 'list' || (kind === 'section' && random.bool())) {
      const style = kind === 'section' ? 1 : random.pick([36, 72, 100]);
      return { changes: [{ id, style }], claims: [`style ${id}`], near };
    }
    const words = part.text.split(' ');
    const text = words.toSpliced(random.int(1, words.length), random.int(0, 1), this.word());
    return { changes: [{ id, text: text.join(' ') }], claims: [`text ${id}`], near };
  }

  private words(count: number): string {
    const rest = Array.from({ length: count - 1 }, () =>
      this.random.chance(0.4) ? this.random.pick(COMMON) : this.word(),
    );
    return [this.word().replace(/^./, (letter) => letter.toUpperCase()), ...rest].join(' ');
  }

  private word(): string {
    return [0, 1, 2, 3].map(() => this.random.pick(SYLLABLES)).join('');
  }
}

function descendantsOf(parts: readonly Part[], id: number): readonly Part[] {
  return parts.flatMap((part) => {
    if (part.id === id) return part;
    return part.parent === id ? descendantsOf(parts, part.id) : [];
  });
}

function hasRepeats(names: readonly string[]): boolean {
  return new Set(names).size < names.length;
}

function applied(parts: readonly Part[], edits: readonly Edit[]): readonly Part[] {
  const byId = new Map(parts.map((part) => [part.id, part]));
  for (const change of edits.flatMap(({ changes }) => changes))
    byId.set(change.id, { ...byId.get(change.id)!, ...change });
  return [...byId.values()].filter((part) => !part.isDeleted).sort((a, b) => a.rank - b.rank);
}

const EMPTY = '<empty>';

function print(parts: readonly Part[], id: number): string {
  const children = parts.filter(({ parent }) => parent === id);
  const texts = children.map(({ id: child, kind, text, style }) => {
    if (kind === 'sentence') return `${text}.`;
    if (kind === 'item') return `- ${text}\n`;
    if (kind === 'step') return `- name: ${text}\n  command: bin/task${style % 3}\n`;
    const inside = print(parts, child);
    if (kind === 'section') return `${'#'.repeat(style)} ${text}\n\n${inside}`;
    return kind === 'list' ? inside : wrapped(inside, style);
  });
  const kind = children[0]?.kind;
  if (kind === undefined) return EMPTY;
  return texts.join(kind === 'sentence' ? ' ' : kind === 'item' || kind === 'step' ? '' : '\n');
}

function wrapped(text: string, width: number): string {
  const lines: string[] = [];
  for (const word of text.split(' ')) {
    const last = lines.at(-1);
    if (last === undefined || last.length + word.length >= width) lines.push(word);
    else lines[lines.length - 1] = `${last} ${word}`;
  }
  return `${lines.join('\n')}\n`;
}
