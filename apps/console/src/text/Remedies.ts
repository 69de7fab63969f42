/** The messages of a member name commands of `dkvctl`. The console has its own way to do each. */
const replacements: ReadonlyArray<readonly [command: string, own: string]> = [
  ["with dkvctl role grant-permission", "on the page of users"],
  ["add --repeats, or repeats: true in code", `choose "Another one" as the event, and "Yes" at "It repeats"`],
  ["dkvctl workflows show lists its steps", "its page lists its steps"],
  [
    "see dkvctl actors failed, and make room with dkvctl actors retry or purge-failed",
    "retry or discard some of the failed messages"
  ],
  ["See dkvctl actors blocked, and retry", "See the blocked messages, and retry"],
  ["see dkvctl actors blocked, and slow", "see the blocked and the slow messages"]
]

export const forConsole = (message: string): string =>
  replacements.reduce((text, [command, own]) => text.replace(command, own), message)
