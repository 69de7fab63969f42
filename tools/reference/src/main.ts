/** Writes the generated pages to `docs/reference`, or to the folder in its argument: `npm run reference`. */
import { mkdirSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import * as Api from "./Api.ts"
import * as Commands from "./Commands.ts"

const folder: string = process.argv[2] ?? join(import.meta.dirname, "../../../docs/reference")

const write = (file: string, text: string): void => writeFileSync(join(folder, file), `${text}\n`)

write("dkv.md", await Commands.page("dkv", "../guides/operations/start.md"))
write("dkvctl.md", await Commands.page("dkvctl", "../guides/store/dkvctl.md"))

const pages = await Api.pages()
rmSync(join(folder, "typescript"), { recursive: true, force: true })
mkdirSync(join(folder, "typescript"))
for (const [file, text] of pages) write(join("typescript", file), text)
