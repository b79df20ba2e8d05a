/**
 * Imitates a machine and its clone for `wn` in two copies of a folder. Preload it: inodes and birth
 * times are the same in both, and both clocks stand at $CLONE_MS.
 */
'use strict';
const fs = require('node:fs');

const { lstatSync } = fs;
fs.lstatSync = (path, options) => {
  const stat = lstatSync(path, options);
  return stat && options?.bigint ? Object.assign(stat, { ino: 7n, birthtimeNs: 77n }) : stat;
};
Date.now = () => Number(process.env.CLONE_MS);
