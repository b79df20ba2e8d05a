/**
 * Responses of the server that stay current: a query loads again after each event that concerns it.
 * While the server is out of reach, the offline copy answers.
 */
import { useLayoutEffect, useMemo, useRef } from 'preact/hooks';

import type { BoardEvent } from '../../api.js';
import {
  connectionStateStore,
  onServerEvent,
  ServerResponseError,
  fetchApi,
} from './connection.js';
import { answerFromCopy } from './offlineCopy.js';
import { Store, useStore } from './store.js';

/** How long an empty view waits for the server before it shows the offline copy. */
const PATIENCE_MS = 250;

/** True while a view shows the offline copy, because the server hasn't responded yet. */
export const isServerSlow = new Store(false);

export interface QueryState<T> {
  /** The last successful response. Undefined until the first arrives. */
  readonly data?: T;
  /** Why the last request was refused, or can't be answered offline. */
  readonly refusal?: ServerResponseError;
}

class Query<T> {
  readonly loaded = new Store<QueryState<T>>({});
  private wanted = 0;
  private running: Promise<void> | undefined;

  constructor(
    private readonly path: string | null,
    readonly concerns: (event: BoardEvent) => boolean,
    private readonly body: object | undefined,
  ) {}

  /** Reloads the data. Resolves only after a request that started after this call has ended. */
  async load(): Promise<void> {
    this.wanted++;
    this.running ??= this.run().finally(() => (this.running = undefined));
    await this.running;
  }

  private async run(): Promise<void> {
    for (let requested = 0; requested !== this.wanted;) {
      requested = this.wanted;
      if (this.path === null) return;
      if (connectionStateStore.get() === 'offline' || !(await this.askServer(this.path)))
        await this.askCopy(this.path);
    }
  }

  /** Returns false if the server didn't respond. */
  private async askServer(path: string): Promise<boolean> {
    const timer = setTimeout(
      () => void this.showCopyMeanwhile(path),
      isServerSlow.get() ? 0 : PATIENCE_MS,
    );
    try {
      this.loaded.set({ data: await fetchApi<T>(path, this.body) });
    } catch (error) {
      if (!(error instanceof ServerResponseError)) return false;
      this.loaded.set({ ...this.loaded.get(), refusal: error });
    } finally {
      clearTimeout(timer);
    }
    isServerSlow.set(false);
    return true;
  }

  private async showCopyMeanwhile(path: string): Promise<void> {
    const isBlank = (): boolean => Object.keys(this.loaded.get()).length === 0;
    if (!isBlank()) return;
    const answer = await answerFromCopy(path, this.body);
    if (!isBlank() || !('data' in answer)) return;
    this.loaded.set({ data: answer.data as T });
    isServerSlow.set(true);
  }

  private async askCopy(path: string): Promise<void> {
    const answer = await answerFromCopy(path, this.body);
    const { data } = this.loaded.get();
    if ('data' in answer) this.loaded.set({ data: answer.data as T });
    else if (data !== undefined) this.loaded.set({ data });
    else this.loaded.set({ refusal: new ServerResponseError(0, 'offline', answer.missing) });
  }
}

const activeQueries = new Set<Query<unknown>>();

onServerEvent((event) => void reloadAffectedQueries(event));

/** Reloads each active query whose data the event may have changed. */
export async function reloadAffectedQueries(event: BoardEvent | 'everything'): Promise<void> {
  const stale = [...activeQueries].filter(
    (query) => event === 'everything' || query.concerns(event),
  );
  await Promise.all(stale.map((query) => query.load()));
}

/**
 * Fetches `path`, and again after each event for which `concerns` is true. A new `concerns` takes
 * effect only when `path` changes. `body` is for a question that is too long for a URL. A null
 * `path` fetches nothing.
 */
export function useQuery<T>(
  path: string | null,
  concerns: (event: BoardEvent) => boolean,
  body?: object,
): QueryState<T> {
  const query = useMemo(() => new Query<T>(path, concerns, body), [path, JSON.stringify(body)]);
  useLayoutEffect(() => {
    activeQueries.add(query);
    void query.load();
    return () => void activeQueries.delete(query);
  }, [query]);
  return useStore(query.loaded);
}

/** Keeps the previous response while the one for a new path is on its way, so that nothing flickers. */
export function useLastData<T>({ data }: QueryState<T>): T | undefined {
  const last = useRef(data);
  return (last.current = data ?? last.current);
}

export function concernsFiles(event: BoardEvent): boolean {
  return 'cards' in event;
}

export function concernsFile(id: string): (event: BoardEvent) => boolean {
  return (event) => 'cards' in event && event.cards.includes(id);
}
