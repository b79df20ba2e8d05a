/** Runs the KeyValue suite for the index, and for the simulated map. */
import { openKeyValue } from '../../src/node/index/keyValue.js';
import { SimKeyValue } from '../sim/keyvalue.js';
import { describeKeyValue } from './keyvalue.js';
import { removeFolder, tempFolder } from './tempdir.js';

describeKeyValue('a tree on disk', async () => {
  const folder = tempFolder();
  let map = await openKeyValue(`${folder}/index`);
  return {
    map,
    reopen: async () => {
      await map.close();
      map = await openKeyValue(`${folder}/index`);
      return map;
    },
    dispose: async () => {
      await map.close();
      removeFolder(folder);
    },
  };
});

describeKeyValue('simulated', async () => {
  const map = new SimKeyValue();
  return { map, reopen: async () => map, dispose: () => map.close() };
});
