# Judges the reports of all shards, once the job "campaign" has ended.
apiVersion: batch/v1
kind: Job
metadata:
  name: campaign-gate
spec:
  backoffLimit: 0
  activeDeadlineSeconds: 900
  ttlSecondsAfterFinished: 86400
  template:
    spec:
      restartPolicy: Never
      containers:
        - name: gate
          image: registry.example.com/orders-campaign:latest # yours
          command: ["/gate", "-require", "TestOrders", "/runs"]
          volumeMounts:
            - name: runs
              mountPath: /runs
              readOnly: true
      volumes:
        - name: runs
          persistentVolumeClaim:
            claimName: campaign # yours
