# For docker/compose.any.yaml: each higher version of Order gets these steps.
policies:
  - actorType: Order
    rollout:
      steps: ["10%:20s", "50%:20s", "100%:5s"]
      onBadVersion: roll_back
