#include "server/mirror/registry.h"
