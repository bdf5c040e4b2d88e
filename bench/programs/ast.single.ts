// Parses source files, and searches their syntax trees on the main thread, without worker threads.
import { finish, sourceFiles } from './program.ts'
import { findingsIn, sumOf, treeOf } from './source.work.ts'

finish(sumOf(sourceFiles().flatMap(file => findingsIn(treeOf(file)))))
