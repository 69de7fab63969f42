export * as NodeNetwork from "./wire/NodeNetwork.ts"
