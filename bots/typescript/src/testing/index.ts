// The test environment for bots in TypeScript: docs/bots/typescript.md.
export type { Service, ServiceRequest, ServiceResponse } from './http.js'
export type { DeadLetter } from './model.js'
export type { Person } from './person.js'
export { World, type ActorName } from './world.js'
