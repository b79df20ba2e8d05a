/** Reaches the few internals of Node.js that have no public counterpart. Callers must do without them, too. */

/** Null if this Node.js doesn't offer it. */
export function internalBinding<Binding>(name: string): Binding | null {
  // With --pending-deprecation, `binding` would print a warning.
  const { noDeprecation } = process;
  Reflect.set(process, 'noDeprecation', true);
  try {
    return (process as unknown as { binding(name: string): Binding }).binding(name);
  } catch {
    return null;
  } finally {
    Reflect.set(process, 'noDeprecation', noDeprecation);
  }
}
