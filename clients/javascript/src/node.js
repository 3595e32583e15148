import { Signet } from './client.js'
import { encodings } from './crypto.js'
import { fileStore } from './file-store.js'
import { nodeEncodings } from './node-encodings.js'

Signet.namedStore = fileStore
Signet.loadLayers = async () => (await import('./upper-layers.js')).upperLayers
Object.assign(encodings, nodeEncodings)

export { Signet }
export { SignetError } from './errors.js'
export { memoryStore } from './state.js'
export { fileAt } from './files/on-disk.js'
