import { Schema } from "effect"

/** The command or its variables are wrong. The message says what to write instead. Exit code 2. */
export class UsageError extends Schema.TaggedError<UsageError>()("UsageError", {
  message: Schema.String
}) {}

export const wrong = (message: string): UsageError => new UsageError({ message })
