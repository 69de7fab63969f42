/** The console of dkv. A member serves it at `/ui`. */
import { render } from "preact"
import { App } from "./shell/App.tsx"
import * as Look from "./shell/Look.tsx"

Look.restore()
render(<App />, document.getElementById("console")!)
