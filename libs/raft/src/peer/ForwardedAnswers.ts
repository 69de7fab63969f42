/**
 * The answers to a forwarded group, which are sent in one frame. The commands were applied. If some answers do not fit,
 * the others must still arrive.
 */
import * as Codec from "../codec/PeerMessageCodec.ts"
import * as Limits from "../Limits.ts"
import type { Answer } from "../PeerMessage.ts"
import { RaftError } from "../RaftError.ts"

const tooLong = new RaftError({
  reason: "Unknown",
  message: "The command was applied, but its answer was too long to be forwarded: read the data to see its effect."
})
const tooLongBytes = Codec.answerBytes(tooLong)

/** Makes the answers fit into `bytesMax`: replaces as many as needed by `Unknown`, from the last one back. */
export const fit = (
  answers: ReadonlyArray<Answer>,
  bytesMax: number = Limits.forwardedAnswersBytesMax
): ReadonlyArray<Answer> => {
  let bytes = 0
  for (let at = 0; at < answers.length; at++) bytes += Codec.answerBytes(answers[at]!)
  if (bytes <= bytesMax) return answers
  const fitting = answers.slice()
  for (let at = answers.length - 1; at >= 0 && bytes > bytesMax; at--) {
    const saved = Codec.answerBytes(answers[at]!) - tooLongBytes
    if (saved <= 0) continue
    fitting[at] = tooLong
    bytes -= saved
  }
  return fitting
}
