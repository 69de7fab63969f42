/** The limits of the supervisor. */

/** A member that has failed starts again at once. After further failures, the pause doubles between these two. */
export const restartMillisMin = 1000
export const restartMillisMax = 30_000
