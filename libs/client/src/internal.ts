/** For the other projects of the workspace. Nothing here is a promise to users. */
export * as Renewal from "./recipes/Renewal.ts"
