/** For the other projects of this workspace. It is no entry point of the package `dkv`. */
export * as Envelope from "./calls/Envelope.ts"
