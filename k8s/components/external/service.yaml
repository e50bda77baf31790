apiVersion: v1
kind: Service
metadata:
  name: lance-external
  labels:
    app.kubernetes.io/name: lance
    app.kubernetes.io/component: external
spec:
  selector:
    app.kubernetes.io/name: lance
  ports:
    - {name: external, port: 9092, targetPort: external}
