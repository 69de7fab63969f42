/** The part of a cluster that the load uses. */
import type { Kv } from "@dkv/kv"
import type { SimSockets } from "@dkv/world/SimSockets"
import type { World } from "@dkv/world/World"
import type { SimClient } from "../cluster/SimClient.ts"
import type { SimMember } from "../cluster/SimMember.ts"
import type { Watch } from "../rules/Watch.ts"

export interface Served {
  readonly world: World
  readonly sockets: SimSockets
  readonly watch: Watch
  readonly members: ReadonlyArray<
    & Pick<SimMember<Kv.Kv>, "id" | "address" | "witness">
    & Partial<Pick<SimMember<Kv.Kv>, "machine" | "services" | "storage">>
  >
  clients: ReadonlyArray<SimClient>
  readonly say: (line: string) => void
}
