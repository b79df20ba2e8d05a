/** Runs the KeyValue suite for both formats of the index, and for the simulated map. */
import { openKeyValue } from '../../src/node/index/keyValue.js';
import { convertToTree } from '../../src/node/index/treeMap.js';
import { SimKeyValue } from '../sim/keyvalue.js';
import { describeKeyValue } from './keyvalue.js';
import { removeFolder, tempFolder } from './tempdir.js';

for (const format of ['LMDB', 'a tree'])
  describeKeyValue(format, async () => {
    const folder = tempFolder();
    if (format === 'a tree') {
      await (await openKeyValue(`${folder}/index`)).close();
      convertToTree(`${folder}/index/index.mdb`);
    }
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
