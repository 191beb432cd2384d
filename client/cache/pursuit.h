#include "client/cache/cache.h"
