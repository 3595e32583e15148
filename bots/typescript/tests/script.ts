// The steps of the conformance suite's scripts, which tests/system/bots/conformance/conformer.py describes.
import { randomBytes, randomUUID } from 'node:crypto'
import { once } from 'node:events'
import {
  BotError,
  CallFailed,
  type Call,
  type Context,
  type Key,
  type NamedRequest,
  type Signal,
  type Wait
} from 'signet-bot'
import { encodeKey } from '../src/keys.js'

export interface Notes {
  text: string
}

type Step = [verb: string, ...values: unknown[]]
type Member = ['sleep', number] | ['call', Key, Step[], Options?] | ['signal', string] | ['run', string, Step, Options?]
type Request = [name: string, method: string, path: string, body: string, headers?: Record<string, string>]

interface Options {
  kind?: string
  name?: string
  typed?: boolean
  impersonal?: boolean
  about?: string
  catch?: boolean
  within_ms?: number
  after_ms?: number
  timeout_ms?: number
  attempts?: number
  retry_ms?: number
}

/** A verb is given the values of its step, or `last` if there are none. What it returns becomes `last`. */
type Verbs = Record<string, (...values: never[]) => unknown>

let unstableValues = 0

export async function runScript(c: Context<Notes>, release: string, text: string): Promise<void> {
  const script: Script = { c, release, last: '' }
  const verbs: Verbs = { ...messageVerbs(script), ...dataVerbs(script), ...inputVerbs(script), ...waitVerbs(script) }
  const take = async ([verb, ...values]: Step): Promise<void> => {
    const action = verbs[verb] as (...values: unknown[]) => unknown
    script.last = String((await action(...(values.length > 0 ? values : [script.last]))) ?? script.last)
  }
  verbs.catch = (step: Step) => take(step).catch((why) => (why instanceof BotError ? why.message : Promise.reject(why)))
  verbs.in_effect = (step: Step) => c.effect('outer', () => take(step).then(() => script.last))
  const undos: Step[][] = []
  verbs.undo = (steps: Step[]) => void undos.push(steps)
  try {
    for (const step of expand(JSON.parse(text), release)) await take(step)
  } catch (error) {
    for (const step of expand(undos.reverse().flat(), release)) await take(step)
    throw error
  }
}

interface Script {
  c: Context<Notes>
  release: string
  last: string
  signal?: Signal<unknown>
}

function expand(steps: Step[], release: string): Step[] {
  return steps.flatMap((step) => {
    const [verb, value, inner] = step as [string, unknown, Step]
    if (verb === 'only') return value === release ? expand([inner], release) : []
    if (verb !== 'repeat') return [step]
    const numbered = (index: number): Step =>
      inner[1] === '#' ? [inner[0], String(index + 1), ...inner.slice(2)] : inner
    return Array.from({ length: value as number }, (_, index) => numbered(index))
  })
}

function fail(error: string): never {
  throw new BotError(error)
}

function describe(error: unknown): string {
  if (!(error instanceof CallFailed)) throw error
  return `${error.late ? 'late' : error.cancelled ? 'cancelled' : 'failed'}: ${error.message}`
}

async function caught<T>(work: PromiseLike<T>, options: Options): Promise<T | string> {
  return options.catch ? work.then(undefined, describe) : work
}

/** Returns the arguments of c.tell or c.call. */
function mail(verb: 'tell' | 'call', key: Key, steps: Step[], options: Options = {}) {
  const text = JSON.stringify(steps)
  const { kind = 'box', typed, impersonal, about, within_ms: within = 600_000, after_ms: after } = options
  return [
    kind,
    key,
    typed ? { text } : text,
    { type: typed ? 'Notes' : 'text', personal: !impersonal, about, ...(verb === 'call' ? { within } : { after }) }
  ] as const
}

function messageVerbs(script: Script): Verbs {
  const { c } = script
  return {
    say: (text: string) => c.reply(text),
    say_typed: (text: string) => c.replyObject('Notes', { text }),
    say_file: (text: string) => c.replyFile('reply.txt', text),
    send: (text: string) => c.send(c.user, text),
    send_to: (who: string, steps?: Step[]) => c.send(who, steps ? JSON.stringify(steps) : 'hello'),
    send_to_many: (who: string) => c.sendToMany([c.user as string, who], 'to all'),
    seal: (link: string) => c.seal(link || (c.message?.link ?? '')),
    seal_sent: () => c.sealSent(),
    verify: (how: string) => c.verify(c.message?.link ?? '', how),
    version: async (object: string, forks: boolean) =>
      void c.sendVersion(c.user, forks ? { object, number: 0, link: '' } : await c.object(object), 'new'),
    tell: (key: Key, steps: Step[], options?: Options) => c.tell(...mail('tell', key, steps, options)),
    tell_last: (key: Key) => c.tell(...mail('tell', key, [['note', script.last]])),
    cancel_work: (key: Key, options?: Options) => c.cancel(options?.kind ?? 'box', key),
    remind: (name: string, after: number, steps: Step[]) => c.remind(name, after, JSON.stringify(steps)),
    every: (name: string, interval: number, steps: Step[]) => c.every(name, interval, JSON.stringify(steps)),
    cron: (name: string, rule: string, zone: string, steps: Step[]) => c.cron(name, rule, zone, JSON.stringify(steps)),
    cancel: (name: string) => c.cancel(name),
    refuse: (sentence: string) => c.refuse(sentence),
    reject: (text: string) => c.validate(!script.last.endsWith(text), 'Not that.'),
    signal_from: () => `${script.signal?.user ?? ''} ${script.signal?.sender}`,
    signal_reply: (text: string) => script.signal?.reply(text),
    fail
  }
}

function dataVerbs({ c }: Script): Verbs {
  const table = c.table<string>('notes')
  const values = (rows: [Key, string][]) => rows.map(([, value]) => `${value} `).join('')
  let held: Notes | undefined
  return {
    note: (text: string) => void ((c.state ??= { text: '' }).text += text),
    notes: () => c.state?.text ?? '',
    forget: () => (c.state = undefined),
    hold_state: () => void (held = c.state),
    write_held_state: (text: string) => void Object.assign(held ?? {}, { text }),
    print: (text: string) => void process.stdout.write(`${text}\n`),
    log: (text: string) => console.log(text),
    put: (key: Key, text: string) => table.put(key, text, { about: c.user }),
    delete: (key: Key) => table.erase(key),
    find: async (key: Key) => (await table.find(key)) ?? 'none',
    list: async () => (await table.all()).map(([key, value]) => `${key}=${value} `).join(''),
    range: async (from: Key, before: Key) => values(await table.range(from, before)),
    after: async (key: Key, limit: number) => values(await table.after(key, limit)),
    under: async (parts: Key) => values(await table.under(parts))
  }
}

function inputVerbs(script: Script): Verbs {
  const { c, release } = script
  const named = ([name, method, path, body, headers]: Request): NamedRequest => [
    name,
    { url: c.config('service') + path, method, body, headers }
  ]
  const show = ({ status, text }: { status: number; text: string }) => `${status} ${text}`
  return {
    release: () => release,
    setting: (name: string) => c.config(name, 'unset'),
    header: (name: string) => c.header(name),
    publish_parameter: (name: string) => c.publish(`news/${name}`, c.parameter(name), { retain: true }),
    callback: (type: string) => c.callback(type),
    progress: (text: string) => c.progress(text),
    required_setting: (name: string) => c.config(name),
    has_user: () => (c.user ? 'somebody' : 'nobody'),
    key: () => encodeKey(c.key),
    now: () => c.now,
    due: () => c.timer?.due_ms,
    link: () => c.message?.link,
    draw: () => c.random() * 2 ** 53,
    uuid: () => randomUUID(),
    random: () => Math.random(),
    clock: () => Date.now(),
    entropy: () => randomBytes(16).toString('hex'),
    unstable: () => `${process.pid} ${unstableValues++}`,
    echo: () => script.last,
    fill: (size: number) => 'x'.repeat(size),
    effect: (name: string) => c.effect(name, () => `made by ${release}${script.last}`),
    failing_effect: (name: string) => c.effect(name, () => fail('away')),
    http: async (...request: Request) => show(await c.http(...named(request))),
    unstable_http: async () => show(await c.http(...named(['pay', 'POST', 'ok', String(process.hrtime.bigint())]))),
    http_all: async (requests: Request[]) => (await c.httpAll(requests.map(named))).map(show).join(),
    http_first: (requests: Request[]) =>
      c.httpFirst(requests.map(named)).then(([index, each]) => `${index}:${show(each)}`),
    query: (key: Key, steps: Step[], options: Options = {}) =>
      caught(c.query('box', key, options.name ?? 'run', JSON.stringify(steps)), options)
  }
}

function work(script: Script, [verb, ...values]: Step, key: string, signal: AbortSignal): unknown {
  const verbs: Verbs = {
    ...messageVerbs(script),
    ...dataVerbs(script),
    ...inputVerbs(script),
    step_key: () => key,
    key_if: (name: string, verb: string) => (script.c.config(name, '') ? key : work(script, [verb, key], key, signal)),
    decline: (text: string) => Promise.reject(new CallFailed(text)),
    crash: () => process.exit(3),
    block: () => new Promise(() => {}),
    block_loop: () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0),
    until_stopped: async (text: string) => {
      console.log(`${text} runs`)
      if (!signal.aborted) await once(signal, 'abort')
      console.log(`${text} stopped`)
    }
  }
  return (verbs[verb] as (...values: unknown[]) => unknown)(...values)
}

function waitOf(script: Script, member: Member): Wait<unknown> {
  const { c } = script
  if (member[0] === 'sleep') return c.sleep(member[1])
  if (member[0] === 'signal') return (script.signal = c.signal(member[1]))
  if (member[0] === 'call') return c.call(...mail('call', member[1], member[2], member[3]))
  const [, name, step, { timeout_ms: timeout, attempts, retry_ms: retryFor } = {}] = member
  return c.run(name, (key, signal) => work(script, step, key, signal), { timeout, attempts, retryFor })
}

function waitVerbs(script: Script): Verbs {
  const { c } = script
  let calls: Call<string>[] = []
  const call = async (key: Key, steps: Step[], options?: Options) => {
    const answer = await c.call<string | Notes>(...mail('call', key, steps, options))
    return typeof answer === 'string' ? answer : answer.text
  }
  const group =
    <T>(combine: (waits: Wait<unknown>[]) => Wait<T>, show: (result: T) => string) =>
    (members: Member[], options: Options = {}) => {
      const waits = members.map((each) => waitOf(script, each))
      calls = waits.filter((wait): wait is Call<string> => 'succeeded' in wait)
      const wait = options.timeout_ms === undefined ? combine(waits) : c.timeout(combine(waits), options.timeout_ms)
      return caught(wait.then(show), options)
    }
  return {
    call,
    try: (key: Key, steps: Step[], options?: Options) => call(key, steps, options).catch(describe),
    one: group(
      ([wait]) => wait as Wait<unknown>,
      (result) => String(result ?? '')
    ),
    all: group(
      (waits) => c.all(waits),
      (results) => results.join()
    ),
    first: group(
      (waits) => c.first(waits),
      (result) => result.join(':')
    ),
    tell_many: (keys: Key[] | 'table', steps: Step[]) =>
      c.tellMany('box', keys === 'table' ? c.table('notes') : keys, JSON.stringify(steps)),
    outcomes: () => calls.map(outcomeOf).join(),
    ask: () => c.ask('Text?'),
    ask_within: (duration: number) => c.timeout(c.ask('Text?'), duration).catch(describe),
    ask_typed: async () => {
      const { bytes } = await c.ask<{ bytes: number }>('Length?', {
        type: 'Length',
        fields: [{ name: 'bytes', kind: 'number' }]
      })
      c.validate(bytes > 0, 'More than none.')
      return bytes
    }
  }
}

function outcomeOf(call: Call<string>): string {
  if (call.succeeded()) return call.result()
  try {
    call.result()
  } catch (error) {
    return describe(error)
  }
  return fail('a call that has not succeeded has a result')
}
