/**
 * Who may use a closed port while authorization is off: a client with a certificate, or one on this machine. If the port has a
 * token, a client on this machine has to show that too. While authorization is on, each call needs a login, so the port admits all.
 */
import { Address } from "@dkv/protocol"
import { UserToken } from "@dkv/tls/internal"
import type * as Net from "node:net"

export interface Options {
  /** That of the system user who runs the member. */
  readonly token?: UserToken.UserToken | undefined
}

/** For a connection that the port does not admit as it is. */
export interface Guard {
  /** What to do about it. */
  readonly refusal: string
  /** Undefined at a port without a token. */
  readonly challenge: Uint8Array | undefined
  /** Checks the reply of a native client to the challenge. */
  readonly takesProof: (proof: Uint8Array) => boolean
  /** Checks the token of a login: that of the file, or that of the link to the console. */
  readonly takesToken: (token: Uint8Array) => boolean
}

/** Returns the guard for a connection without a certificate, or undefined if it needs none. */
export const make = ({ token }: Options): (raw: Net.Socket) => Guard | undefined => {
  if (token === undefined) {
    // Istio's sidecar passes each caller on from 127.0.0.6, to the address of the pod.
    return ({ localAddress, remoteAddress }) =>
      Address.isLoopbackIp(remoteAddress) && Address.isLoopbackIp(localAddress) ? undefined : ofOtherMachine
  }
  const challenge = UserToken.newChallenge()
  const whole = Buffer.from(token.text, "hex")
  const refusal = "this port admits only the system user who runs the application. " +
    "Call it as that user, or with the token from that user's file ~/.dkv/token, or its DKV_TOKEN_FILE"
  return ({ localPort = 0 }) => {
    const link = UserToken.proofOf(token, "link", localPort)
    return {
      refusal,
      challenge,
      takesProof: (proof) => UserToken.isSame(proof, UserToken.proofOf(token, "client", localPort, challenge)),
      takesToken: (shown) => UserToken.isSame(shown, whole) || UserToken.isSame(shown, link)
    }
  }
}

/** Why a member cannot decide yet. */
export const withoutUsers: string =
  "this member cannot confirm that it has the present users, so it cannot tell who may call: try again, or use another member"

export const ofOtherMachine: Guard = {
  refusal: "authorization is off, so this port admits other machines only with a client certificate. " +
    "Give one, or run `dkvctl auth enable` on the machine of a member",
  challenge: undefined,
  takesProof: () => false,
  takesToken: () => false
}
