/**
 * The part of the handshake in which members show each other the token of their system user (`UserToken` of @dkv/tls).
 *
 * 1. A port that demands the token refuses a hello without a proof, and sends its challenge. The sender dials again with the proof.
 * 2. The hello of such a member has a challenge too. The answer proves that no other user has taken the port of its peer.
 */
import { Effect, Result } from "effect"
import { Hex } from "effect/encoding"
import type { Answer, Hello, Refused } from "../wire/Handshake.ts"

export interface Token {
  /** A member that demands no token still proves it to those that do. */
  readonly isDemanded: boolean
  readonly newChallenge: () => Uint8Array
  /** Undefined if this user has no token. */
  readonly prove: (
    purpose: "peer" | "answer",
    port: number,
    challenge: Uint8Array
  ) => Effect.Effect<Uint8Array | undefined>
  readonly isSame: (shown: Uint8Array, wanted: Uint8Array) => boolean
}

export const advice: string = "run all replicas as one system user, or give them certificates"

/** Mutable; one for each port. */
export class TokenCheck {
  private readonly token: Token
  private readonly port: number
  private readonly challenge: Uint8Array
  /** The last challenge of each address. */
  private readonly challenges = new Map<string, Uint8Array>()

  constructor(token: Token, address: string) {
    this.token = token
    this.port = portOf(address)
    this.challenge = token.newChallenge()
  }

  refusalOf({ proof }: Hello): Effect.Effect<Refused | undefined> {
    return !this.token.isDemanded ? Effect.undefined : Effect.map(
      this.matches(proof, "peer", this.port, this.challenge),
      (isRight) => isRight ? undefined : { reason: "NoToken", message: Hex.encode(this.challenge) }
    )
  }

  /** The text of the answer that accepts a hello. */
  answerTo({ challenge }: Hello): Effect.Effect<string> {
    return challenge === undefined
      ? Effect.succeed("")
      : Effect.map(this.token.prove("answer", this.port, challenge), (proof) => proof ? Hex.encode(proof) : "")
  }

  /** What a hello to this address has about the token. */
  forHello(address: string): Effect.Effect<Pick<Hello, "challenge" | "proof">> {
    return Effect.gen({ self: this }, function*() {
      const theirs = this.challenges.get(address)
      const proof = theirs && (yield* this.token.prove("peer", portOf(address), theirs))
      return proof === undefined && !this.token.isDemanded ? {} : { challenge: this.token.newChallenge(), proof }
    })
  }

  /** Keeps the challenge of a refusal for the next hello. */
  noteRefusal(address: string, { message }: Answer): void {
    const challenge = bytesOf(message)
    if (challenge !== undefined) this.challenges.set(address, challenge)
  }

  /** Whether this member may use a connection that the other side has accepted. */
  trusts(address: string, { challenge }: Pick<Hello, "challenge">, answer: Answer): Effect.Effect<boolean> {
    return !this.token.isDemanded
      ? Effect.succeed(true)
      : this.matches(bytesOf(answer.message), "answer", portOf(address), challenge!)
  }

  private matches(shown: Uint8Array | undefined, ...asked: Parameters<Token["prove"]>): Effect.Effect<boolean> {
    return Effect.map(
      this.token.prove(...asked),
      (wanted) => shown !== undefined && wanted !== undefined && this.token.isSame(shown, wanted)
    )
  }
}

/** 0 for a socket file. */
const portOf = (address: string): number => Number(/^(?!unix:).*:(\d+)$/.exec(address)?.[1] ?? 0)

const bytesOf = (text: string): Uint8Array | undefined => Result.getOrUndefined(Hex.decode(text))
