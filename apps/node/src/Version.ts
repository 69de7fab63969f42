/** The version of dkv. `npm run fix` copies it from the package.json of the root. */
export const version: string = "0.5.0"
