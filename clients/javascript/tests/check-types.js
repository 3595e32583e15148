// Type-checks the source with `strict`. The files of the first release are exempt, and `tsc -p tests` checks them without it.
import { fileURLToPath } from 'node:url'
import ts from 'typescript'

const exempt =
  `browser-store browser capnp client connection crypto directory envelope errors file-store identity inbox login node outbox
  schema state`.split(/\s+/)
const pathOf = (name) => fileURLToPath(new URL(name, import.meta.url))
const { options } = ts.getParsedCommandLineOfConfigFile(pathOf('tsconfig.json'), { strict: true }, ts.sys)
const sources = ['../src', '../examples/messenger'].flatMap((directory) =>
  ts.sys.readDirectory(pathOf(directory), ['.js'])
)
const program = ts.createProgram(sources, options)
const problems = sources
  .filter((path) => !exempt.some((name) => path === pathOf(`../src/${name}.js`)))
  .flatMap((path) => program.getSemanticDiagnostics(program.getSourceFile(path)))
process.stdout.write(ts.formatDiagnostics(problems, ts.createCompilerHost(options)))
process.exitCode = problems.length > 0 ? 1 : 0
