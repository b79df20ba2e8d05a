/** What other layers may use of large and binary contents. */
export {
  Blobs,
  decodeBlobRef,
  type BlobOutline,
  type BlobRef,
  type ChunkSpan,
  encodeBlobRef,
} from './blobs.js';
export { parseFormHead } from './forms.js';
export { formForPeer } from './transfer.js';
export { decodeChunkList, hashesInList } from './chunkLists.js';
export {
  blobRefsInOps,
  blobWritesInOps,
  chunkHashesOfBlobs,
  currentBlobRefs,
  missingChunkHashes,
  type BlobWrite,
  type ChunkRequest,
} from './wanted.js';
