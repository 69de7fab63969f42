/** Who makes a call of `Backend`. */
import type { Proof } from "./Logins.ts"

export interface Caller {
  /** The user, and how it has logged in. It may change between two calls. */
  readonly proof: () => Proof
  /** The address of the client. */
  readonly remote: string
  /** Whether the same login on a new connection could have another result. */
  readonly isOutdated: () => boolean
  /** Set if its port has admitted it only because authorization was on. Returns whether that is off now. */
  readonly isShutOut?: (() => boolean) | undefined
}

export const of = (proof: Proof, remote: string): Caller => ({ proof: () => proof, remote, isOutdated: () => false })

/** Of a client that has shown a certificate, or nothing. */
export const proofOf = (user: string | undefined): Proof => ({ caller: () => user, isToken: false, hash: "" })

/** The program that the member runs in. It needs no rights. */
export const program: Caller = of(proofOf(undefined), "this process")

/** The caller on a connection. A port that gives it no identity serves the program itself. */
export const on = ({ identity }: { readonly identity?: Caller }): Caller => identity ?? program

/** A client that has not logged in. */
export const anonymous: Caller = of(proofOf(""), "")

/** Whether it has no rights while authorization is off. Others then have all rights. */
export const needsLogin = ({ isShutOut }: Caller): boolean => isShutOut !== undefined

/** In place of the name of a caller who is shut out, so that what lasts as long as a login ends. No user can have this name. */
export const shutOut = "\0shut out"

/** The name that the store checks rights by: empty without a login, and undefined for the program. */
export const userOf = (caller: Caller): string | undefined =>
  caller.isShutOut?.() === true ? shutOut : caller.proof().caller()
