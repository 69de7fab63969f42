/** All of `dkvctl`, with the code of every group. */
import { actors } from "./actors/ActorCommands.ts"
import { schedules } from "./actors/ScheduleCommands.ts"
import { workflows } from "./actors/WorkflowCommands.ts"
import { withGroups } from "./Command.ts"
import { gossip } from "./gossip/Commands.ts"

export const command = withGroups([actors, workflows, schedules, gossip])
