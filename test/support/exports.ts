/** Made-up exports, in which a few rows change from one version to the next. */
import { Seeded } from '../sim/random.js';

export class Export {
  rows: string[] = [];
  readonly #random: Seeded;

  /** A row has about 50 bytes. The zero byte in front keeps a small export from being stored as text. */
  constructor(seed: number, bytes: number) {
    this.#random = new Seeded(seed);
    while (this.rows.length < bytes / 50) this.rows.push(this.newRow());
  }

  get bytes(): Buffer {
    return Buffer.from(`\0${this.rows.join('')}`);
  }

  newRow(): string {
    const number = (): number => this.#random.int(0, 99_999_999);
    return `${number()},customer ${number()},open,${number()},EUR,shop\n`;
  }

  /** Changes this share of the rows, and returns the next version. */
  change(share = 0.005): Buffer {
    for (let left = Math.ceil(share * this.rows.length); left > 0; left--)
      this.rows[this.#random.int(0, this.rows.length - 1)] = this.newRow();
    return this.bytes;
  }
}
