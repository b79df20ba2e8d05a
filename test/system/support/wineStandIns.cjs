'use strict';
/** Makes up for two things that Windows has and Wine 8 lacks. `NODE_OPTIONS` loads this file. */
const fs = require('node:fs');
const { syncBuiltinESMExports } = require('node:module');

// 1. Wine gives the time of the last change as the birth time. Zero says that there is none.
for (const name of ['statSync', 'lstatSync', 'fstatSync']) {
  const stat = fs[name];
  fs[name] = (...given) => {
    const found = stat(...given);
    if (typeof found?.birthtimeMs === 'number') found.birthtimeMs = 0;
    else if (found !== undefined) found.birthtimeMs = found.birthtimeNs = 0n;
    return found;
  };
}

// 2. Wine reports success and makes no symlink. This is the answer of Windows without developer mode.
fs.symlinkSync = (_target, path) => {
  throw Object.assign(new Error(`EPERM: no symlinks, '${path}'`), { code: 'EPERM' });
};

syncBuiltinESMExports();
