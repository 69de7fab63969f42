/** A button whose change needs a confirmation, and the dialog for that. */
import { type ComponentChildren, isValidElement, type JSX } from "preact"
import { useEffect, useId, useLayoutEffect, useRef } from "preact/hooks"
import * as Address from "../api/Address.ts"
import { Store, useStore } from "../api/Store.ts"
import { ChangeForm, type ChangeProps } from "./Form.tsx"
import type { Children } from "./Parts.tsx"

interface DialogProps extends Children {
  readonly title: ComponentChildren
  /** Without it, the dialog covers the page and cannot be closed. */
  readonly onClose?: () => void
}

/** The browser keeps the focus inside, and closes it at Escape. */
export const Dialog = ({ children, onClose, title }: DialogProps): JSX.Element => {
  const id = useId()
  const dialog = useRef<HTMLDialogElement>(null)
  const open = (): void => dialog.current?.showModal()
  useLayoutEffect(() => {
    const opener = document.activeElement as HTMLElement | null
    open()
    return () => queueMicrotask(() => opener?.focus())
  }, [])
  return (
    <dialog ref={dialog} class={onClose ? undefined : "cover"} aria-labelledby={id} onClose={onClose ?? open}>
      <h2 id={id}>{title}</h2>
      {children}
    </dialog>
  )
}

/** What a dialog shows after its change. */
export const Outcome = ({ children, onClose }: Children & { readonly onClose: () => void }): JSX.Element => {
  const button = useRef<HTMLButtonElement>(null)
  useEffect(() => button.current?.focus(), [])
  return (
    <div class="stack">
      {children}
      <div class="actions end">
        <button ref={button} type="button" class="primary" onClick={onClose}>Close</button>
      </div>
    </div>
  )
}

/** If `run` returns an element, the dialog stays open and shows it. */
interface ActionProps extends Omit<ChangeProps, "onCancel" | "submit"> {
  readonly label: string
  /** The question of the dialog. It also tells screen readers which row the button is for. */
  readonly title: string
  /** What the button shows in place of `label`. */
  readonly symbol?: string
  /** It is the likely next thing to do. */
  readonly isPrimary?: boolean
}

interface Opened extends Omit<ActionProps, "symbol"> {
  /** Stands for the button that has opened it. */
  readonly opener: object
  readonly outcome?: JSX.Element
}

const opened = new Store<Opened | undefined>(undefined)

Address.current.listen(() => opened.set(undefined))

/** The change is the one from when the dialog was opened. It must not act on data that has arrived behind the dialog. */
export const Action = ({ isPrimary, symbol, ...action }: ActionProps): JSX.Element => {
  const opener = useRef(null)
  const { children, label, title } = action
  useEffect(() => {
    if (opened.value?.opener === opener) opened.set({ ...opened.value, children })
  })
  return (
    <button
      type="button"
      class={isPrimary ? "primary" : symbol && "symbol"}
      title={title}
      aria-label={symbol && title}
      onClick={() => opened.set({ ...action, opener })}
    >
      {symbol ?? label}
    </button>
  )
}

/** The open dialog. It is not below its button, because a change can remove that before its error has arrived. */
export const Confirmation = (): JSX.Element | null => {
  const action = useStore(opened)
  if (action === undefined) return null
  const { label, opener, outcome, run, title, ...form } = action
  const end = (outcome?: unknown): void => {
    if (opened.value?.opener === opener) opened.set(isValidElement(outcome) ? { ...action, outcome } : undefined)
  }
  return (
    <Dialog key={opener} title={title} onClose={end}>
      {outcome === undefined
        ? <ChangeForm {...form} submit={label} run={(...given) => run(...given).then(end)} onCancel={end} />
        : <Outcome onClose={end}>{outcome}</Outcome>}
    </Dialog>
  )
}
