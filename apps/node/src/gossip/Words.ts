/** The command line of `dkv gossip` as kvgossip took it. `args` begins with `gossip`. */

/** The position of the command. Each flag before it has a value. */
const commandAt = (args: ReadonlyArray<string>): number =>
  args.findIndex((arg, at) => at > 0 && !arg.startsWith("-") && !/^--?[a-z]+$/.test(args[at - 1]!))

export const isAgent = (args: ReadonlyArray<string>): boolean => args[commandAt(args)] === "agent"

/** Long flags may have one dash, and `-r` after `agent` is `--serfrpc`. */
export const normalize = (args: ReadonlyArray<string>): ReadonlyArray<string> => {
  const agentAt = isAgent(args) ? commandAt(args) : Infinity
  return args.map((arg, at) =>
    /^-[a-z][a-z-]{2,}(=|$)/.test(arg)
      ? `-${arg}`
      : at > agentAt
      ? arg.replace(/^-r$/, "--serfrpc").replace(/^-r=?/, "--serfrpc=")
      : arg
  )
}
