// The oracle must fail where a release is known to have harmed working programs.
import { expect, test } from 'vitest'
import { node, root } from '../harness/run.ts'
import { missing, V0_3_0, V0_4_0 } from '../mixed/releases.ts'

test('0.4.0 refuses calls that 0.3.0 answers', async ({ skip }) => {
  const why = await missing()
  if (why !== undefined) skip(why)
  const args = ['test/oracle/main.ts', '--release', V0_3_0, '--candidate', V0_4_0, 'workloads:^actor']
  await expect(node(args, { cwd: root, timeout: 300_000 })).rejects.toThrow(/✗ actor\/\d+\n.*, [1-9]\d* are refused/)
})
