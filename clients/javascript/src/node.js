import { Signet } from './client.js'
import { fileStore } from './file-store.js'

Signet.namedStore = fileStore

export { Signet }
export { SignetError } from './errors.js'
export { memoryStore } from './state.js'
export { fileAt } from './files/on-disk.js'
