/** Why a file cannot be read or written, in the words of the system. Effect's own message has only the kind of error. */

/** One line, without the names of the call and of the file: `ENOSPC: no space left on device`. */
export const describe = ({ cause, message }: { readonly message: string; readonly cause?: unknown }): string =>
  cause instanceof Error ? cause.message.replace(/, \w+( '.*)?$/s, "") : message
