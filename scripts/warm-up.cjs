'use strict';
/**
 * `warm-up.cjs DIST CACHE OUT LINE`: runs one command of a built program, and exits like it. Writes
 * two files to the folder OUT, named after the command: `.cache` is the code cache CACHE plus
 * the functions that the command called, and `.json` lists the modules that it used. Further
 * arguments are ignored, so that this script can take the place of `ssh`.
 *
 * Each command needs its own process. V8 notes in the cache which functions ran often, and then
 * spends time on optimising them at every start.
 */
const { subscribe } = require('node:diagnostics_channel');
const { once } = require('node:events');
const fs = require('node:fs');
const path = require('node:path');

const { Bundle } = require('../bin/load.js');

const [dist, cacheFile, out, line] = process.argv.slice(2);
const argv = line.split(' ');
const isFirst = !fs.existsSync(cacheFile);
const bundle = new Bundle(path.join(dist, 'wn.cjs'), cacheFile);
// An anchor must not outlive a build that is killed.
if (process.connected) process.once('disconnect', () => process.exit(1));

const children = [];
subscribe('child_process', ({ process: child }) => children.push(child));

/** `wn sync` doesn't wait for its server, which Windows would end before it has written its files. */
function childrenEnded() {
  const running = children.filter(
    ({ pid, exitCode, signalCode }) => pid && (exitCode ?? signalCode) === null,
  );
  for (const child of running) {
    child.ref();
    child.stdin?.end();
  }
  return Promise.all(running.map((child) => once(child, 'exit')));
}

void bundle
  .load(0)
  .main(argv)
  .then(async () => {
    if (isFirst) bundle.compileAll();
    const file = path.join(out, argv[0]);
    fs.writeFileSync(`${file}.cache`, bundle.createCache());
    bundle.close();
    fs.writeFileSync(`${file}.json`, JSON.stringify(bundle.usedModules.filter(Number.isInteger)));
    await childrenEnded();
    process.exit();
  });
