#include "server/mirror/type_state.h"
