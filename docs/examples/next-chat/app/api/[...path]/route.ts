import type { Authorize } from "dkv/actors/promise"
import { app } from "../../../lib/app.ts"
import { authorizeAs } from "../../../lib/chat.ts"
import { currentUser } from "../../../lib/login.ts"

// Add the name of your site.
const allowHosts = ["localhost"]

// It reads the session each time, so an open stream ends after a logout.
const authorize: Authorize = async (access, request) => authorizeAs(await currentUser())(access, request)

async function handle(request: Request) {
  return app.fetch(request, { basePath: "/api", allowHosts, authorize })
}

export { handle as GET, handle as POST }
