/** The series of a program without Effect. */
import { Context } from "effect"
import * as PrometheusMetrics from "effect/observability/PrometheusMetrics"

/** The series of the actors and workflows of this process, in the text format of Prometheus. Serve them as `text/plain`. */
export const metrics = (): string => PrometheusMetrics.formatUnsafe(Context.empty())
