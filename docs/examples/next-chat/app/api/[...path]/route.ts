import type { Authorize } from "dkv/actors/promise"
import { app } from "../../../lib/app.ts"
import { authorizeAs } from "../../../lib/chat.ts"
import { currentUser } from "../../../lib/login.ts"

// Add the name of your site.
const allowHosts = ["localhost"]

// It reads the session each time, so an open stream ends after a logout.
const authorize: Authorize = async (access, request) => {
  try {
    return await authorizeAs(await currentUser())(access, request)
  } catch (error) {
    // The page tries again after a 503, but not after a 500.
    console.error(error)
    return new Response("Your login cannot be checked now.", { status: 503 })
  }
}

async function handle(request: Request) {
  return app.fetch(request, { basePath: "/api", allowHosts, authorize })
}

export { handle as GET, handle as POST }
