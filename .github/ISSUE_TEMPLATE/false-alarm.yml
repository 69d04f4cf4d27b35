name: False alarm
description: The kit fails code that is correct.
title: "False alarm: "
body:
  - type: markdown
    attributes:
      value: |
        For a store, first go through "Is it my bug or the kit's?" in `scenarios/manual/store.md`.
        The output and the history contain your code's error texts and watched rows, so check them for secrets.
  - type: textarea
    id: output
    attributes:
      label: The failure
      description: Paste the whole output of `go test -v`, with the seed and the command after "run again:".
      render: text
    validations:
      required: true
  - type: textarea
    id: reason
    attributes:
      label: Why the code is correct
      description: Name the step that the kit gets wrong. For a store, give an order of the calls that explains all answers.
    validations:
      required: true
  - type: textarea
    id: test
    attributes:
      label: The test
      description: Include its options and its contract, and the code under test or a link to it.
      render: go
    validations:
      required: true
  - type: input
    id: versions
    attributes:
      label: Versions
      description: Name the versions of the kit, Go, the driver and the server, and your operating system.
    validations:
      required: true
  - type: textarea
    id: history
    attributes:
      label: The history
      description: Attach `history.txt` from the folder after "files:". Does the "run again:" command fail each time?
