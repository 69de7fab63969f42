/**
 * A ticket lets a client move to another member without a new hash of its password. Hashes are slow on purpose, and a member
 * that takes over hundreds of clients could not make them before their leases end.
 *
 * The client keeps the ticket, which is a random secret. The cluster keeps the HMAC of the password under that secret among
 * its tokens. So a ticket is useless without the password, and the stored HMAC does not help to guess the password.
 */
import type { Access } from "@dkv/kv"
import { createHmac } from "node:crypto"
import * as Limits from "../Limits.ts"

/** With one character per byte, like the digest of a token. */
export const ticketDigestOf = (ticket: Uint8Array, password: string): string =>
  createHmac("sha256", ticket).update(password).digest().toString("latin1")

/** Tickets are stored as tokens, and must leave room for these. */
export const hasRoomForTicket = ({ tokens }: Access.Access, user: string): boolean => {
  let count = 0
  for (const owner of tokens.values()) if (owner === user) count++
  return tokens.size < Limits.ticketsMax && count < Limits.userTicketsMax
}
