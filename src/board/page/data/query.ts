/** Responses of the server that stay current: a query loads again after each event that concerns it. */
import { useLayoutEffect, useMemo } from 'preact/hooks';

import type { BoardEvent } from '../../api.js';
import { listen, Refusal, request } from './connection.js';
import { Store, useStore } from './store.js';

export interface Loaded<T> {
  /** The last good answer. Undefined until the first. */
  readonly data?: T;
  /** Why the last request was refused. */
  readonly refusal?: Refusal;
}

class Query<T> {
  readonly loaded = new Store<Loaded<T>>({});
  private wanted = 0;
  private running: Promise<void> | undefined;

  constructor(
    private readonly path: string,
    readonly concerns: (event: BoardEvent) => boolean,
  ) {}

  /** Resolves when an answer is here that was requested after this call. */
  async load(): Promise<void> {
    this.wanted++;
    this.running ??= this.run().finally(() => (this.running = undefined));
    await this.running;
  }

  private async run(): Promise<void> {
    for (let requested = 0; requested !== this.wanted;) {
      requested = this.wanted;
      try {
        this.loaded.set({ data: await request<T>(this.path) });
      } catch (error) {
        if (error instanceof Refusal) this.loaded.set({ ...this.loaded.get(), refusal: error });
        else return;
      }
    }
  }
}

const activeQueries = new Set<Query<unknown>>();

listen((event) => void refresh(event));

/** Loads the active queries again that an event concerns. */
export async function refresh(event: BoardEvent | 'everything'): Promise<void> {
  const stale = [...activeQueries].filter(
    (query) => event === 'everything' || query.concerns(event),
  );
  await Promise.all(stale.map((query) => query.load()));
}

/** `concerns` must not depend on anything but `path`. */
export function useQuery<T>(path: string, concerns: (event: BoardEvent) => boolean): Loaded<T> {
  const query = useMemo(() => new Query<T>(path, concerns), [path]);
  useLayoutEffect(() => {
    activeQueries.add(query);
    void query.load();
    return () => void activeQueries.delete(query);
  }, [query]);
  return useStore(query.loaded);
}
