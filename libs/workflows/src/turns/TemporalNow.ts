/** The patches for `Temporal.Now`, which Node has from version 26 on. Source: "Temporal proposal", section "The Temporal.Now Object". */

/** By the name of a function, how it makes its result from a time with a zone. */
const conversions: Readonly<Record<string, (time: Temporal.ZonedDateTime) => unknown>> = {
  instant: (time) => time.toInstant(),
  zonedDateTimeISO: (time) => time,
  plainDateTimeISO: (time) => time.toPlainDateTime(),
  plainDateISO: (time) => time.toPlainDate(),
  plainTimeISO: (time) => time.toPlainTime()
}

export const names: ReadonlyArray<string> = Object.keys(conversions)

export const owner = (): object => globalThis.Temporal?.Now ?? {}

/** @param timeFor undefined leaves a call to the original */
export const patchOf =
  (name: string, timeFor: (callee: Function) => number | undefined) => (original: Function): Function =>
    function now(this: unknown, zone?: Temporal.TimeZoneLike): unknown {
      const millis = timeFor(now)
      if (millis === undefined) return original.call(this, zone)
      const instant = Temporal.Instant.fromEpochMilliseconds(Math.floor(millis))
      return conversions[name]!(instant.toZonedDateTimeISO(zone ?? Temporal.Now.timeZoneId()))
    }
