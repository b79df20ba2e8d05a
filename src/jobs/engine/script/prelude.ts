/**
 * The part of the engine that runs inside QuickJS, before the script. It gives the script its `job`.
 *
 * The source is a function of `send`. It returns `begin(entry, input, seed)`, which imports `entry`,
 * calls its default function, and returns `settle`. The engine and the script only exchange JSON:
 *
 * - `send([call, args])` asks for the next step. Engine and script both number the steps.
 * - `send({ result })` or `send({ error })` reports the end of the script.
 * - `settle(step, outcome)` delivers the outcome of a step. `settle(0, error)` fails the script.
 * - `settle()` returns the numbers of the waits that the script has abandoned.
 */
export const PRELUDE = String.raw`(send) => {
  'use strict';
  const { parse, stringify } = JSON;
  const open = new Map();
  let count = 0;

  const hide = (target, name, value) =>
    Object.defineProperty(target, name, { value, configurable: true, writable: true });
  hide(Uint8Array.prototype, 'toJSON', function () {
    return { base64: this.toBase64() };
  });
  const withBytes = (key, value) =>
    typeof value?.base64 === 'string' && Object.keys(value).length === 1
      ? Uint8Array.fromBase64(value.base64)
      : value;
  const read = (text) => (text.includes('"base64"') ? parse(text, withBytes) : parse(text));

  const request = (call, args) => {
    send(stringify([call, args]));
    return ++count;
  };
  const step = (call, args) => {
    let number = 0;
    const promise = new Promise((resolve, reject) => {
      const asked = new Error();
      number = request(call, args);
      open.set(number, { resolve, reject, asked });
    });
    if (number > 0 && ['sleep', 'until', 'ask', 'waitFor'].includes(call)) waits.set(number, watch(promise));
    return promise;
  };

  // A wait that lost a race stays open, but the job must not show it: nobody would get the answer.
  // So the uses of its promise are tracked. A subclass of Promise would change the order of
  // callbacks, and with it the replay of recorded steps.
  const waits = new Map();
  const usesOf = new WeakMap();
  const { then } = Promise.prototype;
  let isTracking = true;
  const untracked = (use) => {
    const before = isTracking;
    isTracking = false;
    try {
      return use();
    } finally {
      isTracking = before;
    }
  };
  const watch = (promise) => {
    const uses = { isAwaited: false, openRaces: 0, hasRaced: false, derived: [] };
    usesOf.set(promise, uses);
    // Reading this property is the only trace that await leaves.
    const get = () => ((uses.isAwaited ||= isTracking), Promise);
    Object.defineProperty(promise, 'constructor', { get });
    hide(promise, 'then', (...callbacks) => {
      const next = untracked(() => then.apply(promise, callbacks));
      if (isTracking) uses.derived.push(watch(next));
      return next;
    });
    return uses;
  };
  for (const name of ['race', 'any', 'all']) {
    const combine = Promise[name];
    hide(Promise, name, function (promises) {
      if (!Array.isArray(promises)) return combine.call(this, promises);
      const racers = promises.flatMap((promise) => usesOf.get(promise) ?? []);
      const result = untracked(() => combine.call(this, promises));
      if (racers.length === 0) return result;
      for (const uses of racers) [uses.openRaces, uses.hasRaced] = [uses.openRaces + 1, true];
      const end = () => racers.forEach((uses) => (uses.openRaces -= 1));
      then.call(result, end, end);
      return result;
    });
  }
  const isWanted = ({ isAwaited, openRaces, hasRaced, derived }) =>
    isAwaited || openRaces > 0 || (derived.length === 0 ? !hasRaced : derived.some(isWanted));

  // A script that computed with a masked text would succeed with wrong data. It may still log or
  // return a step's whole result, since secrets are masked there anyway.
  let showsMasks = false;
  const stringifyWithMasks = (value) => {
    showsMasks = true;
    try {
      return stringify(value);
    } finally {
      showsMasks = false;
    }
  };
  const guardMasked = (target, name) => {
    const shown = target[name];
    const get = () => {
      if (showsMasks) return shown;
      const message =
        "the worker has masked a secret in the step's " + name + ", so the script can't read it; " +
        'the step itself has run; leave the secret out, or let a command of job.run process the data';
      throw Object.assign(new Error(message), { name: 'Masked' });
    };
    Object.defineProperty(target, name, { get });
  };

  const settle = (number, text) => {
    if (number === undefined) return stringify([...waits.keys()].filter((wait) => !isWanted(waits.get(wait))));
    if (number === 0) return send(stringify({ error: describe(text) }));
    const { resolve, reject, asked } = open.get(number);
    open.delete(number);
    waits.delete(number);
    const { result, error, masked = [] } = read(text);
    // The error shows the line that asked for the step.
    for (const name of Object.keys(error ?? {})) hide(asked, name, error[name]);
    for (const name of masked) guardMasked(error === undefined ? result : asked, name);
    if (error === undefined) resolve(result);
    else reject(asked);
  };

  const job = {};
  for (const call of ['run', 'read', 'list', 'set', 'write', 'sleep', 'until', 'ask', 'waitFor', 'submit', 'state']) {
    job[call] = (...args) => step(call, args);
  }
  job.http = { request: (method, url, options) => step('http', [method, url, options]) };
  for (const method of ['get', 'post', 'put', 'patch', 'delete', 'head']) {
    job.http[method] = (url, options) => step('http', [method.toUpperCase(), url, options]);
  }

  const printable = (word) => {
    if (typeof word === 'string') return word;
    if (word instanceof Error) return word.name + ': ' + word.message;
    try {
      return stringifyWithMasks(word) ?? String(word);
    } catch {
      return String(word);
    }
  };
  const log = (...words) => {
    request('log', words.map(printable));
  };
  job.log = async (...words) => log(...words);
  hide(globalThis, 'console', { log, debug: log, info: log, warn: log, error: log });
  Object.freeze(job.http);
  Object.freeze(job);

  const missing = (names, instead) => {
    for (const name of names) {
      hide(globalThis, name, () => {
        throw new Error(name + " doesn't exist in a job: use " + instead);
      });
    }
  };
  missing(['setTimeout', 'setInterval', 'setImmediate'], "await job.sleep('10s')");
  missing(['fetch', 'XMLHttpRequest', 'WebSocket'], 'job.http, such as await job.http.get(url)');
  missing(['require'], "import './file.js'");
  // These would show when memory is freed, which differs in a replay.
  delete globalThis.WeakRef;
  delete globalThis.FinalizationRegistry;

  const describe = (error) => {
    if (!(error instanceof Error)) return { name: 'Error', message: printable(error) };
    const lines = String(error.stack).split('\n');
    const stack = lines.filter((line) => /:\d+\)?$/.test(line) && !line.includes('(wn:job')).join('\n');
    // Only the first line of a script that doesn't parse has no function.
    const position = /^ +at ([^ ]+:\d+:\d+)$/.exec(lines[0]);
    const message = (position === null ? '' : position[1] + ': ') + error.message;
    return { name: String(error.name), message, stack };
  };
  const asResult = (result) => {
    try {
      return stringifyWithMasks({ result: result ?? null });
    } catch (error) {
      throw new TypeError("the script's result can't be written as JSON: " + error.message);
    }
  };
  // The generator sfc32, twice for 53 bits.
  const randomOf = ([a, b, c, d]) => {
    const next = () => {
      const sum = (((a + b) | 0) + d) | 0;
      d = (d + 1) | 0;
      a = b ^ (b >>> 9);
      b = (c + (c << 3)) | 0;
      c = (((c << 21) | (c >>> 11)) + sum) | 0;
      return sum >>> 0;
    };
    for (let i = 0; i < 12; i++) next();
    return () => ((next() >>> 5) * 2 ** 26 + (next() >>> 6)) / 2 ** 53;
  };

  return (entry, input, seed) => {
    hide(Math, 'random', randomOf(parse(seed)));
    import(entry)
      .then((module) => {
        if (typeof module.default === 'function') return module.default(job, read(input) ?? {});
        throw new TypeError(
          entry + ' has no default function: write export default async function (job, input) { ... }',
        );
      })
      .then(asResult)
      .then(send, (error) => send(stringify({ error: describe(error) })));
    return settle;
  };
}`;
