/** The limits of metrics and traces. */

/** A call that takes longer is logged. */
export const slowCallMillis = 500

/** At most one slow call is logged in this time. The next line counts the others. */
export const slowCallLogMillis = 10_000

/** So many sampled calls of one batch or group are traced. The others are carried out without spans of their stages. */
export const tracedCallsMax = 255
