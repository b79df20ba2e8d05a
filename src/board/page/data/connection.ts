/** Requests to the server, and the events that it sends. */
import type { BoardEvent, Problem } from '../../api.js';
import { Store } from './store.js';

const RETRY_MS = 2000;
/** The page has just loaded its data when the events first connect, so the reload can wait. */
const SETTLE_MS = 1000;

/** The server responded with an error. */
export class Refusal extends Error {
  constructor(
    readonly status: number,
    readonly code: string,
    message: string,
    readonly hint?: string,
  ) {
    super(message);
  }
}

/** Nobody answered. Whether the request arrived is unknown. */
export class Unreachable extends Error {}

export type ConnectionState = 'connected' | 'offline' | 'signed out';

export const connection = new Store<ConnectionState>('connected');

/** Posts `body` if there is one. Throws `Refusal` or `Unreachable`. */
export async function request<T>(path: string, body?: object): Promise<T> {
  const options = body && {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(body),
  };
  let response: Response;
  let answer: unknown;
  try {
    response = await fetch(`api/${path}`, options);
    answer = await response.json();
  } catch {
    disconnect();
    throw new Unreachable('the board is offline');
  }
  if (response.ok) return answer as T;
  if (response.status === 401) connection.set('signed out');
  const { code, message, hint } = (answer as Problem).error;
  throw new Refusal(response.status, code, message, hint);
}

/** `everything`: events may have been missed. */
type Listener = (event: BoardEvent | 'everything') => void;

const listeners = new Set<Listener>();
let source: EventSource | null = null;
let isFirst = true;
let retry: ReturnType<typeof setTimeout> | undefined;

export function listen(listener: Listener): () => void {
  listeners.add(listener);
  return () => void listeners.delete(listener);
}

function emit(event: BoardEvent | 'everything'): void {
  for (const listener of [...listeners]) listener(event);
}

export function connect(): void {
  clearTimeout(retry);
  source?.close();
  source = new EventSource('api/events');
  source.onopen = () => {
    connection.set('connected');
    setTimeout(() => emit('everything'), isFirst ? SETTLE_MS : 0);
    isFirst = false;
  };
  source.onmessage = ({ data }) => emit(JSON.parse(data as string) as BoardEvent);
  source.onerror = () => {
    disconnect();
    // An EventSource doesn't tell whether the server refused. A request does.
    request('workspace').catch(() => undefined);
  };
}

function disconnect(): void {
  source?.close();
  clearTimeout(retry);
  if (connection.get() === 'signed out') return;
  connection.set('offline');
  retry = setTimeout(connect, RETRY_MS);
}

addEventListener('offline', disconnect);
addEventListener('online', connect);
