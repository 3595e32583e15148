// What `messenger: true` adds to the core, the lowest layer first.
import { Groups } from './groups/groups.js'
import { Messenger } from './messenger/messenger.js'

export const upperLayers = { messenger: Messenger, groups: Groups }
