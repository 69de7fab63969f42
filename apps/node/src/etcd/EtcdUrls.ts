/** Turns etcd's lists of URLs into the addresses of a member. Their schemes must fit its certificates. */
import { Address, type MemberConfig } from "@dkv/member"
import { UrlText } from "@dkv/member/internal/start"
import { Result } from "effect"
import { UsageError } from "../Settings.ts"
import type { Given } from "./EtcdArguments.ts"

type Typed = MemberConfig.Typed
type TypedSettings = MemberConfig.TypedSettings

/** Settings, and the lines for the log about them. */
export interface Translation {
  readonly typed: TypedSettings
  readonly notes: ReadonlyArray<string>
  /** For both ports. Only etcd has a flag for them. */
  readonly cipherSuites?: ReadonlyArray<string> | undefined
  /** A URL says how its port is secured, so that port serves other machines as it would in etcd. */
  readonly insecure?: Pick<MemberConfig.MemberConfig, "insecureClients" | "insecurePeers">
}

type Translated = Result.Result<Translation, UsageError>

interface Url {
  readonly scheme: string
  /** `host:port` */
  readonly address: string
  readonly from: string
}

export const wrong = (message: string): Result.Result<never, UsageError> =>
  Result.fail(new UsageError({ message: UrlText.withoutLogins(message) }))

const parse = ({ from, text }: Typed): Result.Result<Url, UsageError> => {
  const [, scheme = "unix", rest = text] = /^(https?|ssh):\/\/(.*?)\/?$/.exec(text) ?? []
  const address = Address.parse(rest)
  return address === undefined || (scheme === "unix") !== Address.isPath(rest)
    ? wrong(`${from} "${text}" is no URL: write http://HOST:PORT or https://HOST:PORT`)
    : Result.succeed({ scheme, address: Address.format(address), from })
}

const itemsOf = (list: Typed | undefined): ReadonlyArray<Typed> =>
  list === undefined
    ? []
    : list.text.split(",").map((text) => ({ text: text.trim(), from: list.from })).filter(({ text }) => text !== "")

const urlsOf = (...lists: ReadonlyArray<Typed | undefined>): Result.Result<ReadonlyArray<Url>, UsageError> =>
  Result.all(lists.flatMap(itemsOf).map(parse))

const typedOf = (urls: ReadonlyArray<Url>, prefix = ""): Typed | undefined =>
  urls.length === 0
    ? undefined
    : { text: prefix + [...new Set(urls.map(({ address }) => address))].join(","), from: urls[0]!.from }

/** In Go, these two hosts both mean every interface, with IPv4 and IPv6. */
const listenersOf = (urls: ReadonlyArray<Url>): Typed | undefined =>
  typedOf(urls.map((url) => ({ ...url, address: url.address.replace(/^(?:0\.0\.0\.0|\[::\]):/, "*:") })))

/** The first URL that other machines can use, or else the first one. */
const bestOf = (urls: ReadonlyArray<Url>): ReadonlyArray<Url> =>
  [...urls.filter(({ address }) => !Address.isLoopback(address)), ...urls].slice(0, 1)

const onlyOne = (all: ReadonlyArray<Url>, [chosen]: ReadonlyArray<Url>): ReadonlyArray<string> =>
  chosen === undefined || all.length < 2 ? [] : [`${chosen.from} has several URLs: dkv uses only ${chosen.address}`]

const isHttps = ({ scheme }: Url): boolean => scheme === "https"

/** Adds settings, and fails if one of them was given already. */
export const add = (typed: TypedSettings, more: TypedSettings): Result.Result<TypedSettings, UsageError> => {
  const added = Object.entries(more).filter(([, value]) => value !== undefined)
  for (const [key, value] of added) {
    const present = typed[key as keyof TypedSettings]
    if (present !== undefined) return wrong(`${value!.from} conflicts with ${present.from}: give only one of them`)
  }
  return Result.succeed({ ...typed, ...Object.fromEntries(added) })
}

export const clients = (typed: TypedSettings, given: Given): Translated =>
  Result.gen(function*() {
    const listened = yield* urlsOf(given.get("listen-client-urls"), given.get("listen-client-http-urls"))
    const advertised = yield* urlsOf(given.get("advertise-client-urls"))
    const certificate = typed.certFile ?? typed.certsDir
    for (const { from, scheme } of [...listened, ...advertised]) {
      if (!scheme.startsWith("http")) return yield* wrong(`${from} has a ${scheme} URL: clients use http or https`)
      if (scheme === "https" && certificate === undefined) {
        return yield* wrong(`${from} has https, which needs --cert-file and --key-file`)
      }
    }
    const secure = listened.filter(isHttps)
    const plain = listened.filter((url) => !isHttps(url))
    if (certificate !== undefined && secure.length === 0 && plain.length > 0) {
      return yield* wrong(`${plain[0]!.from} has only http, so ${certificate.from} would have no effect: write https`)
    }
    const chosen = bestOf(advertised.some(isHttps) ? advertised.filter(isHttps) : advertised)
    return {
      typed: yield* add(typed, {
        listenClientAddress: listenersOf(secure.length > 0 ? secure : plain),
        listenPlainAddress: secure.length > 0 ? listenersOf(plain) : undefined,
        advertiseNodes: typedOf(chosen, `${typed.name?.text.trim()}=`)
      }),
      notes: onlyOne(advertised, chosen)
    }
  })

export const peers = (typed: TypedSettings, given: Given): Translated =>
  Result.gen(function*() {
    const listened = yield* urlsOf(given.get("listen-peer-urls"))
    const advertised = yield* urlsOf(given.get("initial-advertise-peer-urls"))
    const members = yield* membersOf(typed.initialCluster)
    const all = [...listened, ...advertised, ...members.flatMap(({ url }) => url ?? [])]
    const hasTls = (typed.peerCertFile ?? typed.certsDir) !== undefined && typed.peerSshDir === undefined
    for (const { from, scheme } of all) {
      if (scheme === "https" && !hasTls) {
        return yield* wrong(
          `${from} has https, which needs --peer-cert-file, --peer-key-file and --peer-trusted-ca-file`
        )
      }
      if (scheme === "ssh" && typed.peerSshDir === undefined) {
        return yield* wrong(`${from} has ssh, which needs --peer-ssh-dir`)
      }
    }
    const name = typed.name?.text.trim() ?? ""
    // Of several URLs of a member, the list of members has the first.
    const own = advertised.find((url) => url.address === members.find((each) => each.name === name)?.address) ??
      advertised[0]
    const atOwn = listened.filter(({ address }) => address === own?.address)
    const listens = bestOf(atOwn.length > 0 ? atOwn : listened)
    // After `etcdctl member update`, a member is started with its new URL and its old list.
    const listed = members.length === 0 && own !== undefined
      ? [{ name, address: own.address }]
      : members.map((each) => each.name === name && own !== undefined ? { name, address: own.address } : each)
    // etcd takes the members in any order, and dkv needs the same first one everywhere.
    const entries = listed.map((each) => `${each.name}=${each.address}`)
    const text = (listened.length + advertised.length > 0 ? entries.toSorted() : entries).join(",")
    const plain = hasTls && typed.peerTls === undefined && listened.find(({ scheme }) => scheme === "http")
    return {
      typed: {
        ...yield* add(typed, { listenPeerAddress: listenersOf(listens) }),
        ...text !== "" && { initialCluster: { text, from: (typed.initialCluster ?? own!).from } }
      },
      notes: [
        ...onlyOne(listened, listens),
        ...onlyOne(advertised, own === undefined ? [] : [own]),
        ...plain ? [`${plain.from} has http, but the members use TLS, because this one has a certificate for that`] : []
      ]
    }
  })

interface Listed {
  readonly name: string
  readonly address: string
  readonly url?: Url
}

/** A list with URLs may have a name several times, and has no name for a member that has not started. */
const membersOf = (list: Typed | undefined): Result.Result<ReadonlyArray<Listed>, UsageError> =>
  Result.gen(function*() {
    const members: Array<Listed> = []
    for (const { from, text } of itemsOf(list)) {
      const [, name, address] = /^([^=]*)=(.*)$/.exec(text)?.map((part) => part.trim()) ?? []
      if (name === undefined || address === undefined) {
        return yield* wrong(`${from} "${text}" is not NAME=URL, for example a=http://localhost:2380`)
      }
      if (!/^(?:https?|ssh):\/\/.*:\d/.test(address)) members.push({ name, address })
      else if (name !== "" && !members.some((other) => other.name === name)) {
        const url = yield* parse({ from, text: address })
        members.push({ name, address: url.address, url })
      }
    }
    return members
  })

export const metrics = (typed: TypedSettings, given: Given): Translated =>
  Result.gen(function*() {
    const urls = yield* urlsOf(given.get("listen-metrics-urls"))
    const other = urls.find(({ scheme }) => scheme !== "http")
    if (other !== undefined) {
      return yield* wrong(`${other.from} takes only http: with TLS, read /metrics and /health on the client port`)
    }
    const first = urls.slice(0, 1)
    return { typed: yield* add(typed, { listenHealthAddress: listenersOf(first) }), notes: onlyOne(urls, first) }
  })
