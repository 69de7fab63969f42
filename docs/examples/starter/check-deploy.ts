/** Lists the stored runs that this code would stop. Its argument is the address of the running application, or a backup. */
import { checkDeploy } from "dkv/actors/promise"
import { program } from "./program.ts"

await checkDeploy(program)
