/** The console of dkv. A member serves it at `/ui`. */
import { render } from "preact"
import { App } from "./shell/App.tsx"
import * as Theme from "./shell/Theme.tsx"

Theme.restore()
render(<App />, document.getElementById("console")!)
