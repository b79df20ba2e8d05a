/** What other layers may use of large and binary contents. */
export {
  Blobs,
  decodeBlobRef,
  type BlobOutline,
  type BlobRef,
  type ChunkSpan,
  encodeBlobRef,
  listOfChunks,
} from './blobs.js';
export { FormCodec, parseFormHead } from './forms.js';
export { formForPeer } from './transfer.js';
export { chunkOf, decodeChunkList, hashesInList } from './chunkLists.js';
export {
  blobRefsInOps,
  blobWritesInOps,
  chunkHashesOfBlobs,
  chunksOrListOf,
  currentBlobRefs,
  missingChunkHashes,
  type BlobWrite,
  type ChunkOrList,
  type ChunkRequest,
  type WantedOldChunk,
} from './wanted.js';
export { storedForms } from './storedForms.js';
export type { CheckedChunk } from './transfer.js';
