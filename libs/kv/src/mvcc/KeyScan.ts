export { boundsOf } from "../format/KeyRange.ts"
