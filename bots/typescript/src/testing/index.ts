// The test environment for bots in TypeScript: docs/bots/typescript.md.
export type { Person } from './person.js'
export type { Service, ServiceRequest, ServiceResponse } from './services.js'
export { World, type ActorName, type DeadLetter } from './world.js'
