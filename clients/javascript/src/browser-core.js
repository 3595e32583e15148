import { browserStore } from './browser-store.js'
import { Signet } from './client.js'
import { SharedClient } from './tabs/shared-client.js'

Signet.namedStore = browserStore
Signet.openShared = SharedClient.open

export { Signet }
export { SignetError } from './errors.js'
export { memoryStore } from './state.js'
