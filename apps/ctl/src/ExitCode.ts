/** The exit codes of `dkvctl`. */
export const ExitCode = {
  done: 0,
  /** Nothing was changed, and the last line has the reason. */
  failed: 1,
  wrongUse: 2,
  /** No such key or member. */
  notFound: 3,
  /** The change may have taken effect, or it has and its result could not be printed: read before you repeat it. */
  unknown: 4,
  /** The lock was taken for longer than the command should wait, or another mirror has taken over. */
  taken: 5
} as const
export type ExitCode = (typeof ExitCode)[keyof typeof ExitCode]
