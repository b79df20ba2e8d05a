/** A connection to IndexedDB that opens on first use, and again after the browser has closed it. */
import { deleteDB, openDB, type DBSchema, type IDBPDatabase } from 'idb';

import { BOARD_PATH } from './scope.js';

export class ReopeningDatabase<Schema extends DBSchema> {
  private readonly name: string;
  private opening: Promise<IDBPDatabase<Schema>> | null = null;

  constructor(
    name: string,
    private readonly createStores: (database: IDBPDatabase<Schema>) => void,
    /** Called if the browser closes the database, as when it deletes the site's data. */
    private readonly onLost?: () => void,
  ) {
    this.name = `wn-${name} ${BOARD_PATH}`;
  }

  async use<T>(work: (database: IDBPDatabase<Schema>) => Promise<T>): Promise<T> {
    this.opening ??= openDB<Schema>(this.name, 1, {
      upgrade: this.createStores,
      // Another tab wants to delete the database.
      blocking: () => this.close(),
      terminated: () => {
        this.opening = null;
        this.onLost?.();
      },
    });
    try {
      return await work(await this.opening);
    } catch (error) {
      // After some errors, Safari and Firefox refuse all work on the same connection.
      this.close();
      throw error;
    }
  }

  async delete(): Promise<void> {
    this.close();
    await deleteDB(this.name);
  }

  private close(): void {
    this.opening?.then(
      (database) => database.close(),
      () => undefined,
    );
    this.opening = null;
  }
}
