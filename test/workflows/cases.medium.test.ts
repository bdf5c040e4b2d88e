// The cases of cases.ts in simulated time, where a restart is a crash.
import { simulate } from '@troupe/actors/testing'
import { storeOf } from '../../packages/actors/test/fixtures/store-access.ts'
import { workflowCases } from './cases.ts'

workflowCases(
  body =>
    simulate(1, async first => {
      let sim = first
      await body({
        get system() {
          return sim
        },
        sleep: ms => sim.sleep(ms),
        async restart() {
          sim.crash()
          sim = sim.restart()
        },
        disturbCommit: () => sim.store.loseAnswers(2),
        claim: async key => void (await storeOf(sim).send({ kind: 'claim', group: 'job', key })),
      })
    }),
  1_500,
)
