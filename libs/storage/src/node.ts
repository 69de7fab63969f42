/** The entry point `@dkv/storage/node`: the file system of the operating system. */
export * as NodeDisk from "./disk/NodeDisk.ts"
