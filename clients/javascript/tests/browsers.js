// Real browsers for tests. BROWSER=firefox selects Firefox, which may contact its maker's servers: run it in a network namespace.
import assert from 'node:assert/strict'
import { execSync } from 'node:child_process'
import { networkInterfaces } from 'node:os'
import puppeteer from 'puppeteer-core'

export const isFirefox = process.env.BROWSER === 'firefox'

export function launch() {
  const program = isFirefox ? 'firefox-esr' : (process.env.CHROMIUM ?? 'chromium')
  const executablePath = execSync('command -v "$PROGRAM"', { env: { ...process.env, PROGRAM: program } })
    .toString()
    .trim()
  if (isFirefox) {
    assert.deepEqual(
      Object.keys(networkInterfaces()),
      ['lo'],
      'run Firefox in a network namespace that has only loopback'
    )
    return puppeteer.launch({ browser: 'firefox', executablePath, timeout: 120000 })
  }
  const args = [
    '--disable-gpu',
    '--disable-quic',
    '--disable-component-update',
    '--no-proxy-server',
    '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1'
  ]
  // Chromium does not start as root with its sandbox.
  return puppeteer.launch({
    executablePath,
    pipe: true,
    timeout: 120000,
    args: process.getuid() === 0 ? [...args, '--no-sandbox'] : args
  })
}
