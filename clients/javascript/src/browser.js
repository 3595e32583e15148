// A service worker cannot import a module on demand, so this entry point loads all layers. `signet-client/core` leaves them out.
import { Signet } from './browser-core.js'
import { upperLayers } from './upper-layers.js'

Signet.loadLayers = async () => upperLayers

export * from './browser-core.js'
