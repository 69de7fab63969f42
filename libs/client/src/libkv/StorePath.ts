/** Keys of a `Store` are paths. `/a/b`, `a/b` and `a/b/` all name the key `a/b` of the cluster. */

/** The key in the cluster: the path without slashes at its ends. */
export const keyOf = (path: string): string => {
  let start = 0
  let end = path.length
  while (start < end && path[start] === "/") start++
  while (start < end && path[end - 1] === "/") end--
  return path.slice(start, end)
}

/** The prefix of all keys below a directory. It is empty for the root. */
export const prefixOf = (directory: string): string => {
  const key = keyOf(directory)
  return key === "" ? "" : `${key}/`
}

/** The path of a key below a directory. It begins with a slash if the directory does. */
export const pathBelow = (directory: string, key: string): string => directory.startsWith("/") ? `/${key}` : key
