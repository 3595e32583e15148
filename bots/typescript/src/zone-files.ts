// The time zones that a node accepts. They come from tzdata, whose list of names differs from that of Intl.
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

const ZONE_DIRECTORY = '/usr/share/zoneinfo'

export function hasZoneFiles(): boolean {
  return existsSync(ZONE_DIRECTORY)
}

export function isZoneName(name: string): boolean {
  return name.length <= 64 && /^[A-Z][\w+-]*(\/[A-Z][\w+-]*)*$/.test(name)
}

/** Browsers report older names such as Asia/Calcutta. Debian 13 has no files for them, but lists them in tzdata.zi. */
export function isInstalledZone(name: string, directory = ZONE_DIRECTORY): boolean {
  const hasFile = (zone: string): boolean => readIfPresent(join(directory, zone)).startsWith('TZif')
  if (hasFile(name)) return true
  const links = readIfPresent(join(directory, 'tzdata.zi')).matchAll(/^L (\S+) (\S+)$/gm)
  return [...links].some(([, target = '', link]) => link === name && hasFile(target))
}

function readIfPresent(path: string): string {
  try {
    return readFileSync(path, 'latin1')
  } catch (error) {
    if (['ENOENT', 'ENOTDIR', 'EISDIR'].includes((error as NodeJS.ErrnoException).code ?? '')) return ''
    throw error
  }
}
