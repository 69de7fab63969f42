import { Data } from "effect"

/** This runner cannot handle a message or a call now. It keeps its place, and is tried again. */
export class Blocked extends Data.TaggedError("Blocked")<{ readonly message: string }> {}

/** Follows the refusal of a stored value. */
export const clockInSchema: string =
  ". Stored values are checked again, so a schema must not read the clock: move such a check into a step or a handler"
