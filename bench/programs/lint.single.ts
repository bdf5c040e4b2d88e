// Lints source files, without worker threads.
import { finish, sourceFiles } from './program.ts'
import { lint, sumOf } from './source.work.ts'

finish(sumOf(sourceFiles().flatMap(lint)))
