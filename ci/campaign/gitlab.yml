# A campaign over eight machines on GitLab, for a scheduled pipeline. Copy this file into your repository, include it in
# .gitlab-ci.yml, and change what the comments call yours. README.md beside it says how to choose the numbers.
campaign:
  stage: test
  image: golang:1.27
  parallel: 8
  timeout: 1h
  rules:
    - if: $CI_PIPELINE_SOURCE == "schedule"
  variables:
    GOTOOLCHAIN: auto # go.mod may ask for a newer Go than the image has
    MODULE: &module . # yours: effecttest, for a nested module
    EFFECTONCE_DURATION: 20m
    EFFECTONCE_COMPLETE: "1"
  script:
    - cd "$MODULE"
    - apt-get update -q && apt-get install -q -y --no-install-recommends postgresql
    - export EFFECTONCE_SHARD="$CI_NODE_INDEX/$CI_NODE_TOTAL" EFFECTONCE_COMMIT="$CI_COMMIT_SHA" EFFECTONCE_OUT="$CI_PROJECT_DIR/runs"
    # The number of the pipeline is the same in all shards, and another one each night.
    - export EFFECTONCE_SEED="$CI_PIPELINE_ID"
    # Yours: the package and the name of the test. The timeout is more than twice the duration.
    - go test -race -v -count=1 -timeout 45m -run '^TestOrders$' .
  artifacts:
    when: always
    paths:
      - runs/

campaign-gate:
  stage: deploy # yours: any stage after that of the shards
  image: golang:1.27
  needs:
    - campaign
  rules:
    - if: $CI_PIPELINE_SOURCE == "schedule"
      when: always
  variables:
    GOTOOLCHAIN: auto # go.mod may ask for a newer Go than the image has
    MODULE: *module
  script:
    - cd "$MODULE"
    - go tool gate -require TestOrders -o "$CI_PROJECT_DIR/summary.md" "$CI_PROJECT_DIR/runs"
  artifacts:
    when: always
    paths:
      - summary.md
