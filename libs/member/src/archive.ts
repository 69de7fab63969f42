/** Reads a continuous backup, for `dkvctl`. It loads no native code. It is no entry point of the package `dkv`. */
export type { Archive } from "./archive/Archive.ts"
export type { End } from "./archive/Records.ts"
export * as ArchiveReader from "./node/ArchiveReader.ts"
