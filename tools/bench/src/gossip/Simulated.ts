/** The figures of simulated gossip clusters. */
import { MemberMeasures } from "@dkv/testkit/gossip"
import { TreeMeasures } from "@dkv/testkit/gossip-run"
import { gossipRoundMillis } from "../Limits.ts"
import type { Figures } from "./Figures.ts"

export const spread = (): Figures => {
  const millis = TreeMeasures.spreadMillis().toSorted((a, b) => a - b)
  return [50, 99].map((percent) => ({
    name: `100 members, 1 % loss: a write is everywhere, p${percent}`,
    unit: "rounds",
    value: millis[Math.ceil(millis.length * percent / 100) - 1]! / gossipRoundMillis
  }))
}

export const detection = (): Figures => {
  const { allDeadMillis, firstSuspicionMillis } = MemberMeasures.detection()
  return [
    { name: "failure among 100: first suspicion, mean", unit: "s", value: firstSuspicionMillis / 1000 },
    { name: "failure among 100: declared dead by all, mean", unit: "s", value: allDeadMillis / 1000 }
  ]
}

export const falseDeaths = (): Figures => {
  const { nodeHours, perNodeHour } = MemberMeasures.falseDeaths()
  const name = `5 % loss: live members declared dead, in ${nodeHours} member hours`
  return [{ name, unit: "per 1000 h", value: 1000 * perNodeHour }]
}

export const reunion = (): Figures => {
  const { provenBytes, sentBytes, signedBytes } = TreeMeasures.reunion()
  return [
    { name: "two halves: bytes over the values with their proofs", unit: "×", value: sentBytes / provenBytes },
    { name: "two halves: bytes over the signed values without grants", unit: "×", value: sentBytes / signedBytes }
  ]
}

export const idle = (): Figures => [
  { name: "idle member of 100: sent and received", unit: "kB/s", value: TreeMeasures.idleBytesPerSecond() / 1000 }
]
