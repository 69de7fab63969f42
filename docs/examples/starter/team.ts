/** An actor has an id and a stored state. It handles one call at a time, so two people never get the same seat. */
import { actor, Failure } from "dkv/actors/promise"

const seatsMax = 3

export const Team = actor("Team", {
  // The users who have joined, or have an open invitation.
  initial: { seats: [] as Array<string> },
  calls: {
    /** Returns false if the user already has a seat. */
    async takeSeat(self, user: string) {
      if (self.state.seats.includes(user)) return false
      if (self.state.seats.length >= seatsMax) throw new Failure("the team is full")
      self.state.seats.push(user)
      return true
    },
    async freeSeat(self, user: string) {
      self.state.seats = self.state.seats.filter((other) => other !== user)
    }
  }
})
