# For docker/compose.any.yaml: each new build of the service gets these steps.
policies:
  - service: orders
    rollout:
      steps: ["10%:20s", "50%:20s", "100%:5s"]
      # Slots move during most of such short steps, and their commands slow down the silos that run them.
      tolerate: {latency: 500ms}
