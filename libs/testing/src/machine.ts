/** Prints what decides which tests run on this machine. It is an input of nx, so a cached skip ends when its program is installed. */
import * as Programs from "./Programs.ts"

const found = (Object.keys(Programs.packages) as Array<Programs.Program>).filter((name) =>
  Programs.find(name) !== undefined
)
process.stdout.write(`${process.version} ${process.platform} user ${process.getuid?.()} ${found.join(" ")}\n`)
