/** Actors and workflows as `async` functions. */
import { Serve, type WithTexts } from "@dkv/runtime/internal"
import type { Application } from "@dkv/runtime/promise"
import { ownMember } from "./member/LazyMember.ts"

export * from "@dkv/runtime/internal/light"

/**
 * Runs actors and workflows, until `close`. With `dataDirectory`, the process holds its own store and console. With variables alone, it
 * is one of several replicas, or uses a remote cluster: see `docs/guides/applications/hosting.md`.
 *
 * A further call for the same directory gives its definitions to the running application, and returns that. So a hot reload works.
 *
 * Rejects with `ActorsError` if it cannot start. If its member has to stop later, it ends the process.
 */
export const serve: (options: WithTexts<Serve.ServeOptions>) => Promise<Application> = Serve.serveWith(ownMember)

/**
 * A whole command, for a script that runs before a deploy. It does what `checkStored` does, prints the problems with their lines, and
 * ends the process: with 0 if there are none, with 1 if there are some, and with 2 if it could not check.
 *
 * `options` are those of `serve`. `args` has the address of a member, a backup file, or the URL of a continuous backup. By default these
 * are the arguments of the process. It only reads the cluster or the backup, and runs no handler and no step.
 */
export const checkDeploy = (
  options: WithTexts<Serve.ServeOptions>,
  args: ReadonlyArray<string> = process.argv.slice(2)
): Promise<never> => import("./check/DeployCheck.ts").then(({ main }) => main(options as Serve.ServeOptions, args))
