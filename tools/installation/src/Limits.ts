/** Longest time for one command. After that it is ended and counts as failed. An installation from git takes 40 s, and ten times that on a busy machine. */
export const stepMillisMax = 900_000

/** The same for one example of the documentation, which takes about a second. */
export const snippetMillisMax = 60_000

/** The same for a whole tutorial, which takes under half a minute. */
export const tutorialMillisMax = 300_000

/** How much of a command's output is kept; the older part is dropped. All keys that a load has written must fit. */
export const outputCharactersMax = 200_000

/** Checks that run at the same time; the others wait. A check often waits for a cluster, so three keep two cores busy. */
export const checksAtOnceMax = 3

/** The pause between two writes of a load. Each write starts a process, so a load without pauses takes a whole core. */
export const loadPauseMillis = 400

/** Longest time for a cluster to answer its first call. Three replicas of a release need over a minute on a slow, busy machine. */
export const clusterMillisMax = 180_000
