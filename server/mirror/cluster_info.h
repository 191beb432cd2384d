#include "server/mirror/cluster.h"
