# GitHub hosts these runners, but actionlint's list of labels may predate them.
self-hosted-runner:
  labels: [ubuntu-26.04, ubuntu-26.04-arm]
