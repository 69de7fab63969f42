/** All limits of the console, with what happens at each. */

/** A view reads its data again so often. Lists that cost the member more use the second time, and the navigation the third. */
export const pollMillis = 1000
export const slowPollMillis = 3000
export const navigationPollMillis = 30_000

/** The search for actors takes up to some hundred reads, which would show in the charts. It also runs when the user returns to the tab. */
export const searchPollMillis: number = 10 * 60_000

/** Data is marked as old if the next reading is this late. */
export const lateMillis = 1500

/** A request fails after this time. A member answers within 5 s, also without a leader. */
export const requestMillis = 8000

/** The member counts as lost if it has not given its status in this time. */
export const statusMillis = 2000

/** The charts show this much time. A longer pause between two readings is a gap. */
export const chartMillis: number = 3 * 60_000
export const chartGapMillis = 5000

/** The rows of a table. Further ones are on the next page, or need a filter. */
export const rowsMax = 100

/** The versions of a key that are read at a time. */
export const historyVersions = 10

/** A view of a value ends after so many characters, and in hex after the second number of bytes. Longer values are not compared. */
export const shownLength: number = 256 * 1024
export const hexBytesMax: number = 64 * 1024

/** The editor refuses a longer value in hex, because each key stroke would take seconds. Text has no limit. */
export const editedHexLength: number = 64 * 1024

/** The path to a folder shows so many of its last names. */
export const pathNamesMax = 12

/** A comparison of two values ends after this time, and shows both whole. Lines further from a change are folded. */
export const diffMillis = 200
export const diffContextLines = 3

/** The characters of a JSON value in a cell, before it is unfolded. */
export const summaryLength = 80

/** The levels of a nested value that are shown. */
export const depthMax = 64

/** The first page counts the work of so many applications, this often. Its reads show in the charts. */
export const attentionApplicationsMax = 10
export const attentionPollMillis = 5000

/** The runs that the overview lists. */
export const recentRuns = 8

/** An action on many runs takes about so many in one request, and shows its progress between them. */
export const sliceRuns = 100

/** The event form reads the waits of at most this many runs, newest first. It shows a note if there are more. */
export const surveyedRuns = 1000

/** A call of an actor, and a request that changes many runs or messages, fail after this time. */
export const longRequestMillis = 120_000

/** The head of a run names so many waits, parents and children. Its timeline has the others. */
export const briefRows = 5

/** A form has a field for each property down to this level, and takes deeper ones as JSON. */
export const formDepthMax = 3

/** The room of each type is estimated so often. A member counts all keys for that. */
export const spacePollMillis = 60_000

/** Runs are counted by several labels so often. A member reads a key for each run with the rarest one. */
export const scanPollMillis = 30_000

/** A stream shows so many of its newest entries, within `shownLength`. An entry is shortened to so many characters. */
export const tailEntries = 2000
export const entryLength: number = 16 * 1024

/** The name of a saved run is cut after this length, because file systems have limits too. */
export const fileNameLengthMax = 100
