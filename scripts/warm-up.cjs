'use strict';
/**
 * `warm-up.cjs DIST WORD…`: runs one command of a built program, and adds the functions that it
 * called to V8's code cache (`bin/load.js`). Prints the indexes of the loaded modules as its last
 * line, and exits like the command.
 *
 * Each command needs its own process. V8 notes in the cache which functions ran often, and then
 * spends time on optimising them at every start.
 */
const fs = require('node:fs');
const path = require('node:path');

const { Bundle, CACHE_NAME } = require('../bin/load.js');

const [dist, ...argv] = process.argv.slice(2);
const cacheFile = path.join(dist, CACHE_NAME);
const isFirst = !fs.existsSync(cacheFile);
const bundle = new Bundle(path.join(dist, 'wn.cjs'), cacheFile);
void bundle
  .load(0)
  .main(argv)
  .then(() => {
    if (isFirst) bundle.compileAll();
    fs.writeFileSync(cacheFile, bundle.createCache());
    fs.writeSync(1, `\n${JSON.stringify(bundle.loadedModules)}`);
    process.exit();
  });
