/**
 * Stores the offline copy in IndexedDB. The first view reads only the buckets, which are few and have
 * no texts. Unsent changes are in another database, so that this one can be deleted at any time.
 * After a purge it is deleted whole, because a browser may keep deleted records in its files.
 */
import type { DBSchema } from 'idb';

import type { Card } from '../../api.js';
import { ReopeningDatabase } from './database.js';
import { deletePictures } from './pictures.js';
import type { CopyState, CopyStorage, StoredBucket } from './workspaceCopy.js';

interface CopySchema extends DBSchema {
  state: { key: 'state'; value: CopyState };
  /** As JSON, which a browser reads faster than its own form of objects. */
  buckets: { key: number; value: string };
  cards: { key: string; value: Card };
}

const database = new ReopeningDatabase<CopySchema>('copy', (created) => {
  created.createObjectStore('state');
  created.createObjectStore('buckets');
  created.createObjectStore('cards', { keyPath: 'id' });
});

export const copyDatabase: CopyStorage = {
  load: () =>
    database.use(async (open) => {
      const reading = open.transaction(['state', 'buckets']);
      const [state, buckets] = await Promise.all([
        reading.objectStore('state').get('state'),
        reading.objectStore('buckets').getAll(),
        reading.done,
      ]);
      return {
        state: state ?? null,
        buckets: buckets.map((json) => JSON.parse(json) as StoredBucket),
      };
    }),
  card: (id) => database.use((open) => open.get('cards', id)),
  allCards: () => database.use((open) => open.getAll('cards')),
  write: ({ state, buckets = [], cards = [], removed = [] }) =>
    database.use(async (open) => {
      const writing = open.transaction(['state', 'buckets', 'cards'], 'readwrite');
      const texts = writing.objectStore('cards');
      await Promise.all([
        writing.done,
        state && writing.objectStore('state').put(state, 'state'),
        ...buckets.map((bucket) =>
          writing.objectStore('buckets').put(JSON.stringify(bucket), bucket.number),
        ),
        ...removed.map((id) => texts.delete(id)),
        ...cards.map((card) => texts.put(card)),
      ]);
    }),
  async delete() {
    await Promise.all([database.delete(), deletePictures()]);
  },
};
