/** A button whose change needs a confirmation, and the dialog for that. */
import type { ComponentChildren, JSX } from "preact"
import { useId, useLayoutEffect, useRef, useState } from "preact/hooks"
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

interface ActionProps extends Omit<ChangeProps, "onCancel" | "submit"> {
  readonly label: string
  /** The question of the dialog. It also tells screen readers which row the button is for. */
  readonly title: string
  /** What the button shows in place of `label`. */
  readonly symbol?: string
}

/** The change is the one from when the dialog was opened. It must not act on data that has arrived behind the dialog. */
export const Action = ({ label, run, symbol, title, ...form }: ActionProps): JSX.Element => {
  const [opened, setOpened] = useState<Pick<ActionProps, "run">>()
  const close = (): void => setOpened(undefined)
  return (
    <>
      <button
        type="button"
        class={symbol && "symbol"}
        title={title}
        aria-label={symbol && title}
        onClick={() => setOpened({ run })}
      >
        {symbol ?? label}
      </button>
      {opened && (
        <Dialog title={title} onClose={close}>
          <ChangeForm {...form} submit={label} run={(values) => opened.run(values).then(close)} onCancel={close} />
        </Dialog>
      )}
    </>
  )
}
