# A program with an agent in the same pod. The program asks it at 127.0.0.1:8500. The agent starts before the program,
# and ends after it. Needs Kubernetes 1.30 or newer. Replace the container web by your program.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: web
spec:
  replicas: 3
  selector:
    matchLabels:
      app: web
  template:
    metadata:
      labels:
        app: web
        tidings: member
    spec:
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 40
      initContainers:
        - name: tidings
          image: tidings:0.3.0
          # This makes it a sidecar: it continues to run beside the containers of the pod.
          restartPolicy: Always
          command: [/usr/bin/tidings, node]
          env:
            - name: TIDINGS_DEFAULT_OUTPUT
              value: quiet
            - name: TIDINGS_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: POD_IP
              valueFrom:
                fieldRef:
                  fieldPath: status.podIP
            - name: TIDINGS_KEY
              valueFrom:
                secretKeyRef:
                  name: tidings-key
                  key: key
            - name: TIDINGS_CLUSTER
              value: demo
            - name: TIDINGS_BIND
              value: 0.0.0.0:7900
            - name: TIDINGS_ADVERTISE
              value: env:POD_IP
            - name: TIDINGS_JOIN
              value: dns:tidings-seeds:7900
            - name: TIDINGS_DATA_DIR
              value: /var/lib/tidings
            - name: TIDINGS_HTTP
              value: 127.0.0.1:8500
            - name: TIDINGS_SERVICE
              value: id=web,name=web,addr=:8080,check=http://127.0.0.1:8080/ interval=2s
          # Kubernetes cannot send requests to 127.0.0.1 in a pod. The agent answers this command when it has joined.
          startupProbe:
            exec:
              command: [/usr/bin/tidings, members]
            periodSeconds: 1
            failureThreshold: 60
          lifecycle:
            # Runs while the program still works: callers stop using this instance, and the agent continues.
            preStop:
              exec:
                command: [/usr/bin/tidings, drain, web]
          resources:
            requests:
              cpu: 20m
              memory: 32Mi
            limits:
              memory: 256Mi
          securityContext:
            runAsNonRoot: true
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
            seccompProfile:
              type: RuntimeDefault
          volumeMounts:
            - name: tidings-data
              mountPath: /var/lib/tidings
      volumes:
        - name: tidings-data
          emptyDir: {}
      containers:
        - name: web
          image: docker.io/library/python:3-slim
          command: [python3, -m, http.server, "8080"]
          readinessProbe:
            httpGet:
              port: 8080
              path: /
          lifecycle:
            # The program is told to end after the drain.
            preStop:
              sleep:
                seconds: 5
