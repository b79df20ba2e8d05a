/** Output of a scripted case, filtered by level. Nested commands are indented. */
const LEVELS = ['DEBUG', 'INFO', 'WARN', 'ERROR', 'FATAL', 'NONE'] as const;
export type Level = (typeof LEVELS)[number];

export class Output {
  level: Level = 'DEBUG';
  #text = '';

  /** At NONE, only errors are printed. */
  get isQuiet(): boolean {
    return this.level === 'NONE';
  }

  write(text: string): void {
    if (!this.isQuiet) this.#text += text;
  }

  indented(run: () => void): void {
    const before = this.#text;
    this.#text = '';
    run();
    const lines = this.#text.split('\n');
    if (lines.at(-1) === '') lines.pop();
    this.#text = before + lines.map((line) => `  ${line}\n`).join('');
  }

  take(): string {
    const text = this.#text;
    this.#text = '';
    return text;
  }
}

export function toLevel(name: string): Level {
  const level = LEVELS.find((known) => known === name.toUpperCase());
  if (level === undefined) throw new Error(`log levels must be either of [${LEVELS.join(' ')}]`);
  return level;
}
