# The operator and the PriceNetwork resource, as charts/gossip-price renders them with its defaults.
# Made by `make manifests`.
#
#   kubectl apply --server-side -f deploy/gossip-price.yaml
apiVersion: v1
kind: Namespace
metadata:
  name: gossip-price-system
  labels:
    pod-security.kubernetes.io/enforce: restricted
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: gossip-price
  namespace: gossip-price-system
  labels:
    app.kubernetes.io/name: gossip-price-operator
    app.kubernetes.io/instance: gossip-price
    app.kubernetes.io/component: operator
    app.kubernetes.io/part-of: gossip-price
    app.kubernetes.io/version: "0.1.0"
automountServiceAccountToken: false
---
# Made by `make manifests` from the classes that read a PriceNetwork.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: pricenetworks.gossip-price.io
  annotations:
    helm.sh/resource-policy: keep
spec:
  group: gossip-price.io
  names:
    kind: PriceNetwork
    listKind: PriceNetworkList
    plural: pricenetworks
    singular: pricenetwork
    shortNames:
    - pn
    categories:
    - all
  scope: Namespaced
  versions:
  - name: v1alpha1
    served: true
    storage: true
    additionalPrinterColumns:
    - name: Ready
      type: string
      jsonPath: .status.conditions[?(@.type=="Ready")].status
      description: as its newest generation wants it
    - name: Reason
      type: string
      jsonPath: .status.conditions[?(@.type=="Ready")].reason
      description: why Ready says so
    - name: Nodes
      type: integer
      jsonPath: .status.readyNodes
      description: nodes that are ready
    - name: Pair
      type: string
      jsonPath: .status.lastPrice.pair
      description: the first pair by name
    - name: Price
      type: string
      jsonPath: .status.lastPrice.price
      description: its newest price
    - name: Price age
      type: date
      jsonPath: .status.lastPrice.time
      description: time since that price
    - name: Age
      type: date
      jsonPath: .metadata.creationTimestamp
      description: time since it was made
    - name: Status
      type: string
      jsonPath: .status.conditions[?(@.type=="Ready")].message
      description: what Ready says
      priority: 1
    subresources:
      status: {}
      scale:
        specReplicasPath: .spec.nodes.count
        statusReplicasPath: .status.nodes
        labelSelectorPath: .status.selector
    schema:
      openAPIV3Schema:
        type: object
        description: 'PriceNetwork is a network of nodes that agree on prices: they observe, sign, gossip
          and store them.'
        required:
        - spec
        properties:
          apiVersion:
            type: string
            description: the version of this form
          kind:
            type: string
            description: PriceNetwork
          metadata:
            type: object
          spec:
            type: object
            description: what the network should be
            properties:
              pairs:
                type: array
                description: 'Pairs to agree on: each is a name (BASE-QUOTE in capitals) or a mapping
                  with `name` and price bounds; default ETH-USD'
                minItems: 1
                maxItems: 50000
                items:
                  description: A pair name such as ETH-USD, or a mapping with the name and price bounds.
                  properties:
                    minPrice:
                      x-kubernetes-int-or-string: true
                      anyOf:
                      - type: integer
                      - type: string
                      description: 'Lowest price that a node accepts from a source, in the quote currency:
                        an integer, or a decimal number in quotes.'
                      pattern: ^[0-9]{1,20}(\.[0-9]{1,18})?$
                      minimum: 0
                      maxLength: 40
                    maxPrice:
                      x-kubernetes-int-or-string: true
                      anyOf:
                      - type: integer
                      - type: string
                      description: Highest price that a node accepts, in the format of `minPrice`.
                      pattern: ^[0-9]{1,20}(\.[0-9]{1,18})?$
                      minimum: 0
                      maxLength: 40
                    name:
                      type: string
                      description: The pair, as BASE-QUOTE in capitals.
                      pattern: ^[A-Z0-9]{2,12}-[A-Z0-9]{2,12}$
                      maxLength: 25
                    decimals:
                      type: integer
                      description: 'Deprecated and ignored: all prices have 18 decimals.'
                      minimum: 0
                      maximum: 18
                  required:
                  - name
                  x-kubernetes-preserve-unknown-fields: true
                  pattern: ^[A-Z0-9]{2,12}-[A-Z0-9]{2,12}$
                  not:
                    maxLength: 0
                    maxProperties: 0
                  anyOf:
                  - required:
                    - name
                    maxProperties: 1
                  - required:
                    - name
                    - minPrice
                    maxProperties: 2
                  - required:
                    - name
                    - maxPrice
                    maxProperties: 2
                  - required:
                    - name
                    - decimals
                    maxProperties: 2
                  - required:
                    - name
                    - minPrice
                    - maxPrice
                    maxProperties: 3
                  - required:
                    - name
                    - minPrice
                    - decimals
                    maxProperties: 3
                  - required:
                    - name
                    - maxPrice
                    - decimals
                    maxProperties: 3
                  - required:
                    - name
                    - minPrice
                    - maxPrice
                    - decimals
                    maxProperties: 4
              documentRef:
                type: object
                description: 'a supplied document: then no epochs are made here'
                properties:
                  name:
                    type: string
                    description: the ConfigMap, in the same namespace
                    pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                    minLength: 1
                    maxLength: 63
                  key:
                    type: string
                    description: the key in that ConfigMap
                    minLength: 1
                    maxLength: 1024
                    default: network.json
                required:
                - name
              price:
                type: object
                description: what is observed, how often, and how far members may differ
                properties:
                  interval:
                    x-kubernetes-int-or-string: true
                    anyOf:
                    - type: integer
                    - type: string
                    description: length of a round; default 10m
                    pattern: ^([0-9]{1,9}|([0-9]{1,6}h)?([0-9]{1,6}m)?([0-9]{1,6}s)?)$
                    minimum: 1
                    maximum: 86400
                    minLength: 1
                    maxLength: 21
                    x-kubernetes-validations:
                    - rule: 'type(self) == int || (self.matches(''^[0-9]{1,9}$'') ? int(self) >= 1 &&
                        int(self) <= 86400 : duration(self) >= duration(''1s'') && duration(self) <= duration(''24h''))'
                      message: 'allowed: from 1s to 24h, as a duration such as 30s, 10m or 1h30m, or whole
                        seconds'
                  sources:
                    type: array
                    description: 'where prices are asked for: the name of a preset (coinbase, kraken,
                      binance, bitstamp, okx, bybit, bitget, gate, mexc, htx, kucoin, cryptocom, upbit,
                      bitfinex, gemini), or name, url and path of one''s own'
                    minItems: 1
                    maxItems: 32
                    items:
                      description: Where prices are asked for; the name of a preset stands for the whole
                        of it.
                      properties:
                        name:
                          type: string
                          description: a metric's label; the name of a preset needs nothing else
                          pattern: ^[a-z0-9][a-z0-9-]{0,31}$
                          minLength: 1
                          maxLength: 32
                        url:
                          type: string
                          description: http(s) URL; {base}, {quote} and {pair} are filled in, or {pairs}
                            with all of them; what is the same for some pairs is asked once; required
                            but for a preset
                          pattern: ^https?://[^\s/]
                          maxLength: 2000
                        path:
                          type: array
                          description: keys that lead to the price; `key=text` is the entry of a list
                            that says so, `a|b` whichever there is; required but for a preset
                          minItems: 1
                          maxItems: 16
                          items:
                            type: string
                            minLength: 1
                            maxLength: 1024
                            description: one of path
                        timePath:
                          type: array
                          description: keys that lead to the source's own timestamp
                          maxItems: 16
                          items:
                            type: string
                            minLength: 1
                            maxLength: 1024
                            description: one of timePath
                        timeUnit:
                          type: string
                          description: how the source writes its timestamp
                          enum:
                          - s
                          - ms
                          - us
                          - ns
                          - rfc3339
                          default: s
                        aliases:
                          type: object
                          description: the source's own names of currencies, by ours
                          maxProperties: 64
                          additionalProperties:
                            type: string
                            minLength: 1
                            maxLength: 1024
                        quotes:
                          type: object
                          description: 'the quote currency that the source has instead, by ours (`USD:
                            USDT`); its prices are converted by the rate that the other sources give'
                          maxProperties: 64
                          additionalProperties:
                            type: string
                            minLength: 1
                            maxLength: 1024
                        volumePath:
                          type: array
                          description: keys that lead to what was traded in a day, in the base currency
                          maxItems: 16
                          items:
                            type: string
                            minLength: 1
                            maxLength: 1024
                            description: one of volumePath
                        headers:
                          type: object
                          description: headers of each request, by name; values are secret
                          maxProperties: 8
                          additionalProperties:
                            type: object
                            description: 'Where a secret value is: exactly one of the three. It is read
                              anew for each round.'
                            properties:
                              secret:
                                type: object
                                description: a Secret; in a PriceNetwork alone
                                properties:
                                  name:
                                    type: string
                                    description: the Secret
                                    pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                                    minLength: 1
                                    maxLength: 63
                                  key:
                                    type: string
                                    description: the key in it
                                    minLength: 1
                                    maxLength: 1024
                                required:
                                - name
                                - key
                              file:
                                type: string
                                description: a file of the node
                                minLength: 1
                                maxLength: 1024
                              env:
                                type: string
                                description: a variable of the node's environment
                                minLength: 1
                                maxLength: 1024
                            minProperties: 1
                            maxProperties: 1
                        query:
                          type: object
                          description: the same as parameters of the URL
                          maxProperties: 8
                          additionalProperties:
                            type: object
                            description: 'Where a secret value is: exactly one of the three. It is read
                              anew for each round.'
                            properties:
                              secret:
                                type: object
                                description: a Secret; in a PriceNetwork alone
                                properties:
                                  name:
                                    type: string
                                    description: the Secret
                                    pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                                    minLength: 1
                                    maxLength: 63
                                  key:
                                    type: string
                                    description: the key in it
                                    minLength: 1
                                    maxLength: 1024
                                required:
                                - name
                                - key
                              file:
                                type: string
                                description: a file of the node
                                minLength: 1
                                maxLength: 1024
                              env:
                                type: string
                                description: a variable of the node's environment
                                minLength: 1
                                maxLength: 1024
                            minProperties: 1
                            maxProperties: 1
                        echoes:
                          type: array
                          description: what an answer must repeat, else it is no price of what was asked
                            for
                          maxItems: 16
                          items:
                            type: object
                            description: What an answer must repeat, lest a server that overlooked the
                              question answers another.
                            properties:
                              path:
                                type: array
                                description: keys that lead to the text
                                maxItems: 16
                                items:
                                  type: string
                                  minLength: 1
                                  maxLength: 1024
                                  description: one of path
                              text:
                                type: string
                                description: what must stand there; {base}, {quote} and {pair} filled
                                  in
                                minLength: 1
                                maxLength: 1024
                            required:
                            - path
                            - text
                        each:
                          type: string
                          description: how each of {pairs} is written in the URL, if not as {pair}; commas
                            between
                          minLength: 1
                          maxLength: 1024
                        invertible:
                          type: boolean
                          description: 'who is asked for USD-ETH knows that price, too: the prices of
                            many pairs in dollars take one request'
                          default: false
                        stream:
                          type: object
                          description: a WebSocket that brings the same prices, for short rounds
                          properties:
                            url:
                              type: string
                              description: ws(s) URL; the source's headers and query go with it
                              pattern: ^wss?://[^\s/]
                              maxLength: 2000
                            subscribe:
                              type: string
                              description: sent for each pair; {base}, {quote} and {pair} filled in
                              minLength: 1
                              maxLength: 1024
                            marketPath:
                              type: array
                              description: keys that lead to the name of a message's market
                              minItems: 1
                              maxItems: 16
                              items:
                                type: string
                                minLength: 1
                                maxLength: 1024
                                description: one of marketPath
                            market:
                              type: string
                              description: how a pair is written there
                              minLength: 1
                              maxLength: 1024
                              default: '{pair}'
                            path:
                              type: array
                              description: keys that lead to the price
                              minItems: 1
                              maxItems: 16
                              items:
                                type: string
                                minLength: 1
                                maxLength: 1024
                                description: one of path
                            timePath:
                              type: array
                              description: to its time, in the source's unit
                              maxItems: 16
                              items:
                                type: string
                                minLength: 1
                                maxLength: 1024
                                description: one of timePath
                            volumePath:
                              type: array
                              description: to what was traded in a day
                              maxItems: 16
                              items:
                                type: string
                                minLength: 1
                                maxLength: 1024
                                description: one of volumePath
                            aliases:
                              type: object
                              description: its names of currencies, if not the source's
                              maxProperties: 64
                              additionalProperties:
                                type: string
                                minLength: 1
                                maxLength: 1024
                            ping:
                              type: string
                              description: sent every 20 s, if the server wants it
                              minLength: 1
                              maxLength: 1024
                          required:
                          - url
                          - subscribe
                          - marketPath
                          - path
                        simulated:
                          type: boolean
                          description: not a market's price
                          default: false
                      required:
                      - name
                      x-kubernetes-preserve-unknown-fields: true
                      pattern: ^(binance|bitfinex|bitget|bitstamp|bybit|coinbase|cryptocom|gate|gemini|htx|kraken|kucoin|mexc|okx|upbit)$
                      not:
                        maxLength: 0
                        maxProperties: 0
                      allOf:
                      - anyOf:
                        - properties:
                            name:
                              enum:
                              - binance
                              - bitfinex
                              - bitget
                              - bitstamp
                              - bybit
                              - coinbase
                              - cryptocom
                              - gate
                              - gemini
                              - htx
                              - kraken
                              - kucoin
                              - mexc
                              - okx
                              - upbit
                        - required:
                          - url
                      - anyOf:
                        - required:
                          - url
                          - path
                        - not:
                            anyOf:
                            - required:
                              - url
                            - required:
                              - path
                    default:
                    - name: coinbase
                      timeUnit: s
                      invertible: false
                      simulated: false
                  minSources:
                    type: integer
                    description: fewer good answers mean that a node saw no price of a pair
                    minimum: 1
                    maximum: 32
                    default: 1
                  derived:
                    type: object
                    description: 'pairs that are made of others instead of asked for, as `ETH-BTC: [ETH-USD,
                      BTC-USD]` or `USD-ETH: [ETH-USD]`'
                    maxProperties: 256
                    additionalProperties:
                      type: array
                      minItems: 1
                      maxItems: 2
                      items:
                        type: string
                        description: such as ETH-USD; all members and sources use this spelling
                        pattern: ^[A-Z0-9]{2,12}-[A-Z0-9]{2,12}$
                        maxLength: 25
                    x-kubernetes-validations:
                    - rule: 'self.all(pair, (size(self[pair]) == 1 ? pair == self[pair][0].split(''-'')[1]
                        + ''-'' + self[pair][0].split(''-'')[0] : [0, 1].exists(i, [0, 1].exists(j, self[pair][0].split(''-'')[i]
                        == self[pair][1].split(''-'')[j] && pair == self[pair][0].split(''-'')[1 - i]
                        + ''-'' + self[pair][1].split(''-'')[1 - j]))))'
                      message: 'allowed: pairs that lead from its base to its quote, as ETH-BTC: [ETH-USD,
                        BTC-USD] or USD-ETH: [ETH-USD]'
                    - rule: '!self.exists(pair, self[pair].exists(part1, part1 == pair || (part1 in self
                        && self[part1].exists(part2, part2 == pair || (part2 in self && self[part2].exists(part3,
                        part3 == pair || (part3 in self && self[part3].exists(part4, part4 == pair))))))))'
                      message: 'a circle: a pair would be made of itself, by way of others'
                  weights:
                    type: string
                    description: '`Equal`: each source counts the same in the median; `Volume`: by what
                      was traded there in a day'
                    enum:
                    - Equal
                    - Volume
                    default: Equal
                  streams:
                    type: boolean
                    description: in rounds of up to 30 s, listen to a source's WebSocket where it has
                      one
                    default: true
                  proxy:
                    type: object
                    description: the only way to the price sources, where there is one
                    properties:
                      url:
                        type: string
                        description: '`http://host:port`, or https, without a password'
                        pattern: ^https?://(\[[0-9a-fA-F:.]+\]|[A-Za-z0-9._-]+):[0-9]{1,5}/?$
                        maxLength: 300
                      secret:
                        type: object
                        description: a Secret with the whole URL, where it holds a password
                        properties:
                          name:
                            type: string
                            description: the Secret
                            pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                            minLength: 1
                            maxLength: 63
                          key:
                            type: string
                            description: the key in it
                            minLength: 1
                            maxLength: 1024
                        required:
                        - name
                        - key
                      port:
                        type: integer
                        description: the port in that Secret's URL, which the operator does not read;
                          network policies let it through
                        minimum: 1
                        maximum: 65535
                    x-kubernetes-validations:
                    - rule: has(self.url) != has(self.secret) && has(self.secret) == has(self.port)
                      message: 'allowed: url, or else secret and port'
                  ca:
                    type: object
                    description: a company's own certificate authorities (PEM), beside the usual ones
                    properties:
                      kind:
                        type: string
                        description: '`ConfigMap` or `Secret`'
                        enum:
                        - ConfigMap
                        - Secret
                        default: ConfigMap
                      name:
                        type: string
                        description: its name, in the network's namespace
                        pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                        minLength: 1
                        maxLength: 63
                      key:
                        type: string
                        description: the key in it
                        minLength: 1
                        maxLength: 1024
                        default: ca.crt
                    required:
                    - name
                  maxDeviation:
                    x-kubernetes-int-or-string: true
                    anyOf:
                    - type: integer
                    - type: string
                    description: 'a price counts where `minimumSigners` members saw it within this distance
                      of their median: percent as text (`1%`) or basis points; default 100'
                    pattern: ^[0-9]{1,3}(\.[0-9]{1,2})?%$
                    minimum: 1
                    maximum: 10000
                    maxLength: 8
                    x-kubernetes-validations:
                    - rule: type(self) == int || (double(self.replace('%', '')) > 0.0 && double(self.replace('%',
                        '')) <= 100.0)
                      message: 'allowed: percent as text from 0.01% to 100%, or basis points from 1 to
                        10000'
                default:
                  sources:
                  - name: coinbase
                    timeUnit: s
                    invertible: false
                    simulated: false
                  minSources: 1
                  weights: Equal
                  streams: true
                x-kubernetes-validations:
                - rule: self.minSources <= size(dyn(self).sources)
                  message: 'minSources: allowed: at most the number of sources'
                - rule: '!has(dyn(self).sources) || [0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14,
                    15, 16, 17, 18, 19, 20, 21, 22, 23, 24, 25, 26, 27, 28, 29, 30, 31, 32, 33, 34, 35,
                    36, 37, 38, 39, 40, 41, 42, 43, 44, 45, 46, 47, 48, 49, 50, 51, 52, 53, 54, 55, 56,
                    57, 58, 59, 60, 61, 62, 63].all(i, i >= size(dyn(self).sources) || [0, 1, 2, 3, 4,
                    5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17, 18, 19, 20, 21, 22, 23, 24, 25, 26,
                    27, 28, 29, 30, 31, 32, 33, 34, 35, 36, 37, 38, 39, 40, 41, 42, 43, 44, 45, 46, 47,
                    48, 49, 50, 51, 52, 53, 54, 55, 56, 57, 58, 59, 60, 61, 62, 63].all(j, j >= i || !(dyn(self).sources[i]
                    in [dyn(self).sources[j]])))'
                  message: 'sources: Duplicate value; list each entry only once'
              consensus:
                type: object
                description: when a price counts as agreed
                properties:
                  minimumSigners:
                    type: integer
                    description: distinct members that must sign; left out, the smallest safe number for
                      the members there are, and never under 3
                    minimum: 1
                    maximum: 256
                  settle:
                    x-kubernetes-int-or-string: true
                    anyOf:
                    - type: integer
                    - type: string
                    description: a proven price is stored this long after its last new signer; default
                      30s
                    pattern: ^([0-9]{1,9}|([0-9]{1,6}h)?([0-9]{1,6}m)?([0-9]{1,6}s)?)$
                    minimum: 1
                    maximum: 86400
                    minLength: 1
                    maxLength: 21
                    x-kubernetes-validations:
                    - rule: 'type(self) == int || (self.matches(''^[0-9]{1,9}$'') ? int(self) >= 1 &&
                        int(self) <= 86400 : duration(self) >= duration(''1s'') && duration(self) <= duration(''24h''))'
                      message: 'allowed: from 1s to 24h, as a duration such as 30s, 10m or 1h30m, or whole
                        seconds'
                  mode:
                    type: string
                    description: 'Deprecated: every network agrees on one report per round. With `EveryNode`,
                      an unsafe `minimumSigners` is raised instead of rejected.'
                    enum:
                    - Rounds
                    - EveryNode
              nodes:
                type: object
                description: the members that we run
                properties:
                  resources:
                    type: object
                    description: requests and limits, as in a container
                    properties:
                      requests:
                        type: object
                        maxProperties: 16
                        properties:
                          cpu:
                            x-kubernetes-preserve-unknown-fields: true
                            pattern: ^\+?([0-9]+(?:\.[0-9]*)?|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][+-]?[0-9]{1,2})?$
                            minimum: 0
                          memory:
                            x-kubernetes-int-or-string: true
                            anyOf:
                            - type: integer
                            - type: string
                            maxLength: 32
                            x-kubernetes-validations:
                            - rule: 'type(self) == int ? self >= 0 : isQuantity(self) && !self.startsWith(''-'')'
                              message: 'allowed: a Kubernetes quantity, such as 500m or 384Mi'
                            - rule: type(self) == int || !self.endsWith('m')
                              message: 'allowed: memory in bytes, such as 384Mi: m is a thousandth of
                                one'
                          ephemeral-storage:
                            x-kubernetes-int-or-string: true
                            anyOf:
                            - type: integer
                            - type: string
                            maxLength: 32
                            x-kubernetes-validations:
                            - rule: 'type(self) == int ? self >= 0 : isQuantity(self) && !self.startsWith(''-'')'
                              message: 'allowed: a Kubernetes quantity, such as 500m or 384Mi'
                        x-kubernetes-preserve-unknown-fields: true
                      limits:
                        type: object
                        maxProperties: 16
                        properties:
                          cpu:
                            x-kubernetes-preserve-unknown-fields: true
                            pattern: ^\+?([0-9]+(?:\.[0-9]*)?|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][+-]?[0-9]{1,2})?$
                            minimum: 0
                          memory:
                            x-kubernetes-int-or-string: true
                            anyOf:
                            - type: integer
                            - type: string
                            maxLength: 32
                            x-kubernetes-validations:
                            - rule: 'type(self) == int ? self >= 0 : isQuantity(self) && !self.startsWith(''-'')'
                              message: 'allowed: a Kubernetes quantity, such as 500m or 384Mi'
                            - rule: type(self) == int || !self.endsWith('m')
                              message: 'allowed: memory in bytes, such as 384Mi: m is a thousandth of
                                one'
                          ephemeral-storage:
                            x-kubernetes-int-or-string: true
                            anyOf:
                            - type: integer
                            - type: string
                            maxLength: 32
                            x-kubernetes-validations:
                            - rule: 'type(self) == int ? self >= 0 : isQuantity(self) && !self.startsWith(''-'')'
                              message: 'allowed: a Kubernetes quantity, such as 500m or 384Mi'
                        x-kubernetes-preserve-unknown-fields: true
                      claims:
                        type: array
                        items:
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                  affinity:
                    type: object
                    description: as in a pod
                    properties:
                      nodeAffinity:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      podAffinity:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      podAntiAffinity:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                  tolerations:
                    type: array
                    description: 'as in a pod: taints that do not keep it away'
                    maxItems: 64
                    items:
                      type: object
                      description: A taint that does not keep the pod away.
                      properties:
                        key:
                          type: string
                        operator:
                          type: string
                          enum:
                          - Exists
                          - Equal
                        value:
                          type: string
                        effect:
                          type: string
                          enum:
                          - NoSchedule
                          - PreferNoSchedule
                          - NoExecute
                        tolerationSeconds:
                          type: integer
                  priorityClassName:
                    type: string
                    description: as in a pod
                    minLength: 1
                    maxLength: 1024
                  podTemplate:
                    type: object
                    description: metadata and spec that are laid over the pod's
                    properties:
                      metadata:
                        type: object
                        properties:
                          labels:
                            type: object
                            additionalProperties:
                              type: string
                          annotations:
                            type: object
                            additionalProperties:
                              type: string
                          finalizers:
                            type: array
                            items:
                              type: string
                      spec:
                        type: object
                        description: The fields of a PodSpec that a workload's pod template may set.
                        properties:
                          affinity:
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                          automountServiceAccountToken:
                            type: boolean
                          containers:
                            type: array
                            items:
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                          dnsConfig:
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                          dnsPolicy:
                            type: string
                          enableServiceLinks:
                            type: boolean
                          hostAliases:
                            type: array
                            items:
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                          hostIPC:
                            type: boolean
                          hostNetwork:
                            type: boolean
                          hostPID:
                            type: boolean
                          hostUsers:
                            type: boolean
                          hostname:
                            type: string
                          imagePullSecrets:
                            type: array
                            items:
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                          initContainers:
                            type: array
                            items:
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                          nodeName:
                            type: string
                          nodeSelector:
                            type: object
                            additionalProperties:
                              type: string
                          os:
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                          overhead:
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                          preemptionPolicy:
                            type: string
                          priority:
                            type: integer
                          priorityClassName:
                            type: string
                          readinessGates:
                            type: array
                            items:
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                          resourceClaims:
                            type: array
                            items:
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                          resources:
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                          restartPolicy:
                            type: string
                          runtimeClassName:
                            type: string
                          schedulerName:
                            type: string
                          schedulingGates:
                            type: array
                            items:
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                          securityContext:
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                          serviceAccount:
                            type: string
                          serviceAccountName:
                            type: string
                          setHostnameAsFQDN:
                            type: boolean
                          shareProcessNamespace:
                            type: boolean
                          subdomain:
                            type: string
                          terminationGracePeriodSeconds:
                            type: integer
                          tolerations:
                            type: array
                            items:
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                          topologySpreadConstraints:
                            type: array
                            items:
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                          volumes:
                            type: array
                            items:
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                  image:
                    type: string
                    description: 'default: the operator''s own version'
                    minLength: 1
                    maxLength: 1024
                  topologySpreadConstraints:
                    type: array
                    description: as in a pod; without a labelSelector it is about all pods of this kind
                    maxItems: 16
                    items:
                      type: object
                      description: How unevenly pods may be spread.
                      properties:
                        maxSkew:
                          type: integer
                          minimum: 1
                        topologyKey:
                          type: string
                        whenUnsatisfiable:
                          type: string
                          enum:
                          - DoNotSchedule
                          - ScheduleAnyway
                        labelSelector:
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        matchLabelKeys:
                          type: array
                          items:
                            type: string
                        minDomains:
                          type: integer
                        nodeAffinityPolicy:
                          type: string
                          enum:
                          - Honor
                          - Ignore
                        nodeTaintsPolicy:
                          type: string
                          enum:
                          - Honor
                          - Ignore
                      required:
                      - maxSkew
                      - topologyKey
                      - whenUnsatisfiable
                  count:
                    type: integer
                    description: members that we run
                    minimum: 1
                    maximum: 256
                    default: 4
                  storage:
                    type: object
                    description: each node's journal
                    properties:
                      size:
                        type: string
                        description: a Kubernetes quantity
                        maxLength: 32
                        default: 1Gi
                      storageClassName:
                        type: string
                        description: 'default: the cluster''s own'
                        minLength: 1
                        maxLength: 1024
                    default:
                      size: 1Gi
                    x-kubernetes-validations:
                    - rule: isQuantity(self.size) && quantity(self.size).isGreaterThan(quantity('0'))
                      message: 'size: allowed: a Kubernetes quantity above 0, such as 1Gi'
                  expose:
                    type: object
                    description: the way in from other clusters, to each node and each bootstrap; left
                      out, there is none
                    properties:
                      type:
                        type: string
                        description: '`LoadBalancer`, or `NodePort`: a port of the cluster''s machines
                          for each'
                        enum:
                        - LoadBalancer
                        - NodePort
                      host:
                        type: string
                        description: 'with `NodePort`: the name or IP address at which others reach the
                          machines; left out, the one that the pod''s machine has within the cluster'
                        pattern: ^[0-9A-Za-z:]([-.:0-9A-Za-z]*[0-9A-Za-z:])?$
                        maxLength: 253
                      annotations:
                        type: object
                        description: annotations of these Services, for the cloud's balancers
                        additionalProperties:
                          type: string
                    required:
                    - type
                    x-kubernetes-validations:
                    - rule: '!has(self.host) || self.type == ''NodePort'''
                      message: 'host: allowed: only with type NodePort, each balancer has its own'
                default:
                  count: 4
                  storage:
                    size: 1Gi
              bootstrap:
                type: object
                description: the nodes that introduce newcomers and never sign
                properties:
                  resources:
                    type: object
                    description: requests and limits, as in a container
                    properties:
                      requests:
                        type: object
                        maxProperties: 16
                        properties:
                          cpu:
                            x-kubernetes-preserve-unknown-fields: true
                            pattern: ^\+?([0-9]+(?:\.[0-9]*)?|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][+-]?[0-9]{1,2})?$
                            minimum: 0
                          memory:
                            x-kubernetes-int-or-string: true
                            anyOf:
                            - type: integer
                            - type: string
                            maxLength: 32
                            x-kubernetes-validations:
                            - rule: 'type(self) == int ? self >= 0 : isQuantity(self) && !self.startsWith(''-'')'
                              message: 'allowed: a Kubernetes quantity, such as 500m or 384Mi'
                            - rule: type(self) == int || !self.endsWith('m')
                              message: 'allowed: memory in bytes, such as 384Mi: m is a thousandth of
                                one'
                          ephemeral-storage:
                            x-kubernetes-int-or-string: true
                            anyOf:
                            - type: integer
                            - type: string
                            maxLength: 32
                            x-kubernetes-validations:
                            - rule: 'type(self) == int ? self >= 0 : isQuantity(self) && !self.startsWith(''-'')'
                              message: 'allowed: a Kubernetes quantity, such as 500m or 384Mi'
                        x-kubernetes-preserve-unknown-fields: true
                      limits:
                        type: object
                        maxProperties: 16
                        properties:
                          cpu:
                            x-kubernetes-preserve-unknown-fields: true
                            pattern: ^\+?([0-9]+(?:\.[0-9]*)?|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][+-]?[0-9]{1,2})?$
                            minimum: 0
                          memory:
                            x-kubernetes-int-or-string: true
                            anyOf:
                            - type: integer
                            - type: string
                            maxLength: 32
                            x-kubernetes-validations:
                            - rule: 'type(self) == int ? self >= 0 : isQuantity(self) && !self.startsWith(''-'')'
                              message: 'allowed: a Kubernetes quantity, such as 500m or 384Mi'
                            - rule: type(self) == int || !self.endsWith('m')
                              message: 'allowed: memory in bytes, such as 384Mi: m is a thousandth of
                                one'
                          ephemeral-storage:
                            x-kubernetes-int-or-string: true
                            anyOf:
                            - type: integer
                            - type: string
                            maxLength: 32
                            x-kubernetes-validations:
                            - rule: 'type(self) == int ? self >= 0 : isQuantity(self) && !self.startsWith(''-'')'
                              message: 'allowed: a Kubernetes quantity, such as 500m or 384Mi'
                        x-kubernetes-preserve-unknown-fields: true
                      claims:
                        type: array
                        items:
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                  affinity:
                    type: object
                    description: as in a pod
                    properties:
                      nodeAffinity:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      podAffinity:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      podAntiAffinity:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                  tolerations:
                    type: array
                    description: 'as in a pod: taints that do not keep it away'
                    maxItems: 64
                    items:
                      type: object
                      description: A taint that does not keep the pod away.
                      properties:
                        key:
                          type: string
                        operator:
                          type: string
                          enum:
                          - Exists
                          - Equal
                        value:
                          type: string
                        effect:
                          type: string
                          enum:
                          - NoSchedule
                          - PreferNoSchedule
                          - NoExecute
                        tolerationSeconds:
                          type: integer
                  priorityClassName:
                    type: string
                    description: as in a pod
                    minLength: 1
                    maxLength: 1024
                  podTemplate:
                    type: object
                    description: metadata and spec that are laid over the pod's
                    properties:
                      metadata:
                        type: object
                        properties:
                          labels:
                            type: object
                            additionalProperties:
                              type: string
                          annotations:
                            type: object
                            additionalProperties:
                              type: string
                          finalizers:
                            type: array
                            items:
                              type: string
                      spec:
                        type: object
                        description: The fields of a PodSpec that a workload's pod template may set.
                        properties:
                          affinity:
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                          automountServiceAccountToken:
                            type: boolean
                          containers:
                            type: array
                            items:
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                          dnsConfig:
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                          dnsPolicy:
                            type: string
                          enableServiceLinks:
                            type: boolean
                          hostAliases:
                            type: array
                            items:
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                          hostIPC:
                            type: boolean
                          hostNetwork:
                            type: boolean
                          hostPID:
                            type: boolean
                          hostUsers:
                            type: boolean
                          hostname:
                            type: string
                          imagePullSecrets:
                            type: array
                            items:
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                          initContainers:
                            type: array
                            items:
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                          nodeName:
                            type: string
                          nodeSelector:
                            type: object
                            additionalProperties:
                              type: string
                          os:
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                          overhead:
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                          preemptionPolicy:
                            type: string
                          priority:
                            type: integer
                          priorityClassName:
                            type: string
                          readinessGates:
                            type: array
                            items:
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                          resourceClaims:
                            type: array
                            items:
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                          resources:
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                          restartPolicy:
                            type: string
                          runtimeClassName:
                            type: string
                          schedulerName:
                            type: string
                          schedulingGates:
                            type: array
                            items:
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                          securityContext:
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                          serviceAccount:
                            type: string
                          serviceAccountName:
                            type: string
                          setHostnameAsFQDN:
                            type: boolean
                          shareProcessNamespace:
                            type: boolean
                          subdomain:
                            type: string
                          terminationGracePeriodSeconds:
                            type: integer
                          tolerations:
                            type: array
                            items:
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                          topologySpreadConstraints:
                            type: array
                            items:
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                          volumes:
                            type: array
                            items:
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                  image:
                    type: string
                    description: 'default: the operator''s own version'
                    minLength: 1
                    maxLength: 1024
                  topologySpreadConstraints:
                    type: array
                    description: as in a pod; without a labelSelector it is about all pods of this kind
                    maxItems: 16
                    items:
                      type: object
                      description: How unevenly pods may be spread.
                      properties:
                        maxSkew:
                          type: integer
                          minimum: 1
                        topologyKey:
                          type: string
                        whenUnsatisfiable:
                          type: string
                          enum:
                          - DoNotSchedule
                          - ScheduleAnyway
                        labelSelector:
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        matchLabelKeys:
                          type: array
                          items:
                            type: string
                        minDomains:
                          type: integer
                        nodeAffinityPolicy:
                          type: string
                          enum:
                          - Honor
                          - Ignore
                        nodeTaintsPolicy:
                          type: string
                          enum:
                          - Honor
                          - Ignore
                      required:
                      - maxSkew
                      - topologyKey
                      - whenUnsatisfiable
                  replicas:
                    type: integer
                    description: bootstrap nodes
                    minimum: 1
                    maximum: 9
                    default: 1
                default:
                  replicas: 1
              postgres:
                type: object
                description: 'where prices are stored: exactly one of the three; left out, `managed`'
                properties:
                  managed:
                    type: object
                    description: run by the operator
                    properties:
                      resources:
                        type: object
                        description: requests and limits, as in a container
                        properties:
                          requests:
                            type: object
                            maxProperties: 16
                            properties:
                              cpu:
                                x-kubernetes-preserve-unknown-fields: true
                                pattern: ^\+?([0-9]+(?:\.[0-9]*)?|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][+-]?[0-9]{1,2})?$
                                minimum: 0
                              memory:
                                x-kubernetes-int-or-string: true
                                anyOf:
                                - type: integer
                                - type: string
                                maxLength: 32
                                x-kubernetes-validations:
                                - rule: 'type(self) == int ? self >= 0 : isQuantity(self) && !self.startsWith(''-'')'
                                  message: 'allowed: a Kubernetes quantity, such as 500m or 384Mi'
                                - rule: type(self) == int || !self.endsWith('m')
                                  message: 'allowed: memory in bytes, such as 384Mi: m is a thousandth
                                    of one'
                              ephemeral-storage:
                                x-kubernetes-int-or-string: true
                                anyOf:
                                - type: integer
                                - type: string
                                maxLength: 32
                                x-kubernetes-validations:
                                - rule: 'type(self) == int ? self >= 0 : isQuantity(self) && !self.startsWith(''-'')'
                                  message: 'allowed: a Kubernetes quantity, such as 500m or 384Mi'
                            x-kubernetes-preserve-unknown-fields: true
                          limits:
                            type: object
                            maxProperties: 16
                            properties:
                              cpu:
                                x-kubernetes-preserve-unknown-fields: true
                                pattern: ^\+?([0-9]+(?:\.[0-9]*)?|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][+-]?[0-9]{1,2})?$
                                minimum: 0
                              memory:
                                x-kubernetes-int-or-string: true
                                anyOf:
                                - type: integer
                                - type: string
                                maxLength: 32
                                x-kubernetes-validations:
                                - rule: 'type(self) == int ? self >= 0 : isQuantity(self) && !self.startsWith(''-'')'
                                  message: 'allowed: a Kubernetes quantity, such as 500m or 384Mi'
                                - rule: type(self) == int || !self.endsWith('m')
                                  message: 'allowed: memory in bytes, such as 384Mi: m is a thousandth
                                    of one'
                              ephemeral-storage:
                                x-kubernetes-int-or-string: true
                                anyOf:
                                - type: integer
                                - type: string
                                maxLength: 32
                                x-kubernetes-validations:
                                - rule: 'type(self) == int ? self >= 0 : isQuantity(self) && !self.startsWith(''-'')'
                                  message: 'allowed: a Kubernetes quantity, such as 500m or 384Mi'
                            x-kubernetes-preserve-unknown-fields: true
                          claims:
                            type: array
                            items:
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                      affinity:
                        type: object
                        description: as in a pod
                        properties:
                          nodeAffinity:
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                          podAffinity:
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                          podAntiAffinity:
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                      tolerations:
                        type: array
                        description: 'as in a pod: taints that do not keep it away'
                        maxItems: 64
                        items:
                          type: object
                          description: A taint that does not keep the pod away.
                          properties:
                            key:
                              type: string
                            operator:
                              type: string
                              enum:
                              - Exists
                              - Equal
                            value:
                              type: string
                            effect:
                              type: string
                              enum:
                              - NoSchedule
                              - PreferNoSchedule
                              - NoExecute
                            tolerationSeconds:
                              type: integer
                      priorityClassName:
                        type: string
                        description: as in a pod
                        minLength: 1
                        maxLength: 1024
                      podTemplate:
                        type: object
                        description: metadata and spec that are laid over the pod's
                        properties:
                          metadata:
                            type: object
                            properties:
                              labels:
                                type: object
                                additionalProperties:
                                  type: string
                              annotations:
                                type: object
                                additionalProperties:
                                  type: string
                              finalizers:
                                type: array
                                items:
                                  type: string
                          spec:
                            type: object
                            description: The fields of a PodSpec that a workload's pod template may set.
                            properties:
                              affinity:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              automountServiceAccountToken:
                                type: boolean
                              containers:
                                type: array
                                items:
                                  type: object
                                  x-kubernetes-preserve-unknown-fields: true
                              dnsConfig:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              dnsPolicy:
                                type: string
                              enableServiceLinks:
                                type: boolean
                              hostAliases:
                                type: array
                                items:
                                  type: object
                                  x-kubernetes-preserve-unknown-fields: true
                              hostIPC:
                                type: boolean
                              hostNetwork:
                                type: boolean
                              hostPID:
                                type: boolean
                              hostUsers:
                                type: boolean
                              hostname:
                                type: string
                              imagePullSecrets:
                                type: array
                                items:
                                  type: object
                                  x-kubernetes-preserve-unknown-fields: true
                              initContainers:
                                type: array
                                items:
                                  type: object
                                  x-kubernetes-preserve-unknown-fields: true
                              nodeName:
                                type: string
                              nodeSelector:
                                type: object
                                additionalProperties:
                                  type: string
                              os:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              overhead:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              preemptionPolicy:
                                type: string
                              priority:
                                type: integer
                              priorityClassName:
                                type: string
                              readinessGates:
                                type: array
                                items:
                                  type: object
                                  x-kubernetes-preserve-unknown-fields: true
                              resourceClaims:
                                type: array
                                items:
                                  type: object
                                  x-kubernetes-preserve-unknown-fields: true
                              resources:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              restartPolicy:
                                type: string
                              runtimeClassName:
                                type: string
                              schedulerName:
                                type: string
                              schedulingGates:
                                type: array
                                items:
                                  type: object
                                  x-kubernetes-preserve-unknown-fields: true
                              securityContext:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              serviceAccount:
                                type: string
                              serviceAccountName:
                                type: string
                              setHostnameAsFQDN:
                                type: boolean
                              shareProcessNamespace:
                                type: boolean
                              subdomain:
                                type: string
                              terminationGracePeriodSeconds:
                                type: integer
                              tolerations:
                                type: array
                                items:
                                  type: object
                                  x-kubernetes-preserve-unknown-fields: true
                              topologySpreadConstraints:
                                type: array
                                items:
                                  type: object
                                  x-kubernetes-preserve-unknown-fields: true
                              volumes:
                                type: array
                                items:
                                  type: object
                                  x-kubernetes-preserve-unknown-fields: true
                      image:
                        type: string
                        description: 'default: the operator''s own version'
                        minLength: 1
                        maxLength: 1024
                      storage:
                        type: object
                        description: the database's volume
                        properties:
                          size:
                            type: string
                            description: a Kubernetes quantity
                            maxLength: 32
                            default: 1Gi
                          storageClassName:
                            type: string
                            description: 'default: the cluster''s own'
                            minLength: 1
                            maxLength: 1024
                        default:
                          size: 10Gi
                        x-kubernetes-validations:
                        - rule: isQuantity(self.size) && quantity(self.size).isGreaterThan(quantity('0'))
                          message: 'size: allowed: a Kubernetes quantity above 0, such as 1Gi'
                  external:
                    type: object
                    description: run by somebody else
                    properties:
                      secretName:
                        type: string
                        description: the Secret that holds its URL; migrations take the one under `owner-url`,
                          if there is one, so that nodes need not own the tables
                        pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                        minLength: 1
                        maxLength: 63
                      key:
                        type: string
                        description: the key in that Secret
                        minLength: 1
                        maxLength: 1024
                        default: url
                    required:
                    - secretName
                  cloudNativePG:
                    type: object
                    description: run by CloudNativePG
                    properties:
                      clusterName:
                        type: string
                        description: the Cluster, in the same namespace
                        pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                        minLength: 1
                        maxLength: 63
                    required:
                    - clusterName
                default:
                  managed:
                    storage:
                      size: 10Gi
                x-kubernetes-validations:
                - rule: '[has(self.managed), has(self.external), has(self.cloudNativePG)].filter(given,
                    given).size() == 1'
                  message: 'allowed: exactly one of managed, external, cloudNativePG'
              migration:
                type: object
                description: 'the pod that makes the tables: it runs where `nodes` may, and this is laid
                  over that'
                properties:
                  resources:
                    type: object
                    description: requests and limits, as in a container
                    properties:
                      requests:
                        type: object
                        maxProperties: 16
                        properties:
                          cpu:
                            x-kubernetes-preserve-unknown-fields: true
                            pattern: ^\+?([0-9]+(?:\.[0-9]*)?|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][+-]?[0-9]{1,2})?$
                            minimum: 0
                          memory:
                            x-kubernetes-int-or-string: true
                            anyOf:
                            - type: integer
                            - type: string
                            maxLength: 32
                            x-kubernetes-validations:
                            - rule: 'type(self) == int ? self >= 0 : isQuantity(self) && !self.startsWith(''-'')'
                              message: 'allowed: a Kubernetes quantity, such as 500m or 384Mi'
                            - rule: type(self) == int || !self.endsWith('m')
                              message: 'allowed: memory in bytes, such as 384Mi: m is a thousandth of
                                one'
                          ephemeral-storage:
                            x-kubernetes-int-or-string: true
                            anyOf:
                            - type: integer
                            - type: string
                            maxLength: 32
                            x-kubernetes-validations:
                            - rule: 'type(self) == int ? self >= 0 : isQuantity(self) && !self.startsWith(''-'')'
                              message: 'allowed: a Kubernetes quantity, such as 500m or 384Mi'
                        x-kubernetes-preserve-unknown-fields: true
                      limits:
                        type: object
                        maxProperties: 16
                        properties:
                          cpu:
                            x-kubernetes-preserve-unknown-fields: true
                            pattern: ^\+?([0-9]+(?:\.[0-9]*)?|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][+-]?[0-9]{1,2})?$
                            minimum: 0
                          memory:
                            x-kubernetes-int-or-string: true
                            anyOf:
                            - type: integer
                            - type: string
                            maxLength: 32
                            x-kubernetes-validations:
                            - rule: 'type(self) == int ? self >= 0 : isQuantity(self) && !self.startsWith(''-'')'
                              message: 'allowed: a Kubernetes quantity, such as 500m or 384Mi'
                            - rule: type(self) == int || !self.endsWith('m')
                              message: 'allowed: memory in bytes, such as 384Mi: m is a thousandth of
                                one'
                          ephemeral-storage:
                            x-kubernetes-int-or-string: true
                            anyOf:
                            - type: integer
                            - type: string
                            maxLength: 32
                            x-kubernetes-validations:
                            - rule: 'type(self) == int ? self >= 0 : isQuantity(self) && !self.startsWith(''-'')'
                              message: 'allowed: a Kubernetes quantity, such as 500m or 384Mi'
                        x-kubernetes-preserve-unknown-fields: true
                      claims:
                        type: array
                        items:
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                  affinity:
                    type: object
                    description: as in a pod
                    properties:
                      nodeAffinity:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      podAffinity:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      podAntiAffinity:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                  tolerations:
                    type: array
                    description: 'as in a pod: taints that do not keep it away'
                    maxItems: 64
                    items:
                      type: object
                      description: A taint that does not keep the pod away.
                      properties:
                        key:
                          type: string
                        operator:
                          type: string
                          enum:
                          - Exists
                          - Equal
                        value:
                          type: string
                        effect:
                          type: string
                          enum:
                          - NoSchedule
                          - PreferNoSchedule
                          - NoExecute
                        tolerationSeconds:
                          type: integer
                  priorityClassName:
                    type: string
                    description: as in a pod
                    minLength: 1
                    maxLength: 1024
                  podTemplate:
                    type: object
                    description: metadata and spec that are laid over the pod's
                    properties:
                      metadata:
                        type: object
                        properties:
                          labels:
                            type: object
                            additionalProperties:
                              type: string
                          annotations:
                            type: object
                            additionalProperties:
                              type: string
                          finalizers:
                            type: array
                            items:
                              type: string
                      spec:
                        type: object
                        description: The fields of a PodSpec that a workload's pod template may set.
                        properties:
                          affinity:
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                          automountServiceAccountToken:
                            type: boolean
                          containers:
                            type: array
                            items:
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                          dnsConfig:
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                          dnsPolicy:
                            type: string
                          enableServiceLinks:
                            type: boolean
                          hostAliases:
                            type: array
                            items:
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                          hostIPC:
                            type: boolean
                          hostNetwork:
                            type: boolean
                          hostPID:
                            type: boolean
                          hostUsers:
                            type: boolean
                          hostname:
                            type: string
                          imagePullSecrets:
                            type: array
                            items:
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                          initContainers:
                            type: array
                            items:
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                          nodeName:
                            type: string
                          nodeSelector:
                            type: object
                            additionalProperties:
                              type: string
                          os:
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                          overhead:
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                          preemptionPolicy:
                            type: string
                          priority:
                            type: integer
                          priorityClassName:
                            type: string
                          readinessGates:
                            type: array
                            items:
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                          resourceClaims:
                            type: array
                            items:
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                          resources:
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                          restartPolicy:
                            type: string
                          runtimeClassName:
                            type: string
                          schedulerName:
                            type: string
                          schedulingGates:
                            type: array
                            items:
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                          securityContext:
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                          serviceAccount:
                            type: string
                          serviceAccountName:
                            type: string
                          setHostnameAsFQDN:
                            type: boolean
                          shareProcessNamespace:
                            type: boolean
                          subdomain:
                            type: string
                          terminationGracePeriodSeconds:
                            type: integer
                          tolerations:
                            type: array
                            items:
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                          topologySpreadConstraints:
                            type: array
                            items:
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                          volumes:
                            type: array
                            items:
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                default: {}
              access:
                type: object
                description: who gets in, and what may be reached
                properties:
                  mode:
                    type: string
                    description: '`Private`: only listed peer ids; `Open`: anyone may listen'
                    enum:
                    - Private
                    - Open
                    default: Private
                  peers:
                    type: object
                    description: peers beside our own nodes
                    properties:
                      bootstrap:
                        type: array
                        description: others' bootstrap addresses, with /p2p/<peer id>
                        maxItems: 64
                        items:
                          type: string
                          pattern: ^/(ip4|ip6|dns|dns4|dns6)/[^/\s]+/tcp/[0-9]{1,5}/p2p/[^/\s]+$
                          maxLength: 330
                          description: one of bootstrap
                      admitted:
                        type: array
                        description: peer ids of members-to-be
                        maxItems: 256
                        items:
                          type: string
                          pattern: ^16Uiu2[1-9A-HJ-NP-Za-km-z]{40,60}$
                          maxLength: 66
                          description: one of admitted
                      listeners:
                        type: array
                        description: peer ids that may listen and never count
                        maxItems: 1024
                        items:
                          type: string
                          pattern: ^16Uiu2[1-9A-HJ-NP-Za-km-z]{40,60}$
                          maxLength: 66
                          description: one of listeners
                    default: {}
                  extraEgress:
                    type: array
                    description: egress rules of a NetworkPolicy, for what nodes must reach beside peers,
                      Postgres, DNS and the ports of their price sources
                    maxItems: 32
                    items:
                      type: object
                      description: 'What pods may reach: any of these ports at any of these places.'
                      properties:
                        ports:
                          type: array
                          items:
                            type: object
                            properties:
                              port:
                                x-kubernetes-int-or-string: true
                                anyOf:
                                - type: integer
                                - type: string
                                pattern: '[a-z]'
                                minimum: 1
                                maximum: 65535
                              endPort:
                                type: integer
                              protocol:
                                type: string
                                enum:
                                - TCP
                                - UDP
                                - SCTP
                        to:
                          type: array
                          items:
                            type: object
                            properties:
                              ipBlock:
                                type: object
                                properties:
                                  cidr:
                                    type: string
                                    pattern: ^[0-9a-fA-F:.]+/[0-9]{1,3}$
                                  except:
                                    type: array
                                    items:
                                      type: string
                                      pattern: ^[0-9a-fA-F:.]+/[0-9]{1,3}$
                                required:
                                - cidr
                              namespaceSelector:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              podSelector:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                default:
                  mode: Private
                  peers: {}
              keys:
                type: object
                description: identities that are not to be generated
                properties:
                  existing:
                    type: array
                    description: Secrets by node
                    maxItems: 256
                    items:
                      type: object
                      description: A Secret of the user's own for one node.
                      properties:
                        node:
                          type: integer
                          description: the node's number
                          minimum: 0
                        secretName:
                          type: string
                          description: a Secret with signing.key and identity.key
                          pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                          minLength: 1
                          maxLength: 63
                      required:
                      - node
                      - secretName
                    x-kubernetes-list-type: map
                    x-kubernetes-list-map-keys:
                    - node
                default: {}
              monitoring:
                type: object
                description: objects of the Prometheus operator; made only where their kinds exist
                properties:
                  podMonitor:
                    type: boolean
                    description: scrape every node
                    default: false
                  rules:
                    type: boolean
                    description: alerts
                    default: false
                  labels:
                    type: object
                    description: labels that a Prometheus selects by
                    additionalProperties:
                      type: string
                default:
                  podMonitor: false
                  rules: false
              deletionPolicy:
                type: string
                description: '`Retain` leaves identities, the database''s password and volume'
                enum:
                - Retain
                - Delete
                default: Retain
              paused:
                type: boolean
                description: the operator touches nothing
                default: false
            x-kubernetes-validations:
            - rule: '!(has(self.consensus) && has(self.consensus.minimumSigners)) || self.consensus.minimumSigners
                <= self.nodes.count'
              message: 'consensus.minimumSigners: allowed: at most nodes.count'
            - rule: '!(has(self.consensus) && has(self.consensus.minimumSigners)) || (has(self.consensus.mode)
                && self.consensus.mode == ''EveryNode'') || 2 * self.consensus.minimumSigners > self.nodes.count
                + (self.nodes.count - 1) / 3'
              message: 'consensus.minimumSigners: twice the signers must exceed nodes.count plus the (nodes.count
                - 1) / 3 that may lie, else two reports of one round could both be proven; left out, the
                smallest safe number is taken'
            - rule: has(self.documentRef) || (has(self.consensus) && has(self.consensus.minimumSigners))
                || self.nodes.count >= 3
              message: 'nodes.count: allowed: at least 3, which sign where consensus.minimumSigners is
                left out'
            - rule: '!has(dyn(self).pairs) || self.nodes.count * size(dyn(self).pairs) <= 50000'
              message: 'pairs: allowed: at most 50000 divided by nodes.count, which still fit into one
                message'
            - rule: '!has(dyn(self).pairs) || [0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16,
                17, 18, 19, 20, 21, 22, 23, 24, 25, 26, 27, 28, 29, 30, 31, 32, 33, 34, 35, 36, 37, 38,
                39, 40, 41, 42, 43, 44, 45, 46, 47, 48, 49, 50, 51, 52, 53, 54, 55, 56, 57, 58, 59, 60,
                61, 62, 63].all(i, i >= size(dyn(self).pairs) || [0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11,
                12, 13, 14, 15, 16, 17, 18, 19, 20, 21, 22, 23, 24, 25, 26, 27, 28, 29, 30, 31, 32, 33,
                34, 35, 36, 37, 38, 39, 40, 41, 42, 43, 44, 45, 46, 47, 48, 49, 50, 51, 52, 53, 54, 55,
                56, 57, 58, 59, 60, 61, 62, 63].all(j, j >= i || !(dyn(self).pairs[i] in [dyn(self).pairs[j]])))'
              message: 'pairs: Duplicate value; list each entry only once'
            - rule: '!has(self.documentRef) || !has(dyn(self).pairs)'
              message: 'pairs: allowed: nothing beside documentRef, the document says it'
            - rule: '!has(self.documentRef) || !has(dyn(self).price.interval)'
              message: 'price.interval: allowed: nothing beside documentRef, the document says it'
            - rule: '!has(self.documentRef) || !has(dyn(self).price.maxDeviation)'
              message: 'price.maxDeviation: allowed: nothing beside documentRef, the document says it'
            - rule: '!has(self.documentRef) || !has(dyn(self).consensus)'
              message: 'consensus: allowed: nothing beside documentRef, the document says it'
          status:
            type: object
            description: what the network is; written by the operator
            default:
              observedGeneration: -1
            properties:
              observedGeneration:
                type: integer
                format: int64
                description: the generation that this status tells of, -1 before the operator's first
                  look
              conditions:
                type: array
                description: Ready, Reconciling and Stalled as kstatus has them, and PostgresReady, BootstrapReady,
                  NodesReady, PeersConnected, PricesFlowing, Degraded
                maxItems: 32
                x-kubernetes-list-type: map
                x-kubernetes-list-map-keys:
                - type
                items:
                  type: object
                  description: one aspect of the network
                  required:
                  - type
                  - status
                  - reason
                  - message
                  - lastTransitionTime
                  properties:
                    type:
                      type: string
                      description: the aspect's name
                    status:
                      type: string
                      description: Unknown where nobody could be asked
                      enum:
                      - 'True'
                      - 'False'
                      - Unknown
                    reason:
                      type: string
                      description: one word for it
                    message:
                      type: string
                      description: what it is, and what to do about it
                    observedGeneration:
                      type: integer
                      format: int64
                      description: the generation that it tells of
                    lastTransitionTime:
                      type: string
                      format: date-time
                      description: since when status is what it is
              nodes:
                type: integer
                format: int64
                description: nodes that there are; replicas of the scale subresource
              readyNodes:
                type: integer
                format: int64
                description: nodes that are ready
              minimumSigners:
                type: integer
                format: int64
                description: members that must sign, in the epoch in force
              selector:
                type: string
                description: selects the nodes' pods, for the scale subresource
              networkId:
                type: string
                description: the network's id, part of everything that is signed
              epoch:
                type: object
                description: the network document in force
                properties:
                  number:
                    type: integer
                    format: int64
                    description: its number, from 1
                  hash:
                    type: string
                    description: the hash that everything signed in it names
                  members:
                    type: integer
                    format: int64
                    description: members on its roster
                  start:
                    type: string
                    format: date-time
                    description: since when it is in force
              lastPrice:
                type: object
                description: the newest proven price of the first pair, told once a round
                properties:
                  pair:
                    type: string
                    description: base and quote
                  price:
                    type: string
                    description: in the quote currency
                  round:
                    type: integer
                    format: int64
                    description: the round's start, Unix seconds
                  signers:
                    type: integer
                    format: int64
                    description: members that had signed it when it was told
                  time:
                    type: string
                    format: date-time
                    description: when it was observed
        x-kubernetes-validations:
        - rule: size(self.metadata.name) <= 63 && self.metadata.name.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')
          message: 'metadata.name: allowed: at most 63 of a-z, 0-9 and dashes, without dots: it becomes
            a label and the beginning of Services'' names'
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: gossip-price-networks
  labels:
    app.kubernetes.io/name: gossip-price-operator
    app.kubernetes.io/instance: gossip-price
    app.kubernetes.io/component: operator
    app.kubernetes.io/part-of: gossip-price
    app.kubernetes.io/version: "0.1.0"
rules:
  # Made by `make manifests` from what the operator calls.
  # the networks
  - apiGroups: [gossip-price.io]
    resources: [pricenetworks]
    verbs: [get, list, watch]
  # what is told of them
  - apiGroups: [gossip-price.io]
    resources: [pricenetworks/status]
    verbs: [patch]
  # keys, passwords, journals, data: made and never deleted; a database's URL is read
  - apiGroups: ['']
    resources: [secrets, persistentvolumeclaims]
    verbs: [get, list, watch, create, patch]
  # network documents
  - apiGroups: ['']
    resources: [configmaps]
    verbs: [get, list, watch, create, patch]
  # names, and accounts without a token
  - apiGroups: ['']
    resources: [services, serviceaccounts]
    verbs: [get, list, watch, create, patch, delete]
  # nodes, bootstraps, Postgres
  - apiGroups: [apps]
    resources: [deployments, statefulsets]
    verbs: [get, list, watch, create, patch, delete]
  # migrations: made, never changed
  - apiGroups: [batch]
    resources: [jobs]
    verbs: [get, list, watch, create, delete]
  # drains heed the quorum
  - apiGroups: [policy]
    resources: [poddisruptionbudgets]
    verbs: [get, list, watch, create, patch]
  # who reaches whom
  - apiGroups: [networking.k8s.io]
    resources: [networkpolicies]
    verbs: [get, list, watch, create, patch, delete]
  # where the cluster has these kinds
  - apiGroups: [monitoring.coreos.com]
    resources: [podmonitors, prometheusrules]
    verbs: [get, list, create, patch, delete]
  # why one is not ready, and where nodes are asked; an annotation brings a changed document; one that never was ready keeps a corrected StatefulSet from its next
  - apiGroups: ['']
    resources: [pods]
    verbs: [list, patch, delete]
  # why a pod could not be made; what a person should know of a network
  - apiGroups: ['']
    resources: [events]
    verbs: [list, create]
  # Made by `make manifests` from what the operator calls.
  # a kind that comes later is watched from then on
  - apiGroups: [apiextensions.k8s.io]
    resources: [customresourcedefinitions]
    verbs: [list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: gossip-price-view
  labels:
    app.kubernetes.io/name: gossip-price-operator
    app.kubernetes.io/instance: gossip-price
    app.kubernetes.io/component: operator
    app.kubernetes.io/part-of: gossip-price
    app.kubernetes.io/version: "0.1.0"
    rbac.authorization.k8s.io/aggregate-to-view: "true"
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
    rbac.authorization.k8s.io/aggregate-to-admin: "true"
rules:
  - apiGroups: [gossip-price.io]
    resources: [pricenetworks, pricenetworks/status, pricenetworks/scale]
    verbs: [get, list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: gossip-price-edit
  labels:
    app.kubernetes.io/name: gossip-price-operator
    app.kubernetes.io/instance: gossip-price
    app.kubernetes.io/component: operator
    app.kubernetes.io/part-of: gossip-price
    app.kubernetes.io/version: "0.1.0"
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
    rbac.authorization.k8s.io/aggregate-to-admin: "true"
rules:
  - apiGroups: [gossip-price.io]
    resources: [pricenetworks, pricenetworks/scale]
    verbs: [create, delete, deletecollection, patch, update]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: gossip-price-networks
  labels:
    app.kubernetes.io/name: gossip-price-operator
    app.kubernetes.io/instance: gossip-price
    app.kubernetes.io/component: operator
    app.kubernetes.io/part-of: gossip-price
    app.kubernetes.io/version: "0.1.0"
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: gossip-price-networks
subjects:
  - kind: ServiceAccount
    name: gossip-price
    namespace: gossip-price-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: gossip-price-lease
  namespace: gossip-price-system
  labels:
    app.kubernetes.io/name: gossip-price-operator
    app.kubernetes.io/instance: gossip-price
    app.kubernetes.io/component: operator
    app.kubernetes.io/part-of: gossip-price
    app.kubernetes.io/version: "0.1.0"
rules:
  # Made by `make manifests` from what the operator calls.
  # one active operator
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [get, create, update]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: gossip-price-lease
  namespace: gossip-price-system
  labels:
    app.kubernetes.io/name: gossip-price-operator
    app.kubernetes.io/instance: gossip-price
    app.kubernetes.io/component: operator
    app.kubernetes.io/part-of: gossip-price
    app.kubernetes.io/version: "0.1.0"
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: gossip-price-lease
subjects:
  - kind: ServiceAccount
    name: gossip-price
    namespace: gossip-price-system
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: gossip-price
  namespace: gossip-price-system
  labels:
    app.kubernetes.io/name: gossip-price-operator
    app.kubernetes.io/instance: gossip-price
    app.kubernetes.io/component: operator
    app.kubernetes.io/part-of: gossip-price
    app.kubernetes.io/version: "0.1.0"
spec:
  replicas: 1
  revisionHistoryLimit: 3
  selector:
    matchLabels:
      app.kubernetes.io/name: gossip-price-operator
      app.kubernetes.io/instance: gossip-price
  template:
    metadata:
      labels:
        app.kubernetes.io/name: gossip-price-operator
        app.kubernetes.io/instance: gossip-price
        app.kubernetes.io/component: operator
        app.kubernetes.io/part-of: gossip-price
    spec:
      serviceAccountName: gossip-price
      # The account itself mounts none: only this pod speaks to the API.
      automountServiceAccountToken: true
      enableServiceLinks: false
      terminationGracePeriodSeconds: 15
      securityContext:
        runAsGroup: 65532
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: operator
          image: ghcr.io/gossip-price/operator:0.1.0
          imagePullPolicy: IfNotPresent
          env:
            - name: GPO_NODE_IMAGE
              value: ghcr.io/gossip-price/node:0.1.0
            - name: GPO_POSTGRES_IMAGE
              value: "postgres:17"
            - name: GPO_IMAGE_PULL_POLICY
              value: IfNotPresent
            - name: GPO_IMAGE_PULL_SECRETS
              value: ""
            - name: GPO_NAMESPACES
              value: ""
            - name: GPO_NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - name: GPO_IDENTITY
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: GPO_POD_IP
              valueFrom: {fieldRef: {fieldPath: status.podIP}}
            - name: GPO_LEASE
              value: gossip-price
            - name: GPO_LEASE_DURATION
              value: "15s"
            - name: GPO_RESYNC
              value: "60s"
            - name: GPO_RESYNC_MOVING
              value: "5s"
            - name: GPO_RUNBOOKS
              value: "docs/runbooks"
            - name: GPO_LOGFORMAT
              value: json
            - name: GPO_LOGLEVEL
              value: info
          ports:
            - {name: http, containerPort: 8080, protocol: TCP}
          # Longer than any of its looks may take is not alive; the start is a look of its own.
          startupProbe:
            httpGet: {path: /livez, port: http}
            periodSeconds: 2
            failureThreshold: 30
          livenessProbe:
            httpGet: {path: /livez, port: http}
            failureThreshold: 3
            periodSeconds: 20
            timeoutSeconds: 5
          readinessProbe:
            httpGet: {path: /readyz, port: http}
            failureThreshold: 3
            periodSeconds: 10
            timeoutSeconds: 5
          resources:
            limits:
              memory: 256Mi
            requests:
              cpu: 50m
              memory: 128Mi
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
              - ALL
            readOnlyRootFilesystem: true
