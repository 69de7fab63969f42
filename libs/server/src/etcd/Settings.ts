/** The settings of the etcd API, which etcd has as flags. */
import { Context } from "effect"

export interface Settings {
  /** `--max-txn-ops`. A transaction with more conditions, or more operations in a branch, is refused. At most 1024. */
  readonly transactionOperationsMax: number
  /** `--max-request-bytes`. A larger change is refused. */
  readonly requestBytesMax: number
  /** `--watch-progress-notify-interval`. An idle watch that asks for progress gets it this often. */
  readonly progressMillis: number
}

/** etcd sends progress every ten minutes. But a client resumes at its last progress, which may be compacted by then. */
export const defaults: Settings = { transactionOperationsMax: 128, requestBytesMax: 1536 * 1024, progressMillis: 5000 }

export const Settings: Context.Reference<Settings> = Context.Reference<Settings>("@dkv/server/EtcdSettings", {
  defaultValue: () => defaults
})
