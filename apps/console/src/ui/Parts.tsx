/** The small parts of all pages. */
import type { ComponentChildren, JSX } from "preact"
import * as Bytes from "../text/Bytes.ts"
import * as Format from "../text/Format.ts"

export type Tone = "good" | "warning" | "bad" | "accent" | "plain"

export interface Children {
  readonly children?: ComponentChildren
}

/** A key, a name or an id of a user. */
export const Name = ({ text }: { readonly text: string }): JSX.Element => (
  <bdi class="name">{Bytes.printable(text).replace(/^ | $/g, "\\x20")}</bdi>
)

export const Badge = ({ children, tone = "plain" }: Children & { readonly tone?: Tone }): JSX.Element => (
  <span class={`badge ${tone}`}>{children}</span>
)

export const Notice = ({ children, tone = "plain" }: Children & { readonly tone?: Tone }): JSX.Element => (
  <div class={`notice ${tone}`} role={tone === "bad" ? "alert" : "status"}>{children}</div>
)

/** The messages of members begin in lower case, and have no full stop. One that begins with a name stays so. */
export const sentence = (message: string): string =>
  message.replace(
    /^(?:the|this|there|that|an?|no|you|it|all|only|waiting|wrong) /,
    (word) => word[0]!.toUpperCase() + word.slice(1)
  )
    .replace(/(?<![.?])$/, ".")

export const Failure = ({ error }: { readonly error: Error | undefined }): JSX.Element | null =>
  error === undefined ? null : <Notice tone="bad">{sentence(error.message)}</Notice>

/** The class of a colored mark, for the member or runner at this position. */
export const seriesOf = (at: number): string => `series series-${at % 7}`

export const Empty = ({ children }: Children): JSX.Element => <p class="empty">{children}</p>

export const Moment = ({ millis }: { readonly millis: number }): JSX.Element => <time>{Format.moment(millis)}</time>

interface Titled extends Children {
  readonly title: ComponentChildren
  readonly actions?: ComponentChildren
}

export const Page = ({ actions, children, title }: Titled): JSX.Element => (
  <>
    <div class="heading">
      <h1>{title}</h1>
      <div class="actions">{actions}</div>
    </div>
    {children}
  </>
)

export const Card = ({ actions, children, title }: Titled): JSX.Element => (
  <section class="card">
    <div class="heading">
      <h2>{title}</h2>
      <div class="actions">{actions}</div>
    </div>
    {children}
  </section>
)

/** Facts without a value are left out. */
export const Facts = ({ facts }: { readonly facts: Readonly<Record<string, ComponentChildren>> }): JSX.Element => (
  <dl class="facts">
    {Object.entries(facts).filter(([, value]) => value !== undefined && value !== false).map(([name, value]) => (
      <div key={name}>
        <dt>{name}</dt>
        <dd>{value}</dd>
      </div>
    ))}
  </dl>
)

export interface Link {
  readonly title: string
  readonly count?: number | undefined
  readonly href: string
  readonly isCurrent: boolean
}

export const Links = (
  { kind, label, links }: { readonly kind: string; readonly label: string; readonly links: ReadonlyArray<Link> }
): JSX.Element => (
  <nav class={kind} aria-label={label}>
    {links.map(({ count, href, isCurrent, title }) => (
      <a key={title} href={href} aria-current={isCurrent ? "page" : undefined}>
        {title}
        {count !== undefined && <small>{count.toLocaleString("en")}</small>}
      </a>
    ))}
  </nav>
)

/** The addresses of the first page and of the next one, if there are such. */
export const Pager = (
  { first, next }: { readonly first: string | undefined; readonly next: string | undefined }
): JSX.Element | null =>
  first === undefined && next === undefined ? null : (
    <div class="actions pager">
      {first && <a class="button" href={first}>First page</a>}
      {next && <a class="button" href={next}>Next page</a>}
    </div>
  )
