# .github/workflows/certbook.yaml
name: Certificates
on:
  schedule: [{cron: '17 3 * * *'}]  # In UTC. It must be within your maintenance window.
  workflow_dispatch:
permissions: {contents: read}
defaults: {run: {shell: bash}}  # This sets pipefail.
env:
  SET_UP: |
    umask 077
    state=$HOME/certbook  # A checkout would wipe the logs in the workspace.
    plan=$state/plan-$GITHUB_RUN_ID.json
    mkdir -p "$state" "$RUNNER_TEMP/ssh"
    find "$state" -maxdepth 1 -name 'plan-*.json' -mtime +30 -delete  # No approval waits longer.
    cp known_hosts "$RUNNER_TEMP/ssh"
    printenv SSH_KEY >"$RUNNER_TEMP/ssh/id_ed25519"
    certbook() {
      docker run --rm --pull never ${CONTAINER:+--name "$CONTAINER"} \
        --network host --user "$(id -u):$(id -g)" \
        -v "$RUNNER_TEMP/ssh:/home/certbook/.ssh:ro" -v "$PWD:/work" \
        -v "$state:$state" -e "CERTBOOK_RUN_DIR=$state/runs" certbook "$@"
    }
    warn_if_3() { [ $? = 3 ] && echo '::warning::Something needs attention; see the log and the summary.'; }
jobs:
  plan:
    runs-on: {group: certbook}
    environment: check
    outputs:
      due: ${{ steps.plan.outputs.due }}
      unfinished: ${{ steps.plan.outputs.unfinished }}
    steps:
      - uses: actions/checkout@v4
      - id: plan
        env: {SSH_KEY: '${{ secrets.SSH_KEY }}'}
        run: |
          eval "$SET_UP"
          certbook check -i inventory.yaml -o markdown >>"$GITHUB_STEP_SUMMARY" || warn_if_3
          certbook status -o json >status.json || [[ $? = [34] ]]
          unfinished=$(jq -r '[.clusters[]?.unfinished[]?.run][0] // empty' status.json)
          if [ "$unfinished" ]; then
            echo "Run $unfinished is unfinished. Approve to resume it." >>"$GITHUB_STEP_SUMMARY"
            echo "unfinished=$unfinished" >>"$GITHUB_OUTPUT"
            exit
          fi
          certbook plan -i inventory.yaml --out plan.json -o markdown >>"$GITHUB_STEP_SUMMARY"
          due=$(jq 'any(.hosts[].steps[]; .status == "planned")' plan.json)
          if [ "$due" = true ]; then
            mv plan.json "${plan:?}"
            echo due=true >>"$GITHUB_OUTPUT"
          fi
  renew:
    needs: plan
    if: needs.plan.outputs.due || needs.plan.outputs.unfinished
    runs-on: {group: certbook}
    environment: production
    concurrency: certbook
    steps:
      - uses: actions/checkout@v4
      - env:
          SSH_KEY: ${{ secrets.SSH_KEY }}
          CONTAINER: certbook
          UNFINISHED: ${{ needs.plan.outputs.unfinished }}
        run: |
          eval "$SET_UP"
          if [ "$UNFINISHED" ]; then
            certbook resume "$UNFINISHED" --yes || warn_if_3
          else
            certbook run -i inventory.yaml --expect "${plan:?}" --yes || warn_if_3
          fi
          postponed=$(certbook runs -o json | jq '.runs[-1].postponed')
          if [ "$postponed" = true ]; then
            echo '::error::The renewal was postponed. Approve the next one within the maintenance window.'
            exit 1
          fi
      # Cancelling kills only Docker's client. This lets the run finish its step, within GitHub's five minutes.
      - if: cancelled()
        run: docker stop -t 240 certbook
