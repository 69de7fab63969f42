/** The light and the dark look. By default the system decides. */
import type { JSX } from "preact"

const name = "dkv.look"

export const restore = (): void => {
  document.documentElement.dataset.look = localStorage.getItem(name) ?? "system"
}

const choose = (look: string): void => {
  localStorage.setItem(name, look)
  restore()
}

export const Switch = (): JSX.Element => (
  <select
    aria-label="Look"
    value={document.documentElement.dataset.look}
    onChange={({ currentTarget }) => choose(currentTarget.value)}
  >
    <option value="system">Auto</option>
    <option value="light">Light</option>
    <option value="dark">Dark</option>
  </select>
)
