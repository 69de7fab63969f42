/** Starts the application, and serves its page and its API. */
import { nodeListener, serve } from "dkv/actors/promise"
import { readFile } from "node:fs/promises"
import { createServer } from "node:http"
import { program } from "./chat.ts"

const app = await serve({ ...program, dataDirectory: "data" })

const files = new Map([
  ["/", { name: "index.html", type: "text/html" }],
  ["/page.js", { name: "page.js", type: "text/javascript" }],
  ["/style.css", { name: "style.css", type: "text/css" }]
])

async function handle(request: Request): Promise<Response> {
  const { pathname } = new URL(request.url)
  // A real application gives a function as `authorize`. That checks who calls, and whether the chat belongs to that user.
  if (pathname.startsWith("/api/")) {
    return app.fetch(request, { basePath: "/api", authorize: "public" })
  }

  const file = files.get(pathname)
  if (file === undefined) return new Response("Not found", { status: 404 })
  const text = await readFile(new URL(`public/${file.name}`, import.meta.url), "utf8")
  return new Response(text, { headers: { "content-type": file.type } })
}

const port = Number(process.env.PORT ?? 8080)
createServer(nodeListener(handle)).listen(port, "127.0.0.1", () => console.log(`open http://localhost:${port}`))
