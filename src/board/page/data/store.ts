/** An observable value. Any code can set it, and the components that use it render again. */
import { useLayoutEffect, useReducer } from 'preact/hooks';

export class Store<T> {
  private readonly listeners = new Set<() => void>();

  constructor(private value: T) {}

  get(): T {
    return this.value;
  }

  set(value: T): void {
    if (Object.is(value, this.value)) return;
    this.value = value;
    for (const listener of [...this.listeners]) listener();
  }

  /** Returns a function that ends the subscription. */
  subscribe(listener: () => void): () => void {
    this.listeners.add(listener);
    return () => void this.listeners.delete(listener);
  }
}

/** Renders the component again when the value changes. */
export function useStore<T>(store: Store<T>): T {
  const [, renderAgain] = useReducer<number, void>((count) => count + 1, 0);
  const shown = store.get();
  useLayoutEffect(() => {
    // The value may have changed since the component was rendered.
    if (!Object.is(store.get(), shown)) renderAgain();
    return store.subscribe(renderAgain);
  }, [store]);
  return shown;
}
