/** Lets Node import TypeScript: `node --import ./scripts/typescript.mjs FILE.ts`. Node's own way refuses parameter properties. */
import { isMainThread } from 'node:worker_threads';

// The product's worker threads inherit Node's options, but run the built program.
if (isMainThread) (await import('./typescriptHooks.mjs')).registerTypeScript();
