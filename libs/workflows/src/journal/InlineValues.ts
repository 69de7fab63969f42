/** Converts between records with references and records with their values, as a saved run has them. */
import * as Exits from "./Exits.ts"
import * as Format from "./Format.ts"
import type * as Values from "../large/Values.ts"

type Convert = (exit: Exits.Json) => Exits.Json

export const inEntry = (entry: Format.Entry, convert: Convert): Format.Entry => ({
  ...entry,
  ...entry.exit && { exit: convert(entry.exit) },
  ...entry.taken && { taken: inEvent(entry.taken, convert) }
})

export const inEvent = <A extends Pick<Format.Event, "exit">>(event: A, convert: Convert): A => ({
  ...event,
  exit: convert(event.exit)
})

/** It converts the event of a row, if that has one. */
export const inRow = (row: Format.Row, convert: Convert): Format.Row =>
  row.queued !== undefined
    ? { ...row, queued: inEvent(row.queued, convert) }
    : row.envelope.tag === "deferred"
    ? { ...row, envelope: { ...row.envelope, payload: inEvent(row.envelope.payload as Format.Event, convert) } }
    : row

/** The same row with its event or its payload, which must be loaded. */
export const unpacked = (row: Format.Row): Format.Row => {
  if (row.large === undefined) return inRow(row, Exits.unpacked)
  const payload = { ...row.envelope.payload as object, ...Format.payloadOf(row) }
  return { ...row, envelope: { ...row.envelope, payload }, large: undefined }
}

export const largeOf = (row: Format.Row): Values.Reference | undefined => row.large ?? Format.largeEventOf(row)
