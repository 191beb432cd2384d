# Reads the silos, the open drains and the pods. Prints "POD PATCH" for each pod whose cost must change.
# Kubernetes removes the pod with the lowest cost first. The order loses the least work: dead silos, empty ones,
# draining ones, those that wait for a drain, suspect or cordoned ones, and then the rest by their number of actors.
def annotation: "controller.kubernetes.io/pod-deletion-cost";

# $place: among the open and stuck drains, in the order in which they were asked for.
def cost($place):
  if .status == "SILO_STATUS_DEAD" then -4000000
  elif .scheduling == "SCHEDULING_DRAINING" then (if $place then -2000000 + $place else -3000000 end)
  elif $place then -1000000 + $place
  elif .suspect or .scheduling == "SCHEDULING_CORDONED" then -1
  else (.activity.actors // 0) + 1 | log2 | floor # coarse, so that pods are seldom written
  end;

# `qvtctl silo run --port` appends "_PORT" to the name of the pod, which has no underscore itself.
def pod: .siloId | split("_")[0];

(input | INDEX(.silos[]; pod)) as $silos
| (input | [.drains[] | pod]) as $order
| input | .items[]?.metadata
| .name as $name
| ($silos[$name] // empty | cost($order | index([$name])) | tostring) as $cost
| select(.annotations[annotation] != $cost)
| "\($name) \({metadata: {annotations: {(annotation): $cost}}})"
