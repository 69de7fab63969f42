/** Types for the part of fs-native-extensions 1.5.1 that is used here. The package has no types. */
declare module "fs-native-extensions" {
  /** Locks the whole file for writing. Returns false if it is locked through another open file. */
  export const tryLock: (fd: number) => boolean
}
