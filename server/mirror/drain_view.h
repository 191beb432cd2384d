#include "server/mirror/drain.h"
