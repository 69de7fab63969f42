/** Requests to other members by address, outside the connections of raft. */
import { Control, PeerPort } from "@dkv/transport"
import { Effect } from "effect"
import * as MemberNames from "./MemberNames.ts"
import * as ControlMessage from "./ControlMessage.ts"

/** The reason why there is no usable answer. */
export interface Silence {
  readonly _tag: "Silence"
  readonly message: string
  /** The member runs, but does not serve requests yet. */
  readonly isStarting: boolean
  /** See `ControlError`. */
  readonly hasTimedOut: boolean
}

/** Sends one request and returns the answer. Fails with `Silence` if no valid answer arrives within `timeoutMillis`. */
export const ask = Effect.fnUntraced(
  function*(address: string, request: ControlMessage.Request, timeoutMillis: number) {
    const control = yield* Control.Control
    const bytes = yield* control.call(address, ControlMessage.encodeRequest(request), timeoutMillis)
    const answer = yield* ControlMessage.decodeAnswer(bytes)
    const names = yield* MemberNames.Current
    names.note(ControlMessage.membersIn(answer))
    return answer
  },
  Effect.mapError((error): Silence => ({
    _tag: "Silence",
    message: error.message,
    isStarting: error.cause instanceof PeerPort.DialError && error.cause.refusal === "NotReady",
    hasTimedOut: error._tag === "ControlError" && error.hasTimedOut === true
  }))
)
