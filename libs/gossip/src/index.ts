export * as Members from "./members/Members.ts"
export * as Wire from "./wire/Wire.ts"
