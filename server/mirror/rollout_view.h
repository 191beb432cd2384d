#include "server/mirror/rollout.h"
