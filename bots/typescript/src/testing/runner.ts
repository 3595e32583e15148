// Runs a program until it has everything that it demands of the node: rows, a pin, responses, files and queries.
import type { Program } from '../bot.js'
import { readContent, sha256, splitOnce, writeRecorded } from '../bytes.js'
import { compareKeys, isWithin } from '../keys.js'
import { CONTRACT, isInternal } from '../protocol.js'
import type { Cause, Content, Demand, Range, Recorded, TurnRequest, TurnResult, WantedRequest } from '../protocol.js'
import { Cluster } from './cluster.js'
import { copyJson, type Journal } from './handler-cache.js'
import { encodeResponse, fetchInto, type RequestFailure } from './http.js'
import type { Actor } from './model.js'

export const CRASH_RATE = 0.1

export function makeRequest(cluster: Cluster, actor: Actor, cause: Cause): TurnRequest {
  return {
    id: 0,
    contract: CONTRACT,
    bot: Cluster.permalinkOf(actor.bot),
    ...(actor.person ? { user: actor.person } : { user: Cluster.permalinkOf(actor.name), actor: actor.name }),
    number: actor.turns + 1,
    attempt: 1,
    now_ms: cluster.now,
    seed: sha256(String(cluster.random())),
    state: actor.state,
    config: { ...cluster.config, 'signet:files': cluster.files.directory, 'signet:error_messages': 'true' },
    ...copyJson(cause)
  }
}

/** Adds to `request` what the program has demanded. A turn that acts outside is pinned. */
export async function runProgram(
  cluster: Cluster,
  actor: Actor,
  program: Program,
  request: TurnRequest,
  journal?: Journal
): Promise<TurnResult> {
  for (;;) {
    const result = await cluster.turnCache.run((each) => program.turn(each), request, journal)
    const recorded = request.outside ?? []
    const outside = (request.outside = result.outside ?? [])
    const wanted = [result.http ?? []].flat()
    const sent = wanted.filter(({ url }) => !isInternal(url))
    request.sent = sent.length > 0 ? sent : undefined
    if (result.begin || request.sent) pinTurn(actor, program, request)
    else if (wanted.length > 0) request.begun = false // The answer becomes a fixed input if the turn acts on it.
    if (result.read) (request.ranges ??= []).push(readRange(actor, result.read))
    else if (!result.begin && wanted.length === 0) return result
    const failures: RequestFailure[] = []
    for (const each of wanted) {
      const failure = await serve(cluster, actor, each, outside)
      if (failure) failures.push(failure)
      else if (result.http_first) break
    }
    const [failure] = failures
    if (failure && (!result.http_first || failures.length === wanted.length))
      return { error: failure.error, rule: { ...result.rule, ...failure.rule } }
    const isResultLost = cluster.seed && outside.length > recorded.length && cluster.random() < CRASH_RATE
    if (isResultLost) request.outside = recorded
  }
}

function pinTurn({ attempts }: Actor, program: Program, request: TurnRequest): void {
  const { now_ms, seed, outside, moved = false } = request
  request.begun = true
  if (!attempts) return
  attempts.pin ??= { program, moved }
  attempts.fixedInputs = { now_ms, seed, outside }
}

/** The result has an error, or one mail that is the answer or the refusal. */
export async function runQuery(
  cluster: Cluster,
  actor: Actor,
  name: string,
  content: Content,
  about?: string
): Promise<TurnResult> {
  const cause: Cause = { mail: { kind: 'call', actor: '', type: 'text', about, ...content } }
  const request = { ...makeRequest(cluster, actor, cause), query: name, number: 0 }
  return runProgram(cluster, actor, cluster.newestOf(actor.bot), request)
}

function readRange({ rows }: Actor, read: NonNullable<Demand['read']>): Range {
  const inRange = [...rows.values()].filter((row) => isWithin(row.key, read))
  const found = inRange.sort((left, right) => compareKeys(left.key, right.key)).slice(0, read.max)
  const lastOfFull = found[read.max - 1]
  return { from: read.from, before: lastOfFull ? lastOfFull.key + '\x01' : read.before, rows: found }
}

async function serve(
  cluster: Cluster,
  asker: Actor,
  wanted: WantedRequest,
  outside: Recorded[]
): Promise<RequestFailure | undefined> {
  if (!isInternal(wanted.url)) return fetchInto(outside, wanted, cluster.services[wanted.name])
  const answer = await answerInternally(cluster, asker, wanted)
  if (!Buffer.isBuffer(answer)) return answer
  if (wanted.name) outside.push(writeRecorded(wanted.name, answer))
  return undefined
}

async function answerInternally(
  cluster: Cluster,
  asker: Actor,
  wanted: WantedRequest
): Promise<Buffer | RequestFailure> {
  const [scheme, name] = splitOnce(wanted.url, '/')
  if (scheme === 'signet:object') return cluster.objects.get(name)?.record ?? Buffer.alloc(0)
  if (scheme === 'signet:file')
    return wanted.method ? cluster.files.store(name, wanted) : { error: 'the file was never sent to this bot' }
  const target = cluster.actor(asker.bot, name)
  if (target.person) return { error: 'c.query asks an actor, and cannot ask a conversation' }
  const { headers = {}, text } = wanted
  const { error, mail: [reply] = [] } = await runQuery(cluster, target, headers.name ?? '', { text }, headers.about)
  if (!reply) return { error: `the query ${headers.name} has failed: ${error}` }
  return encodeResponse(reply.kind === 'answer' ? 200 : 400, { type: reply.type ?? 'text' }, readContent(reply))
}
