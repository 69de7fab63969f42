/**
 * The present peer addresses of the other members.
 *
 * The configuration in the log has an address for each member. A member that was started on another address cannot
 * correct its entry before it has a leader. So if a member answers at another address, that address is used until the
 * configuration has it too.
 *
 * Mutable; `PeerDiscovery` applies it to the connections of raft.
 */
import type { Configuration, MemberId, Transport, Wakeup } from "@dkv/raft"
import type { Contact } from "./MemberRecord.ts"

export class AddressBook {
  /** Signals that a member was found at another address, or that such an address is no longer needed. */
  readonly changed: Wakeup.Wakeup
  /** The members in raft's own configuration. */
  private configured: ReadonlyMap<MemberId, string> = new Map()
  /** The members that other members have listed. Used while no leader of raft's own configuration is known. */
  private named: ReadonlyMap<MemberId, string>
  private readonly found = new Map<MemberId, string>()

  constructor(changed: Wakeup.Wakeup, named: ReadonlyArray<Contact>) {
    this.changed = changed
    this.named = addresses(named)
  }

  configure(peers: ReadonlyArray<Transport.Peer>): void {
    this.configured = new Map(peers.map(({ address, id }) => [id, address]))
    for (const [id, address] of this.found) if (this.configured.get(id) === address) this.found.delete(id)
  }

  isConfigured(id: MemberId): boolean {
    return this.configured.has(id)
  }

  /** Replaces the members that others have listed. Returns whether that changed anything. */
  name(contacts: ReadonlyArray<Contact>): boolean {
    const isChange = contacts.length + this.named.size > 0
    this.named = addresses(contacts)
    return isChange
  }

  /**
   * Records that the member `id` of this cluster has answered at the addresses `at` (at least one). Returns true if it
   * was expected elsewhere.
   */
  find(id: MemberId, at: ReadonlyArray<string>): boolean {
    const expected = this.addressOf(id)
    if (expected === undefined || at.includes(expected)) return false
    const configured = this.configured.get(id)
    if (configured !== undefined && at.includes(configured)) this.found.delete(id)
    else this.found.set(id, at[0]!)
    this.changed.ringUnsafe()
    return true
  }

  /** Returns the present address of a member, or undefined if the member is unknown. */
  addressOf(id: MemberId): string | undefined {
    return this.found.get(id) ?? this.configured.get(id) ?? this.named.get(id)
  }

  /** All known members except `self`. */
  peers(self: MemberId): ReadonlyArray<Transport.Peer> {
    const ids = new Set([...this.named.keys(), ...this.configured.keys()])
    ids.delete(self)
    return Array.from(ids, (id) => ({ id, address: this.addressOf(id)! }))
  }

  /** All addresses at which a member may answer. */
  all(): ReadonlyArray<string> {
    return [this.configured, this.named, this.found].flatMap((addresses) => [...addresses.values()])
  }

  /** Returns the configuration with the present addresses. */
  correct(configuration: Configuration.Configuration): Configuration.Configuration {
    if (this.found.size === 0) return configuration
    const members = configuration.members.map((member) => ({
      ...member,
      peerAddress: this.found.get(member.id) ?? member.peerAddress
    }))
    return { ...configuration, members }
  }
}

const addresses = (contacts: ReadonlyArray<Contact>): ReadonlyMap<MemberId, string> =>
  new Map(contacts.map(({ id, peerAddress }) => [id, peerAddress]))
