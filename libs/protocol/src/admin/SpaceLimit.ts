/** The rule for a full store. The store refuses puts by it, and the probes, the status and the findings report it. */

/** A size that is not counted yet is undefined. A limit of 0 is none. */
export const isReached = (bytes = 0, bytesMax = 0): boolean => bytesMax > 0 && bytes >= bytesMax
