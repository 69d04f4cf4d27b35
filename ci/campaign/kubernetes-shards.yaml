# A campaign over eight pods. Change what the comments call yours. README.md beside this file has the image and the commands.
apiVersion: batch/v1
kind: Job
metadata:
  name: campaign
spec:
  completionMode: Indexed
  completions: 8
  parallelism: 8
  backoffLimitPerIndex: 1 # a failed shard does not end the others
  activeDeadlineSeconds: 7200
  ttlSecondsAfterFinished: 86400
  template:
    spec:
      restartPolicy: Never
      containers:
        - name: shard
          image: registry.example.com/orders-campaign:latest # yours
          command: ["sh", "-c"]
          # A pod that replaces another one removes what that one has left. The gate judges the reports, so a failed test is no
          # failed pod.
          args:
            - |
              export EFFECTONCE_SHARD="$((JOB_COMPLETION_INDEX + 1))/8" EFFECTONCE_OUT="/runs/$JOB_COMPLETION_INDEX"
              rm -rf "$EFFECTONCE_OUT"
              /orders.test -test.v -test.timeout=45m -test.run='^TestOrders$' || test -d "$EFFECTONCE_OUT"
          env:
            - name: EFFECTONCE_SEED
              value: "1" # yours: another number for each campaign
            - name: EFFECTONCE_COMMIT
              value: "0000000" # yours: the commit that is in the image
            - name: EFFECTONCE_COMPLETE
              value: "1"
            - name: EFFECTONCE_DURATION
              value: 20m
          resources:
            requests:
              cpu: "2"
              memory: 2Gi
          volumeMounts:
            - name: runs
              mountPath: /runs
      volumes:
        - name: runs
          persistentVolumeClaim:
            claimName: campaign # yours: all pods write to it, so its access mode is ReadWriteMany
